//! Follows the metadata log as an observer of the quorum. Nothing is kept on disk: a start fetches the controllers'
//! newest snapshot. Only what is below the high watermark is loaded.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use strait_broker_core::metadata::{
    ClusterImage, LoadError, LoadProblem, LogPosition, MetadataLoader, checked_batches, read_snapshot,
    snapshot_batches,
};
use strait_client::Connection;
use strait_wire::api_key::ApiKey;
use strait_wire::batch::ClosedBatch;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::PartitionData;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::controllers::{ControllerConnection, Quorum, RETRY_BACKOFF};
use super::error::{ObserverError, QuorumError};
use super::fetch::Fetcher;
use crate::system::threads::blocking;

const MAX_WAIT_MS: i32 = 500;
/// After which a controller that stopped answering is given up, well within a broker's session.
const FETCH_TIMEOUT: Duration = Duration::from_secs(4);
/// Batches beyond this are fetched again later.
const MOST_UNCOMMITTED_BYTES: usize = 64 << 20;
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// What one fetch added to the image.
#[derive(Debug)]
pub(crate) enum Progress {
    /// The image was replaced.
    Snapshot,
    Batches(Vec<ClosedBatch>),
}

#[derive(Debug)]
pub(crate) struct Observer {
    quorum: Quorum,
    connection: ControllerConnection,
    fetcher: Fetcher,
    loader: MetadataLoader,
    uncommitted: VecDeque<ClosedBatch>,
    /// No batch from this offset on is loaded.
    limit: i64,
    has_loaded_snapshot: bool,
    images: watch::Sender<Arc<ClusterImage>>,
    /// When the log last said that the controllers can't be reached; none while they can.
    warned: Option<Instant>,
}

impl Observer {
    pub(crate) fn new(quorum: &Quorum) -> Self {
        Self {
            quorum: quorum.clone(),
            connection: quorum.connection("metadata", FETCH_TIMEOUT),
            fetcher: Fetcher::new(),
            loader: MetadataLoader::default(),
            uncommitted: VecDeque::new(),
            limit: i64::MAX,
            has_loaded_snapshot: false,
            images: watch::Sender::default(),
            warned: None,
        }
    }

    /// A reader that continues what `loader` has, up to the offset `limit`. A snapshot can take it beyond.
    pub(crate) fn continuing(quorum: &Quorum, loader: MetadataLoader, limit: i64) -> Self {
        let mut observer = Self { loader, limit, ..Self::new(quorum) };
        observer.fetcher.leader_epoch = observer.loader.end().epoch;
        observer
    }

    /// An empty image until the observer has caught up once, then each committed change.
    pub(crate) fn subscribe(&self) -> watch::Receiver<Arc<ClusterImage>> {
        self.images.subscribe()
    }

    pub(crate) fn loader(&self) -> &MetadataLoader {
        &self.loader
    }

    pub(crate) fn has_loaded_snapshot(&self) -> bool {
        self.has_loaded_snapshot
    }

    /// Whether all is loaded that was committed at the last fetch. A new cluster begins with `metadata.version`.
    pub(crate) fn is_caught_up(&self) -> bool {
        let end = self.loader.end().offset;
        (0..=end).contains(&self.fetcher.high_watermark) && self.loader.image().metadata_version() > 0
    }

    /// Reads to the high watermark or the limit. Gives up after the operation timeout without progress.
    pub(crate) async fn catch_up(&mut self) -> Result<Arc<ClusterImage>, ObserverError> {
        let patience = self.quorum.config().operation_timeout;
        let mut progressed = Instant::now();
        self.fetcher.high_watermark = -1;
        while !self.is_caught_up() && self.loader.end().offset < self.limit {
            let before = self.loader.end();
            match self.poll().await {
                Ok(_) if self.loader.end() != before => progressed = Instant::now(),
                Ok(_) if progressed.elapsed() < patience => {}
                Ok(_) => return Err(QuorumError::TimedOut.into()),
                Err(ObserverError::Quorum(error))
                    if !error.is_permanent() && progressed.elapsed() < patience =>
                {
                    sleep(RETRY_BACKOFF).await
                }
                Err(error) => return Err(error),
            }
        }
        Ok(Arc::new(self.loader.image().clone()))
    }

    /// Follows the log until that has become impossible.
    pub(crate) async fn run(mut self) -> ObserverError {
        loop {
            if let Err(error) = self.follow().await {
                return error;
            }
        }
    }

    /// One fetch. Controllers that can't be reached are logged, and are no error.
    pub(crate) async fn follow(&mut self) -> Result<Progress, ObserverError> {
        match self.poll().await {
            Err(ObserverError::Quorum(error)) => {
                if self.warned.is_none_or(|warned| warned.elapsed() > WARNING_INTERVAL) {
                    tracing::warn!(%error, "failed to fetch the cluster's metadata from the controllers, retrying");
                    self.warned = Some(Instant::now());
                }
                sleep(if error.is_permanent() { FETCH_TIMEOUT } else { RETRY_BACKOFF }).await;
                Ok(Progress::Batches(Vec::new()))
            }
            outcome => {
                if outcome.is_ok() && self.warned.take().is_some() {
                    tracing::info!(
                        controller = self.quorum.active_id(),
                        "resumed fetching the cluster's metadata from the controllers"
                    );
                }
                outcome
            }
        }
    }

