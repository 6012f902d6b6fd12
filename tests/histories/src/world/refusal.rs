//! Makes a broker answer with errors. The refusal says whether the broker gets to see the request.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, bail};
use bytes::Bytes;
use strait_wire::api_key::ApiKey;
use strait_wire::codec::{
    Decoder, Request, decode_request_header, request_frame, response_body, response_frame,
};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::add_partitions_to_txn::AddPartitionsToTxnRequest;
use strait_wire::message::api_versions::ApiVersionsRequest;
use strait_wire::message::create_acls::CreateAclsRequest;
use strait_wire::message::create_partitions::CreatePartitionsRequest;
use strait_wire::message::create_topics::CreateTopicsRequest;
use strait_wire::message::delete_acls::DeleteAclsRequest;
use strait_wire::message::delete_records::DeleteRecordsRequest;
use strait_wire::message::delete_topics::DeleteTopicsRequest;
use strait_wire::message::describe_acls::DescribeAclsRequest;
use strait_wire::message::describe_configs::DescribeConfigsRequest;
use strait_wire::message::describe_groups::DescribeGroupsRequest;
use strait_wire::message::describe_producers::DescribeProducersRequest;
use strait_wire::message::describe_transactions::DescribeTransactionsRequest;
use strait_wire::message::end_txn::EndTxnRequest;
use strait_wire::message::fetch::FetchRequest;
use strait_wire::message::find_coordinator::FindCoordinatorRequest;
use strait_wire::message::heartbeat::HeartbeatRequest;
use strait_wire::message::incremental_alter_configs::IncrementalAlterConfigsRequest;
use strait_wire::message::init_producer_id::InitProducerIdRequest;
use strait_wire::message::join_group::JoinGroupRequest;
use strait_wire::message::leave_group::LeaveGroupRequest;
use strait_wire::message::list_groups::ListGroupsRequest;
use strait_wire::message::list_offsets::ListOffsetsRequest;
use strait_wire::message::metadata::MetadataRequest;
use strait_wire::message::offset_commit::OffsetCommitRequest;
use strait_wire::message::offset_fetch::OffsetFetchRequest;
use strait_wire::message::offset_for_leader_epoch::OffsetForLeaderEpochRequest;
use strait_wire::message::produce::ProduceRequest;
use strait_wire::message::sync_group::SyncGroupRequest;
use strait_wire::message::write_txn_markers::WriteTxnMarkersRequest;
use tokio::time::Instant;

use crate::errors::OF_FETCH_SESSION;
use crate::history::{Calls, Refusal, Topic};

/// Of Produce and of Fetch.
const FIRST_VERSION_WITH_TOPIC_IDS: i16 = 13;

/// Changes the frame of a response.
pub(super) type Patch = Box<dyn FnOnce(Bytes) -> Result<Bytes>>;
/// The frame for the broker, and what happens to its response.
pub(super) type Intercepted = (Bytes, Option<Patch>);
/// Chooses partitions by the name or the id of their topic, and by their number.
type Choice = Box<dyn Fn(&str, Uuid, i32) -> bool>;
type TopicNames = Rc<RefCell<BTreeMap<Uuid, String>>>;

struct InForce {
    refusal: Refusal,
    until: Option<Instant>,
    has_refused: Cell<bool>,
    names: TopicNames,
    /// Takes the place of the refusal's topic.
    choice: Option<Choice>,
}

impl InForce {
    fn is_over(&self) -> bool {
        self.until.map_or(self.has_refused.get(), |until| Instant::now() >= until)
    }

    /// Whether this partition is refused. Newer requests name a topic by its id alone.
    fn refuses(&self, name: &str, id: Uuid, partition: i32) -> bool {
        if let Some(choice) = &self.choice {
            return choice(name, id, partition);
        }
        let topic = Topic::named(self.names.borrow().get(&id).map_or(name, String::as_str));
        let is_of_whole_topic = self.refusal.error_code == ErrorCode::TOPIC_AUTHORIZATION_FAILED.0;
        let refuses = self
            .refusal
            .topic
            .is_none_or(|refused| topic == Some(refused) && (partition == 0 || is_of_whole_topic));
        self.has_refused.set(self.has_refused.get() || refuses);
        refuses
    }

