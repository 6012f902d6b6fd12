//! Shows one broker to the daemons as three, each of which leads some partitions.
//!
//! The real broker begins a leader epoch only after a crash. Daemons see that epoch times [`MOST_ELECTIONS`], plus the number of elections
//! so far. In a batch, they see the number of elections that preceded it.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use anyhow::Result;
use bytes::Bytes;
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_wire::api_key::ApiKey;
use strait_wire::batch::BatchHeader;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::create_topics::CreateTopicsRequest;
use strait_wire::message::describe_configs::DescribeConfigsRequest;
use strait_wire::message::fetch::{FetchRequest, PartitionData};
use strait_wire::message::find_coordinator::FindCoordinatorRequest;
use strait_wire::message::list_offsets::ListOffsetsRequest;
use strait_wire::message::metadata::{MetadataRequest, MetadataResponse, MetadataResponseBroker};
use strait_wire::message::offset_for_leader_epoch::OffsetForLeaderEpochRequest;
use strait_wire::message::write_txn_markers::WriteTxnMarkersRequest;
use strait_wire::record_data::RecordData;
use tokio::sync::Notify;

use super::refusal::{Call, Intercepted, refuse_as_follower};
use crate::history::Election;

pub(super) const NODES: usize = 3;
/// In each cluster. The real epoch of a lost log is about 160 million, and the product must fit into 31 bits.
const MOST_ELECTIONS: i32 = 10;
/// Of the real broker, and of the first of the three.
const FIRST_ID: i32 = 1;
/// The type of resource in DescribeConfigs.
const BROKER: i8 = 4;
/// Where the header of a batch has its leader epoch, which the checksum does not cover.
const EPOCH_BYTES: std::ops::Range<usize> = 12..16;

/// The real leader epoch and the end of each log at an election, by the id of its topic and its number.
type Ends = BTreeMap<(Uuid, i32), (i32, i64)>;

/// The three brokers of a cluster.
#[derive(Default)]
pub(super) struct Nodes {
    ports: [u16; NODES],
    elections: RefCell<Vec<Ends>>,
    rotations: Cell<usize>,
    down: Cell<Option<usize>>,
    /// A broker that returns leads nothing until the next election.
    down_at_election: Cell<Option<usize>>,
    changed: Notify,
    names: RefCell<BTreeMap<Uuid, String>>,
    ids: RefCell<BTreeMap<String, Uuid>>,
}

impl Nodes {
    pub(super) fn new(ports: [u16; NODES]) -> Self {
        Self { ports, ..Self::default() }
    }

    /// Returns whether another election was possible.
    pub(super) async fn elect(&self, admin: &Cluster, election: Election) -> Result<bool> {
        if self.term() + 1 == MOST_ELECTIONS {
            return Ok(false);
        }
        let metadata = admin.refresh(None).await?;
        let topics = metadata.topics.values();
        let places = Vec::from_iter(
            topics.flat_map(|topic| topic.partitions.keys().map(|index| (topic.name.clone(), *index))),
        );
        let listed =
            admin.list_offsets(&places, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted).await?;
        let ends = listed.into_iter().filter_map(|((name, index), end)| {
            let topic = metadata.topics.get(&name)?;
            Some(((topic.id, index), (topic.partitions.get(&index)?.leader_epoch, end.ok()?.offset)))
        });
        self.hold(election, ends.collect());
        Ok(true)
    }

    fn hold(&self, election: Election, ends: Ends) {
        self.elections.borrow_mut().push(ends);
        match election {
            Election::Rotation => self.rotations.update(|rotations| rotations + 1),
            Election::Failure(node) => self.down.set(Some(node)),
        }
        self.down_at_election.set(self.down.get());
        self.changed.notify_waiters();
    }

    pub(super) fn start_all(&self) {
        self.down.set(None);
    }

    fn term(&self) -> i32 {
        self.elections.borrow().len() as i32
    }

    /// The leader of a partition, or the coordinator of a key.
    fn leader(&self, name: &str, partition: i32) -> usize {
        let preferred = name.bytes().map(usize::from).sum::<usize>()
            + partition.unsigned_abs() as usize
            + self.rotations.get();
        (preferred + usize::from(self.down_at_election.get() == Some(preferred % NODES))) % NODES
    }

