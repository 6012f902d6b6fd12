//! What would keep a broker from joining a cluster, or from working in it. The controller accepts some of these
//! mistakes without a word, and refuses the others with a bare error code.

use std::collections::BTreeMap;
use std::fmt;

use strait_wire::ids::Uuid;

use super::image::{BrokerRegistration, ClusterImage, TOPIC_RESOURCE, is_reserved_directory};
use super::supported_features::supported_features;
use super::unenforced::{unenforced_acls_and_quotas, unenforced_topic_configs};

/// By their numbers (`SecurityProtocol`).
const PROTOCOLS: [&str; 4] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
const LARGEST_CLOCK_DIFFERENCE_MS: u64 = 30_000;
const AUTHORIZER: &str = "authorizer.class.name";
/// Keys that give the number of partitions of a coordinators' topic, with that topic.
const PARTITION_COUNTS: [(&str, &str); 2] = [
    ("offsets.topic.num.partitions", "__consumer_offsets"),
    ("transaction.state.log.num.partitions", "__transaction_state"),
];

/// Static configs that are not in the metadata, and by which brokers treat the same client or partition differently.
pub const SHARED_CONFIGS: [&str; 23] = [
    AUTHORIZER,
    "super.users",
    "allow.everyone.if.no.acl.found",
    "ssl.principal.mapping.rules",
    "auto.create.topics.enable",
    "compression.type",
    "max.decompressed.message.bytes",
    "message.max.bytes",
    "min.insync.replicas",
    "log.cleanup.policy",
    "log.message.timestamp.type",
    "log.retention.bytes",
    "log.retention.hours",
    "log.retention.minutes",
    "log.retention.ms",
    "offsets.retention.minutes",
    "offsets.topic.num.partitions",
    "offsets.topic.replication.factor",
    "replica.selector.class",
    "transaction.max.timeout.ms",
    "transaction.state.log.min.isr",
    "transaction.state.log.num.partitions",
    "transaction.state.log.replication.factor",
];

/// Who has written what a data folder holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FolderOrigin {
    /// Nobody, or Strait in a cluster.
    #[default]
    Own,
    Kafka,
    /// A single node, whose metadata was exported.
    SingleNode,
}

/// The broker that wants to join.
#[derive(Clone, Debug, Default)]
pub struct Applicant {
    pub node_id: i32,
    /// None for a new data folder.
    pub directory_id: Option<Uuid>,
    pub origin: FolderOrigin,
    /// The number of the security protocol by the listener's name.
    pub listeners: BTreeMap<String, i16>,
    pub inter_broker_listener: String,
    pub has_rack: bool,
    pub now_ms: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Else it is a warning.
    pub is_blocking: bool,
    pub problem: String,
    pub remedy: String,
}

impl Finding {
    pub fn error(problem: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { is_blocking: true, problem: problem.into(), remedy: remedy.into() }
    }

    pub fn warning(problem: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { is_blocking: false, ..Self::error(problem, remedy) }
    }

    /// For one of [`SHARED_CONFIGS`]. Without the cluster's authorizer this broker would let everybody do everything.
    pub fn of_config(
        image: &ClusterImage,
        name: &str,
        ours: &str,
        broker: i32,
        theirs: &str,
    ) -> Option<Self> {
        // Kafka's brokers that started before such a topic was created keep their own number, and would answer
        // NOT_COORDINATOR until they restart.
        let missing =
            PARTITION_COUNTS.iter().find(|(key, topic)| *key == name && image.topic_by_name(topic).is_none());
        let effect = missing.map(|(_, topic)| {
            format!(", so the two brokers would choose different coordinators from {topic}")
        });
        let problem = format!(
            "{name} is `{theirs}` on broker {broker}, but `{ours}` on this broker{}",
            effect.unwrap_or_default()
        );
        let remedy =
            if theirs.is_empty() { format!("remove {name}") } else { format!("set {name}={theirs}") };
        (ours != theirs).then_some(Self {
            is_blocking: missing.is_some() || (name == AUTHORIZER && ours.is_empty()),
            problem,
            remedy,
        })
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}", self.problem, self.remedy)
    }
}

impl Applicant {
    /// Whether it is registered with this data folder, and only restarts.
    pub fn is_member(&self, image: &ClusterImage) -> bool {
        self.origin == FolderOrigin::Own && self.is_registered(image)
    }

    fn is_registered(&self, image: &ClusterImage) -> bool {
        let registered = image.broker(self.node_id).zip(self.directory_id);
        registered.is_some_and(|(broker, directory)| broker.log_dirs.contains(&directory))
    }

