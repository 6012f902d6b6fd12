//! Finds what a remote partition holds of ours beyond a position: from the leader's producer state, or else from the log.

use bytes::Bytes;
use strait_wire::batch::{BatchError, Entry, closed_batches};

use super::identity::{Identities, Identity};
use super::position::{LogExtent, Sequence, Sequences, TargetEnd, WrittenBatch};

/// So much of the log is searched for batches that do not simply follow the position.
const MOST_SEARCHED_BYTES: usize = 64 << 20;
/// A search fails after so many responses in a row without a batch.
const MOST_EMPTY_RESPONSES: u32 = 3;

/// What is to be found out about a remote partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndQuestion {
    /// The generation of the partition that asks.
    pub generation: u64,
    /// Selects the partition's producer ids.
    pub producer_serial: u16,
    /// The caller first writes an abort marker for each of [`Identities::retiring`], and waits for the response. It sets
    /// [`TargetEnd::has_retired`] unless the target allows no marker.
    pub retires: bool,
    /// Batches of ours beyond the position are at this offset or after it.
    pub from: i64,
    /// Whether the log is searched if the broker has forgotten one of our producers.
    pub needs_sequences: bool,
    /// Whether our batches themselves are asked for.
    pub needs_batches: bool,
    /// Whether the caller must also ask for the log's start and for the leader's log end, and pass them to [`EndSearch::on_extent`].
    pub needs_extent: bool,
}

/// One search for the end of a remote partition. The caller asks the leader for the log's end and *then* for its producers, so that a
/// batch that is written in between is beyond that end. It fetches at [`Self::next_offset`] for as long as there is one, and takes the
/// result from [`Self::finish`]. If a request fails, it drops the search, and the partition asks again later.
#[derive(Debug)]
pub struct EndSearch<'a> {
    identities: &'a Identities,
    log_end: i64,
    /// What the leader remembers. It is newer than anything that is found in the log.
    remembered: Sequences,
    found: Sequences,
    batches: Option<Vec<WrittenBatch>>,
    /// The last batch of a forgotten producer may be anywhere, so nothing but the log's end limits the search for it.
    is_forgotten: bool,
    next_offset: Option<i64>,
    searched_bytes: usize,
    empty_responses: u32,
    /// The log's start and the leader's log end.
    extent: Option<(i64, i64)>,
    /// `None` once somebody else's batch was found.
    own_markers: Option<i64>,
    from: i64,
    used_serials: Vec<u16>,
    foreign_end: i64,
}

impl<'a> EndSearch<'a> {
    /// `producers` has the id and the last sequence of each producer that the leader remembers. It is empty if the leader cannot be asked.
    pub fn new(
        question: EndQuestion,
        identities: &'a Identities,
        log_end: i64,
        producers: impl IntoIterator<Item = (i64, i32)>,
    ) -> Self {
        let ours = Vec::from_iter(producers.into_iter().filter_map(|(producer_id, last_sequence)| {
            Some((identities.origin_of(producer_id)?, Identity::serial_of(producer_id), last_sequence))
        }));
        // An id of another serial number may have outlasted the newest one. A retired id has no sequence.
        let present = ours.iter().filter(|(_, serial, _)| *serial == question.producer_serial);
        let remembered: Sequences = present
            .filter_map(|(origin, _, last)| Some((*origin, Sequence::new(*last)?.advance(1))))
            .collect();
        let is_forgotten =
            identities.producer_ids().any(|(origin, _)| remembered.iter().all(|(known, _)| known != origin));
        let reads_log = question.needs_batches || is_forgotten && question.needs_sequences;
        Self {
            identities,
            log_end,
            remembered,
            found: Sequences::default(),
            batches: question.needs_batches.then(Vec::new),
            is_forgotten,
            next_offset: reads_log.then_some(question.from),
            searched_bytes: 0,
            empty_responses: 0,
            extent: None,
            own_markers: question.needs_batches.then_some(0),
            from: question.from,
            used_serials: ours.iter().map(|(_, serial, _)| *serial).collect(),
            foreign_end: 0,
        }
    }

