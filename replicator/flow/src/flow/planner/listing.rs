//! What both clusters list topics: read once for all shares of a flow that run here, and the less often the more it is.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use strait_client::Metadata;
use strait_replicator_core::topic_origin::TopicOrigins;
use tokio::sync::Mutex;
use tokio::time::Instant;
use tracing::warn;

use super::admissions::Admissions;
use super::pacing::{BYTES_PER_SECOND, lasting};
use super::selection::Selector;
use super::topic_configs::Settings;
use super::{PlanError, PlannerContext, Selected};
use crate::clock::unix_ms;
use crate::configuration::Flow;
use crate::flow::Leftovers;
use crate::flow::acls::SourceDefault;
use crate::status::TopicNotCopied;

/// The same while something is on its way.
const URGENT_BYTES_PER_SECOND: usize = 4 << 20;
/// Between two looks at which topics are copies, while the source has no new ones.
const ORIGINS_INTERVAL: Duration = Duration::from_secs(60);

/// The newest listing of a flow, for all of its shares.
#[derive(Clone, Default)]
pub struct Listings {
    lister: Arc<Mutex<Lister>>,
    pub(super) admissions: Admissions,
    pub(in crate::flow) source_default: SourceDefault,
}

/// What was read, and decided by it.
#[derive(Clone)]
pub(super) struct Listing {
    pub(super) source: Arc<Metadata>,
    pub(super) target: Arc<Metadata>,
    /// Names of topics to copy, with those of their remote topics.
    pub(super) selected: Vec<(String, String)>,
    /// Topics that are left out although somebody may miss them.
    pub(super) not_copied: Vec<TopicNotCopied>,
    pub(super) origins: Arc<TopicOrigins>,
    pub(super) settings: Settings,
    /// About as many bytes as both answers had.
    weight: usize,
    /// The same for listings with the same content: nothing is to be planned again.
    pub(super) version: u64,
}

#[derive(Default)]
struct Lister {
    latest: Option<Arc<Listing>>,
    read_at: Option<Instant>,
    /// When the source was last asked for the topics of `latest`.
    asked_at_ms: i64,
    origins: KnownOrigins,
    selector: Selector,
    /// The leftovers that the latest listing leaves out.
    unused: BTreeSet<String>,
    settings: Settings,
    /// Of the flow that topics were selected for.
    flow_version: u64,
    /// Of the next listing, where there is no latest.
    version: u64,
}

/// What is known of copies at the source.
#[derive(Default)]
struct KnownOrigins {
    leftovers: Leftovers,
    origins: Arc<TopicOrigins>,
    /// Topics that the source had when they were read.
    topics: BTreeSet<String>,
    read_at: Option<Instant>,
}

impl Listings {
    /// The newest listing, read again when its time has come. It is the same as before where nothing changed. It has
    /// every topic that existed at the returned time.
    pub(super) async fn get(
        &self,
        context: &PlannerContext,
        is_urgent: bool,
    ) -> Result<(Arc<Listing>, i64), PlanError> {
        let mut lister = self.lister.lock().await;
        lister.follow_settings(context.version);
        match &lister.latest {
            Some(latest) if !lister.is_due(context, latest, is_urgent) => {
                Ok((latest.clone(), lister.asked_at_ms))
            }
            _ => {
                let asked_at_ms = unix_ms();
                let listing = lister.read(context).await?;
                lister.asked_at_ms = asked_at_ms;
                Ok((listing, asked_at_ms))
            }
        }
    }

    /// Reads some remote topics again, after they were made or changed.
    pub(super) async fn look_again(
        &self,
        context: &PlannerContext,
        remote_topics: &[String],
    ) -> Result<Arc<Listing>, PlanError> {
        let mut lister = self.lister.lock().await;
        let Some(latest) = lister.latest.clone() else { return lister.read(context).await };
        let target = context.target.refresh(Some(remote_topics)).await.map_err(PlanError::Target)?;
        lister.settings.forget_remote(remote_topics);
        lister.settings.read(context, &latest.selected, &target).await?;
        let settings = lister.settings.clone();
        let version = latest.version + 1;
        Ok(lister.publish(Listing { target, settings, version, ..(*latest).clone() }))
    }
}

impl Lister {
    /// Topics are selected again for a flow that changed. Shards hear of a change one after the other.
    fn follow_settings(&mut self, flow_version: u64) {
        if flow_version <= self.flow_version {
            return;
        }
        let version = self.latest.as_ref().map_or(self.version, |latest| latest.version + 1);
        *self = Self { flow_version, version, ..Self::default() };
    }