    async fn poll(&mut self) -> Result<Progress, ObserverError> {
        let outcome = Box::pin(self.fetch()).await;
        if outcome.is_ok() {
            self.publish();
        } else {
            self.fetcher.high_watermark = -1;
            self.connection.reset();
        }
        outcome
    }

    fn publish(&self) {
        let (image, published) = (self.loader.image(), self.images.borrow().offset());
        if image.offset() > published && (published >= 0 || self.is_caught_up()) {
            self.quorum.learn_addresses(image);
            self.images.send_replace(Arc::new(image.clone()));
        }
    }

    fn fetched_end(&self) -> LogPosition {
        self.uncommitted.back().map_or(self.loader.end(), LogPosition::after)
    }

    async fn fetch(&mut self) -> Result<Progress, ObserverError> {
        let connection = self.connection.open().await?;
        self.fetcher.cluster_id = self.quorum.known_cluster_id();
        let (partition, _) = self.fetcher.fetch(&connection, self.fetched_end(), MAX_WAIT_MS).await?;
        let leader_epoch = partition.current_leader.leader_epoch;
        if partition.error_code == ErrorCode::FENCED_LEADER_EPOCH.0
            && leader_epoch > self.fetcher.leader_epoch
        {
            self.fetcher.leader_epoch = leader_epoch;
            return Ok(Progress::Batches(Vec::new()));
        }
        // UNKNOWN_LEADER_EPOCH too is retried: a leader that was cut off has not heard of its successor yet.
        QuorumError::check(connection.address(), ApiKey::FETCH, partition.error_code)?;
        if partition.diverging_epoch.end_offset >= 0 {
            return self.drop_uncommitted();
        }
        if partition.snapshot_id.end_offset >= 0 {
            let id =
                LogPosition { offset: partition.snapshot_id.end_offset, epoch: partition.snapshot_id.epoch };
            return self.load_snapshot(&connection, id).await;
        }
        if !self.append(&connection, partition)? {
            sleep(RETRY_BACKOFF).await;
        }
        self.load_committed()
    }

    /// The leader's log differs from ours. Within what was committed that can't happen to a healthy quorum.
    fn drop_uncommitted(&mut self) -> Result<Progress, ObserverError> {
        if self.uncommitted.is_empty() {
            return Err(self.diverged());
        }
        self.uncommitted.clear();
        Ok(Progress::Batches(Vec::new()))
    }

    fn diverged(&self) -> ObserverError {
        ObserverError::Diverged { offset: self.loader.end().offset - 1 }
    }

    async fn load_snapshot(
        &mut self,
        connection: &Connection,
        id: LogPosition,
    ) -> Result<Progress, ObserverError> {
        if id.offset < self.loader.end().offset {
            return Err(self.diverged());
        }
        let bytes = self.fetcher.fetch_snapshot(connection, id).await?;
        let batches = snapshot_batches(bytes)
            .map_err(|error| QuorumError::invalid(connection.address(), ApiKey::FETCH_SNAPSHOT, error))?;
        self.loader = MetadataLoader::new(blocking(|| read_snapshot(&batches, id))?);
        self.uncommitted.clear();
        self.fetcher.high_watermark = -1;
        self.has_loaded_snapshot = true;
        Ok(Progress::Snapshot)
    }

    /// False if there was no room for the batches.
    fn append(&mut self, connection: &Connection, partition: PartitionData) -> Result<bool, QuorumError> {
        self.fetcher.high_watermark = partition.high_watermark;
        if self.uncommitted.iter().map(ClosedBatch::size).sum::<usize>() > MOST_UNCOMMITTED_BYTES {
            return Ok(false);
        }
        match checked_batches(partition.records.unwrap_or_default().into_bytes(), self.fetched_end()) {
            // A response can end within a batch.
            (batches, Ok(()) | Err(LoadError { problem: LoadProblem::Truncated(_), .. })) => {
                // KAFKA-18723: what a later leader wrote into the file while it was sent.
                let epoch = self.fetcher.leader_epoch;
                self.uncommitted
                    .extend(batches.into_iter().take_while(|batch| LogPosition::after(batch).epoch <= epoch));
                Ok(true)
            }
            (_, Err(error)) => Err(QuorumError::invalid(connection.address(), ApiKey::FETCH, error)),
        }
    }

    fn load_committed(&mut self) -> Result<Progress, ObserverError> {
        let count = self.uncommitted.partition_point(|batch| {
            batch.header().next_offset() <= self.fetcher.high_watermark
                && batch.header().base_offset < self.limit
        });
        let committed: Vec<_> = self.uncommitted.drain(..count).collect();
        committed.iter().try_for_each(|batch| self.loader.load(batch))?;
        Ok(Progress::Batches(committed))
    }
}
