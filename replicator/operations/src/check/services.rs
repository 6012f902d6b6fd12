//! The documented limits of managed services that no request reveals. Pure; docs/logins.md has them too.

use std::collections::BTreeSet;

use strait_replicator_core::topic_plan::SourceTopic;
use strait_replicator_flow::configuration::{Compression, Flow};
use strait_replicator_flow::topic_names::is_own_topic;

use super::report::{Finding, Level, some_of};

const EVENT_HUBS_DOMAINS: [&str; 3] =
    [".servicebus.windows.net", ".servicebus.usgovcloudapi.net", ".servicebus.chinacloudapi.cn"];
const STANDARD_TIER_TOPICS: usize = 10;
const SERVERLESS_PARTITIONS: i64 = 2_400;
const SERVERLESS_COMPACTED_PARTITIONS: i64 = 120;
/// The state topic, the offset map, checkpoints, offset syncs and heartbeats.
const OWN_COMPACTED_PARTITIONS: i64 = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Service {
    Msk,
    MskServerless,
    EventHubs,
}

impl Service {
    /// Recognizes a service by a bootstrap address or by the advertised address of a broker.
    pub(super) fn at(address: &str) -> Option<Self> {
        let address = address.to_lowercase();
        if EVENT_HUBS_DOMAINS.iter().any(|domain| address.contains(domain)) {
            return Some(Self::EventHubs);
        }
        // The service's name stands before the region.
        match address.split_once(".amazonaws.com")?.0.rsplit('.').nth(1)? {
            "kafka" => Some(Self::Msk),
            "kafka-serverless" => Some(Self::MskServerless),
            _ => None,
        }
    }

    /// What does not work in a flow that reads from this service.
    pub(super) fn as_source(self, flow: &Flow) -> Option<Finding> {
        self.rehearsals(flow, &flow.source)
    }

    /// What does not work in a flow that writes to this service.
    pub(super) fn as_target(self, flow: &Flow) -> Vec<Finding> {
        let target = &flow.target;
        let finding = |level, found, fix: &str| {
            Finding::new(level, &flow.id(), "service", found).with_fix(fix.to_owned())
        };
        let of_service = match self {
            Self::Msk if flow.sync_topic_acls => Some(finding(
                Level::Warning,
                format!(
                    "{target} is Amazon MSK, which by default lets everybody use a topic that has no ACL, so the first ACL that Strait copies \
                     to a remote topic locks out the clients that rely on this default"
                ),
                "Give these clients ACLs. With `sync_topic_acls = false`, everybody could read the copies.",
            )),
            Self::EventHubs if flow.compression == Compression::Gzip => Some(finding(
                Level::Warning,
                format!(
                    "{target} is Azure Event Hubs, which accepts gzip only in the premium and dedicated tiers"
                ),
                "In the standard tier, set `compression = \"none\"`.",
            )),
            Self::EventHubs if flow.compression != Compression::None => Some(finding(
                if flow.compression == Compression::Source { Level::Warning } else { Level::Failure },
                format!(
                    "{target} is Azure Event Hubs, which refuses batches that are compressed with snappy, lz4 or zstd, and in the standard \
                     tier also with gzip"
                ),
                "Set `compression = \"none\"`.",
            )),
            _ => None,
        };
        of_service.into_iter().chain(self.rehearsals(flow, target)).collect()
    }

    /// What the flow that a move derives from `flow` needs in order to write to this service.
    pub(super) fn on_way_back(self, flow: &Flow) -> Option<Finding> {
        let (source, back) = (&flow.source, flow.reversed().id());
        let found = format!(
            "{source} is Azure Event Hubs, which refuses most compressed batches that {back} would copy back after a move"
        );
        let fix = format!("After the first move, run `strait flow update {back} compression=none`.");
        (self == Self::EventHubs)
            .then(|| Finding::new(Level::Warning, &flow.id(), "service", found).with_fix(fix))
    }

    fn rehearsals(self, flow: &Flow, alias: &str) -> Option<Finding> {
        let found = format!(
            "{alias} is Azure Event Hubs, which allows no topic name that begins with an underscore, so drills cannot write their canary records"
        );
        let finding = Finding::new(Level::Failure, &flow.id(), "service", found);
        (self == Self::EventHubs && flow.rehearse_interval_ms > 0)
            .then(|| finding.with_fix("Set `rehearse_interval_ms = 0`.".to_owned()))
    }

    /// Judges the number and the names of all topics that the cluster would have while the flows run.
    pub(super) fn with_topics(self, alias: &str, topics: &BTreeSet<&str>) -> Vec<Finding> {
        let mut findings = Vec::new();
        if self != Self::EventHubs {
            return findings;
        }
        if topics.len() > STANDARD_TIER_TOPICS {
            let found = format!(
                "{alias} would have up to {} topics, including Strait's own, but the standard tier of Azure Event Hubs allows {STANDARD_TIER_TOPICS}",
                topics.len()
            );
            let fix = "In that tier, copy fewer topics, or set `checkpoints = false`, `offset_syncs = \"off\"` and `heartbeat_interval_ms = 0`.";
            findings.push(Finding::new(Level::Warning, alias, "service", found).with_fix(fix.to_owned()));
        }
        let is_invalid = |topic: &&str| topic.trim_matches(['.', '_', '-']) != *topic && !is_own_topic(topic);
        let invalid = Vec::from_iter(topics.iter().copied().filter(is_invalid));
        if !invalid.is_empty() {
            let found = format!(
                "Azure Event Hubs allows only topic names that begin and end with a letter or a digit, unlike {}",
                some_of(&invalid)
            );
            let fix = "Choose other names in `remote_topic_names`.";
            findings.push(Finding::new(Level::Failure, alias, "service", found).with_fix(fix.to_owned()));
        }
        findings
    }