    /// The other brokers that are running.
    pub fn peers<'a>(&self, image: &'a ClusterImage) -> impl Iterator<Item = &'a BrokerRegistration> {
        image.brokers().values().filter(|broker| !broker.fenced && broker.broker_id != self.node_id)
    }

    /// All that the metadata shows.
    pub fn check(&self, image: &ClusterImage) -> Vec<Finding> {
        let mut findings = self.check_listeners(image);
        findings.extend(check_tiered_topics(image));
        // What has changed in the cluster must not keep a member's replicas offline.
        if self.is_member(image) {
            findings.iter_mut().for_each(|finding| finding.is_blocking = false);
        }
        findings.extend(image.features().iter().filter_map(|(name, level)| check_feature(name, *level)));
        findings.extend(
            [
                self.check_id(image),
                self.check_directory(image),
                self.check_logs(image),
                self.check_rack(image),
                self.check_clock(image),
            ]
            .into_iter()
            .flatten(),
        );
        findings
    }

    /// Warns of the restrictions in the metadata that the broker would not enforce. A running broker logs them itself.
    pub fn check_restrictions(image: &ClusterImage) -> Vec<Finding> {
        let problems = unenforced_topic_configs(image).into_iter().chain(unenforced_acls_and_quotas(image));
        let remedy = "if you rely on this restriction, upgrade Strait or keep the affected partitions on Apache Kafka brokers";
        problems.map(|problem| Finding::warning(problem, remedy)).collect()
    }

    fn check_id(&self, image: &ClusterImage) -> Option<Finding> {
        let id = self.node_id;
        let is_free = |id: &i32| image.broker(*id).is_none() && !image.controllers().contains_key(id);
        let remedy =
            format!("use an unused node id, such as --node-id {}", (1..).find(is_free).unwrap_or_default());
        let broker = image.broker(id);
        if image.controllers().contains_key(&id) && !self.is_member(image) {
            let remedy = if self.origin == FolderOrigin::Own {
                remedy
            } else {
                format!("{remedy}, and start with an empty data folder")
            };
            return Some(Finding::error(format!("node.id {id} is already used by a controller"), remedy));
        }
        Some(match broker.filter(|_| !self.is_registered(image))?.fenced {
            false => Finding::error(
                format!("a broker with node.id {id} is already running"),
                format!("stop that broker if you want to replace it, or {remedy}"),
            ),
            true => Finding::warning(
                format!(
                    "broker {id} was registered with a different data folder, so its replicas would start \
                     empty, and {} of its partitions have no other in-sync replica",
                    only_replicas(image, id)
                ),
                format!("unless you intend to replace that broker, {remedy}"),
            ),
        })
    }

    fn check_directory(&self, image: &ClusterImage) -> Option<Finding> {
        let directory = self.directory_id?;
        let mut others = image.brokers().values().filter(|broker| broker.broker_id != self.node_id);
        let problem = match others.find(|broker| broker.log_dirs.contains(&directory)) {
            Some(owner) => format!("belongs to broker {}", owner.broker_id),
            None => is_reserved_directory(directory).then_some("is reserved")?.to_owned(),
        };
        Some(Finding::error(
            format!("directory.id {directory} in meta.properties {problem}"),
            "use an empty data folder",
        ))
    }

    /// Whether the folder has all the logs that the cluster expects of this broker. With only some, it would lead with empty ones.
    fn check_logs(&self, image: &ClusterImage) -> Option<Finding> {
        let id = self.node_id;
        if let Some(broker) = image.broker(id).filter(|_| self.is_registered(image)) {
            let problem = format!(
                "broker {id} is registered with {} log directories (log.dirs), but Strait supports only one",
                broker.log_dirs.len()
            );
            let remedy =
                "use an empty data folder; the broker then fetches all its replicas from their leaders";
            return (broker.log_dirs.len() > 1).then(|| Finding::error(problem, remedy));
        }
        let remedy = match self.origin {
            FolderOrigin::Own => return None,
            FolderOrigin::Kafka => {
                "use the directory in that broker's log.dirs as the data folder, or use an empty folder"
            }
            FolderOrigin::SingleNode => {
                "export this node with `strait tools cluster export`, and start the controllers from the export with `strait tools metadata restore`"
            }
        };
        Some(Finding::error(
            format!("this data folder is not registered in the cluster as a log directory of broker {id}"),
            remedy,
        ))
    }

    /// One finding for each name, however many brokers have it.
    fn check_listeners(&self, image: &ClusterImage) -> Vec<Finding> {
        let (mut findings, inter_broker) = (BTreeMap::new(), &self.inter_broker_listener);
        for broker in self.peers(image) {
            let id = broker.broker_id;
            if broker.endpoint(inter_broker).is_none() {
                let names: Vec<_> = broker.end_points.iter().map(|endpoint| endpoint.name.as_str()).collect();
                let problem = format!(
                    "broker {id} has no listener named {inter_broker}, so this broker could not replicate from it"
                );
                let remedy = format!(
                    "use the cluster's listener names ({}) in listeners and inter.broker.listener.name",
                    names.join(", ")
                );
                findings.insert(inter_broker, Finding::error(problem, remedy));
                continue;
            }
            for endpoint in &broker.end_points {
                findings.extend(
                    self.check_listener(id, &endpoint.name, endpoint.security_protocol)
                        .map(|finding| (&endpoint.name, finding)),
                );
            }
        }
        findings.into_values().collect()
    }

    fn check_listener(&self, broker: i32, name: &str, theirs: i16) -> Option<Finding> {
        let Some(ours) = self.listeners.get(name) else {
            let problem = format!(
                "broker {broker} has the listener {name}, but this broker does not, so clients of that \
                 listener could not reach the partitions that this broker leads"
            );
            return Some(Finding::warning(problem, format!("add {name} to listeners")));
        };
        let [ours, theirs] =
            [*ours, theirs].map(|number| *PROTOCOLS.get(number as usize).unwrap_or(&"unknown"));
        let problem =
            format!("the listener {name} uses {theirs} on broker {broker}, but {ours} on this broker");
        (ours != theirs).then(|| {
            Finding::error(problem, format!("set {name}:{theirs} in listener.security.protocol.map"))
        })
    }

    fn check_rack(&self, image: &ClusterImage) -> Option<Finding> {
        let is_missing = !self.has_rack && self.peers(image).any(|broker| broker.rack.is_some());
        is_missing.then(|| {
            Finding::warning(
                "other brokers set broker.rack, but this broker does not, so it would count as a rack of its own",
                "set broker.rack",
            )
        })
    }

    fn check_clock(&self, image: &ClusterImage) -> Option<Finding> {
        let difference = self.now_ms.abs_diff(image.timestamp());
        let problem = format!(
            "the timestamp of the controller's newest metadata record differs from this machine's clock by {} s",
            difference / 1_000
        );
        (difference > LARGEST_CLOCK_DIFFERENCE_MS)
            .then(|| Finding::warning(problem, "synchronize the clocks"))
    }
}

