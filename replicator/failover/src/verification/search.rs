//! Finds some records of one log in the other, where no offset map says which belong together.

use strait_replicator_core::matching::Runs;
use strait_wire::batch::{BatchError, ClosedBatch, Decompressor, RecordView};

use super::comparison::Rules;
use super::side::{Seen, Times, open, time_of};

/// So many records in a row are the same where the right place is found.
const IN_A_ROW: usize = 8;

/// A record as a number that is the same for equal ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark {
    pub offset: i64,
    pub time_ms: i64,
    pub mark: u64,
}

/// The records of a batch.
pub fn marks(batch: &ClosedBatch, rules: &Rules) -> Result<Vec<Mark>, BatchError> {
    let times = Times { are_ignored: rules.ignores_times, are_of_append: rules.has_append_times };
    let header = batch.header();
    let opened = open(&mut Decompressor::default(), batch)?;
    let (mut rest, mut marks): (&[u8], Vec<Mark>) = (&opened, Vec::new());
    for index in 0..header.records_count {
        let (view, behind) = RecordView::read(header, index, rest)?;
        rest = behind;
        let time_ms = time_of(header, &view, times);
        if let Some(seen) = Seen::of(&view, time_ms) {
            marks.push(Mark { offset: view.offset, time_ms, mark: seen.mark(times) });
        }
    }
    Ok(marks)
}

/// Looks for records of one side among those of the other.
#[derive(Debug)]
pub struct Search {
    wanted: Vec<Mark>,
    runs: Runs,
}

impl Search {
    pub fn new(wanted: Vec<Mark>) -> Self {
        Self { runs: Runs::new(wanted.iter().map(|wanted| wanted.mark).collect(), 0), wanted }
    }

    /// The next record of the other side. Gives two offsets that belong together, first that of the wanted record, once some in a row
    /// are the same.
    pub fn push(&mut self, record: Mark) -> Option<(i64, i64)> {
        let number = self.runs.push(record.mark)?;
        (self.runs.length_at(number) >= IN_A_ROW.min(self.wanted.len()))
            .then(|| (self.wanted[number].offset, record.offset))
    }

    /// Whether there is anything to look for.
    pub fn is_empty(&self) -> bool {
        self.wanted.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marks(numbers: impl IntoIterator<Item = u64>, from: i64) -> Vec<Mark> {
        let numbers = (from..).zip(numbers);
        numbers.map(|(offset, mark)| Mark { offset, time_ms: 0, mark }).collect()
    }

    #[test]
    fn some_in_a_row_are_the_place() {
        let found = |wanted: Vec<Mark>, log: Vec<Mark>| {
            let mut search = Search::new(wanted);
            log.into_iter().find_map(|record| search.push(record))
        };
        assert_eq!(found(marks(100..200, 0), marks(50..300, 1_000)), Some((7, 1_057)));
        assert_eq!(found(marks(100..200, 0), marks((50..300).step_by(2), 1_000)), None);
        assert_eq!(found(marks(5..7, 0), marks(0..10, 0)), Some((1, 6)), "there are only two");
        assert_eq!(found(marks([], 0), marks(0..10, 0)), None);
    }
}