    /// Compares the partitions of a flow's topics with the quotas of its target. A dry run does not add them up.
    pub(super) fn with_partitions(self, flow: &Flow, topics: &[SourceTopic]) -> Vec<Finding> {
        let partitions = |compacted: bool| -> i64 {
            let topics = topics.iter().filter(|topic| is_compacted(topic) == compacted);
            topics.map(|topic| i64::from(topic.partitions)).sum()
        };
        let quotas = [
            ("compacted", partitions(true) + OWN_COMPACTED_PARTITIONS, SERVERLESS_COMPACTED_PARTITIONS),
            ("non-compacted", partitions(false), SERVERLESS_PARTITIONS),
        ];
        let exceeded =
            quotas.into_iter().filter(|(_, needed, quota)| self == Self::MskServerless && needed > quota);
        let findings = exceeded.map(|(kind, needed, quota)| {
            let found = format!(
                "the flow needs up to {needed} partitions of {kind} topics at {}, but the default quota of MSK Serverless is {quota}",
                flow.target
            );
            Finding::new(Level::Warning, &flow.id(), "service", found)
                .with_fix("Ask AWS for a higher quota, or leave topics out with `topics_exclude`.".to_owned())
        });
        findings.collect()
    }
}

fn is_compacted(topic: &SourceTopic) -> bool {
    let policy = topic.configs.iter().flatten().find(|entry| entry.name == "cleanup.policy");
    policy.and_then(|entry| entry.value.as_ref()).is_some_and(|policy| policy.contains("compact"))
}

#[cfg(test)]
mod tests {
    use Level::{Failure, Warning};
    use Service::{EventHubs, Msk, MskServerless};
    use strait_replicator_core::topic_plan::ConfigEntry;

    use super::*;

    fn levels(findings: Vec<Finding>) -> Vec<Level> {
        findings.into_iter().map(|finding| finding.level).collect()
    }

    #[test]
    fn a_service_is_known_by_its_domain() {
        for (address, service) in [
            ("b-1.demo.abc123.c2.kafka.eu-west-1.amazonaws.com:9098", Some(Msk)),
            ("b-1.demo.abc123.c2.kafka.cn-north-1.amazonaws.com.cn:9098", Some(Msk)),
            ("boot-abc.c3.kafka-serverless.us-east-2.amazonaws.com:9098", Some(MskServerless)),
            ("Demo.ServiceBus.windows.net:9093", Some(EventHubs)),
            ("kafka.elb.us-east-1.amazonaws.com:9092", None),
            ("kafka.servicebus.example:9092", None),
        ] {
            assert_eq!(Service::at(address), service, "{address}");
        }
    }

    #[test]
    fn only_a_codec_that_no_tier_accepts_is_a_failure() {
        for (service, compression, expected) in [
            (EventHubs, Compression::None, &[][..]),
            (EventHubs, Compression::Source, &[Warning]),
            (EventHubs, Compression::Gzip, &[Warning]),
            (EventHubs, Compression::Zstd, &[Failure]),
            (MskServerless, Compression::Zstd, &[]),
        ] {
            let mut flow = Flow::new("east", "west");
            flow.compression = compression;
            assert_eq!(levels(service.as_target(&flow)), expected, "{service:?} {compression:?}");
        }
    }

    #[test]
    fn event_hubs_limits_the_number_and_the_names_of_topics() {
        for (service, topics, expected) in [
            (EventHubs, "a b c d e f g h i_j __strait_state", &[][..]),
            (EventHubs, "a b c d e f g h i j k", &[Warning]),
            (EventHubs, "_schemas", &[Failure]),
            (EventHubs, "orders-", &[Failure]),
            (Msk, "a b c d e f g h i j _schemas", &[]),
        ] {
            assert_eq!(
                levels(service.with_topics("west", &topics.split(' ').collect())),
                expected,
                "{topics}"
            );
        }
    }

    #[test]
    fn the_quotas_of_msk_serverless_include_the_topics_of_strait() {
        for (service, policy, partitions, findings) in [
            (MskServerless, "compact", 115, 0),
            (MskServerless, "compact,delete", 116, 1),
            (MskServerless, "delete", 2_400, 0),
            (MskServerless, "delete", 2_401, 1),
            (Msk, "compact", 2_401, 0),
        ] {
            let (name, value) = ("cleanup.policy".to_owned(), Some(policy.to_owned()));
            let configs = Some(vec![ConfigEntry { name, value, ..ConfigEntry::default() }]);
            let topic =
                SourceTopic { name: "a".to_owned(), remote_name: "b".to_owned(), partitions, configs };
            let found = service.with_partitions(&Flow::new("east", "west"), &[topic]);
            assert_eq!(found.len(), findings, "{policy} {partitions}");
        }
    }
}