/// The partitions of a broker that no other broker has in sync.
fn only_replicas(image: &ClusterImage, id: i32) -> usize {
    let partitions = image.topics().flat_map(|topic| topic.partitions.values());
    partitions
        .filter(|partition| {
            partition.replicas.contains(&id) && partition.isr.iter().all(|member| *member == id)
        })
        .count()
}

fn check_feature(name: &str, level: i16) -> Option<Finding> {
    let ours = supported_features().into_iter().find(|feature| feature.name == name).unwrap_or_default();
    let (min, max) = (ours.min_supported_version, ours.max_supported_version);
    let remedy = match name {
        _ if level < min => format!("run `kafka-features upgrade --feature {name}={min}`"),
        _ if level <= max => return None,
        "metadata.version" => "use a newer version of Strait".to_owned(),
        _ => format!("if no application needs it, run `kafka-features downgrade --feature {name}={max}`"),
    };
    let supported = if min == max { format!("only {min}") } else { format!("{min} to {max}") };
    Some(Finding::error(format!("the cluster uses {name}={level}, but Strait supports {supported}"), remedy))
}

fn check_tiered_topics(image: &ClusterImage) -> Option<Finding> {
    let is_tiered = |topic: &&str| {
        let value = image.configs(TOPIC_RESOURCE, topic).get("remote.storage.enable");
        value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    };
    let tiered: Vec<_> = image.resources(TOPIC_RESOURCE).filter(is_tiered).collect();
    let first = tiered.iter().min()?;
    Some(Finding::error(
        format!(
            "Strait can't replicate topics with remote.storage.enable=true, such as {first} ({} in all)",
            tiered.len()
        ),
        "disable tiered storage for these topics with kafka-configs, which deletes their remote data, or \
         keep them on Apache Kafka brokers",
    ))
}
