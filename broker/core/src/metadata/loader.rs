//! Replays committed batches. A transaction becomes visible when it has ended (`MetadataBatchLoader`).

use strait_wire::batch::ClosedBatch;
use strait_wire::metadata_record::MetadataRecord;
use strait_wire::metadata_record::control::{KRAFT_VERSION, KRaftVersionRecord};

use super::batch::{LoadError, LogPosition, decode_batch, find_control};
use super::image::{ClusterImage, ReplayError};

#[derive(Clone, Debug, Default)]
pub struct MetadataLoader {
    /// With the records of an open transaction.
    newest: ClusterImage,
    before_transaction: Option<ClusterImage>,
}

impl MetadataLoader {
    /// Continues after a snapshot.
    pub fn new(image: ClusterImage) -> Self {
        Self { newest: image, before_transaction: None }
    }

    /// The image without an open transaction.
    pub fn image(&self) -> &ClusterImage {
        self.before_transaction.as_ref().unwrap_or(&self.newest)
    }

    pub fn is_in_transaction(&self) -> bool {
        self.before_transaction.is_some()
    }

    /// The end of the last batch.
    pub fn end(&self) -> LogPosition {
        LogPosition { offset: self.newest.end_offset, epoch: self.newest.epoch }
    }

    /// Replays the next batch.
    ///
    /// # Errors
    /// It is not the next one, or has a record that can't be replayed. The loader is of no use then.
    pub fn load(&mut self, batch: &ClosedBatch) -> Result<(), LoadError> {
        self.end().check_next(batch)?;
        if let Some(record) = find_control::<KRaftVersionRecord>(batch, KRAFT_VERSION)? {
            self.newest.kraft_version = record.kraft_version;
            self.before_transaction.iter_mut().for_each(|image| image.kraft_version = record.kraft_version);
        }
        for (offset, record) in decode_batch(batch)? {
            self.replay(record).map_err(|error| LoadError::at(offset, error))?;
            self.advance(batch, offset + 1);
        }
        self.advance(batch, batch.header().next_offset());
        Ok(())
    }

    fn replay(&mut self, record: MetadataRecord) -> Result<(), ReplayError> {
        match record {
            MetadataRecord::BeginTransaction(_) if self.is_in_transaction() => {
                return Err(ReplayError::NestedTransaction);
            }
            MetadataRecord::BeginTransaction(_) => self.before_transaction = Some(self.newest.clone()),
            MetadataRecord::EndTransaction(_) => drop(self.close_transaction()?),
            MetadataRecord::AbortTransaction(_) => self.newest = self.close_transaction()?,
            record => self.newest.replay(record)?,
        }
        Ok(())
    }

    fn close_transaction(&mut self) -> Result<ClusterImage, ReplayError> {
        self.before_transaction.take().ok_or(ReplayError::NoTransaction)
    }

    fn advance(&mut self, batch: &ClosedBatch, end_offset: i64) {
        self.newest.end_offset = end_offset;
        self.newest.epoch = batch.header().partition_leader_epoch;
        self.newest.timestamp = batch.header().max_timestamp;
    }
}