    fn is_due(&self, context: &PlannerContext, latest: &Listing, is_urgent: bool) -> bool {
        let interval = match is_urgent {
            true => lasting(latest.weight, URGENT_BYTES_PER_SECOND),
            false => latest.interval(&context.flow),
        };
        self.settings.are_old() || self.read_at.is_none_or(|at| at.elapsed() >= interval)
    }

    async fn read(&mut self, context: &PlannerContext) -> Result<Arc<Listing>, PlanError> {
        let (source, target) = tokio::join!(context.source.refresh(None), context.target.refresh(None));
        let (source, target) = (source.map_err(PlanError::Source)?, target.map_err(PlanError::Target)?);
        self.read_at = Some(Instant::now());
        let has_new_origins = self.read_origins(context, &source).await?;
        let unused = self
            .origins
            .leftovers
            .unused(&context.source, &source, &target)
            .await
            .map_err(PlanError::Source)?;
        if let Some(latest) = self.latest.clone()
            && !has_new_origins
            && unused == self.unused
            && is_same(&latest.source, &source)
            && is_same(&latest.target, &target)
        {
            if !self.settings.are_old() {
                return Ok(latest);
            }
            self.settings.read(context, &latest.selected, &target).await?;
            let settings = self.settings.clone();
            let version = latest.version + u64::from(!settings.is_same(&latest.settings));
            return Ok(self.publish(Listing { settings, version, ..(*latest).clone() }));
        }
        let (selected, not_copied) = self.selector.select(context, &source, &self.origins.origins, &unused);
        self.settings.read(context, &selected, &target).await?;
        self.unused = unused;
        let (origins, settings) = (self.origins.origins.clone(), self.settings.clone());
        let weight = weight(&source) + weight(&target);
        let version = self.latest.as_ref().map_or(self.version, |latest| latest.version + 1);
        let listing = Listing { source, target, selected, not_copied, origins, settings, weight, version };
        Ok(self.publish(listing))
    }

    fn publish(&mut self, listing: Listing) -> Arc<Listing> {
        self.latest.insert(Arc::new(listing)).clone()
    }

    /// Reads which topics of the source are copies. They are recorded before they are made, so it is known of each that
    /// the source lists. True when they changed.
    async fn read_origins(&mut self, context: &PlannerContext, source: &Metadata) -> Result<bool, PlanError> {
        let known = &self.origins;
        let is_old = known.read_at.is_none_or(|at| at.elapsed() >= ORIGINS_INTERVAL);
        if !is_old && source.topics.keys().all(|topic| known.topics.contains(topic)) {
            return Ok(false);
        }
        let read = context.provenance.lock().await.topic_origins().await;
        let origins = match (read, known.read_at) {
            (Ok(origins), _) => Arc::new(origins),
            (Err(error), None) => return Err(PlanError::SourceState(error)),
            (Err(error), Some(_)) => {
                warn!(
                    flow = %context.shard, %error,
                    "failed to read Strait's state topic at the source, retrying; Strait needs that topic to tell which source topics are \
                     copies from other clusters"
                );
                return Ok(false);
            }
        };
        let topics = source.topics.keys().cloned().collect();
        let is_new = known.read_at.is_none() || origins != known.origins;
        let leftovers =
            context.provenance.lock().await.leftovers(&context.flow).map_err(PlanError::SourceState)?;
        self.origins = KnownOrigins { leftovers, origins, topics, read_at: Some(Instant::now()) };
        Ok(is_new)
    }
}

impl Listing {
    /// Until clusters are asked again, and until something that was not there is looked for again.
    pub(super) fn interval(&self, flow: &Flow) -> Duration {
        lasting(self.weight, BYTES_PER_SECOND).max(Duration::from_millis(flow.refresh_interval_ms))
    }

    /// The topics to copy.
    pub(super) fn selected(&self) -> Vec<Selected<'_>> {
        let selected = self.selected.iter().filter_map(|(topic, remote)| {
            Some(Selected { topic: self.source.topics.get(topic)?, remote: remote.clone() })
        });
        selected.collect()
    }
}

fn is_same(one: &Metadata, other: &Metadata) -> bool {
    one.controller_id == other.controller_id && one.brokers == other.brokers && one.topics == other.topics
}

/// About as many bytes as an answer with this has.
fn weight(metadata: &Metadata) -> usize {
    let topics = metadata.topics.values().map(|topic| {
        let replicas: usize = topic.partitions.values().map(|partition| 2 * partition.replicas.len()).sum();
        topic.name.len() + 30 + 20 * topic.partitions.len() + 4 * replicas
    });
    topics.sum()
}
