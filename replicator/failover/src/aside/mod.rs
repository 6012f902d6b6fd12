//! The records that a standby has and the active side lacks, because a failover has left them unsent.
//!
//! Kafka cannot cut off the end of a log, so they are *set aside*: they stay in the standby's log, and are never copied. As soon as the
//! standby returns, Strait saves them in a topic of their own at the active side, and gives their compacted keys the active side's values.
//! No move waits for a decision about them. An operator who needs them has them produced again.

// The values that compacted keys get back.
mod keys;
// Which saved records have yet to be produced again.
mod replay;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};
use strait_replicator_core::acl_plan::{EVERYBODY, Operation, Permission, TopicAcl, TopicPattern};

pub use keys::{AsideKeys, TooLarge};
pub use replay::Replay;

use crate::permissions::restated;
use crate::{Offsets, Place};

/// Ends the name of a topic with saved records. The name of their remote topic comes first.
pub const SAVED: &str = ".unsent";

/// What is set aside at one cluster. That cluster stores it, so that it is lost or restored together with the logs that it describes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Aside(BTreeMap<String, BTreeMap<i32, AsideRange>>);

/// The records that are set aside in one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AsideRange {
    topic_id: String,
    /// Copies that came from other clusters can lie in between, and are not set aside.
    offsets: Range<i64>,
    records: u64,
    /// The records below this offset have been saved.
    saved_until: i64,
    /// Where the partition for saved records ended before it got the first of these. Earlier failovers may have filled it too.
    pub saved_at: Option<i64>,
    /// Where the active partition ended before the first of these was produced again.
    pub replayed_at: Option<i64>,
}

/// What a count has found in one partition of the standby.
#[derive(Clone, Debug)]
pub struct Counted {
    pub topic_id: String,
    /// The offset behind the last record that both clusters have.
    pub fork: i64,
    /// The partition has lost records that it had.
    pub is_damaged: bool,
    /// The offsets and the number of the records behind the fork. It is `None` too if the active side has no such partition: the records
    /// are then copied when clients return, unless clients create that partition, whose way back then stops.
    pub unsent: Option<(Range<i64>, u64)>,
}

impl Aside {
    /// The name of the document in the state topic.
    pub const DOCUMENT: &str = "set-aside";

    /// Takes in a count. Records that were set aside earlier stay so if the cleaner or retention has removed them since.
    pub fn count(&mut self, (topic, partition): &Place, counted: Counted) {
        let Counted { topic_id, fork, is_damaged, unsent } = counted;
        let ranges = self.0.entry(topic.clone()).or_default();
        let earlier = ranges.remove(partition).filter(|earlier| {
            let is_same_log = earlier.topic_id == topic_id
                && (!is_damaged
                    || unsent.as_ref().is_some_and(|(now, _)| now.start == earlier.offsets.start));
            is_same_log && earlier.offsets.start >= fork
        });
        let range = match (earlier, unsent) {
            (earlier, None) => earlier,
            (Some(earlier), Some((offsets, records))) => Some(AsideRange {
                offsets: earlier.offsets.start.min(offsets.start)..earlier.offsets.end.max(offsets.end),
                records: earlier.records.max(records),
                ..earlier
            }),
            (None, Some((offsets, records))) => {
                let saved_until = offsets.start;
                Some(AsideRange {
                    topic_id,
                    offsets,
                    records,
                    saved_until,
                    saved_at: None,
                    replayed_at: None,
                })
            }
        };
        if let Some(range) = range {
            assert!(
                range.records > 0 && range.offsets.contains(&(range.saved_until.min(range.offsets.end - 1)))
            );
            ranges.insert(*partition, range);
        }
        self.0.retain(|_, ranges| !ranges.is_empty());
    }

    pub fn get(&self, (topic, partition): &Place) -> Option<&AsideRange> {
        self.0.get(topic)?.get(partition)
    }

    /// The offsets that are set aside in a partition of the topic with this id.
    pub fn offsets_in(&self, place: &Place, topic_id: &str) -> Range<i64> {
        self.get(place).filter(|range| range.topic_id == topic_id).map_or(0..0, AsideRange::offsets)
    }

    pub fn get_mut(&mut self, (topic, partition): &Place) -> Option<&mut AsideRange> {
        self.0.get_mut(topic)?.get_mut(partition)
    }

    pub fn ranges(&self) -> impl Iterator<Item = (Place, &AsideRange)> {
        self.0.iter().flat_map(|(topic, ranges)| {
            ranges.iter().map(move |(partition, range)| ((topic.clone(), *partition), range))
        })
    }

