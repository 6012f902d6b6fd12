//! Our compacted topic on the target: producer ids, positions, owners and losses, the part of the state that must
//! survive.

// The copy of it in the data folder.
mod copy;
// Parsing the JSON documents in it.
mod document;
// Which records a view keeps.
mod kept;
// Reading what was written since the last look.
mod read;
// Producer ids that must stay in the topic.
mod published;
// Writing lost records again.
mod recovery;
// Writing records.
mod write;

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use strait_client::{
    BrokerError, ClientError, Cluster, Connection, ConnectionError, NewTopic, UnsupportedApiError,
};
use strait_replicator_core::rewrite::Poison;
use strait_replicator_core::state_record::StateRecordError;
use strait_replicator_core::topic_plan::internal_replicas;
use strait_wire::batch::BatchError;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::info;

use super::create_topic::create_topic;
use super::keyed_batches::BatchLimit;
use super::store::Store;
use super::topic_names::{CURRENT, KNOWN, TopicNames, WITHOUT_UNDERSCORES};

pub use document::{DamagedDocument, parse_document};
pub(crate) use published::PublishedIds;
pub use read::{Isolation, StateView};
pub(crate) use recovery::{after_rebuild, is_set_apart};

pub(crate) const STATE_PARTITION: i32 = 0;
/// How long a new topic may take until it has a leader.
const CREATE_DEADLINE: Duration = Duration::from_secs(60);
/// While the leader has not answered, the cluster is asked at this interval whether it has elected another one.
const ELECTION_INTERVAL: Duration = Duration::from_secs(1);

/// Why the state can't be read or written.
#[derive(Debug, thiserror::Error)]
pub enum StateError {
    #[error("failed to access Strait's state topic: {0}")]
    Client(#[from] ClientError),
    #[error("failed to access Strait's state topic: {0}")]
    Connection(#[from] ConnectionError),
    #[error("failed to access Strait's state topic: {0}")]
    Unsupported(#[from] UnsupportedApiError),
    #[error("failed to create the state topic {topic}: {0}{advice}", topic = CURRENT.state, advice = permission_advice(.0.code))]
    Create(BrokerError),
    #[error("Strait's state topic has no leader")]
    NoLeader,
    #[error("the leader of Strait's state topic changed before it had answered")]
    LeaderChanged,
    #[error("the broker returned {code} for Strait's state topic{}", permission_advice(*.code))]
    Refused { code: ErrorCode },
    #[error("the broker's response does not include partition {STATE_PARTITION} of Strait's state topic")]
    Missing,
    #[error(
        "failed to decode the batch after offset {offset} of the state topic {topic}-{STATE_PARTITION}: {source}"
    )]
    Batch { topic: &'static str, offset: i64, source: BatchError },
    #[error(
        "failed to read the record at offset {offset} of the state topic {topic}-{STATE_PARTITION}: {source}"
    )]
    Record { topic: &'static str, offset: i64, source: StateRecordError },
    #[error(
        "failed to decode the batch after offset {offset} of the state topic {topic}-{STATE_PARTITION}: {source}"
    )]
    Unreadable { topic: &'static str, offset: i64, source: Poison },
    #[error("state topic {topic}-{STATE_PARTITION} has lost records that Strait had already read: {reason}")]
    Lost { topic: &'static str, reason: String },
    #[error(
        "an open transaction has blocked the reading of Strait's state topic for {waited:?}. If the cluster has lost data, the transaction \
         may never end; find and abort it with kafka-transactions.sh (find-hanging, abort)"
    )]
    Blocked { waited: Duration },
    #[error(
        "state topic {topic} does not accept the record of {bytes} bytes for {key}: raise its max.message.bytes"
    )]
    TooLarge { topic: &'static str, key: String, bytes: usize },
    #[error("failed to write to Strait's state topic within {deadline:?}: {reason}")]
    NotWritten { deadline: Duration, reason: String },
    #[error(transparent)]
    Document(#[from] DamagedDocument),
}

fn permission_advice(code: ErrorCode) -> &'static str {
    if !code.is_authorization() {
        return "";
    }
    "; Strait's principal needs Create, Read and Write on this topic, and `strait check` prints the kafka-acls.sh command"
}

