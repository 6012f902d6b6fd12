//! Answers requests as a service would. What the service accepts goes to a broker of ours, which stores batches as Kafka does.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Result, bail, ensure};
use bytes::Bytes;
use strait_wire::api_key::ApiKey;
use strait_wire::batch::{Entry, closed_batches};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use strait_wire::message::create_topics::{CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse};
use strait_wire::message::describe_configs::{DescribeConfigsRequest, DescribeConfigsResponse};
use strait_wire::message::fetch::{FetchRequest, FetchResponse};
use strait_wire::message::incremental_alter_configs::{
    AlterConfigsResourceResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use strait_wire::message::metadata::{MetadataRequest, MetadataResponse};
use strait_wire::message::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceResponse,
};
use strait_wire::record_data::RecordData;

use super::facts::{Service, Versions};
use crate::front::Exchange;

/// Kafka's `ConfigResource.Type`.
const BROKER: i8 = 4;
const THROTTLED_TOPIC: &str = "east.orders";

pub(super) struct Imitation {
    service: &'static Service,
    created: Mutex<BTreeSet<String>>,
    /// Requests that were sent in a version that the service does not advertise.
    pub(super) unadvertised: Mutex<BTreeSet<(ApiKey, i16)>>,
    /// So many requests for [`THROTTLED_TOPIC`] are still to be answered as Event Hubs does far above its quota: a fetch gets neither records
    /// nor an error, and a batch gets POLICY_VIOLATION (Azure, apache-kafka-troubleshooting-guide).
    pub(super) throttled_fetches: AtomicU32,
    pub(super) throttled_batches: AtomicU32,
}

impl Imitation {
    pub(super) fn of(service: &'static Service) -> Self {
        Self {
            service,
            created: Mutex::default(),
            unadvertised: Mutex::default(),
            throttled_fetches: 0.into(),
            throttled_batches: 0.into(),
        }
    }

    pub(super) fn respond(&self, exchange: &Exchange<'_>) -> Result<Bytes> {
        let (key, version) = (exchange.key, exchange.version);
        if !self
            .versions()
            .any(|(offered, lowest, highest)| offered == key.0 && (lowest..=highest).contains(&version))
        {
            self.unadvertised.lock().expect("no panic").insert((key, version));
            bail!("version {version} of {key} is not offered");
        }
        ensure!(exchange.frame.len() <= self.service.most_request_bytes, "the request is too large");
        match key {
            ApiKey::API_VERSIONS => exchange.answer(|_: ApiVersionsRequest| Ok(self.api_versions())),
            ApiKey::METADATA => {
                exchange.answer(|request: MetadataRequest| Ok(self.metadata(exchange.ask(&request)?)))
            }
            ApiKey::DESCRIBE_CONFIGS => {
                exchange.answer(|request: DescribeConfigsRequest| Ok(self.configs(exchange.ask(&request)?)))
            }
            ApiKey::FETCH => {
                exchange.answer(|request: FetchRequest| Ok(self.fetched(exchange.ask(&request)?)))
            }
            ApiKey::CREATE_TOPICS => {
                exchange.answer::<CreateTopicsRequest>(|request| self.create(exchange, request))
            }
            ApiKey::INCREMENTAL_ALTER_CONFIGS => {
                exchange.answer::<IncrementalAlterConfigsRequest>(|request| self.alter(exchange, request))
            }
            ApiKey::PRODUCE => exchange.answer::<ProduceRequest>(|request| self.produce(exchange, request)),
            _ => exchange.forward(),
        }
    }

    fn versions(&self) -> impl Iterator<Item = Versions> {
        self.service.versions.iter().copied().flatten().copied()
    }

    fn api_versions(&self) -> ApiVersionsResponse {
        let offered = self.versions().map(|(api_key, min_version, max_version)| ApiVersion {
            api_key,
            min_version,
            max_version,
        });
        ApiVersionsResponse { api_keys: offered.collect(), ..Default::default() }
    }

    fn metadata(&self, mut response: MetadataResponse) -> MetadataResponse {
        response.cluster_id.take_if(|_| !self.service.has_cluster_id);
        response.topics.retain(|topic| !topic.is_internal);
        if response.cluster_authorized_operations > 0 {
            response.cluster_authorized_operations &= self.service.cluster_operations;
        }
        response
    }