    /// The leader's log end must be asked for after its producers, so that it shows whether anything was written in between.
    pub fn on_extent(&mut self, log_start: i64, leader_end: i64) {
        self.extent = Some((log_start, leader_end));
    }

    /// The offset at which to fetch next, including uncommitted records. `None` when the search is over.
    pub fn next_offset(&self) -> Option<i64> {
        // What cannot be found has no exact target offset, so the search reads all that the flow alone has written.
        let is_own_log = self.extent.is_some() && self.own_markers.is_some();
        let may_continue = self.is_forgotten || is_own_log || self.searched_bytes < MOST_SEARCHED_BYTES;
        self.next_offset.filter(|offset| *offset < self.log_end && may_continue)
    }

    /// Takes in the records that the fetch returned. A response without a batch is not the log's end, so the fetch is repeated a few
    /// times before the search fails.
    pub fn on_records(&mut self, bytes: Bytes) -> Result<(), BatchError> {
        let Some(asked) = self.next_offset else { return Ok(()) };
        self.searched_bytes += bytes.len();
        let mut next = asked;
        for entry in closed_batches(bytes) {
            let batch = match entry? {
                Entry::Closed(batch) => batch,
                Entry::Legacy(set) => {
                    // Formats 0 and 1 have no producer id, so these are somebody else's records.
                    self.own_markers = self.own_markers.filter(|_| set.last_offset() < asked);
                    next = next.max(set.last_offset().saturating_add(1));
                    self.foreign_end = set.last_offset().saturating_add(1);
                    continue;
                }
            };
            let header = batch.header();
            next = next.max(header.next_offset());
            if header.next_offset() > asked && !self.identities.writes_records_as(header.producer_id) {
                let is_own =
                    self.identities.of_markers().is_some_and(|own| own.producer_id == header.producer_id);
                self.own_markers = self.own_markers.filter(|_| is_own).map(|count| count + 1);
                if !header.attributes.is_control() {
                    self.foreign_end = header.next_offset();
                }
            } else if header.attributes.is_control() && header.base_offset == self.from {
                // It may have been written after a loss, in the place of a copy.
                self.own_markers = self.own_markers.map(|count| count + 1);
            }
            if let Some(origin) = self.identities.origin_of(header.producer_id)
                && let Some(base_sequence) = Sequence::new(header.base_sequence)
            {
                let (base_offset, records) = (header.base_offset, header.next_offset() - header.base_offset);
                self.found.set(origin, base_sequence.advance(records));
                if let Some(batches) = &mut self.batches {
                    batches.push(WrittenBatch { origin, base_sequence, base_offset, records });
                }
            }
        }
        self.next_offset = Some(next);
        self.empty_responses = if next > asked { 0 } else { self.empty_responses + 1 };
        if self.empty_responses < MOST_EMPTY_RESPONSES { Ok(()) } else { Err(not_returned(asked)) }
    }

    /// The fetch was out of range, and the log begins at this offset: retention deletes old records soon after they were copied.
    /// Returns false if that does not explain the error, in which case the search has failed.
    pub fn on_log_start(&mut self, log_start: i64) -> bool {
        let is_explained = self.next_offset.is_some_and(|asked| log_start > asked);
        if is_explained {
            self.next_offset = Some(log_start);
        }
        is_explained
    }

    /// The search has failed, and the broker holds its log locally from this offset on. Returns true if tiered storage cannot explain
    /// the empty responses. Damage or the log cleaner has then removed the rest of the log, and the search is over.
    pub fn on_local_start(&mut self, local_start: i64) -> bool {
        let is_hole = self.empty_responses >= MOST_EMPTY_RESPONSES
            && self.next_offset.is_some_and(|asked| (0..=asked).contains(&local_start));
        if is_hole {
            (self.next_offset, self.own_markers) = (None, None);
        }
        is_hole
    }

    pub fn finish(self) -> TargetEnd {
        let mut sequences = self.found;
        for (origin, sequence) in self.remembered.iter() {
            sequences.set(origin, sequence);
        }
        let is_complete = self.next_offset.is_none_or(|offset| offset >= self.log_end);
        let own_markers = self.own_markers.filter(|_| is_complete);
        let extent =
            self.extent.map(|(log_start, leader_end)| LogExtent { log_start, leader_end, own_markers });
        TargetEnd {
            sequences,
            log_end: self.log_end,
            batches: self.batches,
            extent,
            foreign_end: self.foreign_end,
            used_serials: self.used_serials,
            has_retired: false,
        }
    }
}

