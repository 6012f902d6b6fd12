//! Sends the requests of the core's [`EndSearch`] for many partitions at once.

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use strait_client::{Connection, ConnectionError, TopicPartition, UnsupportedApiError};
use strait_replicator_core::copy::{EndQuestion, EndSearch, Identities, PartitionState, TargetEnd};
use strait_wire::batch::BatchError;
use strait_wire::error_code::{ErrorClass, ErrorCode};
use strait_wire::message::describe_producers::{DescribeProducersRequest, ProducerState, TopicRequest};
use strait_wire::message::fetch::PartitionData;
use strait_wire::message::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

use super::retirement::retire;
use crate::flow::assignment::End;
use crate::flow::same_offsets::leader_ends;
use crate::partition_reader::{FetchError, PartitionFetch};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const EARLIEST_LOCAL: i64 = -4;
const SCAN_BYTES: i32 = 1 << 20;
/// The logs of so many partitions are searched at once.
const SCANS_AT_ONCE: usize = 16;
/// The fetched offset is below the log's end, so the broker waits only for a read from tiered storage.
const SCAN_WAIT_MS: i32 = 5_000;

type Extents = HashMap<TopicPartition, Result<(i64, i64), ErrorCode>>;

/// Why a tail could not be read.
#[derive(Debug, thiserror::Error)]
pub(in crate::flow) enum EndError {
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error(transparent)]
    Unsupported(#[from] UnsupportedApiError),
    #[error("the target returned {code} for {topic}-{partition}")]
    Refused { topic: String, partition: i32, code: ErrorCode },
    #[error("a batch of {topic}-{partition} at the target can't be read: {source}")]
    Batch { topic: String, partition: i32, source: BatchError },
    #[error("the target's response does not include {topic}-{partition}")]
    Missing { topic: String, partition: i32 },
}

impl EndError {
    /// What the partition shows until it tries again.
    pub(in crate::flow) fn state(&self) -> PartitionState {
        match self.code() {
            Some(code @ ErrorCode::TOPIC_AUTHORIZATION_FAILED) => PartitionState::Unauthorized { code },
            _ => PartitionState::Unreachable { detail: self.to_string() },
        }
    }

    /// The broker's answer, if it is one.
    pub(in crate::flow) fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Refused { code, .. } => Some(*code),
            Self::Connection(_) | Self::Unsupported(_) | Self::Batch { .. } | Self::Missing { .. } => None,
        }
    }
}

/// One partition to look at.
#[derive(Clone, Debug)]
pub(in crate::flow) struct EndRequest {
    pub(in crate::flow) index: usize,
    pub(in crate::flow) target: End,
    pub(in crate::flow) partition: i32,
    pub(in crate::flow) question: EndQuestion,
}

/// Reads the ends of partitions that one broker leads.
pub(in crate::flow) struct EndReader {
    pub(in crate::flow) connection: Connection,
    pub(in crate::flow) identities: Identities,
}

impl EndReader {
    /// The tail of each, or one error for all.
    pub(in crate::flow) async fn read(
        &self,
        asked: &[EndRequest],
    ) -> Result<Vec<Result<TargetEnd, EndError>>, EndError> {
        let retiring = asked.iter().filter(|one| one.question.retires);
        let retiring = Vec::from_iter(
            retiring.map(|one| (one.target.topic.as_str(), one.partition, one.question.producer_serial)),
        );
        let markers = retire(&self.connection, &self.identities, &retiring).await?;
        // The log's end first: batches that are written meanwhile then are behind it.
        let ends = self.offsets(asked, LATEST).await?;
        let producers = self.producers(asked).await?;
        let extents = self.extents(asked).await?;
        let (markers, ends, producers, extents) = (&markers, &ends, &producers, &extents);
        let tails = Vec::from_iter(asked.iter().map(|one| async move {
            let (topic, partition) = (one.target.topic.clone(), one.partition);
            let has_retired = match markers.get(&(topic.clone(), partition)) {
                Some(code) if code.is_ok() => true,
                Some(&code) if code.class() != ErrorClass::Fatal => {
                    return Err(EndError::Refused { topic, partition, code });
                }
                Some(_) | None => false,
            };
            Ok(TargetEnd { has_retired, ..self.tail(one, ends, producers, extents).await? })
        }));
        Ok(stream::iter(tails).buffered(SCANS_AT_ONCE).collect().await)
    }

    /// The log's start and the leader's log end, for the partitions that ask for them.
    async fn extents(&self, asked: &[EndRequest]) -> Result<Extents, EndError> {
        let asked: Vec<EndRequest> = asked.iter().filter(|one| one.question.needs_extent).cloned().collect();
        if asked.is_empty() {
            return Ok(Extents::new());
        }
        let starts = self.offsets(&asked, EARLIEST).await?;
        let ends = leader_ends(&self.connection, &Vec::from_iter(starts.keys().cloned()))?.await?;
        let extents = starts.into_iter().filter_map(|(place, start)| {
            let end = *ends.get(&place)?;
            Some((place, start.and_then(|start| Ok((start, end?)))))
        });
        Ok(extents.collect())
    }

