//! The metadata log on disk: one batch for each change, so that a change is there as a whole or not at all.

use bytes::Bytes;
use strait_broker_core::batch_header::{assign_offset, assigned_header};
use strait_broker_log::{DataFolder, LogConfig, LogError, PartitionLog, ReadLimits};
use strait_wire::batch::{BatchBuilder, BatchError, BatchHeader, Compression, DecompressionLimit, Entry};
use strait_wire::batch::{Record, Stamp, closed_batches, open};
use strait_wire::codec::EncodeError;

use super::METADATA_TOPIC;
use super::image::MetadataImage;
use super::record::{MetadataRecord, MetadataRecordError};

const READ: ReadLimits = ReadLimits::in_memory(1 << 20);
const OPENED: DecompressionLimit = DecompressionLimit(64 << 20);
/// There is one controller only: its epoch does not change.
pub(crate) const METADATA_LEADER_EPOCH: i32 = 0;

/// The metadata log can't be read or written.
#[derive(Debug, thiserror::Error)]
pub enum MetadataError {
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("the metadata log contains a batch that can't be decoded: {0}")]
    Batch(#[from] BatchError),
    #[error("invalid record at offset {offset} of the metadata log: {source}")]
    Record { offset: i64, source: MetadataRecordError },
    #[error("cannot encode a metadata record: {0}")]
    Encode(#[from] EncodeError),
    #[error("this broker cannot change the cluster's metadata; only the controllers can")]
    NotController,
}

/// The log, open for changes.
#[derive(Debug)]
pub(crate) struct MetadataLog {
    log: PartitionLog,
}

impl MetadataLog {
    /// Opens the log, created when missing, and reads all of it. `was_topic`: clients could write into it.
    pub(crate) fn open(
        folder: &DataFolder,
        was_topic: bool,
        now_ms: i64,
    ) -> Result<(Self, MetadataImage), MetadataError> {
        // It is never emptied by age, and all of it is read at a start.
        // Each change is flushed before the next, so only its last batch can be torn: anything else is damage, and a cut
        // there would forget topics. Only what clients wrote over is given up.
        let config = LogConfig {
            retention_ms: -1,
            recent_batches_bytes: 0,
            refuses_damage: !was_topic,
            ..LogConfig::default()
        };
        let mut log = folder.open_log((METADATA_TOPIC, 0), config, now_ms, &mut |_| {})?;
        for damage in log.take_damages() {
            tracing::error!(%damage, "found damaged data in the metadata log");
        }
        let mut replay = Replay { was_topic, ..Replay::default() };
        let mut offset = log.start_offset();
        while offset < log.end_offset() {
            let read = log.read(offset, log.end_offset(), READ)?;
            if read.next_offset <= offset {
                break;
            }
            offset = read.next_offset;
            replay.batches(read.batches)?;
        }
        Ok((Self { log }, replay.image))
    }

    /// Adds records as one batch and flushes it.
    pub(crate) fn append(&mut self, records: &[MetadataRecord], now_ms: i64) -> Result<(), MetadataError> {
        let mut builder = BatchBuilder::new(Compression::None, now_ms);
        for record in records {
            builder.push(now_ms, None, Some(&record.encode()?), &[]);
        }
        let batch = builder.finish(Stamp::NONE, 0)?;
        let offset = self.log.end_offset();
        // Kafka may have begun an epoch of its own before it refused this log.
        let epoch = self.log.latest_epoch().unwrap_or(METADATA_LEADER_EPOCH);
        let header = assigned_header(&batch, offset, epoch);
        let stamped = assign_offset(&batch, offset, epoch);
        self.log.append(&[stamped.head, stamped.payload], &header, now_ms)?;
        // The change is on disk before it has any effect.
        Ok(self.log.flush()?)
    }

    pub(crate) fn close(&mut self) -> Result<(), LogError> {
        self.log.close()
    }

    pub(crate) fn end_offset(&self) -> i64 {
        self.log.end_offset()
    }

    pub(crate) fn recovery_point(&self) -> i64 {
        self.log.recovery_point()
    }
}

/// All records from the start on.
#[derive(Debug, Default)]
struct Replay {
    image: MetadataImage,
    /// Clients could write here: older releases let them make a topic over this log.
    was_topic: bool,
}

impl Replay {
    fn batches(&mut self, batches: Vec<Bytes>) -> Result<(), MetadataError> {
        for entry in closed_batches(batches.concat().into()) {
            let Entry::Closed(batch) = entry? else { continue };
            let BatchHeader { base_offset, attributes, producer_id, .. } = *batch.header();
            // This broker writes neither. Control batches are left by a Kafka that was started on this folder and
            // refused it.
            if attributes.is_control() || producer_id >= 0 {
                tracing::warn!(
                    offset = base_offset,
                    "skipped a batch in the metadata log that this broker did not write"
                );
                continue;
            }
            for record in open(&batch, OPENED)? {
                self.record(record)?;
            }
        }
        Ok(())
    }

    fn record(&mut self, Record { offset, value, .. }: Record) -> Result<(), MetadataError> {
        let Some(value) = value else { return Ok(()) };
        match MetadataRecord::decode(value) {
            Ok(record) => {
                self.was_topic |=
                    matches!(&record, MetadataRecord::Topic { name, .. } if name == METADATA_TOPIC);
                self.image.replay(record);
            }
            Err(error) if self.was_topic => {
                tracing::warn!(offset, %error, "skipped an invalid record in the metadata log; an older Strait release allowed clients to \
                    produce to this log like an ordinary topic");
            }
            Err(source) => return Err(MetadataError::Record { offset, source }),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use strait_broker_log::DiskStore;
    use strait_wire::ids::Uuid;

    use super::*;

    fn opened(folder: &Path) -> Result<(MetadataLog, MetadataImage), MetadataError> {
        let data = DataFolder::open(Arc::new(DiskStore), folder).expect("a data folder");
        MetadataLog::open(&data, false, 1)
    }

    /// A record as a client sends it.
    fn write(log: &mut MetadataLog, stamp: Stamp) {
        let mut builder = BatchBuilder::new(Compression::None, 1);
        builder.push(1, None, Some(&Bytes::from_static(b"hello")), &[]);
        let batch = builder.finish(stamp, 0).expect("a batch");
        let (offset, epoch) = (log.end_offset(), METADATA_LEADER_EPOCH);
        let (header, stamped) =
            (assigned_header(&batch, offset, epoch), assign_offset(&batch, offset, epoch));
        log.log.append(&[stamped.head, stamped.payload], &header, 1).expect("appended");
    }

    #[test]
    fn a_topic_that_clients_made_over_the_log_is_dropped() {
        let folder = tempfile::tempdir().expect("a folder");
        let (mut log, _) = opened(folder.path()).expect("new");
        let (id, orders) = (Uuid([4; 16]), Uuid([3; 16]));
        let topic = |name: &str, id| MetadataRecord::Topic { name: name.to_owned(), id };
        let partition = MetadataRecord::Partition { topic_id: id, index: 0, replica: 1 };
        log.append(&[topic(METADATA_TOPIC, id), partition], 2).expect("appended");
        write(&mut log, Stamp::NONE);
        write(&mut log, Stamp { producer_id: 7, producer_epoch: 0, base_sequence: 0, transactional: false });
        log.append(&[topic("orders", orders)], 3).expect("appended");
        drop(log);
        let (mut log, image) = opened(folder.path()).expect("opened");
        assert_eq!(image.topics().map(|(id, _)| id).collect::<Vec<_>>(), [orders]);
        log.append(&[MetadataRecord::RemoveTopic { id }], 4).expect("appended");
        assert_eq!(opened(folder.path()).expect("opened").1, image);
    }

    #[test]
    fn what_is_not_known_is_refused_where_clients_could_not_write() {
        let folder = tempfile::tempdir().expect("a folder");
        write(&mut opened(folder.path()).expect("new").0, Stamp::NONE);
        assert!(matches!(opened(folder.path()), Err(MetadataError::Record { offset: 0, .. })));
    }

    #[test]
    fn changes_are_there_after_a_sudden_end() {
        let folder = tempfile::tempdir().expect("a folder");
        let open = || opened(folder.path()).expect("opened");
        let (mut log, image) = open();
        assert_eq!(image, MetadataImage::default());
        let topic = MetadataRecord::Topic { name: "orders".to_owned(), id: Uuid([3; 16]) };
        log.append(&[topic], 2).expect("appended");
        let ids = MetadataRecord::ProducerIds { broker_id: 1, next_producer_id: 1_000 };
        log.append(&[ids], 3).expect("appended");
        drop(log);
        let (_, image) = open();
        assert_eq!(image.topics().map(|(id, _)| id).collect::<Vec<_>>(), [Uuid([3; 16])]);
        assert_eq!(image.next_producer_id(), 1_000);
    }
}
