//! A data folder: its partitions, the checkpoints next to them, and the mark of a clean stop (`LogManager`).

use std::collections::HashMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::checkpoint;
use crate::config::LogConfig;
use crate::error::{At, LogError};
use crate::log::{LastShutdown, PartitionLog, Recovered};
use crate::names;
use crate::store::{Store, read_all, replace};

/// An offset of one partition, as the checkpoints hold it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionOffset {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

impl fmt::Display for PartitionOffset {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {} {}", self.topic, self.partition, self.offset)
    }
}

/// What the checkpoints hold of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionCheckpoints {
    pub recovery_point: i64,
    pub log_start: Option<i64>,
    pub cleaner_offset: Option<i64>,
    pub high_watermark: i64,
}

type Offsets = HashMap<(String, i32), i64>;

/// A folder of partitions, opened at the start of a broker.
#[derive(Debug)]
pub struct DataFolder {
    store: Arc<dyn Store>,
    path: PathBuf,
    is_clean: bool,
    broker_epoch: Option<i64>,
    recovery_points: Offsets,
    log_starts: Offsets,
    /// The checkpoint of log starts is there and could be read.
    knows_log_starts: bool,
    high_watermarks: Offsets,
    cleaner_offsets: Offsets,
}

impl DataFolder {
    /// Opens the folder, created when missing. The mark of a clean stop stays until [`DataFolder::begin_changes`]. A
    /// checkpoint that can't be read counts as empty: then more is recovered.
    pub fn open(store: Arc<dyn Store>, path: &Path) -> Result<Self, LogError> {
        store.create_folder(path).at("make", path, 0)?;
        let marker = read_marker(store.as_ref(), path)?;
        let read = |name| read_offsets(store.as_ref(), &path.join(name));
        let offsets = |name| read(name).map(Option::unwrap_or_default);
        let recovery_points = offsets(names::RECOVERY_POINTS)?;
        let log_starts = read(names::LOG_STARTS)?
            // All partitions have a recovery point: one that has none is a name that was damaged.
            .filter(|log_starts| log_starts.keys().all(|key| recovery_points.contains_key(key)));
        let high_watermarks = offsets(names::HIGH_WATERMARKS)?;
        let cleaner_offsets = offsets(names::CLEANER_OFFSETS)?;
        Ok(Self {
            is_clean: marker.is_some(),
            broker_epoch: marker.flatten(),
            path: path.to_owned(),
            recovery_points,
            knows_log_starts: log_starts.is_some(),
            log_starts: log_starts.unwrap_or_default(),
            high_watermarks,
            cleaner_offsets,
            store,
        })
    }

    /// Removes the mark of a clean stop. Logs may be opened before, but nothing may be appended that is not flushed: a start
    /// that comes to no end leaves the folder as it was.
    pub fn begin_changes(&self) -> Result<(), LogError> {
        let path = self.path.join(names::CLEAN_SHUTDOWN);
        match self.store.remove(&path).at("remove", &path, 0) {
            Err(error) if error.is_missing() => Ok(()),
            Err(error) => Err(error),
            Ok(()) => self.sync(),
        }
    }

    /// The last broker closed its logs.
    pub fn is_clean(&self) -> bool {
        self.is_clean
    }

    /// The epoch of the broker that closed its logs, where it wrote one (KIP-966).
    pub fn broker_epoch(&self) -> Option<i64> {
        self.broker_epoch
    }

    /// The high watermark that was stored for a partition.
    pub fn high_watermark(&self, topic: &str, partition: i32) -> Option<i64> {
        self.high_watermarks.get(&(topic.to_owned(), partition)).copied()
    }

    /// Topics and partitions that have a folder here.
    pub fn partitions(&self) -> Result<Vec<(String, i32)>, LogError> {
        let names = self.folder_names()?;
        let parsed = names.iter().filter_map(|name| names::parse_partition_folder(name));
        Ok(parsed.map(|(topic, partition)| (topic.to_owned(), partition)).collect())
    }

    /// Folders of deleted partitions that wait for their removal.
    pub fn deleted_partitions(&self) -> Result<Vec<PathBuf>, LogError> {
        let mut names = self.folder_names()?;
        names.retain(|name| names::is_deleted_partition_folder(name));
        Ok(names.iter().map(|name| self.path.join(name)).collect())
    }

    /// Removes the folder of a deleted partition and all in it.
    pub fn remove_deleted(&self, folder: &Path) -> Result<(), LogError> {
        self.store.remove_folder(folder).at("remove", folder, 0)
    }

