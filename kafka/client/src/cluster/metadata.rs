//! Brokers, topics and leaders of a cluster.

use std::collections::BTreeMap;

use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::metadata::{MetadataResponse, MetadataResponseBroker, MetadataResponseTopic};

/// Topic and partition.
pub type TopicPartition = (String, i32);

/// The brokers and topics of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Metadata {
    pub cluster_id: Option<String>,
    pub controller_id: i32,
    pub brokers: BTreeMap<i32, Broker>,
    pub topics: BTreeMap<String, Topic>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broker {
    pub id: i32,
    pub host: String,
    pub port: i32,
    pub rack: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    pub name: String,
    /// Zero where the cluster has no topic ids.
    pub id: Uuid,
    pub is_internal: bool,
    pub error: ErrorCode,
    pub partitions: BTreeMap<i32, Partition>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// -1 for a partition without a leader.
    pub leader: i32,
    pub leader_epoch: i32,
    pub replicas: Vec<i32>,
    pub in_sync_replicas: Vec<i32>,
    pub error: ErrorCode,
}

impl Broker {
    pub fn address(&self) -> String {
        match self.host.contains(':') {
            true => format!("[{}]:{}", self.host, self.port),
            false => format!("{}:{}", self.host, self.port),
        }
    }
}

impl Metadata {
    /// The name of a topic in a response, which has a name or an id, depending on the version. Empty for an unknown id.
    pub(crate) fn topic_name(&self, name: &str, id: Uuid) -> String {
        if id.is_zero() {
            return name.to_owned();
        }
        let topic = self.topics.values().find(|topic| topic.id == id);
        topic.map_or(String::new(), |topic| topic.name.clone())
    }

    /// Whether a response has the same cluster, controller and brokers: large clusters are asked for these only, often.
    pub(super) fn has_brokers_of(&self, response: &MetadataResponse) -> bool {
        let is_known = |broker: &MetadataResponseBroker| {
            self.brokers.get(&broker.node_id).is_some_and(|known| {
                (&known.host, known.port, &known.rack) == (&broker.host, broker.port, &broker.rack)
            })
        };
        (&self.cluster_id, self.controller_id) == (&response.cluster_id, response.controller_id)
            && self.brokers.len() == response.brokers.len()
            && response.brokers.iter().all(is_known)
    }

    /// Whether [`Self::update_topic`] would change nothing.
    pub(super) fn has_topic(&self, topic: &MetadataResponseTopic) -> bool {
        let Some(name) = &topic.name else { return true };
        let error = ErrorCode(topic.error_code);
        let Some(known) = self.topics.get(name) else {
            return error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        };
        (known.id, known.is_internal, known.error) == (topic.topic_id, topic.is_internal, error)
            && known.partitions.len() == topic.partitions.len()
            && topic.partitions.iter().all(|new| {
                known.partitions.get(&new.partition_index).is_some_and(|known| {
                    (known.leader, known.leader_epoch, known.error.0)
                        == (new.leader_id, new.leader_epoch, new.error_code)
                        && (&known.replicas, &known.in_sync_replicas) == (&new.replica_nodes, &new.isr_nodes)
                })
            })
    }

    /// Whether a response is older than what is known, as from a broker that has lost contact with the controller or has just started.
    pub(super) fn is_newer_than(&self, response: &MetadataResponse) -> bool {
        let has_earlier_epoch = |topic: &MetadataResponseTopic| {
            let known = topic.name.as_ref().and_then(|name| self.topics.get(name));
            known.filter(|known| known.id == topic.topic_id).is_some_and(|known| {
                topic.partitions.iter().any(|new| {
                    let known = known.partitions.get(&new.partition_index);
                    known.is_some_and(|known| (0..known.leader_epoch).contains(&new.leader_epoch))
                })
            })
        };
        response.brokers.is_empty() || response.topics.iter().any(has_earlier_epoch)
    }

    /// Updates from a response: `all_topics` replaces all topics, else only those of the response are replaced.
    pub(super) fn update(&mut self, response: MetadataResponse, all_topics: bool) {
        self.cluster_id = response.cluster_id;
        self.controller_id = response.controller_id;
        let brokers = response.brokers.into_iter().map(|broker| Broker {
            id: broker.node_id,
            host: broker.host,
            port: broker.port,
            rack: broker.rack,
        });
        self.brokers = brokers.map(|broker| (broker.id, broker)).collect();
        if all_topics {
            self.topics.clear();
        }
        for topic in response.topics {
            self.update_topic(topic);
        }
    }

