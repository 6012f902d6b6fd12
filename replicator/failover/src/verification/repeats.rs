//! Records that the flow seems to have written to the target outside its offset map. They are harmless if they repeat records of the source.

use std::collections::{BTreeMap, BTreeSet};

use super::Mark;

#[derive(Clone, Debug)]
pub struct Repeats(Vec<Mark>);

impl Repeats {
    pub fn new(records: Vec<Mark>) -> Self {
        Self(records)
    }

    /// Without those that a loss which was reported at this time accounts for.
    pub fn newer_than(mut self, reported_at_ms: Option<i64>) -> Self {
        self.0.retain(|record| Some(record.time_ms) > reported_at_ms);
        self
    }

    /// `None` if no record is left.
    pub fn oldest_ms(&self) -> Option<i64> {
        self.0.iter().map(|record| record.time_ms).min()
    }

    /// The source has these records.
    pub fn remove(&mut self, originals: &[Mark]) {
        let originals = BTreeSet::from_iter(originals.iter().map(|record| record.mark));
        self.0.retain(|record| !originals.contains(&record.mark));
    }

    /// Whether they include one of the records that the flow has copied after them, but not all that precede it at the source. A consumer
    /// then gets those in another order. The flow never skips a record, so another writer has.
    pub fn skip_any_of(&self, later: &[Mark]) -> bool {
        let mut left = BTreeMap::<u64, usize>::new();
        self.0.iter().for_each(|record| *left.entry(record.mark).or_default() += 1);
        let mut take = |record: &Mark| {
            left.get_mut(&record.mark).filter(|count| **count > 0).map(|count| *count -= 1).is_some()
        };
        let in_order = later.iter().take_while(|record| take(record)).count();
        let passed = BTreeSet::from_iter(later[..in_order].iter().map(|record| record.mark));
        later[in_order..].iter().any(|record| !passed.contains(&record.mark) && take(record))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each record has its number as its time.
    fn records(numbers: &[u64]) -> Vec<Mark> {
        numbers.iter().map(|&mark| Mark { offset: 0, time_ms: mark as i64, mark }).collect()
    }

    #[test]
    fn only_a_record_that_overtakes_another_one_is_out_of_order() {
        for (case, repeats, later, expected) in [
            ("earlier records", &[1, 2][..], &[5, 6, 7][..], false),
            ("the next records", &[4, 5, 6], &[5, 6, 7], false),
            ("the same, twice", &[5, 6, 5, 6], &[5, 6, 7], false),
            ("the same, and the source repeats one", &[5, 6, 5], &[5, 6, 7, 5], false),
            ("a hole", &[5, 7], &[5, 6, 7], true),
            ("a late start", &[6, 7], &[5, 6, 7], true),
        ] {
            assert_eq!(Repeats::new(records(repeats)).skip_any_of(&records(later)), expected, "{case}");
        }
    }

    #[test]
    fn a_record_is_accounted_for_by_its_original_or_by_a_later_report() {
        for (reported_at_ms, originals, oldest_left) in [
            (None, &[][..], Some(1)),
            (None, &[1, 3], Some(2)),
            (None, &[3, 2, 1], None),
            (Some(2), &[], Some(3)),
            (Some(2), &[3], None),
        ] {
            let mut repeats = Repeats::new(records(&[1, 2, 3])).newer_than(reported_at_ms);
            repeats.remove(&records(originals));
            assert_eq!(repeats.oldest_ms(), oldest_left, "{reported_at_ms:?}, {originals:?}");
        }
    }
}