    /// Requests name a topic either by its name or by its id.
    fn topic(&self, name: &str, id: Uuid) -> (String, Uuid) {
        match self.names.borrow().get(&id) {
            Some(name) => (name.clone(), id),
            None => (name.to_owned(), self.ids.borrow().get(name).copied().unwrap_or(id)),
        }
    }

    /// The epoch that daemons see for an offset that was written in this real one.
    fn epoch_at(&self, partition: (Uuid, i32), real: i32, offset: i64) -> i32 {
        let elections = self.elections.borrow();
        let earlier = elections.iter().filter(|ends| ends.get(&partition) <= Some(&(real, offset)));
        if real < 0 { real } else { real * MOST_ELECTIONS + earlier.count() as i32 }
    }

    fn show_metadata(&self, response: &mut MetadataResponse) {
        let running = Vec::from_iter((0..NODES).filter(|node| self.down.get() != Some(*node)));
        response.brokers = Vec::from_iter(running.iter().map(|node| MetadataResponseBroker {
            node_id: id_of(*node),
            host: "127.0.0.1".to_owned(),
            port: self.ports[*node].into(),
            rack: None,
        }));
        response.controller_id = id_of(running[0]);
        for topic in &mut response.topics {
            let name = topic.name.clone().unwrap_or_default();
            if topic.error_code == 0 && topic.topic_id != Uuid::default() {
                self.names.borrow_mut().insert(topic.topic_id, name.clone());
                self.ids.borrow_mut().insert(name.clone(), topic.topic_id);
            }
            for one in &mut topic.partitions {
                if one.leader_id >= 0 {
                    one.leader_id = id_of(self.leader(&name, one.partition_index));
                }
                if one.leader_epoch >= 0 {
                    one.leader_epoch = one.leader_epoch * MOST_ELECTIONS + self.term();
                }
                one.replica_nodes = (0..NODES).map(id_of).collect();
                one.isr_nodes = running.iter().copied().map(id_of).collect();
                one.offline_replicas = self.down.get().map(id_of).into_iter().collect();
            }
        }
    }

    fn show_records(&self, topic: Uuid, data: &mut PartitionData) {
        let (partition, diverging) = ((topic, data.partition_index), &mut data.diverging_epoch);
        diverging.epoch = self.epoch_at(partition, diverging.epoch, diverging.end_offset);
        let Some(records) = data.records.take_if(|records| !records.is_empty()) else { return };
        let (mut bytes, mut at) = (records.into_bytes().to_vec(), 0);
        while let Some(header) = bytes.get(at..).and_then(BatchHeader::peek) {
            let epoch = self.epoch_at(partition, header.partition_leader_epoch, header.base_offset);
            bytes[at..][EPOCH_BYTES].copy_from_slice(&epoch.to_be_bytes());
            at += header.total_size().unwrap_or(bytes.len());
        }
        data.records = Some(RecordData::single(Bytes::from(bytes)));
    }
}

fn id_of(node: usize) -> i32 {
    FIRST_ID + node as i32
}

fn real_epoch(shown: i32) -> i32 {
    shown.div_euclid(MOST_ELECTIONS)
}

/// A daemon's connection to one of the three.
pub(super) struct NodeConnection {
    nodes: Rc<Nodes>,
    node: usize,
    /// The leader epoch that the last fetch of each partition has named. A fetch session does not repeat it.
    fetch_epochs: RefCell<BTreeMap<(String, i32), i32>>,
}

impl NodeConnection {
    pub(super) fn new(nodes: Rc<Nodes>, node: usize) -> Rc<Self> {
        Rc::new(Self { nodes, node, fetch_epochs: RefCell::default() })
    }

    /// Returns when the broker is down.
    pub(super) async fn failure(&self) {
        while self.nodes.down.get() != Some(self.node) {
            self.nodes.changed.notified().await;
        }
    }

