//! The partitions of a topic that one broker leads, over a connection of their own. Several topics of one size can act as
//! one, with their partitions numbered through.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_client::{
    BrokerError, Cluster, Connection, ConnectionError, IsolationLevel, ListOffsetsAt, NewTopic, Pending,
    TRANSACTIONAL_PRODUCE_VERSION,
};
use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::create_topics::CreateTopicsRequest;
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData};
use strait_wire::message::produce::{
    PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData,
};
use strait_wire::record_data::RecordData;
use tokio::time::{Instant, sleep};

use crate::error::BenchError;

/// From this version on topics travel by id.
const TOPIC_ID_VERSION: i16 = 13;
const TIMEOUT_MS: i32 = 30_000;
const LEADERS_LIMIT: Duration = Duration::from_secs(60);
/// Kafka's controller refuses a request that creates too many partitions.
const PARTITIONS_AT_ONCE: usize = 1_000;
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Bounds of a fetch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FetchLimits {
    pub(crate) max_wait_ms: i32,
    pub(crate) max_bytes: i32,
    pub(crate) partition_max_bytes: i32,
}

#[derive(Clone, Debug)]
pub(crate) struct Topic {
    /// Of the first topic.
    pub(crate) name: String,
    /// Of all topics.
    pub(crate) partitions: i32,
    /// The partitions that the connection's broker leads, in ascending order.
    pub(crate) led: Vec<i32>,
    leader: i32,
    members: Vec<(String, Uuid)>,
    partitions_of_each: i32,
    connection: Connection,
}

impl Topic {
    /// Makes a topic that keeps its records, and opens it.
    pub(crate) async fn create(cluster: &Cluster, name: &str, partitions: i32) -> Result<Self, BenchError> {
        Self::create_all(cluster, &[name.to_owned()], partitions, 0).await?;
        Self::open(cluster, name, partitions).await
    }

    /// Makes several topics that keep their records, of which the first `compacted` are compacted.
    pub(crate) async fn create_all(
        cluster: &Cluster,
        names: &[String],
        partitions: i32,
        compacted: usize,
    ) -> Result<(), BenchError> {
        let topics = names.iter().enumerate().map(|(number, name)| {
            let mut configs = BTreeMap::from([("retention.ms".to_owned(), "-1".to_owned())]);
            configs.extend((number < compacted).then(|| ("cleanup.policy".to_owned(), "compact".to_owned())));
            NewTopic { name: name.clone(), partitions, replication_factor: -1, configs }
        });
        for topics in topics.collect::<Vec<_>>().chunks(PARTITIONS_AT_ONCE.div_ceil(partitions as usize)) {
            for (topic, result) in cluster.create_topics(topics.to_vec(), false).await? {
                result.map_err(|error| BenchError::Broker { api: CreateTopicsRequest::KEY, topic, error })?;
            }
        }
        Ok(())
    }

    /// Waits until every partition has its leader and answers. Fails if the partitions have several leaders.
    pub(crate) async fn open(cluster: &Cluster, name: &str, partitions: i32) -> Result<Self, BenchError> {
        Self::open_all(cluster, &[name.to_owned()], partitions).await
    }

    pub(crate) async fn open_all(
        cluster: &Cluster,
        names: &[String],
        partitions: i32,
    ) -> Result<Self, BenchError> {
        match <[Self; 1]>::try_from(Self::open_by_leader(cluster, names, partitions).await?) {
            Ok([topic]) => Ok(topic),
            Err(several) => {
                let leaders = several.iter().map(|topic| topic.leader).collect();
                Err(BenchError::SeveralLeaders { topic: names.join(", "), leaders })
            }
        }
    }

    /// Opens the topics once for each broker that leads some of their partitions.
    pub(crate) async fn open_by_leader(
        cluster: &Cluster,
        names: &[String],
        partitions: i32,
    ) -> Result<Vec<Self>, BenchError> {
        let (leaders, members) = find_leaders(cluster, names, partitions).await?;
        let all = names.iter().flat_map(|name| (0..partitions).map(|partition| (name.clone(), partition)));
        let all: Vec<_> = all.collect();
        cluster.list_offsets(&all, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted).await?;
        let mut opened = Vec::new();
        for (leader, led) in leaders {
            opened.push(Self {
                name: names.first().cloned().unwrap_or_default(),
                partitions: all.len() as i32,
                led,
                leader,
                members: members.clone(),
                partitions_of_each: partitions,
                connection: cluster.dedicated(leader).await?,
            });
        }
        Ok(opened)
    }

    /// The topic and the index of a partition.
    pub(crate) fn partition(&self, number: i32) -> (String, i32) {
        (
            self.members[(number / self.partitions_of_each) as usize].0.clone(),
            number % self.partitions_of_each,
        )
    }

    /// Groups what belongs to partitions by topic. `make` gets each partition's index in its topic.
    fn by_topic<T, P>(
        &self,
        items: impl IntoIterator<Item = (i32, T)>,
        make: impl Fn(i32, T) -> P,
    ) -> impl Iterator<Item = (String, Uuid, Vec<P>)> {
        let mut topics: BTreeMap<usize, Vec<P>> = BTreeMap::new();
        for (number, item) in items {
            let made = make(number % self.partitions_of_each, item);
            topics.entry((number / self.partitions_of_each) as usize).or_default().push(made);
        }
        topics
            .into_iter()
            .map(|(at, partitions)| (self.members[at].0.clone(), self.members[at].1, partitions))
    }