    /// Topics and partitions with checkpoints.
    pub fn checkpointed_partitions(&self) -> impl Iterator<Item = &(String, i32)> {
        self.recovery_points.keys().chain(self.log_starts.keys()).chain(self.cleaner_offsets.keys())
    }

    /// The checkpoints of one partition; none where it was not there when the checkpoints were stored.
    pub fn checkpoints_of(&self, topic: &str, partition: i32) -> Option<PartitionCheckpoints> {
        let key = (topic.to_owned(), partition);
        Some(PartitionCheckpoints {
            recovery_point: self.recovery_points.get(&key).copied()?,
            log_start: self.log_starts.get(&key).copied(),
            cleaner_offset: self.cleaner_offsets.get(&key).copied(),
            high_watermark: self.high_watermarks.get(&key).copied().unwrap_or(0),
        })
    }

    /// Makes folders of new partitions survive a power loss.
    pub fn sync(&self) -> Result<(), LogError> {
        self.store.sync_folder(&self.path).at("flush", &self.path, 0)
    }

    /// Creates the log of a new partition. Checkpoints of an older one of its name do not count.
    pub fn create_log(
        &self,
        (topic, partition): (&str, i32),
        config: LogConfig,
        now_ms: i64,
        observer: &mut dyn FnMut(Recovered<'_>),
    ) -> Result<PartitionLog, LogError> {
        let folder = self.path.join(names::partition_folder(topic, partition));
        PartitionLog::open(self.store.clone(), &folder, config, now_ms, observer)
    }

    /// Renames the folder of a partition to `<name>.<unique>-stray`, so that no topic uses it. Returns the new
    /// name.
    pub fn rename_stray(&self, (topic, partition): (&str, i32), unique: &str) -> Result<PathBuf, LogError> {
        let path = self.path.join(names::partition_folder(topic, partition));
        let mut stray = path.clone().into_os_string();
        stray.push(format!(".{unique}-stray"));
        let stray = PathBuf::from(stray);
        self.store.rename(&path, &stray).at("rename", &path, 0)?;
        Ok(stray)
    }

    /// Whether the folder of a partition is missing, so that opening its log would create an empty one.
    pub fn lacks_log(&self, (topic, partition): (&str, i32)) -> bool {
        let listed = self.store.list(&self.path.join(names::partition_folder(topic, partition)));
        listed.is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound)
    }

