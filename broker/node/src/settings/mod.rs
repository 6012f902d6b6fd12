//! The configuration: Kafka's own keys of `server.properties`, and where the broker listens.

// What a key is: type, default and limits.
mod definition;
// Keys of the broker, of single listeners, of groups.
pub(crate) mod broker_keys;
pub(crate) mod group_keys;
mod listener_keys;
pub(crate) mod replica_keys;
// Keys of a broker in a cluster, and its connections to other nodes.
mod cluster;
pub(crate) mod cluster_keys;
// Keys of Kafka without effect.
mod unused_keys;
// Tokens.
mod bearer;
// Certificates.
mod tls;
// How clients authenticate.
mod sasl;
// Where the broker listens, and for how many connections.
mod connection_limits;
mod listeners;
// Whether values fit together.
mod consistency;
// Settings of the broker that change while it runs.
mod dynamic;
// What the settings of a topic mean for its batches and its log.
mod topic_rules;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use strait_broker_core::topic_config::{BrokerConfigs, ConfigType, broker_setting, definitions};
use tokio::sync::Notify;
use tokio::sync::futures::Notified;

pub(crate) use bearer::{BearerSettings, TokenTrust};
pub(crate) use definition::{Key, Kind, NumberKey};
pub(crate) use dynamic::{Reach, is_of_certificates, reach};
pub(crate) use group_keys::{CLIENT_METRICS_KEYS, GROUP_KEYS, broker_key_of_group};
pub(crate) use listeners::Listener;
pub(crate) use sasl::SaslSettings;
pub(crate) use tls::{ClientAuth, IdentitySource, TlsSettings, TrustSource};
pub(crate) use topic_rules::{TopicRules, topic_rules};

use broker_keys::BROKER_KEYS;
use cluster_keys::CLUSTER_KEYS;
use definition::{FlagKey, TextKey, TypedKey, find};
use listener_keys::LISTENER_KEYS;
use replica_keys::REPLICA_KEYS;
use unused_keys::UNUSED_KEYS;

/// A key whose value can't be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key} = {value}: {allowed}")]
pub struct SettingError {
    pub key: String,
    pub value: String,
    pub allowed: String,
}

/// Where clients find the broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub host: String,
    pub port: u16,
}

/// Values by their keys.
pub(crate) type Values = BTreeMap<String, String>;

/// The smallest thing that has metrics of its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum MetricsDetail {
    Broker,
    #[default]
    Topic,
    Partition,
}

/// What a broker is started with, and what was changed since.
pub struct Settings {
    pub(crate) data: PathBuf,
    pub(crate) listen: String,
    pub(crate) http: Option<String>,
    /// Addresses of the cluster that the broker joins; none for a single node.
    pub(crate) join: Option<String>,
    pub(crate) metrics_detail: MetricsDetail,
    pub(crate) otlp: Option<strait_http::OtlpExporter>,
    /// As given, by Kafka's names; each was checked.
    given: Values,
    /// The same with what was changed while the broker runs.
    in_force: RwLock<Arc<BrokerConfigs>>,
    changed: Notify,
}

/// Kafka's folders; this broker has its own from elsewhere.
const DATA_KEYS: [&str; 2] = ["log.dir", "log.dirs"];

impl Clone for Settings {
    fn clone(&self) -> Self {
        Self {
            data: self.data.clone(),
            listen: self.listen.clone(),
            http: self.http.clone(),
            join: self.join.clone(),
            metrics_detail: self.metrics_detail,
            otlp: self.otlp.clone(),
            given: self.given.clone(),
            in_force: RwLock::new(self.in_force()),
            changed: Notify::new(),
        }
    }
}

impl Settings {
    /// A broker that keeps its data in `data` and listens on `listen` (`host:port`; port 0 takes any free one).
    pub fn new(data: PathBuf, listen: String) -> Self {
        let given = Values::from([("log.dirs".to_owned(), data.display().to_string())]);
        let in_force = BrokerConfigs { given: given.clone(), ..BrokerConfigs::default() };
        let in_force = RwLock::new(Arc::new(in_force));
        let metrics_detail = MetricsDetail::default();
        Self {
            data,
            listen,
            http: None,
            join: None,
            metrics_detail,
            otlp: None,
            given,
            in_force,
            changed: Notify::new(),
        }
    }