    fn refuses_named(&self, name: &str, partition: i32) -> bool {
        self.refuses(name, Uuid::default(), partition)
    }
}

/// The refusals of one cluster.
pub(super) struct Refusals {
    missing_calls: Option<Calls>,
    allows_flush: bool,
    all: RefCell<Vec<Rc<InForce>>>,
    names: TopicNames,
}

impl Refusals {
    pub(super) fn new(missing_calls: Option<Calls>, allows_flush: bool) -> Self {
        Self { missing_calls, allows_flush, all: RefCell::default(), names: Rc::default() }
    }

    pub(super) fn add(&self, refusal: Refusal) {
        let until = refusal.seconds.map(|seconds| Instant::now() + Duration::from_secs(seconds));
        let names = Rc::clone(&self.names);
        self.all.borrow_mut().push(Rc::new(InForce {
            refusal,
            until,
            has_refused: Cell::new(false),
            names,
            choice: None,
        }));
    }

    pub(super) fn clear(&self) {
        self.all.borrow_mut().clear();
    }

    pub(super) fn in_force(&self) -> Vec<Refusal> {
        self.all.borrow().iter().filter(|one| !one.is_over()).map(|one| one.refusal).collect()
    }

    pub(super) fn intercept(
        &self,
        api: ApiKey,
        version: i16,
        correlation_id: i32,
        frame: Bytes,
    ) -> Result<Intercepted> {
        let call = Call::new(version, correlation_id, frame);
        let mut all = self.all.borrow_mut();
        all.retain(|one| !one.is_over());
        match (all.iter().find(|one| one.refusal.api_key == api.0), api, self.missing_calls) {
            (Some(in_force), ..) => {
                refuse(api, Call { takes_effect: in_force.refusal.takes_effect, ..call }, Rc::clone(in_force))
            }
            (None, ApiKey::API_VERSIONS, Some(calls)) => call.patch::<ApiVersionsRequest>(move |response| {
                response.api_keys.retain(|offered| !keys_of(calls).contains(&ApiKey(offered.api_key)));
            }),
            (None, ApiKey::CREATE_TOPICS, _) if !self.allows_flush && asks_for_flush(&call)? => {
                refuse_creation(call, ErrorCode::POLICY_VIOLATION.0)
            }
            (None, ApiKey::METADATA, _) if !all.is_empty() => {
                let names = Rc::clone(&self.names);
                call.patch::<MetadataRequest>(move |response| {
                    let topics = response.topics.iter().filter(|topic| topic.topic_id != Uuid::default());
                    names
                        .borrow_mut()
                        .extend(topics.filter_map(|topic| Some((topic.topic_id, topic.name.clone()?))));
                })
            }
            _ => Ok((call.frame, None)),
        }
    }
}

fn keys_of(calls: Calls) -> &'static [ApiKey] {
    match calls {
        Calls::Acls => &[ApiKey::DESCRIBE_ACLS, ApiKey::CREATE_ACLS, ApiKey::DELETE_ACLS],
        Calls::Transactions => &[
            ApiKey::ADD_PARTITIONS_TO_TXN,
            ApiKey::ADD_OFFSETS_TO_TXN,
            ApiKey::END_TXN,
            ApiKey::TXN_OFFSET_COMMIT,
            ApiKey::DESCRIBE_TRANSACTIONS,
            ApiKey::LIST_TRANSACTIONS,
        ],
    }
}

pub(super) struct Call {
    version: i16,
    correlation_id: i32,
    pub(super) frame: Bytes,
    /// Whether the broker gets the request unchanged, whatever the daemon is told.
    takes_effect: bool,
}

