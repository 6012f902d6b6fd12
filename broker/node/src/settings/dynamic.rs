//! Settings of the broker that change while it runs (KIP-226, `DynamicBrokerConfig`): those of this broker win over those
//! of all brokers of the cluster, and both over its file. What Kafka takes and has no meaning here, such as numbers of its
//! threads, is kept and described, since tools set it. What Kafka takes and this broker reads at the start only is refused.

use strait_broker_core::topic_config::{ConfigDefinition, definitions};

use super::cluster_keys::CLUSTER_KEYS;
use super::definition::find;
use super::listener_keys::{LISTENER_KEYS, plain_name};
use super::replica_keys::REPLICA_KEYS;
use super::unused_keys::UNUSED_KEYS;

/// Besides those that give topics their defaults.
const OF_ALL: &[&str] = &[
    "background.threads",
    "follower.fetch.last.tiered.offset.enable",
    "group.consumer.assignment.interval.ms",
    "group.coordinator.cached.buffer.max.bytes",
    "group.share.assignment.interval.ms",
    "group.streams.assignment.interval.ms",
    "log.cleaner.backoff.ms",
    "log.cleaner.dedupe.buffer.size",
    "log.cleaner.io.buffer.load.factor",
    "log.cleaner.io.buffer.size",
    "log.cleaner.io.max.bytes.per.second",
    "log.cleaner.threads",
    "max.connection.creation.rate",
    "max.connections",
    "max.connections.per.ip",
    "max.connections.per.ip.overrides",
    "metric.reporters",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
    "producer.id.expiration.ms",
    "remote.fetch.max.wait.ms",
    "remote.list.offsets.request.timeout.ms",
    "remote.log.index.file.cache.total.size.bytes",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.copy.max.bytes.per.second",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.fetch.max.bytes.per.second",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.reader.threads",
    "share.coordinator.cached.buffer.max.bytes",
    "transaction.partition.verification.enable",
];

/// The same, for one broker only.
const OF_ONE_BROKER: &[&str] = &[
    "cordoned.log.dirs",
    "sasl.kerberos.kinit.cmd",
    "sasl.kerberos.min.time.before.relogin",
    "sasl.kerberos.principal.to.local.rules",
    "sasl.kerberos.service.name",
    "sasl.kerberos.ticket.renew.jitter",
    "sasl.kerberos.ticket.renew.window.factor",
    "sasl.login.refresh.buffer.seconds",
    "sasl.login.refresh.min.period.seconds",
    "sasl.login.refresh.window.factor",
    "sasl.login.refresh.window.jitter",
    "sasl.mechanism.inter.broker.protocol",
    "ssl.endpoint.identification.algorithm",
    "ssl.keymanager.algorithm",
    "ssl.protocol",
    "ssl.provider",
    "ssl.secure.random.implementation",
    "ssl.trustmanager.algorithm",
];

/// Limits that a listener may have for itself on all brokers.
const OF_LISTENERS: &[&str] = &["max.connection.creation.rate", "max.connections", "num.network.threads"];

/// Certificates: of a listener of one broker only.
const STORES: &[&str] = &[
    "ssl.key.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.type",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
];

/// Where a key may be set while brokers run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    /// For all brokers, and for one.
    Cluster,
    /// For one broker only.
    Broker,
    /// For one broker, with the name of a listener before it.
    Listener,
}

/// Where a key of the broker may be set while it runs; none where it may not, or where the key is unknown. Of the keys for
/// topics that is the first of each meaning.
pub(crate) fn reach(name: &str) -> Option<Reach> {
    if let Some(plain) = plain_name(name) {
        let is_fixed = find(LISTENER_KEYS, plain).is_some() && !STORES.contains(&plain);
        let is_known = [LISTENER_KEYS, CLUSTER_KEYS, REPLICA_KEYS, UNUSED_KEYS]
            .iter()
            .any(|keys| find(keys, plain).is_some());
        return match OF_LISTENERS.contains(&plain) {
            true => Some(Reach::Cluster),
            false => (is_known && !is_fixed).then_some(Reach::Broker),
        };
    }
    let is_first = |definition: &ConfigDefinition| {
        definition.broker_settings().next().is_some_and(|setting| setting.name == name)
    };
    match name {
        name if OF_ONE_BROKER.contains(&name) => Some(Reach::Broker),
        name if STORES.contains(&name) => Some(Reach::Listener),
        name if OF_ALL.contains(&name) || definitions().iter().any(is_first) => Some(Reach::Cluster),
        _ => None,
    }
}

/// Whether a key is about the key store or trust store of a listener.
pub(crate) fn is_of_certificates(name: &str) -> bool {
    plain_name(name).is_some_and(|plain| STORES.contains(&plain))
}

#[cfg(test)]
mod tests {
    use super::super::is_known;
    use super::*;

    #[test]
    fn what_is_read_at_the_start_stays() {
        for (name, expected) in [
            ("log.cleanup.policy", Some(Reach::Cluster)),
            ("log.retention.ms", Some(Reach::Cluster)),
            ("log.retention.hours", None),
            ("num.partitions", None),
            ("log.dirs", None),
            ("offsets.topic.replication.factor", None),
            ("sasl.kerberos.kinit.cmd", Some(Reach::Broker)),
            ("max.connections", Some(Reach::Cluster)),
            ("ssl.keystore.location", Some(Reach::Listener)),
            ("listener.name.east.max.connections", Some(Reach::Cluster)),
            ("listener.name.east.ssl.keystore.location", Some(Reach::Broker)),
            ("listener.name.east.ssl.client.auth", None),
            ("listener.name.east.plain.sasl.jaas.config", None),
        ] {
            assert_eq!(reach(name), expected, "{name}");
        }
    }

    #[test]
    fn all_of_them_are_known() {
        for name in [OF_ALL, OF_ONE_BROKER, OF_LISTENERS, STORES].concat() {
            assert!(is_known(name), "{name}");
        }
    }
}