    /// Joins the Apache Kafka cluster that has a broker at one of `addresses` (`host:port`, separated by commas).
    /// Experimental. Comes before [`Settings::set`], since more keys have an effect then.
    pub fn with_join(mut self, addresses: String) -> Self {
        self.join = Some(addresses);
        self
    }

    /// Serves health and metrics on `listen` (`host:port`).
    pub fn with_http(mut self, listen: String) -> Self {
        self.http = Some(listen);
        self
    }

    /// The smallest thing that has metrics of its own.
    pub fn with_metrics_detail(mut self, detail: MetricsDetail) -> Self {
        self.metrics_detail = detail;
        self
    }

    /// Pushes metrics to an OpenTelemetry receiver.
    pub fn with_otlp(mut self, exporter: strait_http::OtlpExporter) -> Self {
        self.otlp = Some(exporter);
        self
    }

    /// Takes one of Kafka's broker keys. Returns false for a key that has no effect here: [`Settings::knows`] separates
    /// those of Kafka from others.
    ///
    /// # Errors
    /// A value that the key does not allow.
    pub fn set(&mut self, key: &str, value: &str) -> Result<bool, SettingError> {
        let is_used = |known: &Key| {
            self.join.is_some() && (CLUSTER_KEYS.contains(known) || REPLICA_KEYS.contains(known))
        };
        let is_unused = unused_key(key).is_some_and(|known| !is_used(known));
        // What has no effect may have any value, but for what could be set while the broker runs too.
        let is_free = is_unused && (reach(key).is_none() || listener_keys::plain_name(key).is_some());
        if DATA_KEYS.contains(&key) || !is_free && !check(key, value)? {
            return Ok(false);
        }
        self.given.insert(key.to_owned(), value.trim().to_owned());
        let in_force = BrokerConfigs { given: self.given.clone(), ..BrokerConfigs::clone(&self.in_force()) };
        *self.in_force.get_mut().unwrap_or_else(PoisonError::into_inner) = Arc::new(in_force);
        Ok(!is_unused)
    }

    /// Whether Kafka's brokers have a key of this name.
    pub fn knows(key: &str) -> bool {
        is_known(key)
    }

