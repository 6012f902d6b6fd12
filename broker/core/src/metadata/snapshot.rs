//! Snapshots in Kafka's format (KIP-630): a header, the voters of a dynamic quorum, an image's records, a footer.

use bytes::Bytes;
use strait_wire::batch::{BatchBuilder, BatchError, ClosedBatch, Compression, Stamp};
use strait_wire::codec::{EncodeError, Encoder, Message};
use strait_wire::metadata_record::control::{
    KRAFT_VERSION, KRAFT_VOTERS, KRaftVersionRecord, SNAPSHOT_FOOTER, SNAPSHOT_HEADER, SnapshotFooterRecord,
    SnapshotHeaderRecord, VotersRecord,
};

use super::batch::{LoadError, LoadProblem, LogPosition, checked_batches, control_key, find_control};
use super::image::{ClusterImage, encode};
use super::loader::MetadataLoader;
use crate::control_batch::as_control_batch;

const BATCH_BYTES: usize = 64 << 10;

/// The batches of a snapshot.
///
/// # Errors
/// One is damaged, or header or footer is missing.
pub fn snapshot_batches(bytes: Bytes) -> Result<Vec<ClosedBatch>, LoadError> {
    let (batches, outcome) = checked_batches(bytes, LogPosition::default());
    outcome?;
    header(&batches)?;
    if let Some(last) = batches.last()
        && find_control::<SnapshotFooterRecord>(last, SNAPSHOT_FOOTER)?.is_none()
    {
        return Err(LoadError::at(last.header().next_offset(), LoadProblem::NoFooter));
    }
    Ok(batches)
}

fn header(batches: &[ClosedBatch]) -> Result<SnapshotHeaderRecord, LoadError> {
    let header = batches.first().map_or(Ok(None), |first| find_control(first, SNAPSHOT_HEADER))?;
    header.ok_or_else(|| LoadError::at(0, LoadProblem::NoHeader))
}

/// The voters in a snapshot of a dynamic quorum.
///
/// # Errors
/// Their record is malformed.
pub fn snapshot_voters(batches: &[ClosedBatch]) -> Result<Option<VotersRecord>, LoadError> {
    batches.iter().find_map(|batch| find_control(batch, KRAFT_VOTERS).transpose()).transpose()
}

/// The image in the batches of the snapshot `id`.
///
/// # Errors
/// A record can't be replayed.
pub fn read_snapshot(batches: &[ClosedBatch], id: LogPosition) -> Result<ClusterImage, LoadError> {
    let mut loader = MetadataLoader::default();
    batches.iter().try_for_each(|batch| loader.load(batch))?;
    let mut image = loader.image().clone();
    (image.end_offset, image.epoch) = (id.offset.max(0), id.epoch);
    image.timestamp = header(batches)?.last_contained_log_timestamp;
    Ok(image)
}

#[derive(Debug, thiserror::Error)]
pub enum SnapshotWriteError {
    #[error("cannot encode a metadata record: {0}")]
    Record(#[from] EncodeError),
    #[error("cannot encode a batch of metadata records: {0}")]
    Batch(#[from] BatchError),
}

/// The snapshot of an image. The same image gives the same bytes.
///
/// # Errors
/// A value is too long for its field.
pub fn write_snapshot(
    image: &ClusterImage,
    voters: Option<&VotersRecord>,
) -> Result<Vec<u8>, SnapshotWriteError> {
    let timestamp = image.timestamp.max(0);
    let mut writer = Writer { bytes: Vec::new(), offset: 0, epoch: image.epoch, timestamp };
    writer.control(
        SNAPSHOT_HEADER,
        &SnapshotHeaderRecord { version: 0, last_contained_log_timestamp: timestamp },
    )?;
    let kraft_version = image.kraft_version.max(voters.is_some().into());
    if kraft_version > 0 {
        writer.control(KRAFT_VERSION, &KRaftVersionRecord { version: 0, kraft_version })?;
    }
    if let Some(voters) = voters {
        writer.control(KRAFT_VOTERS, voters)?;
    }
    let mut records = image.records().peekable();
    while records.peek().is_some() {
        let mut builder = BatchBuilder::new(Compression::None, timestamp);
        while let Some(record) = records.next_if(|_| builder.size_estimate() < BATCH_BYTES) {
            builder.push(timestamp, None, Some(&encode(&record)?), &[]);
        }
        writer.append(&builder.finish(Stamp::NONE, 0)?);
    }
    writer.control(SNAPSHOT_FOOTER, &SnapshotFooterRecord::default())?;
    Ok(writer.bytes)
}

struct Writer {
    bytes: Vec<u8>,
    offset: i64,
    epoch: i32,
    timestamp: i64,
}

impl Writer {
    fn control(&mut self, kind: i16, record: &impl Message) -> Result<(), SnapshotWriteError> {
        let mut value = Encoder::new();
        record.encode(0, &mut value)?;
        let mut builder = BatchBuilder::new(Compression::None, self.timestamp);
        builder.push(self.timestamp, Some(&control_key(kind)), Some(&value.finish().concat().into()), &[]);
        self.append(&as_control_batch(&builder.finish(Stamp::NONE, 0)?)?);
        Ok(())
    }

    fn append(&mut self, batch: &ClosedBatch) {
        let assigned = batch.assign(self.offset, self.epoch);
        assigned.segments.iter().for_each(|segment| self.bytes.extend_from_slice(segment));
        self.offset = assigned.header.next_offset();
    }
}
