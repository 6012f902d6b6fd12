//! Proves where a copy ends by comparing the newest records of the remote partition with the source, one by one.
//!
//! Resuming at an offset is safe if the target has every source record before it and none after it. The target may have
//! further records behind the copy: a third cluster is often ahead of the standby that it follows after a failover.

use std::fmt;

use strait_wire::batch::Record;

use crate::matching::{Fingerprint, Likeness, Timestamps, Window};

/// After this many consecutive source records that can't be in the window, the comparison is complete. Producers set
/// timestamps, so a single newer record does not prove that no older one follows.
const LOOK_AHEAD: u64 = 10_000;

/// The newest records of a remote partition, reduced to hashes.
#[derive(Clone, Debug, Default)]
pub struct TargetWindow {
    timestamps: Timestamps,
    records: Window,
    without_schema_ids: Window,
    keys: Window,
    keys_and_timestamps: Window,
    time_range: Option<(i64, i64)>,
}

impl TargetWindow {
    pub fn new(timestamps: Timestamps) -> Self {
        Self { timestamps, ..Self::default() }
    }

    /// Adds the next record of the remote partition.
    pub fn push(&mut self, record: &Record) {
        self.records.push(Likeness::KeyAndValue(self.timestamps).fingerprint(record));
        self.without_schema_ids.push(Likeness::ExceptSchemaIds.fingerprint(record));
        self.keys.push(Likeness::Key(Timestamps::Replaced).fingerprint(record));
        self.keys_and_timestamps.push(Likeness::Key(Timestamps::Kept).fingerprint(record));
        let time = record.timestamp;
        let (oldest, newest) = self.time_range.unwrap_or((time, time));
        self.time_range = Some((oldest.min(time), newest.max(time)));
    }

    /// The time from which the source has to be read. `None` if it has to be read from its beginning.
    pub fn oldest_timestamp(&self) -> Option<i64> {
        let (oldest, _) = self.time_range?;
        (self.timestamps == Timestamps::Kept && oldest >= 0).then_some(oldest)
    }
}

/// What may differ between the source and its copy.
#[derive(Clone, Copy, Debug, Default)]
pub struct OverlapRules {
    /// Each side may have removed records for which it has a later one with the same key.
    pub is_compacted: bool,
    /// Records of other writers may lie before and among the copies. If the direction in which the common records were
    /// copied is unknown, they may not: the target could then hold the originals.
    pub allows_other_writers: bool,
    /// The source is read from its first record and has deleted older ones, which the target may still have.
    pub begins_after_deleted_records: bool,
}

/// The end of a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OverlapEnd {
    /// The next source offset to copy.
    pub source_offset: i64,
    /// The number of records behind the copy that the source does not have.
    pub surplus: usize,
    /// The source has a record behind the copy that the target lacks. Until then it may still receive the surplus by another route.
    pub has_parted: bool,
}

/// The reason why the end of a copy can't be proved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    NoCommonRecord,
    /// The target lacks this source record and has later ones.
    Missing {
        source_offset: i64,
    },
    /// This source record lies behind the apparent end, and the target may have it too.
    Repeated {
        source_offset: i64,
    },
    OtherWriters,
    /// The source was not read far enough.
    TooLong,
}

impl fmt::Display for Obstacle {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoCommonRecord => formatter.write_str("none of its newest records matches a source record"),
            Self::Missing { source_offset } => {
                write!(formatter, "it lacks source offset {source_offset} although it has later records")
            }
            Self::Repeated { source_offset } => {
                write!(formatter, "it is not clear whether it has source offset {source_offset}")
            }
            Self::OtherWriters => formatter.write_str("other producers have written to it as well"),
            Self::TooLong => formatter.write_str("the source has too many records to compare"),
        }
    }
}