    fn leads(&self, name: &str, partition: i32) -> bool {
        self.nodes.leader(name, partition) == self.node
    }

    pub(super) fn intercept(self: &Rc<Self>, api: ApiKey, call: Call) -> Result<Intercepted> {
        let (this, nodes) = (Rc::clone(self), Rc::clone(&self.nodes));
        match api {
            ApiKey::METADATA => call.patch::<MetadataRequest>(move |response| nodes.show_metadata(response)),
            ApiKey::FIND_COORDINATOR => {
                let key = call.request::<FindCoordinatorRequest>()?.key;
                let place = move |key: &str| {
                    let node = nodes.leader(key, 0);
                    (id_of(node), i32::from(nodes.ports[node]))
                };
                call.patch::<FindCoordinatorRequest>(move |response| {
                    if response.port > 0 {
                        (response.node_id, response.port) = place(&key);
                    }
                    for one in response.coordinators.iter_mut().filter(|one| one.error_code == 0) {
                        (one.node_id, one.port) = place(&one.key);
                    }
                })
            }
            ApiKey::PRODUCE | ApiKey::DELETE_RECORDS | ApiKey::DESCRIBE_PRODUCERS => {
                let follows =
                    move |name: &str, id, partition| !this.leads(&nodes.topic(name, id).0, partition);
                refuse_as_follower(api, call, Box::new(follows))
            }
            ApiKey::WRITE_TXN_MARKERS => {
                let markers = call.request::<WriteTxnMarkersRequest>()?.markers;
                let mut topics = markers.iter().flat_map(|marker| &marker.topics);
                match topics
                    .all(|topic| topic.partition_indexes.iter().all(|index| self.leads(&topic.name, *index)))
                {
                    true => Ok((call.frame, None)),
                    false => refuse_as_follower(api, call, Box::new(|_, _, _| true)),
                }
            }
            ApiKey::FETCH => this.fetch(call),
            ApiKey::LIST_OFFSETS => this.list_offsets(call),
            ApiKey::OFFSET_FOR_LEADER_EPOCH => this.end_of_epoch(call),
            ApiKey::CREATE_TOPICS => {
                let mut request = call.request::<CreateTopicsRequest>()?;
                for topic in
                    request.topics.iter_mut().filter(|topic| topic.replication_factor <= NODES as i16)
                {
                    topic.replication_factor = topic.replication_factor.min(1);
                }
                Ok((call.with_request(&request)?.frame, None))
            }
            ApiKey::DESCRIBE_CONFIGS => {
                let (mut request, own) =
                    (call.request::<DescribeConfigsRequest>()?, id_of(self.node).to_string());
                for one in request
                    .resources
                    .iter_mut()
                    .filter(|one| one.resource_type == BROKER && one.resource_name == own)
                {
                    one.resource_name = FIRST_ID.to_string();
                }
                call.with_request(&request)?.patch::<DescribeConfigsRequest>(move |response| {
                    let of_brokers = response.results.iter_mut().filter(|one| one.resource_type == BROKER);
                    of_brokers
                        .filter(|one| !one.resource_name.is_empty())
                        .for_each(|one| one.resource_name.clone_from(&own));
                })
            }
            _ => Ok((call.frame, None)),
        }
    }