    /// All keys of Kafka's brokers, without those of single listeners.
    pub fn names() -> impl Iterator<Item = &'static str> {
        let of_topics = definitions().iter().flat_map(|definition| definition.broker_settings());
        broker_keys().map(|key| key.name).chain(of_topics.map(|setting| setting.name))
    }

    /// The value that was given for a key.
    pub(crate) fn given<T>(&self, key: TypedKey<T>) -> Option<&str> {
        self.given_by_name(key.name())
    }

    /// The same for a name that comes from outside, or has those of a listener or mechanism before it.
    pub(crate) fn given_by_name(&self, name: &str) -> Option<&str> {
        self.given.get(name).map(String::as_str)
    }

    /// All values, by where they come from.
    pub(crate) fn in_force(&self) -> Arc<BrokerConfigs> {
        Arc::clone(&self.in_force.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Puts what was set while the broker runs in force: of this broker, and of all.
    pub(crate) fn set_dynamic(&self, dynamic: Values, dynamic_default: Values) {
        let in_force = Arc::new(BrokerConfigs { dynamic, dynamic_default, given: self.given.clone() });
        *self.in_force.write().unwrap_or_else(PoisonError::into_inner) = in_force;
        self.changed.notify_waiters();
    }

    /// Completes with the next change while the broker runs.
    pub(crate) fn changed(&self) -> Notified<'_> {
        self.changed.notified()
    }

    /// The same broker as if it were started now: what was set while it runs replaces what was given.
    pub(crate) fn as_if_started(&self, configs: &BrokerConfigs) -> Self {
        let BrokerConfigs { dynamic, dynamic_default, .. } = configs;
        let changed = [dynamic_default, dynamic].into_iter().flatten();
        let mut settings = self.clone();
        settings.given.extend(changed.map(|(key, value)| (key.clone(), value.clone())));
        let in_force = BrokerConfigs { given: settings.given.clone(), ..BrokerConfigs::default() };
        settings.in_force = RwLock::new(Arc::new(in_force));
        settings
    }

    /// The value from the start, given or by default.
    pub(crate) fn text(&self, key: TextKey) -> &str {
        self.text_of(&key.key)
    }

    fn text_of(&self, key: &Key) -> &str {
        self.given_by_name(key.name).or(key.default).unwrap_or_default()
    }

    /// The same for a name that comes from a client; empty for one that is not known.
    pub(crate) fn text_by_name(&self, name: &str) -> &str {
        let default = broker_key(name).and_then(|known| known.default).unwrap_or_default();
        self.given_by_name(name).unwrap_or(default)
    }

    /// The value that a listener has for itself.
    pub(crate) fn given_for<T>(&self, listener: &str, key: TypedKey<T>) -> Option<&str> {
        self.given_by_name(&listener_keys::of_listener(listener, key.name()))
    }

    /// The value for a listener: its own, else the broker's.
    pub(crate) fn text_for<T>(&self, listener: &str, key: TypedKey<T>) -> &str {
        self.given_for(listener, key).unwrap_or_else(|| self.text_of(&key.key))
    }

    /// The number in force; values were checked when they were set.
    pub(crate) fn number(&self, key: NumberKey) -> i64 {
        self.number_of(&key.key)
    }

    fn number_of(&self, key: &Key) -> i64 {
        self.in_force().get(key.name).or(key.default).and_then(|value| value.parse().ok()).unwrap_or_default()
    }

    /// The same as a size in memory.
    pub(crate) fn size(&self, key: NumberKey) -> usize {
        usize::try_from(self.number(key)).unwrap_or_default()
    }

    /// The same as a time in milliseconds.
    pub(crate) fn millis(&self, key: NumberKey) -> Duration {
        Duration::from_millis(u64::try_from(self.number(key)).unwrap_or_default())
    }

    /// The flag in force.
    pub(crate) fn flag(&self, key: FlagKey) -> bool {
        let in_force = self.in_force();
        in_force.get(key.name()).or(key.key.default).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    pub(crate) fn node_id(&self) -> i32 {
        let given = self.given(broker_keys::NODE_ID).or(self.given(broker_keys::BROKER_ID)).unwrap_or("1");
        given.parse().unwrap_or(1)
    }
}

/// Whether a value is allowed for a key of the broker or of one of its listeners; false for a key that has no meaning
/// here.
pub(crate) fn check(key: &str, value: &str) -> Result<bool, SettingError> {
    let of_listener = || find(LISTENER_KEYS, listener_keys::plain_name(key)?);
    if let Some(known) = broker_key(key).or_else(of_listener).or_else(|| unused_key(key)) {
        return known
            .check(value)
            .map(|()| true)
            .map_err(|error| SettingError { key: key.to_owned(), ..error });
    }
    let Some((setting, _)) = broker_setting(key) else { return Ok(false) };
    let error = |allowed| SettingError { key: key.to_owned(), value: value.to_owned(), allowed };
    setting.check(value).map(|()| true).map_err(error)
}

/// The default of a key whose value is a list; none for other keys.
pub(crate) fn list_default(key: &str) -> Option<&'static str> {
    if let Some(known) = broker_key(key) {
        return known.is_list().then_some(known.default.unwrap_or_default());
    }
    let (setting, _) = broker_setting(key)?;
    (setting.kind == ConfigType::List).then_some(setting.default.unwrap_or_default())
}

/// The keys of the broker that topics do not have.
pub(crate) fn broker_keys() -> impl Iterator<Item = &'static Key> {
    [BROKER_KEYS, LISTENER_KEYS, CLUSTER_KEYS, REPLICA_KEYS, UNUSED_KEYS].into_iter().flatten()
}

/// Whether the broker, its listeners or its topics have such a key in Kafka.
pub(crate) fn is_known(name: &str) -> bool {
    let of_listener = || find(LISTENER_KEYS, listener_keys::plain_name(name)?);
    broker_key(name).or_else(of_listener).is_some() || broker_setting(name).is_some()
}

/// Whether a key may be set while the broker runs. An unknown one may belong to a plug-in.
pub(crate) fn is_dynamic(name: &str) -> bool {
    reach(name).is_some() || !is_known(name)
}

/// The key that a listener has for itself, by its whole name.
pub(crate) fn key_of_listener(name: &str) -> Option<&'static Key> {
    listener_keys::plain_name(name).and_then(broker_key)
}