impl Call {
    pub(super) fn new(version: i16, correlation_id: i32, frame: Bytes) -> Self {
        Self { version, correlation_id, frame, takes_effect: false }
    }

    pub(super) fn request<R: Request>(&self) -> Result<R> {
        let mut input = Decoder::new(self.frame.slice(4..));
        decode_request_header(&mut input, |_, version| version >= R::FLEXIBLE_FROM)?;
        Ok(R::decode(self.version, &mut input)?)
    }

    /// Replaces the request by the part of it that is not refused.
    pub(super) fn with_request<R: Request>(self, request: &R) -> Result<Self> {
        if self.takes_effect {
            return Ok(self);
        }
        Ok(Self {
            frame: request_frame(request, self.version, self.correlation_id, "strait")?.concat().into(),
            ..self
        })
    }

    /// Passes the request on, and changes the broker's response.
    pub(super) fn patch<R: Request>(
        self,
        change: impl FnOnce(&mut R::Response) + 'static,
    ) -> Result<Intercepted> {
        let Self { version, correlation_id, frame, .. } = self;
        let patch = move |answered: Bytes| {
            let (_, mut response) = response_body::<R>(answered.slice(4..), version)?;
            change(&mut response);
            Ok(response_frame::<R>(&response, version, correlation_id)?.concat().into())
        };
        Ok((frame, Some(Box::new(patch))))
    }

    /// Answers in the broker's place. If it is not to get the request, it gets a harmless one, which keeps the responses in order.
    fn answer<R: Request>(self, fill: impl FnOnce(R, &mut R::Response)) -> Result<Intercepted> {
        let mut response = R::Response::default();
        fill(self.request()?, &mut response);
        let answer = response_frame::<R>(&response, self.version, self.correlation_id)?.concat().into();
        let harmless = request_frame(&ApiVersionsRequest::default(), 0, self.correlation_id, "strait")?;
        Ok((
            if self.takes_effect { self.frame } else { harmless.concat().into() },
            Some(Box::new(|_| Ok(answer))),
        ))
    }
}

/// Adds a default entry, whose type the caller need not name.
fn add<T: Default>(entries: &mut Vec<T>) -> &mut T {
    entries.push_mut(T::default())
}

fn asks_for_flush(call: &Call) -> Result<bool> {
    let topics = call.request::<CreateTopicsRequest>()?.topics;
    Ok(topics.iter().flat_map(|topic| &topic.configs).any(|config| config.name == "flush.messages"))
}

fn refuse_creation(call: Call, code: i16) -> Result<Intercepted> {
    call.answer::<CreateTopicsRequest>(|request, response| {
        for topic in request.topics {
            let one = add(&mut response.topics);
            (one.name, one.error_code) = (topic.name, code);
        }
    })
}

/// Answers as a broker does that leads only the other partitions.
pub(super) fn refuse_as_follower(api: ApiKey, call: Call, choice: Choice) -> Result<Intercepted> {
    let error_code = ErrorCode::NOT_LEADER_OR_FOLLOWER.0;
    let refusal = Refusal { api_key: api.0, error_code, takes_effect: false, topic: None, seconds: None };
    let (has_refused, names) = Default::default();
    refuse(api, call, Rc::new(InForce { refusal, until: None, has_refused, names, choice: Some(choice) }))
}