impl StateError {
    /// A broker rejects our credentials, or does not allow us what we asked for.
    pub fn is_unauthorized(&self) -> bool {
        match self {
            Self::Client(error) => error.is_unauthorized(),
            Self::Connection(error) => error.is_unauthorized(),
            Self::Create(error) => error.code.is_authorization(),
            Self::Refused { code } => code.is_authorization(),
            Self::Unsupported(_)
            | Self::NoLeader
            | Self::LeaderChanged
            | Self::Missing
            | Self::Batch { .. }
            | Self::Record { .. }
            | Self::Unreadable { .. }
            | Self::Lost { .. }
            | Self::Document(_)
            | Self::Blocked { .. }
            | Self::TooLarge { .. }
            | Self::NotWritten { .. } => false,
        }
    }
}

/// The state topic of one cluster.
#[derive(Clone)]
pub struct StateTopic {
    cluster: Cluster,
    topics: TopicNames,
    replication_factor: i16,
    /// Has a copy of the topic.
    store: Option<Store>,
    batch_limit: BatchLimit,
    pub(crate) published_ids: PublishedIds,
    has_unanswered_position: Arc<AtomicBool>,
    /// The topic's `delete.retention.ms`, once it was needed.
    tombstone_lifetime_ms: Arc<OnceLock<i64>>,
    /// The only topic id under which this handle writes.
    claimed_id: Option<watch::Receiver<Uuid>>,
}

struct Leader {
    connection: Connection,
    topic_id: Uuid,
}

impl StateTopic {
    /// Finds the topic or creates it.
    pub async fn open(
        cluster: Cluster,
        replication_factor: i16,
        store: Option<Store>,
    ) -> Result<Self, StateError> {
        let _opening = match &store {
            Some(store) => Some(store.opening().await),
            None => None,
        };
        let topics = match find(&cluster).await? {
            Some(topics) => topics,
            None => match create(&cluster, CURRENT.state, replication_factor).await {
                // Only this error is the same for every daemon at every time, so that all of them choose the same name.
                Err(StateError::Create(error)) if error.code == ErrorCode::INVALID_TOPIC_EXCEPTION => {
                    create(&cluster, WITHOUT_UNDERSCORES.state, replication_factor).await?;
                    WITHOUT_UNDERSCORES
                }
                created => created.map(|()| CURRENT)?,
            },
        };
        let topic = Self { topics, replication_factor, store, ..Self::of(cluster) };
        topic.adopt_copy().await?;
        Ok(topic)
    }

    /// The topic of a cluster that is only read, where it may be absent.
    pub fn of(cluster: Cluster) -> Self {
        let batch_limit = BatchLimit::default();
        Self {
            cluster,
            topics: CURRENT,
            replication_factor: -1,
            store: None,
            batch_limit,
            published_ids: PublishedIds::default(),
            has_unanswered_position: Arc::default(),
            tombstone_lifetime_ms: Arc::default(),
            claimed_id: None,
        }
    }

    /// A handle that writes only to the topic that has a shard's claim. Generations begin again in a recreated topic, so nothing there
    /// would keep the records of an earlier owner from replacing those of a new one.
    pub(crate) fn only_with_id(&self, claimed_id: watch::Receiver<Uuid>) -> Self {
        Self { claimed_id: Some(claimed_id), ..self.clone() }
    }

    /// Asks the cluster whether the topic is there.
    pub async fn exists(&mut self) -> Result<bool, StateError> {
        let found = find(&self.cluster).await?;
        self.topics = found.unwrap_or(self.topics);
        Ok(found.is_some())
    }

