//! `strait tools metadata backup`: begins a generation, and appends what the controllers commit.

use std::path::Path;
use std::pin::Pin;
use std::time::{Duration, Instant};

use strait_broker_core::metadata::{ClusterImage, MetadataLoader, check_invariants};
use tokio::sync::watch;

use super::error::BackupError;
use super::folder::Backup;
use super::levels::warn_of_unknown_levels;
use super::live::LiveCluster;
use super::manifest::Manifest;
use super::metrics::{self, Stored};
use super::reader::{Generation, Until};
use super::writer::GenerationWriter;
use super::{Running, log_dir};
use crate::process::lock::FolderLock;
use crate::quorum::{Observer, Progress};
use crate::system::tasks::TaskWatch;

/// A generation is read into memory, so a longer log begins a new one.
const LONGEST_LOG: usize = 256 << 20;
const MOST_PENDING_BYTES: usize = 8 << 20;

/// When a backup writes, and what it keeps.
#[derive(Clone, Debug)]
pub struct Schedule {
    /// Whether it continues after the first snapshot.
    pub follows: bool,
    /// Between two writes of the log.
    pub interval: Duration,
    /// Between two generations.
    pub snapshot_interval: Duration,
    /// How many generations stay.
    pub keep: usize,
    /// The address for health and metrics.
    pub http: Option<String>,
}

/// Backs up a running cluster. `started` gets the first generation and its offset.
pub fn back_up<'a>(
    cluster: &'a LiveCluster,
    backup: &'a Backup,
    schedule: &'a Schedule,
    started: &'a dyn Fn(&Path, i64),
    stop: Pin<&'a mut dyn Future<Output = ()>>,
) -> Running<'a, ()> {
    Box::pin(async move {
        let _lock = FolderLock::take(&backup.path)?;
        // Before a generation is written: starts that keep failing must not push the older ones out.
        let http = metrics::bind(schedule.http.as_deref()).await?;
        let (cluster_id, observer) = cluster.observe().await?;
        let (began, image) = (Instant::now(), observer.loader().image().clone());
        let writer = begin_generation(backup, &cluster_id, &image, schedule.keep)?;
        let stored = watch::Sender::new(stored_since(began, &writer));
        let tasks = TaskWatch::default();
        if let Some(http) = http {
            metrics::serve(http, stored.subscribe(), schedule.interval, &tasks)?;
        }
        started(&writer.path, image.offset());
        if !schedule.follows {
            return Ok(());
        }
        let loader = MetadataLoader::new(image);
        let mut follower = Follower { backup, schedule, writer, began, pending: Vec::new(), loader, stored };
        let outcome = tokio::select! {
            outcome = follower.follow(observer, stop) => outcome,
            failure = tasks.failed() => Err(BackupError::Http {
                address: schedule.http.clone().unwrap_or_default(),
                source: std::io::Error::other(failure),
            }),
        };
        outcome.and(follower.flush())
    })
}

/// Backs up the metadata in the folder of a stopped broker or controller. `done` gets the generation and its offset.
///
/// # Errors
/// The folder has no intact metadata, or the backup can't be written.
pub fn back_up_log_dir(
    log_dir: &Path,
    backup: &Backup,
    done: &dyn Fn(&Path, i64),
) -> Result<(), BackupError> {
    let (cluster_id, image) = log_dir::load(log_dir)?;
    let _lock = FolderLock::take(&backup.path)?;
    // This is run during a recovery, when no generation can be spared.
    done(&begin_generation(backup, &cluster_id, &image, usize::MAX)?.path, image.offset());
    Ok(())
}

/// Old generations are removed only after the new one was read back and found valid.
pub(super) fn begin_generation(
    backup: &Backup,
    cluster_id: &str,
    image: &ClusterImage,
    keep: usize,
) -> Result<GenerationWriter, BackupError> {
    check_continues(backup, cluster_id, image)?;
    warn_of_unknown_levels(image);
    let writer = GenerationWriter::create(backup, cluster_id, image)?;
    let read = Generation::read(backup, &writer.path, Until::End)?.load()?;
    match check_invariants(read.image()).errors.first() {
        None => backup.keep_newest(keep)?,
        Some(problem) => {
            tracing::error!(
                problem,
                "the cluster's metadata is inconsistent; as a precaution, Strait keeps all older backup generations"
            )
        }
    }
    Ok(writer)
}