    /// The last offset of each range.
    pub fn last_offsets(&self) -> Offsets {
        self.ranges().map(|(place, range)| (place, range.offsets.end - 1)).collect()
    }

    pub fn records(&self) -> u64 {
        self.ranges().map(|(_, range)| range.records).sum()
    }

    /// Takes out the topics that are `wanted`.
    pub fn take(&mut self, wanted: impl Fn(&str) -> bool) -> Self {
        Self(self.0.extract_if(.., |topic, _| wanted(topic)).collect())
    }
}

impl AsideRange {
    pub fn offsets(&self) -> Range<i64> {
        self.offsets.clone()
    }

    pub fn records(&self) -> u64 {
        self.records
    }

    /// The offsets whose records have yet to be saved.
    pub fn unsaved(&self) -> Range<i64> {
        self.saved_until..self.offsets.end
    }

    pub fn note_saved(&mut self) {
        self.saved_until = self.offsets.end;
    }

    /// The offsets that a flow leaves out when it copies from this partition again. `opened_at` is where the partition ended when clients
    /// returned to it, so that a log which has lost its end meanwhile never has new records left out.
    pub fn left_out(&self, topic_id: &str, opened_at: Option<i64>) -> Option<Range<i64>> {
        let offsets = self.offsets.start..self.offsets.end.min(opened_at.unwrap_or(i64::MAX));
        (self.topic_id == topic_id && !offsets.is_empty()).then_some(offsets)
    }
}

/// A transaction that an application has left open at the standby. Nobody can read the records behind it, and its marker will take an
/// offset, so nothing is copied back into its partition until it ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockingTransaction {
    pub topic: String,
    pub partition: i32,
    pub start_offset: i64,
    /// The name of the topic at the active side.
    pub remote_topic: String,
}

impl BlockingTransaction {
    /// Says what the first few of these transactions block, and what to do. `None` if there is none.
    pub fn describe(all: &[Self], cluster: &str) -> Option<String> {
        const NAMED: usize = 5;
        let named = all
            .iter()
            .take(NAMED)
            .map(|one| format!("{}-{} (from offset {})", one.topic, one.partition, one.start_offset));
        let more = (all.len() > NAMED).then(|| format!("and {} more", all.len() - NAMED));
        (!all.is_empty()).then(|| {
            format!(
                "an open transaction at {cluster} blocks the reading of {}; wait for its timeout, or abort it with kafka-transactions.sh \
                 (abort --start-offset)",
                Vec::from_iter(named.chain(more)).join(", ")
            )
        })
    }
}

/// The ACLs that keep the topic for `saved` records as closed as their `remote` topic, and let Strait's `own` principal use it.
pub fn acls_for_saved(
    present: &BTreeSet<TopicAcl>,
    (remote, saved): (&str, &str),
    own: Option<&str>,
) -> BTreeSet<TopicAcl> {
    let (remote, saved) = (&remote.to_owned(), &saved.to_owned());
    let (mut wanted, has) = (restated(present, [(remote, saved)]), restated(present, [(saved, saved)]));
    // A cluster may let everybody use a topic that has no ACL.
    let placeholder =
        (!wanted.is_empty() && has.is_empty()).then(|| TopicAcl::placeholder(TopicPattern::literal(saved)));
    // A pattern may let others read the saved records, but not the remote topic.
    let reads =
        |acl: &&TopicAcl| acl.permission == Permission::Allow && acl.operation.grants(Operation::READ);
    let readers = BTreeSet::from_iter(wanted.iter().filter(reads).map(|acl| acl.principal.clone()));
    let others = has.iter().filter(reads).filter(|acl| {
        let may_read_remote = readers.contains(&acl.principal) || readers.contains(EVERYBODY);
        !wanted.is_empty()
            && !may_read_remote
            && ![own, Some(EVERYBODY)].contains(&Some(acl.principal.as_str()))
    });
    let denials = Vec::from_iter(others.map(|acl| TopicAcl {
        operation: Operation::READ,
        permission: Permission::Deny,
        ..acl.clone()
    }));
    wanted.retain(|acl| match acl.permission {
        Permission::Deny => acl.operation != Operation::WRITE && !acl.is_placeholder(),
        Permission::Allow => Some(acl.principal.as_str()) == own,
    });
    wanted.extend(placeholder.into_iter().chain(denials));
    &wanted - &has
}

#[cfg(test)]
mod tests;