    /// The highest version for this topic: by name where it has no id.
    fn version_of<R: Request<Response: 'static>>(&self) -> Result<i16, ConnectionError> {
        let highest = self.connection.version_of::<R>()?;
        Ok(if self.members.iter().any(|(_, id)| id.is_zero()) {
            highest.min(TOPIC_ID_VERSION - 1)
        } else {
            highest
        })
    }

    /// Asks for each partition from its offset on.
    pub(crate) fn fetch(
        &self,
        from: impl Iterator<Item = (i32, i64)>,
        limits: FetchLimits,
    ) -> Result<Pending<FetchRequest>, ConnectionError> {
        let topics = self.by_topic(from, |partition, fetch_offset| FetchPartition {
            partition,
            fetch_offset,
            partition_max_bytes: limits.partition_max_bytes,
            ..FetchPartition::default()
        });
        let request = FetchRequest {
            max_wait_ms: limits.max_wait_ms,
            min_bytes: 1,
            max_bytes: limits.max_bytes,
            isolation_level: 1,
            topics: topics
                .map(|(topic, topic_id, partitions)| FetchTopic { topic, topic_id, partitions })
                .collect(),
            ..FetchRequest::default()
        };
        self.connection.submit(&request, self.version_of::<FetchRequest>()?)
    }

    /// The answers to each partition of a fetch.
    pub(crate) fn fetched(&self, response: FetchResponse) -> Result<Vec<PartitionData>, BenchError> {
        self.check::<FetchRequest>(response.error_code, None)?;
        let mut answers = Vec::new();
        for topic in response.responses {
            let is_named = |(name, id): &(String, Uuid)| {
                if topic.topic_id.is_zero() { *name == topic.topic } else { *id == topic.topic_id }
            };
            let Some(at) = self.members.iter().position(is_named) else { continue };
            for mut answer in topic.partitions {
                self.check::<FetchRequest>(answer.error_code, None)?;
                answer.partition_index += at as i32 * self.partitions_of_each;
                answers.push(answer);
            }
        }
        Ok(answers)
    }

    /// Sends one batch for each partition.
    pub(crate) fn produce(
        &self,
        batches: Vec<(i32, RecordData)>,
    ) -> Result<Pending<ProduceRequest>, ConnectionError> {
        self.produce_in(None, batches)
    }

    /// The same, in the open transaction of a transactional id if there is one.
    pub(crate) fn produce_in(
        &self,
        transactional_id: Option<&str>,
        batches: Vec<(i32, RecordData)>,
    ) -> Result<Pending<ProduceRequest>, ConnectionError> {
        let topics =
            self.by_topic(batches, |index, records| PartitionProduceData { index, records: Some(records) });
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: TIMEOUT_MS,
            transactional_id: transactional_id.map(str::to_owned),
            topic_data: topics
                .map(|(name, topic_id, partition_data)| TopicProduceData { name, topic_id, partition_data })
                .collect(),
        };
        let highest = transactional_id.map_or(i16::MAX, |_| TRANSACTIONAL_PRODUCE_VERSION);
        self.connection.submit(&request, self.version_of::<ProduceRequest>()?.min(highest))
    }

    /// Fails when the broker refused any batch.
    pub(crate) fn produced(&self, response: ProduceResponse) -> Result<(), BenchError> {
        for answer in response.responses.into_iter().flat_map(|topic| topic.partition_responses) {
            self.check::<ProduceRequest>(answer.error_code, answer.error_message)?;
        }
        Ok(())
    }

    fn check<R: Request<Response: 'static>>(
        &self,
        code: i16,
        message: Option<String>,
    ) -> Result<(), BenchError> {
        let code = ErrorCode(code);
        if code.is_ok() {
            return Ok(());
        }
        let error = BrokerError { code, message };
        Err(BenchError::Broker { api: R::KEY, topic: self.name.clone(), error })
    }
}

/// The partitions that each broker leads.
type Leaders = BTreeMap<i32, Vec<i32>>;

/// The leaders of all partitions, and the topics with their ids.
async fn find_leaders(
    cluster: &Cluster,
    names: &[String],
    partitions: i32,
) -> Result<(Leaders, Vec<(String, Uuid)>), BenchError> {
    let begun = Instant::now();
    loop {
        let metadata = cluster.refresh(Some(names)).await?;
        let found = || names.iter().filter_map(|name| Some((name, metadata.topics.get(name)?)));
        let all = || found().flat_map(|(_, topic)| topic.partitions.values());
        let mut leaders = Leaders::new();
        for (number, partition) in (0..).zip(all()) {
            leaders.entry(partition.leader).or_default().push(number);
        }
        if all().count() == names.len() * partitions as usize && !leaders.contains_key(&-1) {
            return Ok((leaders, found().map(|(name, topic)| (name.clone(), topic.id)).collect()));
        }
        if begun.elapsed() > LEADERS_LIMIT {
            let what = format!("{} with {partitions} partitions", names.join(", "));
            return Err(BenchError::Deadline {
                what,
                after: LEADERS_LIMIT,
                seen: format!("leaders {:?}", leaders.keys()),
            });
        }
        sleep(LOOK_AGAIN).await;
    }
}

/// Waits for ever where nothing was asked.
pub(crate) async fn answered<R: Request<Response: 'static>>(
    pending: Option<&mut Pending<R>>,
) -> Result<R::Response, ConnectionError> {
    match pending {
        Some(pending) => pending.await,
        None => std::future::pending().await,
    }
}

/// The names of so many topics that begin with `name`, or without a count only `name` itself.
pub(crate) fn numbered(name: &str, count: Option<usize>) -> Vec<String> {
    count.map_or_else(
        || vec![name.to_owned()],
        |count| (0..count).map(|number| format!("{name}-{number}")).collect(),
    )
}