    fn fetch(self: Rc<Self>, call: Call) -> Result<Intercepted> {
        let mut request = call.request::<FetchRequest>()?;
        for topic in &mut request.topics {
            let (name, _) = self.nodes.topic(&topic.topic, topic.topic_id);
            for one in &mut topic.partitions {
                self.fetch_epochs
                    .borrow_mut()
                    .insert((name.clone(), one.partition), one.current_leader_epoch);
                one.current_leader_epoch = real_epoch(one.current_leader_epoch);
                one.last_fetched_epoch = real_epoch(one.last_fetched_epoch);
            }
        }
        call.with_request(&request)?.patch::<FetchRequest>(move |response| {
            response.node_endpoints.clear();
            for topic in &mut response.responses {
                let (name, id) = self.nodes.topic(&topic.topic, topic.topic_id);
                for one in &mut topic.partitions {
                    let (partition_index, is_unknown) =
                        (one.partition_index, one.error_code == ErrorCode::UNKNOWN_TOPIC_ID.0);
                    let asked = self
                        .fetch_epochs
                        .borrow()
                        .get(&(name.clone(), partition_index))
                        .copied()
                        .unwrap_or(-1);
                    let is_fenced = asked >= 0 && asked % MOST_ELECTIONS != self.nodes.term();
                    one.current_leader = Default::default();
                    if is_unknown || !is_fenced && self.leads(&name, partition_index) {
                        self.nodes.show_records(id, one);
                        continue;
                    }
                    let code = if is_fenced {
                        ErrorCode::FENCED_LEADER_EPOCH
                    } else {
                        ErrorCode::NOT_LEADER_OR_FOLLOWER
                    };
                    let records = Some(RecordData::default());
                    *one = PartitionData {
                        partition_index,
                        error_code: code.0,
                        high_watermark: -1,
                        records,
                        ..Default::default()
                    };
                }
            }
        })
    }

    fn list_offsets(self: Rc<Self>, call: Call) -> Result<Intercepted> {
        let mut request = call.request::<ListOffsetsRequest>()?;
        for one in request.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            one.current_leader_epoch = real_epoch(one.current_leader_epoch);
        }
        call.with_request(&request)?.patch::<ListOffsetsRequest>(move |response| {
            for topic in &mut response.topics {
                let (name, id) = self.nodes.topic(&topic.name, Uuid::default());
                for one in &mut topic.partitions {
                    one.leader_epoch =
                        self.nodes.epoch_at((id, one.partition_index), one.leader_epoch, one.offset);
                    if !self.leads(&name, one.partition_index) {
                        (one.error_code, one.offset, one.leader_epoch) =
                            (ErrorCode::NOT_LEADER_OR_FOLLOWER.0, -1, -1);
                    }
                }
            }
        })
    }

    /// An epoch that an election has ended reaches as far as its real one.
    fn end_of_epoch(self: Rc<Self>, call: Call) -> Result<Intercepted> {
        let mut request = call.request::<OffsetForLeaderEpochRequest>()?;
        for one in request.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            (one.current_leader_epoch, one.leader_epoch) =
                (real_epoch(one.current_leader_epoch), real_epoch(one.leader_epoch));
        }
        call.with_request(&request)?.patch::<OffsetForLeaderEpochRequest>(move |response| {
            for topic in &mut response.topics {
                let (name, id) = self.nodes.topic(&topic.topic, Uuid::default());
                for one in &mut topic.partitions {
                    one.leader_epoch =
                        self.nodes.epoch_at((id, one.partition), one.leader_epoch, one.end_offset);
                    if !self.leads(&name, one.partition) {
                        (one.error_code, one.end_offset, one.leader_epoch) =
                            (ErrorCode::NOT_LEADER_OR_FOLLOWER.0, -1, -1);
                    }
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_keeps_the_epoch_of_the_leader_that_appended_it() {
        let (nodes, partition) = (Nodes::default(), (Uuid([1; 16]), 0));
        nodes.hold(Election::Rotation, [(partition, (0, 10))].into());
        nodes.hold(Election::Rotation, [(partition, (1, 8))].into());
        for (real, offset, shown) in [(0, 9, 0), (0, 10, 1), (1, 7, 11), (1, 8, 12), (-1, -1, -1)] {
            assert_eq!((nodes.epoch_at(partition, real, offset), real_epoch(shown)), (shown, real));
        }
        assert_eq!(nodes.epoch_at((Uuid([2; 16]), 0), 0, 0), 2, "a later topic");
    }

    #[test]
    fn a_failure_moves_only_the_partitions_of_its_broker() {
        let nodes = Nodes::default();
        let leaders = || [0, 1, 2].map(|partition| nodes.leader("", partition));
        nodes.hold(Election::Failure(1), Ends::new());
        nodes.start_all();
        assert_eq!(leaders(), [0, 2, 2]);
        nodes.hold(Election::Rotation, Ends::new());
        assert_eq!(leaders(), [1, 2, 0]);
    }
}