fn refuse(api: ApiKey, call: Call, in_force: Rc<InForce>) -> Result<Intercepted> {
    let code = match ErrorCode(in_force.refusal.error_code) {
        ErrorCode::UNKNOWN_TOPIC_ID if call.version < FIRST_VERSION_WITH_TOPIC_IDS => {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.0
        }
        code => code.0,
    };
    match api {
        ApiKey::PRODUCE => refuse_produce(call, &in_force, code),
        ApiKey::FETCH if OF_FETCH_SESSION.contains(&ErrorCode(code)) => {
            if call.request::<FetchRequest>()?.session_epoch <= 0 {
                return Ok((call.frame, None));
            }
            in_force.has_refused.set(true);
            call.answer::<FetchRequest>(|_, response| response.error_code = code)
        }
        ApiKey::DELETE_RECORDS => refuse_delete_records(call, &in_force),
        ApiKey::ADD_PARTITIONS_TO_TXN => refuse_add_partitions(call, &in_force),
        ApiKey::FETCH => call.patch::<FetchRequest>(move |response| {
            for topic in &mut response.responses {
                for one in topic
                    .partitions
                    .iter_mut()
                    .filter(|one| in_force.refuses(&topic.topic, topic.topic_id, one.partition_index))
                {
                    (one.error_code, one.records, one.aborted_transactions) =
                        (code, Some(Default::default()), None);
                    (one.high_watermark, one.last_stable_offset, one.log_start_offset) = (-1, -1, -1);
                }
            }
        }),
        ApiKey::LIST_OFFSETS => call.patch::<ListOffsetsRequest>(move |response| {
            for topic in &mut response.topics {
                for one in topic
                    .partitions
                    .iter_mut()
                    .filter(|one| in_force.refuses_named(&topic.name, one.partition_index))
                {
                    (one.error_code, one.offset, one.timestamp, one.leader_epoch) = (code, -1, -1, -1);
                }
            }
        }),
        ApiKey::OFFSET_FOR_LEADER_EPOCH => call.patch::<OffsetForLeaderEpochRequest>(move |response| {
            for topic in &mut response.topics {
                for one in topic
                    .partitions
                    .iter_mut()
                    .filter(|one| in_force.refuses_named(&topic.topic, one.partition))
                {
                    (one.error_code, one.end_offset, one.leader_epoch) = (code, -1, -1);
                }
            }
        }),
        ApiKey::DESCRIBE_PRODUCERS => call.patch::<DescribeProducersRequest>(move |response| {
            for topic in &mut response.topics {
                for one in topic
                    .partitions
                    .iter_mut()
                    .filter(|one| in_force.refuses_named(&topic.name, one.partition_index))
                {
                    (one.error_code, one.active_producers) = (code, Vec::new());
                }
            }
        }),
        ApiKey::METADATA if code == ErrorCode::TOPIC_AUTHORIZATION_FAILED.0 => hide_topics(call, in_force),
        ApiKey::METADATA => call.patch::<MetadataRequest>(move |response| {
            for topic in &mut response.topics {
                let name = topic.name.as_deref().unwrap_or_default();
                for one in topic
                    .partitions
                    .iter_mut()
                    .filter(|one| in_force.refuses_named(name, one.partition_index))
                {
                    (one.error_code, one.leader_id) = (code, -1);
                }
            }
        }),
        _ => {
            in_force.has_refused.set(true);
            refuse_coordinator_call(api, call, code)
        }
    }
}

/// Kafka leaves a topic that the client may not describe out of its list, and refuses it when it is asked for by name.
fn hide_topics(call: Call, in_force: Rc<InForce>) -> Result<Intercepted> {
    let lists_all = call.request::<MetadataRequest>()?.topics.is_none();
    call.patch::<MetadataRequest>(move |response| {
        response.topics.retain_mut(|topic| {
            let is_hidden = in_force.refuses_named(topic.name.as_deref().unwrap_or_default(), 0);
            if is_hidden {
                (topic.error_code, topic.topic_id, topic.partitions) =
                    (in_force.refusal.error_code, Uuid::default(), Vec::new());
            }
            !(is_hidden && lists_all)
        });
    })
}

