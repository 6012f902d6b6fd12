//! The only repeats that a history may contain. During a preferred leader election, a broker can refuse one batch because it
//! does not lead yet, and the next one with `OUT_OF_ORDER_SEQUENCE_NUMBER` because it now does. librdkafka then begins a new
//! producer epoch for all partitions, in which it resends batches that were in doubt, and no broker can recognize those. Three
//! brokers of Kafka show this about once in 50 elections (`STRAIT_JOINED_BASELINE=1`).
//!
//! A repeat is excused only if librdkafka logged that this error ended the epoch before, and only up to the length of one
//! batch, because Kafka's leader leaves no more than one in doubt.

use std::collections::BTreeMap;
use std::fs;
use std::time::Instant;

use anyhow::Result;
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::segment;
use strait_wire::batch::{Entry, closed_batches};

/// The reason that librdkafka logs for a new epoch after `OUT_OF_ORDER_SEQUENCE_NUMBER`, and after no other error.
const OUT_OF_ORDER: &str = "skipped sequence numbers";

/// librdkafka's decision to end a producer epoch.
#[derive(Debug)]
pub(super) struct EpochEnd {
    epoch: i16,
    reason: String,
    pub(super) at: Instant,
}

impl EpochEnd {
    /// Reads a line of the debug context `eos`.
    pub(super) fn parse(line: &str) -> Option<Self> {
        let (_, rest) = line.split_once("Beginning partition drain in state")?.1.split_once("Epoch:")?;
        let (epoch, rest) = rest.split_once("} epoch bump")?;
        let reason = rest.split_once("requests: ")?.1.to_owned();
        Some(Self { epoch: epoch.parse().ok()?, reason, at: Instant::now() })
    }
}

/// A batch in a partition's log.
#[derive(Clone, Copy, Debug)]
pub(super) struct StoredBatch {
    epoch: i16,
    offset: u64,
    pub(super) records: u64,
}

pub(super) fn stored_batches(replica: &Kafka, topic: &str, partition: i32) -> Result<Vec<StoredBatch>> {
    let mut batches = Vec::new();
    for segment in segment::segments(&replica.folder()?.join(format!("data/{topic}-{partition}")))? {
        for entry in closed_batches(fs::read(segment)?.into()).map_while(Result::ok) {
            let Entry::Closed(batch) = entry else { continue };
            let header = batch.header();
            let (offset, records) = (header.base_offset.try_into()?, header.records_count.try_into()?);
            batches.push(StoredBatch { epoch: header.producer_epoch, offset, records });
        }
    }
    Ok(batches)
}

/// The offsets at which a repeat may begin, each with the most records that it may have.
pub(super) fn excused(batches: &[StoredBatch], ends: &[&EpochEnd]) -> BTreeMap<u64, u64> {
    let is_explained = |epoch| ends.iter().any(|end| end.epoch == epoch && end.reason == OUT_OF_ORDER);
    let changes =
        batches.windows(2).filter(|pair| pair[1].epoch > pair[0].epoch && is_explained(pair[0].epoch));
    changes.map(|pair| (pair[1].offset, pair[0].records)).collect()
}

#[test]
fn only_one_batch_after_an_out_of_order_error_is_excused() {
    let ends = [(0, OUT_OF_ORDER), (1, "unknown producer id")].map(|(epoch, reason)| {
        let line = format!(
            "[thrd:main]: Beginning partition drain in state Assigned for PID{{Id:7,Epoch:{epoch}}} epoch bump for 2 \
             partition(s) with in-flight requests: {reason}"
        );
        EpochEnd::parse(&line).expect("the end of an epoch")
    });
    let batches = [(0, 0, 5), (0, 5, 3), (1, 8, 4), (2, 12, 4), (3, 16, 4)];
    let batches = batches.map(|(epoch, offset, records)| StoredBatch { epoch, offset, records });
    assert_eq!(excused(&batches, &[&ends[0], &ends[1]]), BTreeMap::from([(8, 3)]));
    assert_eq!(excused(&batches, &[]), BTreeMap::new());
}
