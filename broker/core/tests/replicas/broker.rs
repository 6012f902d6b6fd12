//! A broker's disk and process: start, metadata, checkpoints, stop.

use std::path::Path;
use std::sync::Arc;

use strait_broker_log::store::faulty::FaultyStore;
use strait_broker_log::{DataFolder, LogConfig, PartitionLog, PartitionOffset};

use crate::replicas::bug::Bug;
use crate::replicas::controller::Controller;
use crate::replicas::hosted::{Hosted, Shared};
use crate::replicas::invariants::{Checked, check_log, ensure};
use crate::replicas::log::Log;

const PARTITION: (&str, i32) = ("topic", 0);

pub(crate) struct Broker {
    id: i32,
    pub(crate) disk: FaultyStore,
    config: LogConfig,
    /// While the process runs.
    folder: Option<DataFolder>,
    /// The metadata that it applied last.
    metadata: Option<Controller>,
    pub(crate) hosted: Option<Hosted>,
    /// Where the log ended at the last controlled shutdown.
    closed_at: i64,
    pub(crate) heartbeat_ms: i64,
    /// Until when the process does nothing, no message reaches it, and it reads no metadata.
    pub(crate) paused_until_ms: i64,
    pub(crate) cut_off_until_ms: i64,
    pub(crate) stale_until_ms: i64,
}

impl Broker {
    pub(crate) fn new(id: i32, seed: u64, config: LogConfig) -> Self {
        Self {
            id,
            disk: FaultyStore::new(seed),
            config,
            folder: None,
            metadata: None,
            hosted: None,
            closed_at: 0,
            heartbeat_ms: 0,
            paused_until_ms: 0,
            cut_off_until_ms: 0,
            stale_until_ms: 0,
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.folder.is_some()
    }

    /// Whether the power was lost under the running process.
    pub(crate) fn has_lost_power(&self) -> bool {
        self.folder.as_ref().is_some_and(|folder| folder.partitions().is_err())
    }

    /// Registers, but for the first start, and applies the metadata with that registration.
    pub(crate) fn start(&mut self, controller: &mut Controller, shared: &mut Shared) -> Checked {
        let folder = DataFolder::open(Arc::new(self.disk.until_power_loss()), Path::new("/data"))?;
        let folder = self.folder.insert(folder);
        if controller.brokers[&self.id].is_fenced {
            controller.register(self.id, folder.broker_epoch());
        }
        folder.begin_changes()?;
        if !folder.partitions()?.is_empty() {
            if shared.has(Bug::KeepHoles) {
                let mut log = folder.open_log(PARTITION, self.config.clone(), 0, &mut |_| {})?;
                log.close()?;
                let offset = [PartitionOffset {
                    topic: PARTITION.0.to_owned(),
                    partition: 0,
                    offset: log.end_offset(),
                }];
                folder.write_recovery_points(&offset)?;
                folder.write_high_watermarks(&offset)?;
                *folder = DataFolder::open(Arc::new(self.disk.until_power_loss()), Path::new("/data"))?;
            }
            let log = Log::new(folder.open_replica_log(PARTITION, self.config.clone(), false, 0)?)?;
            check_log(&log)?;
            let is_whole = !folder.is_clean() || log.files.end_offset() == self.closed_at;
            ensure!(is_whole, "broker {} lost records in a clean shutdown", self.id);
            self.hosted = Some(Hosted::new(self.id, log, controller, shared));
        }
        self.apply(controller, shared)
    }

    /// Creates, assigns or deletes the replica.
    pub(crate) fn apply(&mut self, metadata: &Controller, shared: &mut Shared) -> Checked {
        let Some(folder) = self.folder.as_ref().filter(|_| self.metadata.as_ref() != Some(metadata)) else {
            return Ok(());
        };
        self.metadata = Some(metadata.clone());
        if !metadata.assignment().replicas.contains(&self.id) {
            let Some(removed) = self.hosted.take() else { return Ok(()) };
            folder.remove_deleted(removed.log.files.folder())?;
            return self.checkpoint();
        }
        if self.hosted.is_none() {
            let log = Log::new(folder.open_replica_log(PARTITION, self.config.clone(), true, 0)?)?;
            self.hosted = Some(Hosted::new(self.id, log, metadata, shared));
        }
        self.hosted.as_mut().map_or(Ok(()), |hosted| hosted.apply(metadata, shared))
    }

    /// Removes deleted segments, and flushes closed ones.
    pub(crate) fn keep_house(&mut self) -> Checked {
        let Some(Hosted { log: Log { files, .. }, .. }) = &mut self.hosted else { return Ok(()) };
        files.apply_retention(0, files.high_watermark())?;
        if let Some(plan) = files.plan_flush_of_closed()? {
            files.finish_flush(plan.run())?;
        }
        Ok(())
    }

    pub(crate) fn checkpoint(&self) -> Checked {
        let Some(folder) = &self.folder else { return Ok(()) };
        let offsets = |of: fn(&PartitionLog) -> Option<i64>| -> Vec<_> {
            let offset = self.hosted.iter().filter_map(|hosted| of(&hosted.log.files));
            offset
                .map(|offset| PartitionOffset { topic: PARTITION.0.to_owned(), partition: 0, offset })
                .collect()
        };
        folder.write_recovery_points(&offsets(|log| Some(log.recovery_point())))?;
        folder.write_log_starts(&offsets(PartitionLog::checkpointed_start))?;
        Ok(folder.write_high_watermarks(&offsets(|log| Some(log.high_watermark())))?)
    }

    /// The end of a controlled shutdown.
    pub(crate) fn close(&mut self, broker_epoch: i64, shared: &Shared) -> Checked {
        let Some(folder) = &self.folder else { return Ok(()) };
        if let Some(hosted) = &mut self.hosted {
            self.closed_at = hosted.log.files.end_offset();
            if shared.has(Bug::CleanFileFirst) {
                folder.mark_clean(broker_epoch)?;
            }
            hosted.log.files.close()?;
        }
        self.checkpoint()?;
        folder.mark_clean(broker_epoch)?;
        self.kill();
        Ok(())
    }

    pub(crate) fn kill(&mut self) {
        (self.folder, self.metadata, self.hosted) = (None, None, None);
    }
}