    fn update_topic(&mut self, topic: MetadataResponseTopic) {
        let Some(name) = topic.name else { return };
        let error = ErrorCode(topic.error_code);
        if error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION {
            self.topics.remove(&name);
            return;
        }
        let partitions = topic.partitions.into_iter().map(|partition| {
            let (leader, leader_epoch) = (partition.leader_id, partition.leader_epoch);
            (
                partition.partition_index,
                Partition {
                    leader,
                    leader_epoch,
                    replicas: partition.replica_nodes,
                    in_sync_replicas: partition.isr_nodes,
                    error: ErrorCode(partition.error_code),
                },
            )
        });
        let partitions = partitions.collect();
        let (id, is_internal) = (topic.topic_id, topic.is_internal);
        self.topics.insert(name.clone(), Topic { name, id, is_internal, error, partitions });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brokers_that_moved_are_seen() {
        let broker = |node_id, host: &str| MetadataResponseBroker {
            node_id,
            host: host.to_owned(),
            port: 9092,
            ..Default::default()
        };
        let response = |brokers| MetadataResponse { brokers, controller_id: 1, ..Default::default() };
        let first = response(vec![broker(1, "a"), broker(2, "b")]);
        let mut metadata = Metadata::default();
        assert!(!metadata.has_brokers_of(&first));
        metadata.update(first.clone(), true);
        assert!(metadata.has_brokers_of(&first));
        assert!(!metadata.has_brokers_of(&response(vec![broker(1, "a")])));
        assert!(!metadata.has_brokers_of(&response(vec![broker(1, "a"), broker(2, "c")])));
        assert!(!metadata.has_brokers_of(&MetadataResponse { controller_id: 2, ..first }));
    }

    #[test]
    fn every_change_of_a_topic_is_seen() {
        let mut topic = MetadataResponseTopic { name: Some("orders".to_owned()), ..Default::default() };
        topic.partitions.push(Default::default());
        let mut metadata = Metadata::default();
        assert!(!metadata.has_topic(&topic));
        metadata.update_topic(topic.clone());
        assert!(metadata.has_topic(&topic));
        let changes: [fn(&mut MetadataResponseTopic); 9] = [
            |topic| topic.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.0,
            |topic| topic.topic_id = Uuid([1; 16]),
            |topic| topic.partitions.clear(),
            |topic| topic.partitions[0].partition_index += 1,
            |topic| topic.partitions[0].error_code += 1,
            |topic| topic.partitions[0].leader_id += 1,
            |topic| topic.partitions[0].leader_epoch += 1,
            |topic| topic.partitions[0].replica_nodes.push(1),
            |topic| topic.partitions[0].isr_nodes.push(1),
        ];
        for change in changes {
            let mut changed = topic.clone();
            change(&mut changed);
            assert!(!metadata.has_topic(&changed), "{changed:?}");
        }
    }

    #[test]
    fn a_response_with_an_earlier_leader_epoch_or_without_brokers_is_older() {
        let response = |topic_id: u8, leader_epoch, brokers| {
            let (name, topic_id) = (Some("orders".to_owned()), Uuid([topic_id; 16]));
            let mut topic = MetadataResponseTopic { name, topic_id, ..Default::default() };
            topic.partitions.push(Default::default());
            topic.partitions[0].leader_epoch = leader_epoch;
            let brokers = vec![MetadataResponseBroker::default(); brokers];
            MetadataResponse { topics: vec![topic], brokers, ..Default::default() }
        };
        let mut metadata = Metadata::default();
        metadata.update(response(1, 5, 1), true);
        for (case, response, is_older) in [
            ("the same", response(1, 5, 1), false),
            ("an earlier epoch", response(1, 4, 1), true),
            ("no epoch", response(1, -1, 1), false),
            ("a recreated topic", response(2, 0, 1), false),
            ("no brokers", response(1, 5, 0), true),
        ] {
            assert_eq!(metadata.is_newer_than(&response), is_older, "{case}");
        }
    }

    #[test]
    fn an_ipv6_address_has_brackets() {
        let broker = |host: &str| Broker { id: 1, host: host.to_owned(), port: 9092, rack: None };
        assert_eq!(broker("::1").address(), "[::1]:9092");
        assert_eq!(broker("kafka-1").address(), "kafka-1:9092");
    }
}
