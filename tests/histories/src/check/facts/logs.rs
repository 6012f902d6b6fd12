//! The records that applications have written, and the logs that hold them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use crate::check::Excuse;
use crate::history::{Site, Topic};

/// The place of a record in `Facts::records`. The record carries it in a header.
pub(crate) type RecordId = usize;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LogId {
    pub(crate) site: Site,
    pub(crate) name: String,
    pub(crate) partition: i32,
}

impl LogId {
    pub(crate) fn is_of(&self, topic: Topic) -> bool {
        Topic::named(&self.name) == Some(topic)
    }
}

impl fmt::Display for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{} at {}", self.name, self.partition, self.site)
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Entry {
    pub(crate) offset: i64,
    /// `None` if no application wrote it.
    pub(crate) record: Option<RecordId>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Log {
    /// What a consumer with `read_committed` gets.
    pub(crate) entries: Vec<Entry>,
    /// The records of aborted and open transactions.
    pub(crate) uncommitted: Vec<Entry>,
    /// The records with which Strait has corrected keys, each with its key. One without an application's record deletes the key.
    pub(crate) corrections: Vec<(u8, Entry)>,
    /// Applications never compress.
    pub(crate) has_compressed_records: bool,
    /// By offset.
    pub(crate) schema_ids: BTreeMap<i64, i64>,
}

impl Log {
    pub(crate) fn records(&self) -> impl DoubleEndedIterator<Item = RecordId> {
        self.entries.iter().filter_map(|entry| entry.record)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Unknown,
    Acknowledged,
    Aborted,
}

/// A record that an application has tried to write.
#[derive(Clone, Debug)]
pub(crate) struct Written {
    pub(crate) topic: Topic,
    pub(crate) log: LogId,
    pub(crate) offset: Option<i64>,
    pub(crate) fate: Fate,
    pub(crate) at: Duration,
    /// The value of `Facts::stay` when its producer began.
    pub(crate) stay: u32,
    pub(crate) key: u8,
    pub(crate) is_tombstone: bool,
    /// A flow with a filter drops it.
    pub(crate) is_private: bool,
    /// Only east accepts it.
    pub(crate) is_oversized: bool,
    /// Applications have deleted its topic since.
    pub(crate) is_deleted: bool,
    /// Somebody has deleted it on purpose where its applications were working.
    pub(crate) is_erased: bool,
    /// Its producer has written to a remote topic, before any move.
    pub(crate) is_at_standby: bool,
    /// Only `excuses.rs` adds to them.
    pub(in crate::check) excuses: BTreeSet<Excuse>,
    /// The operator has let a flow start behind it or start over, or it may have been copied and deleted between two looks.
    pub(crate) may_vanish: bool,
    /// A daemon has had time to ask for the end of its log.
    pub(crate) was_measurable: bool,
    /// An operator has asked for it to be copied again.
    pub(crate) may_repeat: bool,
    /// An operator has asked for it to be produced again at this cluster, which lacked it.
    pub(crate) replayed_at: Option<Site>,
    /// A restore has produced it again in a log of this cluster, as an application would.
    pub(crate) restored_at: Option<Site>,
    /// The clusters at which nobody wants it, or which have lost it while they were active.
    pub(crate) not_expected_at: BTreeSet<Site>,
    /// The clusters that had it when their log was deleted on purpose.
    pub(crate) deleted_at: BTreeSet<Site>,
    /// The clusters that may have lost it in another way, such as by damage or retention.
    pub(crate) destroyed_at: BTreeSet<Site>,
    /// Those of them at which the end of its log, or all of it, may have gone.
    pub(crate) lost_at: BTreeSet<Site>,
}

impl Written {
    pub(crate) fn new(topic: Topic, log: LogId, stay: u32, at: Duration) -> Self {
        let (offset, key, is_tombstone, is_private, excuses, may_vanish, may_repeat, not_expected_at) =
            Default::default();
        Self {
            topic,
            log,
            offset,
            fate: Fate::Unknown,
            was_measurable: false,
            at,
            stay,
            key,
            is_tombstone,
            is_private,
            is_oversized: false,
            is_deleted: false,
            is_erased: false,
            is_at_standby: false,
            excuses,
            may_vanish,
            may_repeat,
            replayed_at: None,
            restored_at: None,
            not_expected_at,
            deleted_at: BTreeSet::new(),
            destroyed_at: BTreeSet::new(),
            lost_at: BTreeSet::new(),
        }
    }

    /// Orders the records of a partition from the oldest to the newest, across moves.
    pub(in crate::check) fn age_rank(&self) -> (u32, Option<i64>) {
        (self.stay, self.offset)
    }
}
