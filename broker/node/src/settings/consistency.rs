//! Whether the values of a broker fit together, and whether it is the broker that they mean.

use std::fmt;

use super::broker_keys::{
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS, GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS,
    GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS, GROUP_CONSUMER_SESSION_TIMEOUT_MS, PROCESS_ROLES,
    QUEUED_MAX_REQUEST_BYTES, SOCKET_REQUEST_MAX_BYTES,
};
use super::definition::{Key, NumberKey, TextKey};
use super::{SettingError, Settings, broker_key};

/// Times of consumer groups, each with limits of its own.
const LIMITED: [NumberKey; 3] = [
    GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS,
    GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS,
    GROUP_CONSUMER_SESSION_TIMEOUT_MS,
];

impl Settings {
    /// Whether the values fit together.
    ///
    /// # Errors
    /// The first key that can't be used with the others.
    pub fn check(&self) -> Result<(), SettingError> {
        let longest = self.number(SOCKET_REQUEST_MAX_BYTES);
        if (1..longest).contains(&self.number(QUEUED_MAX_REQUEST_BYTES)) {
            let allowed =
                format!("must not be less than {}, which is {longest}", SOCKET_REQUEST_MAX_BYTES.name());
            return Err(self.wrong(&QUEUED_MAX_REQUEST_BYTES.key, allowed));
        }
        match &self.join {
            Some(join) => self.check_joined(join)?,
            None => self.check_controllers()?,
        }
        for key in LIMITED {
            // Files of older releases may be beyond limits that they do not name.
            let limits = self.limits(key.name()).into_iter();
            self.check_limits(key, limits.filter(|limit| self.given_by_name(limit.key).is_some()))?;
        }
        for listener in self.listeners()? {
            if listener.protocol.has_sasl() {
                self.sasl(&listener.name)?;
            }
            if listener.protocol.has_tls() {
                self.tls(&listener)?;
            }
        }
        Ok(())
    }

    fn wrong(&self, key: &Key, allowed: String) -> SettingError {
        SettingError { key: key.name.to_owned(), value: self.text_of(key).to_owned(), allowed }
    }

    /// Refuses the configuration of a broker with other controllers: as a cluster of its own it would be empty.
    fn check_controllers(&self) -> Result<(), SettingError> {
        let count = |key: &TextKey| self.text(*key).split(',').filter(|part| !part.trim().is_empty()).count();
        let roles = self.text(PROCESS_ROLES);
        let is_broker_only = !roles.is_empty() && !roles.split(',').any(|role| role.trim() == "controller");
        let key = [CONTROLLER_QUORUM_VOTERS, CONTROLLER_QUORUM_BOOTSTRAP_SERVERS]
            .into_iter()
            .find(|key| count(key) > 1);
        match key.or(is_broker_only.then_some(PROCESS_ROLES)) {
            None => Ok(()),
            Some(key) => {
                let allowed = "this configuration is for a broker in a multi-node cluster. Pass --join to join that \
                     cluster. Without --join, the broker would start as an empty single-node cluster with \
                     the roles broker,controller";
                Err(self.wrong(&key.key, allowed.to_owned()))
            }
        }
    }

    fn check_limits(&self, key: NumberKey, limits: impl Iterator<Item = Limit>) -> Result<(), SettingError> {
        let value = self.number(key);
        let mut broken = limits.filter(|limit| limit.is_broken_by(value));
        broken.next().map_or(Ok(()), |limit| Err(self.wrong(&key.key, limit.to_string())))
    }

    /// The limits of a key of groups, such as `group.consumer.session.timeout.ms`.
    pub(crate) fn limits(&self, key: &str) -> Vec<Limit> {
        let Some((kind, what)) = key.strip_prefix("group.").and_then(|key| key.split_once('.')) else {
            return Vec::new();
        };
        // One limit has a name of its own.
        let what = if what == "num.standby.replicas" { "standby.replicas" } else { what };
        let limit = |is_least: bool| {
            let key = broker_key(&format!("group.{kind}.{}.{what}", if is_least { "min" } else { "max" }))?;
            Some(Limit { key: key.name, value: self.number_of(key), is_least })
        };
        [true, false].into_iter().filter_map(limit).collect()
    }
}

/// What a value of groups may be at least, or at most.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Limit {
    /// Where it is set.
    pub(crate) key: &'static str,
    value: i64,
    is_least: bool,
}

impl Limit {
    pub(crate) fn is_broken_by(&self, value: i64) -> bool {
        if self.is_least { value < self.value } else { value > self.value }
    }
}

/// Kafka's message, after the name of the key.
impl fmt::Display for Limit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let relation = if self.is_least { "greater" } else { "less" };
        write!(formatter, "must be {relation} than or equal to {}", self.key)
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    const ROLES: &str = PROCESS_ROLES.name();
    const VOTERS: &str = CONTROLLER_QUORUM_VOTERS.name();
    const BOOTSTRAP: &str = CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name();

    fn refusal(pairs: &[(&str, &str)]) -> Option<String> {
        let mut settings = Settings::new(PathBuf::new(), "127.0.0.1:9092".to_owned());
        for (key, value) in pairs {
            settings.set(key, value).expect(key);
        }
        settings.check().err().map(|error| error.to_string())
    }

    #[test]
    fn the_file_of_a_member_of_another_cluster_is_refused() {
        let three = "1@a:9093,2@b:9093,3@c:9093";
        for pairs in [
            &[(ROLES, "broker"), (VOTERS, "9@c:9093")][..],
            &[(ROLES, "broker"), (BOOTSTRAP, "c:9093")],
            &[(ROLES, "broker,controller"), (VOTERS, three)],
            &[(ROLES, "controller,broker"), (BOOTSTRAP, "a:9093,b:9093")],
        ] {
            let refused = refusal(pairs).expect("refused");
            assert!(refused.contains("multi-node cluster"), "{refused}");
        }
        assert_eq!(refusal(&[(ROLES, "broker,controller"), (VOTERS, "1@localhost:9093")]), None);
        assert_eq!(refusal(&[(ROLES, "broker,controller"), (BOOTSTRAP, "localhost:9093")]), None);
    }

    #[test]
    fn times_of_groups_are_within_their_limits() {
        let (time, max) = ("group.consumer.session.timeout.ms", "group.consumer.max.session.timeout.ms");
        assert!(refusal(&[(time, "61000"), (max, "60000")]).expect("above").contains(max));
        assert_eq!(refusal(&[(time, "61000"), (max, "70000")]), None);
        assert_eq!(refusal(&[(time, "61000")]), None, "as in files of older releases");
        let settings = Settings::new(PathBuf::new(), String::new());
        let broken = |key: &str, value| {
            let limits = settings.limits(key).into_iter();
            limits
                .filter(|limit| limit.is_broken_by(value))
                .map(|limit| limit.to_string())
                .collect::<Vec<_>>()
        };
        assert_eq!(
            broken(time, 5),
            ["must be greater than or equal to group.consumer.min.session.timeout.ms"]
        );
        let standby = ["must be less than or equal to group.streams.max.standby.replicas"];
        assert_eq!(broken("group.streams.num.standby.replicas", 3), standby);
        assert!(broken("group.share.isolation.level", 0).is_empty() && broken("other", 0).is_empty());
    }
}