    fn configs(&self, mut response: DescribeConfigsResponse) -> DescribeConfigsResponse {
        for broker in response.results.iter_mut().filter(|result| result.resource_type == BROKER) {
            (broker.error_code, broker.configs) = (self.service.broker_configs.0, Vec::new());
        }
        response
    }

    fn fetched(&self, mut response: FetchResponse) -> FetchResponse {
        for topic in
            response.responses.iter_mut().filter(|topic| is_throttled(&topic.topic, &self.throttled_fetches))
        {
            topic.partitions.iter_mut().for_each(|partition| partition.records = Some(RecordData::default()));
            response.throttle_time_ms = 1;
        }
        response
    }

    fn create(
        &self,
        exchange: &Exchange<'_>,
        mut request: CreateTopicsRequest,
    ) -> Result<CreateTopicsResponse> {
        let (mut refused, mut created) = (Vec::new(), self.created.lock().expect("no panic"));
        request.topics.retain(|topic| {
            let is_full = created.len() >= self.service.most_topics && !created.contains(&topic.name);
            // This code is assumed.
            let too_many =
                is_full.then(|| (ErrorCode::POLICY_VIOLATION, "there are too many topics".to_owned()));
            let Some((code, message)) = (self.service.refuses_topic)(topic).or(too_many) else {
                created.extend((!request.validate_only).then(|| topic.name.clone()));
                return true;
            };
            refused.push(CreatableTopicResult {
                name: topic.name.clone(),
                error_code: code.0,
                error_message: Some(message),
                ..Default::default()
            });
            false
        });
        let mut response = exchange.ask(&request)?;
        response.topics.extend(refused);
        Ok(response)
    }

    fn alter(
        &self,
        exchange: &Exchange<'_>,
        mut request: IncrementalAlterConfigsRequest,
    ) -> Result<IncrementalAlterConfigsResponse> {
        let mut refused = Vec::new();
        request.resources.retain(|resource| {
            let refusal = resource
                .configs
                .iter()
                .find_map(|config| (self.service.refuses_change)(&config.name, config.value.as_deref()));
            let Some((code, message)) = refusal else { return true };
            refused.push(AlterConfigsResourceResponse {
                error_code: code.0,
                error_message: Some(message),
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.clone(),
            });
            false
        });
        let mut response = exchange.ask(&request)?;
        response.responses.extend(refused);
        Ok(response)
    }

    fn produce(&self, exchange: &Exchange<'_>, mut request: ProduceRequest) -> Result<ProduceResponse> {
        let mut refused = Vec::new();
        for topic in &mut request.topic_data {
            topic.partition_data.retain(|partition| {
                let Some(code) = self.refuses_batch(&topic.name, partition) else { return true };
                let refusal = PartitionProduceResponse {
                    index: partition.index,
                    error_code: code.0,
                    base_offset: -1,
                    ..Default::default()
                };
                refused.push(TopicProduceResponse {
                    name: topic.name.clone(),
                    partition_responses: vec![refusal],
                    ..Default::default()
                });
                false
            });
        }
        request.topic_data.retain(|topic| !topic.partition_data.is_empty());
        let mut response = if request.topic_data.is_empty() {
            ProduceResponse::default()
        } else {
            exchange.ask(&request)?
        };
        response.responses.extend(refused);
        Ok(response)
    }

    /// The code for a codec is from Azure, apache-kafka-troubleshooting-guide.
    fn refuses_batch(&self, topic: &str, partition: &PartitionProduceData) -> Option<ErrorCode> {
        let Entry::Closed(batch) = closed_batches(partition.records.clone()?.into_bytes()).next()?.ok()?
        else {
            return None;
        };
        if !batch.header().attributes.compression().is_ok_and(self.service.accepts_codec) {
            return Some(ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT);
        }
        is_throttled(topic, &self.throttled_batches).then_some(ErrorCode::POLICY_VIOLATION)
    }
}

fn is_throttled(topic: &str, left: &AtomicU32) -> bool {
    topic == THROTTLED_TOPIC
        && left.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok()
}