    /// The topic's name.
    pub fn name(&self) -> &'static str {
        self.topics.state
    }

    /// The name of the topic for chunks of offset maps beside it.
    pub(crate) fn offset_map(&self) -> &'static str {
        self.topics.offset_map
    }

    /// The leader's broker id and the topic's id, as of the last refresh.
    async fn known_leader(&self) -> Option<(i32, Uuid)> {
        let metadata = self.cluster.metadata().await;
        let topic = metadata.topics.get(self.name())?;
        Some((topic.partitions.get(&STATE_PARTITION)?.leader, topic.id))
    }

    async fn leader(&self) -> Result<Leader, StateError> {
        let (id, topic_id) = self.known_leader().await.ok_or(StateError::NoLeader)?;
        Ok(Leader { connection: self.cluster.connection_to(id).await?, topic_id })
    }

    /// Gives up `work` as soon as the topic has another leader. A broker whose machine is lost closes no connection, so the request
    /// would otherwise wait for its timeout, and no lease would be renewed meanwhile.
    async fn while_leader_stays<T>(&self, work: impl Future<Output = T>) -> Result<T, StateError> {
        let (asked, has_others) =
            (self.known_leader().await, self.cluster.metadata().await.brokers.len() > 1);
        let replaced = Box::pin(async {
            loop {
                tokio::time::sleep(ELECTION_INTERVAL).await;
                if self.find_leader().await.is_ok() && self.known_leader().await != asked {
                    return;
                }
            }
        });
        tokio::select! {
            biased;
            done = Box::pin(work) => Ok(done),
            () = replaced, if has_others => Err(StateError::LeaderChanged),
        }
    }

    /// Looks for the topic's leader again, after it did not answer as one.
    async fn find_leader(&self) -> Result<(), StateError> {
        self.cluster.refresh(Some(&[self.name().to_owned()])).await?;
        Ok(())
    }
}

/// Which topics of ours a cluster has.
async fn find(cluster: &Cluster) -> Result<Option<TopicNames>, StateError> {
    let metadata = cluster.refresh(Some(&KNOWN.map(|topics| topics.state.to_owned()))).await?;
    let is_there =
        |topics: &TopicNames| metadata.topics.get(topics.state).is_some_and(|topic| topic.error.is_ok());
    Ok(KNOWN.into_iter().find(is_there))
}

/// The state topic with only the config that it cannot do without, for a cluster of this many brokers.
pub fn new_state_topic(name: &str, replication_factor: i16, brokers: usize) -> NewTopic {
    NewTopic {
        name: name.to_owned(),
        partitions: 1,
        replication_factor: internal_replicas(replication_factor, brokers),
        configs: [("cleanup.policy".to_owned(), "compact".to_owned())].into(),
    }
}

async fn create(cluster: &Cluster, name: &str, replication_factor: i16) -> Result<(), StateError> {
    // What is not compacted yet is read at each start. Confluent Cloud takes segments of 50 MiB at least.
    // A power loss of a whole datacenter must not leave copies without the records that say who wrote them.
    let flush = ("flush.messages", "1");
    let small = [flush, ("min.cleanable.dirty.ratio", "0.1"), ("segment.bytes", "16777216")];
    let large = [flush, ("segment.bytes", "52428800")];
    let wishes = [&small[..], &large, &[flush], &small[1..], &large[1..]];
    let topic = new_state_topic(name, replication_factor, cluster.metadata().await.brokers.len());
    create_topic(cluster, &topic, &wishes).await?.map_err(StateError::Create)?;
    info!(topic = name, "state topic is created");
    let started = Instant::now();
    while started.elapsed() < CREATE_DEADLINE {
        let metadata = cluster.refresh(Some(&[name.to_owned()])).await?;
        let topic = metadata.topics.get(name);
        let partition = topic.and_then(|topic| topic.partitions.get(&STATE_PARTITION));
        if partition.is_some_and(|partition| partition.leader >= 0 && partition.error.is_ok()) {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Err(StateError::NoLeader)
}