    async fn tail(
        &self,
        asked: &EndRequest,
        ends: &HashMap<TopicPartition, Result<i64, ErrorCode>>,
        producers: &HashMap<TopicPartition, Result<Vec<ProducerState>, ErrorCode>>,
        extents: &Extents,
    ) -> Result<TargetEnd, EndError> {
        let place = (asked.target.topic.clone(), asked.partition);
        let refused = |code| EndError::Refused { topic: place.0.clone(), partition: place.1, code };
        let missing = || EndError::Missing { topic: place.0.clone(), partition: place.1 };
        let log_end = ends.get(&place).ok_or_else(missing)?.map_err(refused)?;
        let remembered = match producers.get(&place) {
            Some(Ok(producers)) => producers.as_slice(),
            Some(Err(code)) if code.is_authorization() => return Err(refused(*code)),
            // The log is searched instead, as at a broker that lacks the request.
            Some(Err(_)) | None => &[],
        };
        let remembered: Vec<_> =
            remembered.iter().map(|producer| (producer.producer_id, producer.last_sequence)).collect();
        let mut search = EndSearch::new(asked.question, &self.identities, log_end, remembered);
        if asked.question.needs_extent {
            let (log_start, leader_end) = extents.get(&place).ok_or_else(missing)?.map_err(refused)?;
            search.on_extent(log_start, leader_end);
        }
        while let Some(offset) = search.next_offset() {
            match self.fetch(asked, offset).await {
                Err(error) if error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE) => {
                    let starts = self.offsets(std::slice::from_ref(asked), EARLIEST).await?;
                    if !starts.into_values().flatten().any(|start| search.on_log_start(start)) {
                        return Err(error);
                    }
                }
                fetched => {
                    if let Err(source) = search.on_records(fetched?) {
                        // A broker without this question has no tiered storage.
                        let has_tiers = self.connection.version_of::<ListOffsetsRequest>()? >= 8;
                        let starts = self
                            .offsets(
                                std::slice::from_ref(asked),
                                if has_tiers { EARLIEST_LOCAL } else { EARLIEST },
                            )
                            .await?;
                        if !starts.into_values().flatten().any(|start| search.on_local_start(start)) {
                            return Err(EndError::Batch {
                                topic: place.0.clone(),
                                partition: place.1,
                                source,
                            });
                        }
                    }
                }
            }
        }
        Ok(search.finish())
    }

    async fn offsets(
        &self,
        asked: &[EndRequest],
        timestamp: i64,
    ) -> Result<HashMap<TopicPartition, Result<i64, ErrorCode>>, EndError> {
        let mut topics: BTreeMap<&str, Vec<ListOffsetsPartition>> = BTreeMap::new();
        for one in asked {
            topics.entry(&one.target.topic).or_default().push(ListOffsetsPartition {
                partition_index: one.partition,
                current_leader_epoch: -1,
                timestamp,
            });
        }
        let topics = topics.into_iter().map(|(name, partitions)| {
            let name = name.to_owned();
            ListOffsetsTopic { name, partitions }
        });
        let request = ListOffsetsRequest { replica_id: -1, topics: topics.collect(), ..Default::default() };
        let response = self.connection.call(&request).await?;
        let mut ends = HashMap::new();
        for topic in response.topics {
            for partition in topic.partitions {
                let code = ErrorCode(partition.error_code);
                let end = if code.is_ok() { Ok(partition.offset) } else { Err(code) };
                ends.insert((topic.name.clone(), partition.partition_index), end);
            }
        }
        Ok(ends)
    }

    /// The producers that the broker remembers; nothing where it can't be asked.
    async fn producers(
        &self,
        asked: &[EndRequest],
    ) -> Result<HashMap<TopicPartition, Result<Vec<ProducerState>, ErrorCode>>, EndError> {
        let has_producers = self.identities.producer_ids().next().is_some();
        if !has_producers || self.connection.version_of::<DescribeProducersRequest>().is_err() {
            return Ok(HashMap::new());
        }
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for one in asked {
            topics.entry(&one.target.topic).or_default().push(one.partition);
        }
        let topics = topics.into_iter().map(|(name, partition_indexes)| {
            let name = name.to_owned();
            TopicRequest { name, partition_indexes }
        });
        let request = DescribeProducersRequest { topics: topics.collect() };
        let response = self.connection.call(&request).await?;
        let mut producers = HashMap::new();
        for topic in response.topics {
            for partition in topic.partitions {
                let code = ErrorCode(partition.error_code);
                let active = if code.is_ok() { Ok(partition.active_producers) } else { Err(code) };
                producers.insert((topic.name.clone(), partition.partition_index), active);
            }
        }
        Ok(producers)
    }

    async fn fetch(&self, asked: &EndRequest, offset: i64) -> Result<Bytes, EndError> {
        let (partition, max_bytes, max_wait_ms) = (asked.partition, SCAN_BYTES, SCAN_WAIT_MS);
        let fetch = PartitionFetch { partition, offset, max_bytes, max_wait_ms, ..PartitionFetch::default() };
        let data = fetch_from(&self.connection, &asked.target, fetch).await?;
        Ok(data.records.map_or_else(Bytes::new, |records| records.into_bytes()))
    }
}

/// Sends a fetch for a partition of this remote topic.
pub(in crate::flow) async fn fetch_from(
    connection: &Connection,
    target: &End,
    fetch: PartitionFetch<'_>,
) -> Result<PartitionData, EndError> {
    let (topic, partition) = (&target.topic, fetch.partition);
    // A response without records would pass for a hole in the log.
    let fetch = PartitionFetch { topic, topic_id: target.topic_id, outlasts_throttling: true, ..fetch };
    fetch.send(connection).await.map_err(|error| match error {
        FetchError::Connection(error) => error.into(),
        FetchError::Unsupported(error) => error.into(),
        FetchError::Missing => EndError::Missing { topic: topic.clone(), partition },
        FetchError::Refused(code) => EndError::Refused { topic: topic.clone(), partition, code },
    })
}