    /// Opens the log of a partition with its checkpoints; creates it when it is missing.
    pub fn open_log(
        &self,
        (topic, partition): (&str, i32),
        config: LogConfig,
        now_ms: i64,
        observer: &mut dyn FnMut(Recovered<'_>),
    ) -> Result<PartitionLog, LogError> {
        let mut shutdown = self.last_shutdown(topic, partition);
        // Nothing above the high watermark was flushed when both were stored: a higher one is damaged.
        let high_watermark = self.high_watermark(topic, partition).unwrap_or(i64::MAX);
        shutdown.recovery_point = shutdown.recovery_point.min(high_watermark);
        let folder = self.path.join(names::partition_folder(topic, partition));
        PartitionLog::open_after(self.store.clone(), &folder, config, shutdown, now_ms, observer)
    }

    /// Opens the log of one replica of several, created when it is missing. It ends before the first record that it lost,
    /// and has the high watermark of the checkpoint. Checkpoints do not count for a replica that `is_new`. Producer state
    /// comes from [`PartitionLog::replay`].
    pub fn open_replica_log(
        &self,
        (topic, partition): (&str, i32),
        config: LogConfig,
        is_new: bool,
        now_ms: i64,
    ) -> Result<PartitionLog, LogError> {
        let mut shutdown =
            if is_new { LastShutdown::default() } else { self.last_shutdown(topic, partition) };
        let high_watermark = self.high_watermark(topic, partition).filter(|_| !is_new).unwrap_or(0);
        if !shutdown.is_clean {
            // What was above may have been truncated since.
            shutdown.recovery_point = shutdown.recovery_point.min(high_watermark);
        }
        let folder = self.path.join(names::partition_folder(topic, partition));
        let mut log = PartitionLog::open_files(self.store.clone(), &folder, config, shutdown, now_ms, true)?;
        log.set_high_watermark(high_watermark);
        Ok(log)
    }

    fn last_shutdown(&self, topic: &str, partition: i32) -> LastShutdown {
        let key = (topic.to_owned(), partition);
        LastShutdown {
            is_clean: self.is_clean,
            recovery_point: self.recovery_points.get(&key).copied().unwrap_or(0),
            log_start_offset: self.log_starts.get(&key).copied().or(self.knows_log_starts.then_some(0)),
        }
    }

    /// Stores the recovery points of all logs ([`PartitionLog::recovery_point`]).
    pub fn write_recovery_points(&self, offsets: &[PartitionOffset]) -> Result<(), LogError> {
        self.write(names::RECOVERY_POINTS, offsets)
    }

    /// Stores the starts of the logs that begin inside a segment ([`PartitionLog::checkpointed_start`]).
    pub fn write_log_starts(&self, offsets: &[PartitionOffset]) -> Result<(), LogError> {
        self.write(names::LOG_STARTS, offsets)
    }

    /// Stores the high watermarks of all partitions.
    pub fn write_high_watermarks(&self, offsets: &[PartitionOffset]) -> Result<(), LogError> {
        self.write(names::HIGH_WATERMARKS, offsets)
    }

    /// Where the next cleaning of each log begins; also read again at the next start.
    pub fn write_cleaner_offsets(&self, offsets: &[PartitionOffset]) -> Result<(), LogError> {
        self.write(names::CLEANER_OFFSETS, offsets)
    }

    /// Where the next cleaning of a log begins; 0 where nothing was cleaned.
    pub fn cleaner_offset(&self, topic: &str, partition: i32) -> i64 {
        self.cleaner_offsets.get(&(topic.to_owned(), partition)).copied().unwrap_or(0)
    }

    /// Marks a clean stop: the last write, after all logs were closed and their checkpoints stored.
    pub fn mark_clean(&self, broker_epoch: i64) -> Result<(), LogError> {
        let path = self.path.join(names::CLEAN_SHUTDOWN);
        let text = format!("{{\"version\":0,\"brokerEpoch\":{broker_epoch}}}");
        replace(self.store.as_ref(), &path, text.into_bytes()).at("replace", &path, 0)
    }

    fn write(&self, name: &str, offsets: &[PartitionOffset]) -> Result<(), LogError> {
        checkpoint::write(self.store.as_ref(), &self.path.join(name), offsets)
    }

    fn folder_names(&self) -> Result<Vec<String>, LogError> {
        let entries = self.store.list(&self.path).at("list", &self.path, 0)?;
        Ok(entries.into_iter().filter(|entry| entry.is_folder).map(|entry| entry.name).collect())
    }
}

/// Some when the mark was there, with the broker epoch in it.
fn read_marker(store: &dyn Store, folder: &Path) -> Result<Option<Option<i64>>, LogError> {
    let path = folder.join(names::CLEAN_SHUTDOWN);
    let text = match read_all(store, &path).at("read", &path, 0) {
        Ok(bytes) => bytes,
        Err(error) if error.is_missing() => return Ok(None),
        Err(error) => return Err(error),
    };
    Ok(Some(broker_epoch(&String::from_utf8_lossy(&text))))
}

/// The number after `"brokerEpoch":`. Older brokers left the file empty.
fn broker_epoch(json: &str) -> Option<i64> {
    let (_, after) = json.split_once("\"brokerEpoch\"")?;
    let number = after.trim_start().strip_prefix(':')?.trim_start();
    let end = number.find(|letter: char| !letter.is_ascii_digit() && letter != '-').unwrap_or(number.len());
    number[..end].parse().ok().filter(|epoch| *epoch >= 0)
}

/// None where the file is missing, can't be read or has a partition twice.
fn read_offsets(store: &dyn Store, path: &Path) -> Result<Option<Offsets>, LogError> {
    match checkpoint::read_if_there(store, path, parse_offset) {
        Ok(None) => Ok(None),
        Ok(Some(entries)) => {
            let count = entries.len();
            let offsets: Offsets =
                entries.into_iter().map(|entry| ((entry.topic, entry.partition), entry.offset)).collect();
            Ok(Some(offsets).filter(|offsets| offsets.len() == count))
        }
        Err(error) if error.is_damage() => Ok(None),
        Err(error) => Err(error),
    }
}

pub(crate) fn parse_offset(line: &str) -> Option<PartitionOffset> {
    let mut words = line.split(' ');
    let (topic, partition, offset) = (words.next()?, words.next()?, words.next()?);
    let (partition, offset) = (partition.parse().ok()?, offset.parse().ok()?);
    words.next().is_none().then_some(PartitionOffset { topic: topic.to_owned(), partition, offset })
}
