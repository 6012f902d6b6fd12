//! Tries on a scratch topic whether a target can keep offsets. Managed services and proxies differ from Apache Kafka here, and none says so.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use strait_client::{ClientError, Cluster, Connection, ConnectionError, ListOffsetsAt, NewTopic};
use strait_replicator_core::copy::{Abilities, Identity, Outgoing, Round, RoundOutcome, filler_batch};
use strait_wire::batch::{Compression, Stamp};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::roll::roll_segment;
use super::round::send_round;
use crate::clock::unix_ms;
use crate::create_topic::create_topic;
use crate::partition_reader::PartitionReader;

const LIMIT: Duration = Duration::from_secs(30);
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(50);
const FILLERS: i64 = 10;
const MARKERS: i64 = 3;
/// The scratch topic does not have this partition, so a broker refuses any batch for it.
const NO_PARTITION: i32 = 1 << 20;

/// The scratch topic of somebody who never probes twice at a time. One that a crash left behind is used again, and then deleted.
pub fn scratch_topic(owner: &str) -> String {
    let mut hasher = DefaultHasher::new();
    owner.hash(&mut hasher);
    format!("__strait_scratch_{:08x}", hasher.finish() as u32)
}

/// Creates the scratch topic, tries each ability and deletes the topic. An ability that could not be tried counts as missing, unless
/// the target is unreachable, which is an error.
pub async fn probe(
    target: &Cluster,
    topic: &str,
    replication_factor: i16,
    codec: Compression,
) -> Result<Abilities, ClientError> {
    let tried = timeout(LIMIT, try_each(target, topic, replication_factor, codec)).await;
    let deleted = timeout(LIMIT, target.delete_topics(&[topic.to_owned()])).await;
    let tried = tried.unwrap_or_else(|_| Err(format!("the target did not answer within {LIMIT:?}")));
    if tried.as_ref() != Ok(&Abilities::ALL) {
        target.refresh(Some(&[])).await?;
    }
    let is_deleted =
        deleted.is_ok_and(|results| results.is_ok_and(|results| results.iter().all(|(_, one)| one.is_ok())));
    if tried.is_ok() && !is_deleted {
        warn!(
            topic,
            "failed to delete Strait's temporary test topic at the target; delete it when convenient"
        );
    }
    Ok(tried.unwrap_or_else(|reason| {
        let reason = format!("the test on the temporary topic {topic} could not be run: {reason}");
        Abilities {
            fillers: Err(reason.clone()),
            markers: Err(reason),
            closes_on_refusal: false,
            refuses_negative_epochs: false,
        }
    }))
}

async fn try_each(
    target: &Cluster,
    topic: &str,
    replication_factor: i16,
    codec: Compression,
) -> Result<Abilities, String> {
    let new =
        NewTopic { name: topic.to_owned(), partitions: 1, replication_factor, configs: Default::default() };
    let created = create_topic(target, &new, &[&[("cleanup.policy", "delete")]]).await;
    created.map_err(|error| error.to_string())?.map_err(|error| format!("CreateTopics: {error}"))?;
    let reader = PartitionReader::new(target.clone(), topic.to_owned(), 0);
    let (leader, begin) = loop {
        if let (Ok(Some(leader)), Ok(end)) =
            (reader.leader().await, reader.offset(ListOffsetsAt::Latest).await)
        {
            break (leader.id, end);
        }
        sleep(LEADER_POLL_INTERVAL).await;
    };
    let shared = target.connection_to(leader).await.map_err(|error| error.to_string())?;
    let connection =
        Connection::open(target.config(), shared.address()).await.map_err(|error| error.to_string())?;
    let scratch = Scratch { connection, topic };
    let batch = filler_batch(FILLERS, unix_ms(), codec).map_err(|error| error.to_string())?;
    let batch = Outgoing { batch: batch.restamp(Stamp::NONE), size: batch.size(), records: FILLERS };
    let fillers = async {
        let end = scratch
            .write("fillers", Round { batch: Some(batch.clone()), ..NOTHING }, begin + FILLERS)
            .await?;
        scratch.write("DeleteRecords", Round { delete_below: Some(end), ..NOTHING }, end).await?;
        match reader.offset(ListOffsetsAt::Earliest).await.map_err(|error| error.to_string())? {
            start if start == end => Ok(()),
            start => {
                Err(format!("after DeleteRecords below offset {end}, the target's log begins at {start}"))
            }
        }
    };
    let fillers = fillers.await;
    let end = reader.offset(ListOffsetsAt::Latest).await.map_err(|error| error.to_string())?;
    let markers = scratch
        .write("WriteTxnMarkers", Round { markers: MARKERS, ..NOTHING }, end + MARKERS)
        .await
        .map(drop);
    let refuses_negative_epochs = roll_segment(&scratch.connection, (topic, Uuid::ZERO), 0).await;
    let refused = scratch.send(NO_PARTITION, Round { batch: Some(batch), markers: 1, ..NOTHING }).await;
    Ok(Abilities {
        fillers,
        markers,
        refuses_negative_epochs,
        closes_on_refusal: matches!(refused, Err(ConnectionError::Closed { .. })),
    })
}

const NOTHING: Round = Round { batch: None, markers: 0, delete_below: None };

struct Scratch<'a> {
    connection: Connection,
    topic: &'a str,
}

impl Scratch<'_> {
    async fn send(&self, partition: i32, round: Round) -> Result<Vec<RoundOutcome>, ConnectionError> {
        let markers = Identity { producer_id: 0, producer_epoch: 0 }.for_markers();
        send_round(&self.connection, markers, &[((self.topic.to_owned(), partition), round)])?.await
    }

    /// Returns the log's end, if it is the expected one.
    async fn write(&self, what: &str, round: Round, expected: i64) -> Result<i64, String> {
        match self
            .send(0, round)
            .await
            .map_err(|error| format!("{what} failed at the target: {error}"))?
            .first()
        {
            Some(RoundOutcome::Ended { log_end }) if *log_end == expected => Ok(expected),
            Some(RoundOutcome::Ended { log_end }) => {
                Err(format!("after {what}, the target's log ends at {log_end} and not at {expected}"))
            }
            Some(RoundOutcome::Refused(code @ ErrorCode::CLUSTER_AUTHORIZATION_FAILED)) => Err(format!(
                "the target refuses {what} with {code}: grant Alter on the cluster, or ClusterAction before Kafka 3.8"
            )),
            Some(RoundOutcome::Refused(code) | RoundOutcome::BatchRefused(code)) => {
                Err(format!("the target refuses {what} with {code}"))
            }
            Some(RoundOutcome::Unknown) | None => {
                Err(format!("the target did not confirm whether {what} succeeded"))
            }
        }
    }
}
