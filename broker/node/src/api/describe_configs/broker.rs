//! The broker's settings in DescribeConfigs (`ConfigHelper.createBrokerConfigEntry`).

use std::collections::{BTreeMap, BTreeSet};

use strait_broker_core::topic_config::{self, BrokerConfigs, BrokerSetting, ConfigSource, definitions};
use strait_wire::message::describe_configs::{DescribeConfigsResourceResult, DescribeConfigsSynonym};

use crate::settings::{Key, broker_keys, key_of_listener, reach};

pub(super) const DEFAULT_ACCESS: &str = "allow.everyone.if.no.acl.found";

/// Kafka hides this value only because it belongs to a plug-in. A replicator needs it in order to keep copies closed, so a client that
/// asks for nothing else gets it.
pub(super) fn default_access(configs: &BrokerConfigs) -> Vec<DescribeConfigsResourceResult> {
    let key = broker_keys().filter(|key| key.name == DEFAULT_ACCESS);
    key.map(|key| with_value(configs, key)).collect()
}

/// Only what was set for all brokers while they run.
pub(super) fn of_all_brokers(configs: &BrokerConfigs) -> Vec<DescribeConfigsResourceResult> {
    let default = ConfigSource::DynamicDefaultBroker as i8;
    let set = all_of_broker(configs).into_iter().filter_map(|mut config| {
        config.synonyms.retain(|synonym| synonym.source == default);
        let value = config.synonyms.first()?.value.clone();
        Some(DescribeConfigsResourceResult { value, config_source: default, ..config })
    });
    set.collect()
}

/// All settings of the broker.
pub(super) fn all_of_broker(configs: &BrokerConfigs) -> Vec<DescribeConfigsResourceResult> {
    let is_told = |key: &&Key| !key.is_internal() || configs.get(key.name).is_some();
    let own = broker_keys().filter(is_told).map(|key| of_key(configs, key));
    let of_topics = definitions().iter().flat_map(|definition| {
        let all: Vec<BrokerSetting> = definition.broker_settings().collect();
        let each = all.clone().into_iter();
        each.map(move |setting| of_topics(configs, &setting, &all))
    });
    own.chain(of_topics).chain(others(configs)).collect()
}

/// Settings of single listeners, and unknown ones: these may belong to a plug-in, and may be secrets.
fn others(configs: &BrokerConfigs) -> impl Iterator<Item = DescribeConfigsResourceResult> {
    let layers = [&configs.dynamic, &configs.dynamic_default, &configs.given];
    let is_told = |name: &&String| {
        !broker_keys().any(|key| key.name == *name) && topic_config::broker_setting(name).is_none()
    };
    let names: BTreeSet<&String> = layers.into_iter().flat_map(BTreeMap::keys).filter(is_told).collect();
    names.into_iter().map(|name| {
        let known = key_of_listener(name);
        // Without a value of its own a listener has that of the broker.
        let general = known.map(|key| (key.name, key.default));
        let synonyms = configs.synonyms(name, [(name.as_str(), None)].into_iter().chain(general));
        let config_type = known.map_or(0, Key::type_code);
        let config = result(configs, (name, None, config_type), synonyms);
        if known.is_none_or(Key::is_secret) { secret(config, config_type) } else { config }
    })
}

fn with_value(configs: &BrokerConfigs, key: &Key) -> DescribeConfigsResourceResult {
    let synonyms = configs.synonyms(key.name, [(key.name, key.default)].into_iter());
    result(configs, (key.name, key.default, key.type_code()), synonyms)
}

fn of_key(configs: &BrokerConfigs, key: &Key) -> DescribeConfigsResourceResult {
    let config = with_value(configs, key);
    if key.is_hidden() {
        secret(config, 0)
    } else if key.is_secret() {
        secret(config, key.type_code())
    } else {
        config
    }
}

/// What is a secret, or may be one, since Kafka's table does not have it.
fn secret(config: DescribeConfigsResourceResult, config_type: i8) -> DescribeConfigsResourceResult {
    let mut synonyms = config.synonyms;
    synonyms.retain(|synonym| synonym.source != ConfigSource::Default as i8);
    synonyms.iter_mut().for_each(|synonym| synonym.value = None);
    DescribeConfigsResourceResult { value: None, is_sensitive: true, config_type, synonyms, ..config }
}

fn of_topics(
    configs: &BrokerConfigs,
    setting: &BrokerSetting,
    all: &[BrokerSetting],
) -> DescribeConfigsResourceResult {
    let names: Vec<_> = all.iter().map(|setting| (setting.name, setting.default)).collect();
    let synonyms = configs.synonyms(setting.name, names.into_iter());
    result(configs, (setting.name, setting.default, setting.kind.id()), synonyms)
}

fn result(
    configs: &BrokerConfigs,
    (name, default, config_type): (&str, Option<&str>, i8),
    synonyms: Vec<DescribeConfigsSynonym>,
) -> DescribeConfigsResourceResult {
    DescribeConfigsResourceResult {
        name: name.to_owned(),
        value: configs.get(name).or(default).map(str::to_owned),
        read_only: reach(name).is_none(),
        config_source: synonyms.first().map_or(ConfigSource::Default as i8, |first| first.source),
        is_sensitive: false,
        synonyms,
        config_type,
        documentation: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Settings;

    #[test]
    fn all_keys_of_kafka_are_told_once() {
        let mut settings = Settings::new("data".into(), "127.0.0.1:0".to_owned());
        settings.set("broker.rack", "east").expect("allowed");
        settings.set("listener.name.east.sasl.jaas.config", "canary").expect("allowed");
        let described = all_of_broker(&settings.in_force());
        let names: BTreeSet<&str> = described.iter().map(|config| config.name.as_str()).collect();
        // Those of Kafka 4.4.0, and one of a listener.
        assert_eq!((names.len(), described.len()), (351, 351));
        let value = |name: &str| {
            described.iter().find(|config| config.name == name).and_then(|config| config.value.clone())
        };
        assert_eq!(
            (value("log.dirs").as_deref(), value("broker.rack").as_deref()),
            (Some("data"), Some("east"))
        );
        assert_eq!(value("offsets.topic.replication.factor").as_deref(), Some("3"));
        assert_eq!(value("listener.name.east.sasl.jaas.config"), None);
    }
}