/// Another cluster, or controllers that were reformatted, must not push the good generations out. Nor may a
/// forgotten passphrase put secrets beside encrypted ones.
fn check_continues(backup: &Backup, cluster_id: &str, image: &ClusterImage) -> Result<(), BackupError> {
    let path = backup.path.clone();
    if backup.is_generation() {
        return Err(BackupError::IsGeneration(path));
    }
    let Some(newest) = backup.generations()?.iter().rev().find_map(|path| Manifest::read(path).ok()) else {
        return Ok(());
    };
    if newest.cluster_id != cluster_id {
        return Err(BackupError::OtherCluster {
            path,
            found: newest.cluster_id,
            expected: cluster_id.to_owned(),
        });
    }
    if image.offset() < newest.log.last_offset() {
        return Err(BackupError::Older { path, stored: newest.log.last_offset(), offset: image.offset() });
    }
    if newest.salt.is_some() && backup.passphrase.is_none() {
        return Err(BackupError::NoPassphrase(path));
    }
    Ok(())
}

fn stored_since(began: Instant, writer: &GenerationWriter) -> Stored {
    Stored { manifest: writer.manifest.clone(), at: Instant::now(), took: began.elapsed() }
}

struct Follower<'a> {
    backup: &'a Backup,
    schedule: &'a Schedule,
    writer: GenerationWriter,
    /// When the generation began.
    began: Instant,
    /// Batches that are not written yet, and the metadata at their end.
    pending: Vec<u8>,
    loader: MetadataLoader,
    stored: watch::Sender<Stored>,
}

impl Follower<'_> {
    async fn follow(
        &mut self,
        mut observer: Observer,
        mut stop: Pin<&mut dyn Future<Output = ()>>,
    ) -> Result<(), BackupError> {
        loop {
            let progress = tokio::select! {
                () = &mut stop => return Ok(()),
                progress = observer.follow() => progress?,
            };
            self.take(&progress, observer.loader())?;
        }
    }

    fn take(&mut self, progress: &Progress, loader: &MetadataLoader) -> Result<(), BackupError> {
        let mut is_snapshot_due = false;
        if let Progress::Batches(batches) = progress
            && batches.first().is_some_and(|first| first.header().base_offset == self.loader.end().offset)
        {
            batches.iter().for_each(|batch| self.pending.extend_from_slice(batch.bytes()));
            if loader.image().features() != self.loader.image().features() {
                warn_of_unknown_levels(loader.image());
            }
            self.loader = loader.clone();
            is_snapshot_due = self.began.elapsed() >= self.schedule.snapshot_interval
                || self.writer.manifest.log.bytes > LONGEST_LOG;
        }
        // After a snapshot of the controllers, or a start within a transaction.
        let has_gap = self.loader.end() != loader.end();
        if (is_snapshot_due || has_gap) && !loader.is_in_transaction() {
            return self.roll(loader);
        }
        let is_write_due = self.stored.borrow().at.elapsed() >= self.schedule.interval;
        if is_write_due || self.pending.len() > MOST_PENDING_BYTES { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<(), BackupError> {
        if !self.pending.is_empty() {
            let began = Instant::now();
            self.writer.append(std::mem::take(&mut self.pending), &self.loader)?;
            self.stored.send_replace(stored_since(began, &self.writer));
        }
        Ok(())
    }

    fn roll(&mut self, loader: &MetadataLoader) -> Result<(), BackupError> {
        self.flush()?;
        (self.began, self.loader) = (Instant::now(), loader.clone());
        self.writer = begin_generation(
            self.backup,
            &self.writer.manifest.cluster_id,
            loader.image(),
            self.schedule.keep,
        )?;
        self.stored.send_replace(stored_since(self.began, &self.writer));
        tracing::info!(path = %self.writer.path.display(), "started a new generation of the metadata backup");
        Ok(())
    }
}