/// Compares the records of the source, in their order, with a [`TargetWindow`]. Source records before the first match are
/// taken to be older than the window; the caller checks that the target has the beginning of the source.
#[derive(Clone, Debug)]
pub struct Overlap {
    window: TargetWindow,
    rules: OverlapRules,
    /// The index behind the window's last matched record.
    next_index: usize,
    /// The offset behind the source's last matched record.
    end: Option<i64>,
    /// The first source record after the last match that the target lacks.
    missing: Option<i64>,
    /// A source record after the last match that the target may have in another place or form.
    repeated: Option<i64>,
    /// The source has records after the last match.
    has_parted: bool,
    obstacle: Option<Obstacle>,
    has_compared: bool,
    beyond_window: u64,
}

impl Overlap {
    pub fn new(window: TargetWindow, rules: OverlapRules) -> Self {
        Self {
            window,
            rules,
            next_index: 0,
            end: None,
            missing: None,
            repeated: None,
            has_parted: false,
            obstacle: None,
            has_compared: false,
            beyond_window: 0,
        }
    }

    /// Compares the next record of the source.
    pub fn push(&mut self, record: &Record) {
        let print = Likeness::KeyAndValue(self.window.timestamps).fingerprint(record);
        let found = self.window.records.find(print, self.next_index);
        self.has_parted = found.is_none();
        match found {
            Some(index) => self.on_match(record.offset, index),
            None => self.on_mismatch(record, print),
        }
        self.has_compared = true;
    }

    fn on_match(&mut self, offset: i64, index: usize) {
        let follows_deleted = !self.has_compared && self.rules.begins_after_deleted_records;
        let may_skip = self.rules.allows_other_writers || self.rules.is_compacted || follows_deleted;
        let missing = self.missing.map(|source_offset| Obstacle::Missing { source_offset });
        let other_writers = (index > self.next_index && !may_skip).then_some(Obstacle::OtherWriters);
        self.obstacle = self.obstacle.or(missing).or(other_writers);
        (self.next_index, self.end, self.repeated, self.beyond_window) =
            (index + 1, Some(offset + 1), None, 0);
    }

    fn on_mismatch(&mut self, record: &Record, print: Fingerprint) {
        let window = &self.window;
        let is_newer = window
            .oldest_timestamp()
            .and(window.time_range)
            .is_some_and(|(_, newest)| record.timestamp > newest);
        let is_beyond = is_newer || self.next_index == window.records.end();
        self.beyond_window = if is_beyond { self.beyond_window + 1 } else { 0 };
        if self.end.is_none() {
            return;
        }
        let with_other_ids = window.without_schema_ids.find(Likeness::ExceptSchemaIds.fingerprint(record), 0);
        let with_other_value = window
            .keys_and_timestamps
            .find(Likeness::Key(Timestamps::Kept).fingerprint(record), self.next_index);
        // Records without a key share timestamps by chance.
        if window
            .records
            .find(print, 0)
            .or(with_other_ids)
            .or(with_other_value.filter(|_| record.key.is_some()))
            .is_some()
        {
            self.repeated.get_or_insert(record.offset);
        }
        let is_replaced = self.rules.is_compacted
            && window
                .keys
                .find(Likeness::Key(Timestamps::Replaced).fingerprint(record), self.next_index)
                .is_some();
        if !is_replaced {
            self.missing.get_or_insert(record.offset);
        }
    }

    /// Whether further records of the source could change the result.
    pub fn needs_more(&self) -> bool {
        self.obstacle.is_none() && self.beyond_window < LOOK_AHEAD
    }

    /// The result. `has_read_all` says that the source has no further records.
    pub fn finish(self, has_read_all: bool) -> Result<OverlapEnd, Obstacle> {
        if self.needs_more() && !has_read_all {
            return Err(Obstacle::TooLong);
        }
        if let Some(obstacle) =
            self.obstacle.or(self.repeated.map(|source_offset| Obstacle::Repeated { source_offset }))
        {
            return Err(obstacle);
        }
        let source_offset = self.end.ok_or(Obstacle::NoCommonRecord)?;
        Ok(OverlapEnd {
            source_offset,
            surplus: self.window.records.end() - self.next_index,
            has_parted: self.has_parted,
        })
    }
}