/// A fetch below the log's end has returned no batch. A broker answers so when its read from tiered storage times out.
fn not_returned(base_offset: i64) -> BatchError {
    BatchError::InvalidRecord { base_offset, index: 0, what: "the broker returned no data for it" }
}

#[cfg(test)]
mod tests {
    use strait_wire::batch::{BatchBuilder, Compression, Stamp};

    use super::*;
    use crate::copy::testing::identity;

    const QUESTION: EndQuestion = EndQuestion {
        generation: 0,
        producer_serial: 0,
        retires: false,
        from: 10,
        needs_sequences: true,
        needs_batches: false,
        needs_extent: false,
    };

    fn one_record(producer_id: i64, base_sequence: i32, offset: i64) -> Bytes {
        let mut builder = BatchBuilder::new(Compression::None, 0);
        builder.push(0, None, None, &[]);
        let stamp = Stamp { producer_id, producer_epoch: 0, base_sequence, transactional: false };
        builder.finish(stamp, offset).expect("a small batch").bytes().clone()
    }

    #[test]
    fn the_log_is_not_read_while_the_leader_remembers_the_producer() {
        let identities = Identities::new(identity(7));
        let search = EndSearch::new(QUESTION, &identities, 20, [(3, 99), (7, 14)]);
        assert_eq!(search.next_offset(), None);
        assert_eq!(search.finish().sequences, Sequences::beginning_at(15));
    }

    #[test]
    fn only_the_present_producer_id_tells_the_sequence() {
        let identities = Identities::new(identity(7));
        let [retired, present, stale] = [0, 1, 5].map(|serial| identity(7).with_serial(serial).producer_id);
        let question = EndQuestion { producer_serial: 1, ..QUESTION };
        let end =
            EndSearch::new(question, &identities, 11, [(retired, -1), (present, 14), (stale, 2)]).finish();
        assert_eq!((end.sequences, end.used_serials), (Sequences::beginning_at(15), vec![0, 1, 5]));
        let mut search = EndSearch::new(question, &identities, 11, [(retired, -1), (stale, 2)]);
        search.on_records(one_record(retired, 8, 10)).expect("readable");
        assert_eq!(search.finish().sequences, Sequences::beginning_at(9));
    }

    #[test]
    fn an_empty_response_is_not_the_end_of_the_log() {
        let identities = Identities::new(identity(7));
        let mut search = EndSearch::new(QUESTION, &identities, 12, []);
        for offset in [10, 11] {
            for _ in 1..MOST_EMPTY_RESPONSES {
                search.on_records(Bytes::new()).expect("another attempt");
                assert_eq!(search.next_offset(), Some(offset));
            }
            search.on_records(one_record(7, offset as i32, offset)).expect("readable");
        }
        assert_eq!((search.next_offset(), search.finish().sequences), (None, Sequences::beginning_at(12)));

        let mut search = EndSearch::new(QUESTION, &identities, 12, []);
        let failure = (0..MOST_EMPTY_RESPONSES).try_for_each(|_| search.on_records(Bytes::new()));
        assert_eq!(failure, Err(not_returned(10)));
        assert!(!search.on_local_start(11), "the offset is in tiered storage");
        assert!(search.on_local_start(10) && search.next_offset().is_none());
    }

    #[test]
    fn a_forgotten_producer_is_found_in_what_retention_has_left() {
        let identities = Identities::new(identity(7));
        let mut search = EndSearch::new(QUESTION, &identities, 20, [(3, 99)]);
        assert_eq!(search.next_offset(), Some(10));
        assert!(!search.on_log_start(10) && search.on_log_start(18));
        search.on_records(one_record(7, 4, 18)).expect("readable");
        assert_eq!(search.next_offset(), Some(19));
        search.on_records(one_record(3, 99, 19)).expect("readable");
        assert_eq!(search.next_offset(), None);
        assert_eq!(search.finish().sequences, Sequences::beginning_at(5));
    }
}