/// A key without effect on a single node, also after the name of a listener.
fn unused_key(name: &str) -> Option<&'static Key> {
    let name = listener_keys::without_mechanism(listener_keys::plain_name(name).unwrap_or(name));
    [UNUSED_KEYS, CLUSTER_KEYS, REPLICA_KEYS].into_iter().find_map(|keys| find(keys, name))
}

/// The broker's key of this name, also after the name of a mechanism.
fn broker_key(name: &str) -> Option<&'static Key> {
    let of_mechanism = || find(LISTENER_KEYS, listener_keys::without_mechanism(name));
    find(BROKER_KEYS, name).or_else(of_mechanism).or_else(|| unused_key(name))
}

/// Shows no password.
impl fmt::Debug for Settings {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys: Vec<&String> = self.given.keys().collect();
        let Self { data, listen, http, .. } = self;
        let mut shown = formatter.debug_struct("Settings");
        shown.field("data", data).field("listen", listen).field("http", http).field("keys", &keys).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_checked_when_they_are_set() {
        let mut settings = Settings::new(PathBuf::new(), String::new());
        assert_eq!(settings.set("num.partitions", "6"), Ok(true));
        assert_eq!(settings.number(broker_keys::NUM_PARTITIONS), 6);
        assert_eq!(settings.set("zookeeper.connect", "x"), Ok(false));
        assert!(!Settings::knows("zookeeper.connect") && !Settings::knows("num.partition"));
        // Of Kafka, and of no use here, whatever their values are.
        for key in ["queued.max.requests", "listener.name.east.sasl.login.class", "log.dirs", "log.dir"] {
            assert_eq!(settings.set(key, "x"), Ok(false), "{key}");
            assert!(Settings::knows(key), "{key}");
        }
        assert_eq!(settings.given_by_name("queued.max.requests"), Some("x"));
        assert!(
            settings.set("num.io.threads", "x").is_err() && settings.set("num.io.threads", "9") == Ok(false)
        );
        assert!(settings.set("num.partitions", "0").is_err());
        assert!(settings.set("auto.create.topics.enable", "yes").is_err());
        assert_eq!(settings.set("log.retention.ms", "5"), Ok(true));
    }

    #[test]
    fn each_key_is_in_one_table_with_a_default_that_is_allowed() {
        let mut names = std::collections::HashSet::new();
        for key in broker_keys() {
            assert!(
                names.insert(key.name) && broker_setting(key.name).is_none(),
                "{} is there twice",
                key.name
            );
            // Classes that can't be loaded may be defaults of what has no effect.
            if let Some(default) = key.default.filter(|_| !matches!(key.kind, Kind::Class(_))) {
                key.check(default).expect(key.name);
            }
        }
    }

    #[test]
    fn plug_ins_that_forbid_something_stop_the_start() {
        let mut settings = Settings::new(PathBuf::new(), String::new());
        for key in [
            "create.topic.policy.class.name",
            "alter.config.policy.class.name",
            "client.quota.callback.class",
            "security.providers",
            "principal.builder.class",
            "listener.name.east.principal.builder.class",
            "listener.name.east.ssl.engine.factory.class",
            "listener.name.east.plain.sasl.server.callback.handler.class",
        ] {
            let error = settings.set(key, "com.example.Strict").expect_err(key);
            assert!(error.key == key && error.allowed.contains("can't load Java classes"), "{error}");
            assert_eq!(settings.set(key, ""), Ok(true), "{key}");
        }
        let own = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";
        assert_eq!(settings.set("principal.builder.class", own), Ok(true));
    }

    #[test]
    fn the_callback_handlers_that_kafka_uses_by_default_are_accepted() {
        let mut settings = Settings::new(PathBuf::new(), String::new());
        for (mechanism, class) in [
            ("plain", "plain.internals.PlainServerCallbackHandler"),
            ("scram-sha-256", "scram.internals.ScramServerCallbackHandler"),
            ("scram-sha-512", "scram.internals.ScramServerCallbackHandler"),
            ("oauthbearer", "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"),
            ("gssapi", "authenticator.SaslServerCallbackHandler"),
        ] {
            let class = format!("org.apache.kafka.common.security.{class}");
            for prefix in [String::new(), format!("listener.name.east.{mechanism}.")] {
                let key = format!("{prefix}sasl.server.callback.handler.class");
                assert_eq!(settings.set(&key, &class).err(), None, "{key}");
            }
        }
    }
}