fn refuse_produce(call: Call, in_force: &InForce, code: i16) -> Result<Intercepted> {
    let mut request = call.request::<ProduceRequest>()?;
    let mut refused = Vec::new();
    for topic in &mut request.topic_data {
        let taken = topic
            .partition_data
            .extract_if(.., |one| in_force.refuses(&topic.name, topic.topic_id, one.index));
        refused.extend(taken.map(|one| (topic.name.clone(), topic.topic_id, one.index)));
    }
    request.topic_data.retain(|topic| !topic.partition_data.is_empty());
    call.with_request(&request)?.patch::<ProduceRequest>(move |response| {
        for (name, topic_id, index) in refused {
            let position = response
                .responses
                .iter()
                .position(|topic| (&topic.name, topic.topic_id) == (&name, topic_id));
            let topic = match position {
                Some(position) => &mut response.responses[position],
                None => add(&mut response.responses),
            };
            (topic.name, topic.topic_id) = (name, topic_id);
            let appended = topic.partition_responses.extract_if(.., |one| one.index == index).next();
            let one = add(&mut topic.partition_responses);
            (one.index, one.error_code, one.base_offset) =
                (index, code, appended.map_or(-1, |one| one.base_offset));
        }
    })
}

fn refuse_delete_records(call: Call, in_force: &InForce) -> Result<Intercepted> {
    let (code, mut request) = (in_force.refusal.error_code, call.request::<DeleteRecordsRequest>()?);
    let mut refused = Vec::new();
    for topic in &mut request.topics {
        let taken =
            topic.partitions.extract_if(.., |one| in_force.refuses_named(&topic.name, one.partition_index));
        refused.extend(taken.map(|one| (topic.name.clone(), one.partition_index)));
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
    call.with_request(&request)?.patch::<DeleteRecordsRequest>(move |response| {
        for (name, index) in refused {
            let topic = match response.topics.iter().position(|topic| topic.name == name) {
                Some(position) => &mut response.topics[position],
                None => add(&mut response.topics),
            };
            topic.name = name;
            topic.partitions.retain(|one| one.partition_index != index);
            let one = add(&mut topic.partitions);
            (one.partition_index, one.error_code, one.low_watermark) = (index, code, -1);
        }
    })
}

/// Kafka adds either all partitions of a request or none.
fn refuse_add_partitions(call: Call, in_force: &InForce) -> Result<Intercepted> {
    let topics = call.request::<AddPartitionsToTxnRequest>()?.v3_and_below_topics;
    if !topics
        .iter()
        .any(|topic| topic.partitions.iter().any(|index| in_force.refuses_named(&topic.name, *index)))
    {
        return Ok((call.frame, None));
    }
    call.answer::<AddPartitionsToTxnRequest>(|_, response| {
        for topic in topics {
            let result = add(&mut response.results_by_topic_v3_and_below);
            for index in topic.partitions {
                let is_refused = in_force.refuses_named(&topic.name, index);
                let code = if is_refused {
                    in_force.refusal.error_code
                } else {
                    ErrorCode::OPERATION_NOT_ATTEMPTED.0
                };
                let one = add(&mut result.results_by_partition);
                (one.partition_index, one.partition_error_code) = (index, code);
            }
            result.name = topic.name;
        }
    })
}

fn refuse_coordinator_call(api: ApiKey, call: Call, code: i16) -> Result<Intercepted> {
    let version = call.version;
    match api {
        ApiKey::INIT_PRODUCER_ID => {
            call.answer::<InitProducerIdRequest>(|_, response| response.error_code = code)
        }
        ApiKey::END_TXN => call.answer::<EndTxnRequest>(|_, response| response.error_code = code),
        ApiKey::JOIN_GROUP => call.answer::<JoinGroupRequest>(|_, response| response.error_code = code),
        ApiKey::SYNC_GROUP => call.answer::<SyncGroupRequest>(|_, response| response.error_code = code),
        ApiKey::LEAVE_GROUP => call.answer::<LeaveGroupRequest>(|_, response| response.error_code = code),
        ApiKey::HEARTBEAT => call.answer::<HeartbeatRequest>(|_, response| response.error_code = code),
        ApiKey::LIST_GROUPS => call.answer::<ListGroupsRequest>(|_, response| response.error_code = code),
        ApiKey::FIND_COORDINATOR => call.patch::<FindCoordinatorRequest>(move |response| {
            response.error_code = if version < 4 { code } else { 0 };
            response.coordinators.iter_mut().for_each(|one| (one.error_code, one.node_id) = (code, -1));
        }),
        ApiKey::OFFSET_FETCH => call.patch::<OffsetFetchRequest>(move |response| {
            (response.error_code, response.topics) = (if version < 8 { code } else { 0 }, Vec::new());
            response.groups.iter_mut().for_each(|one| (one.error_code, one.topics) = (code, Vec::new()));
        }),
        ApiKey::DESCRIBE_TRANSACTIONS => call.patch::<DescribeTransactionsRequest>(move |response| {
            response.transaction_states.iter_mut().for_each(|one| one.error_code = code);
        }),
        ApiKey::DESCRIBE_GROUPS => call.answer::<DescribeGroupsRequest>(|request, response| {
            for group in request.groups {
                let one = add(&mut response.groups);
                (one.group_id, one.error_code) = (group, code);
            }
        }),
        ApiKey::OFFSET_COMMIT => call.answer::<OffsetCommitRequest>(|request, response| {
            for topic in request.topics {
                let result = add(&mut response.topics);
                (result.name, result.topic_id) = (topic.name, topic.topic_id);
                for partition in topic.partitions {
                    let one = add(&mut result.partitions);
                    (one.partition_index, one.error_code) = (partition.partition_index, code);
                }
            }
        }),
        ApiKey::WRITE_TXN_MARKERS => call.answer::<WriteTxnMarkersRequest>(|request, response| {
            for marker in request.markers {
                let results = add(&mut response.markers);
                results.producer_id = marker.producer_id;
                for topic in marker.topics {
                    let result = add(&mut results.topics);
                    result.name = topic.name;
                    for index in topic.partition_indexes {
                        let one = add(&mut result.partitions);
                        (one.partition_index, one.error_code) = (index, code);
                    }
                }
            }
        }),
        _ => refuse_admin_call(api, call, code),
    }
}

fn refuse_admin_call(api: ApiKey, call: Call, code: i16) -> Result<Intercepted> {
    match api {
        ApiKey::DESCRIBE_ACLS => call.answer::<DescribeAclsRequest>(|_, response| response.error_code = code),
        ApiKey::CREATE_ACLS => call.answer::<CreateAclsRequest>(|request, response| {
            request.creations.iter().for_each(|_| add(&mut response.results).error_code = code);
        }),
        ApiKey::DELETE_ACLS => call.answer::<DeleteAclsRequest>(|request, response| {
            request.filters.iter().for_each(|_| add(&mut response.filter_results).error_code = code);
        }),
        ApiKey::DESCRIBE_CONFIGS => call.patch::<DescribeConfigsRequest>(move |response| {
            response.results.iter_mut().for_each(|one| (one.error_code, one.configs) = (code, Vec::new()));
        }),
        ApiKey::INCREMENTAL_ALTER_CONFIGS => {
            call.answer::<IncrementalAlterConfigsRequest>(|request, response| {
                for resource in request.resources {
                    let one = add(&mut response.responses);
                    (one.resource_type, one.resource_name, one.error_code) =
                        (resource.resource_type, resource.resource_name, code);
                }
            })
        }
        ApiKey::CREATE_TOPICS => refuse_creation(call, code),
        ApiKey::CREATE_PARTITIONS => call.answer::<CreatePartitionsRequest>(|request, response| {
            for topic in request.topics {
                let one = add(&mut response.results);
                (one.name, one.error_code) = (topic.name, code);
            }
        }),
        ApiKey::DELETE_TOPICS => call.answer::<DeleteTopicsRequest>(|request, response| {
            let names = request
                .topics
                .into_iter()
                .map(|topic| topic.name)
                .chain(request.topic_names.into_iter().map(Some));
            for name in names {
                let one = add(&mut response.responses);
                (one.name, one.error_code) = (name, code);
            }
        }),
        _ => bail!("the lines cannot refuse {api}"),
    }
}
