//! Hides the markers with which Strait fills gaps between offsets, as in the jump of a failover.
//!
//! kafka-go, and kafka-python before 2.1, hand control records to the application. Nothing tells them from other libraries but their
//! fetches, which are of an old version and have no session. kafka-go cannot read an empty batch either, so the markers are left out. If
//! nothing else remains, the client asks for the same offset again, and the gateway fetches behind the markers instead.

use std::collections::BTreeMap;
use std::ops::Range;

use strait_replicator_core::copy::Identity;
use strait_wire::batch::{BatchHeader, Entry, closed_batches};
use strait_wire::message::RecordData;
use strait_wire::message::fetch::{FetchRequest, FetchResponse, PartitionData};

use crate::request::LONGEST_TOPIC;

const LAST_OLD_VERSION: i16 = 10;
const WITHOUT_SESSION: i32 = -1;
/// Beyond this number of partitions, a connection forgets what it has skipped, and reads those markers again.
const MOST_SKIPS: usize = 5_000;

type ByPartition<T> = BTreeMap<(String, i32), T>;

/// The markers that one connection has skipped.
#[derive(Default)]
pub(crate) struct Markers {
    /// From the offset for which the client keeps asking.
    skipped: ByPartition<Range<i64>>,
}

/// For each partition of a fetch: from the offset that the client has asked for to the one that the broker has got.
pub(crate) struct Asked(ByPartition<Range<i64>>);

fn is_own_marker(header: &BatchHeader) -> bool {
    header.attributes.is_control() && Identity::is_set_apart(header.producer_id)
}

impl Markers {
    /// Lets a fetch begin behind the markers that it has already met. `None` if its library skips markers itself.
    pub(crate) fn skip(&self, request: &mut FetchRequest, version: i16) -> Option<Asked> {
        if version > LAST_OLD_VERSION || request.session_epoch != WITHOUT_SESSION {
            return None;
        }
        let mut asked = BTreeMap::new();
        for topic in request.topics.iter_mut().filter(|topic| topic.topic.len() <= LONGEST_TOPIC) {
            for partition in &mut topic.partitions {
                let (place, offset) = ((topic.topic.clone(), partition.partition), partition.fetch_offset);
                let skipped = self.skipped.get(&place).filter(|skipped| skipped.start == offset);
                partition.fetch_offset = skipped.map_or(offset, |skipped| skipped.end);
                asked.insert(place, offset..partition.fetch_offset);
            }
        }
        Some(Asked(asked))
    }

    pub(crate) fn hide(&mut self, response: &mut FetchResponse, Asked(mut asked): Asked) {
        for topic in &mut response.responses {
            for partition in &mut topic.partitions {
                let place = (topic.topic.clone(), partition.partition_index);
                self.skipped.remove(&place);
                let Some(asked) = asked.remove(&place).filter(|_| partition.error_code == 0) else {
                    continue;
                };
                let skipped = asked.start..remove_markers(partition).unwrap_or(asked.end);
                if partition.records.as_ref().is_none_or(RecordData::is_empty) && !skipped.is_empty() {
                    // kafka-go takes an empty response below the high watermark for a broken connection.
                    partition.high_watermark = skipped.start;
                    partition.last_stable_offset = partition.last_stable_offset.min(skipped.start);
                    if self.skipped.len() >= MOST_SKIPS {
                        self.skipped.clear();
                    }
                    self.skipped.insert(place, skipped);
                }
            }
        }
    }
}

/// Returns the offset behind the last one, if there were any. A last batch that is cut off then goes too.
fn remove_markers(partition: &mut PartitionData) -> Option<i64> {
    let (mut kept, mut behind) = (Vec::new(), None);
    for entry in closed_batches(partition.records.clone()?.into_bytes()) {
        // Strait has written nothing to a log of an older format, and a damaged batch is the client's to report.
        let Ok(Entry::Closed(batch)) = entry else { return None };
        match is_own_marker(batch.header()) {
            true => behind = Some(batch.header().next_offset()),
            false => kept.push(batch.bytes().clone()),
        }
    }
    behind.inspect(|_| partition.records = Some(kept.into()))
}
