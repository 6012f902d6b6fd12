//! The key `standby`, which gives other keys other defaults. A value that the user has chosen still takes precedence.

use serde_json::{Value, json};

use super::Flow;
use crate::configuration::Key;
use crate::configuration::key::TableReader;

const DAY_MS: u64 = 24 * 3_600 * 1_000;

/// The default that a key has in a standby, if that is another one.
fn implied(name: &str) -> Option<Value> {
    Some(match name {
        "rename" => json!("identity"),
        "offsets" => json!("same"),
        "groups_exclude" => json!(["__.*"]),
        // The first three belong to a cluster's operators. A move sets the last, which would replace the timestamps of the copies.
        "topic_configs_exclude" => json!([
            r"follower\.replication\.throttled\.replicas",
            r"leader\.replication\.throttled\.replicas",
            r"unclean\.leader\.election\.enable",
            r"message\.timestamp\.type",
        ]),
        "follow_deletions_after_ms" => json!(DAY_MS),
        "checkpoints" | "copy_heartbeats" => json!(false),
        "offset_syncs" => json!("off"),
        "heartbeat_interval_ms" => json!(0),
        _ => return None,
    })
}

fn default_of(key: &Key, is_standby: bool) -> Option<Value> {
    implied(key.name()).filter(|_| is_standby).or_else(|| key.default.map(|default| default()))
}

impl Flow {
    /// The name of the key that has to be applied before all others.
    pub const STANDBY: &str = "standby";

    /// The value that a key has in this flow unless somebody sets it. `None` for a required key.
    pub fn default_of(&self, key: &Key) -> Option<Value> {
        default_of(key, self.standby)
    }
}

/// If the `values` change `standby`, the keys that have their defaults get the other ones.
pub(super) fn switch_defaults(flow: &mut Flow, values: &mut TableReader) -> Result<(), serde_json::Error> {
    let was_standby = flow.standby;
    values.take(Flow::STANDBY, &mut flow.standby)?;
    if flow.standby == was_standby {
        return Ok(());
    }
    for (key, value) in flow.values().into_iter().filter(|(key, _)| implied(key.name()).is_some()) {
        if let Some(default) = flow.default_of(key).filter(|_| Some(value) == default_of(key, was_standby)) {
            values.imply(key.name(), default);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::{OffsetSyncs, Offsets, Rename};
    use super::*;

    fn with(flow: &Flow, settings: Value) -> Flow {
        flow.with_settings(serde_json::from_value(settings).expect("a table")).expect("valid settings")
    }

    #[test]
    fn one_key_changes_the_defaults_and_no_chosen_value() {
        let plain = Flow::new("east", "west");
        let standby: Flow =
            serde_json::from_value(json!({ "source": "east", "target": "west", "standby": true }))
                .expect("a flow");
        assert_eq!((standby.rename, standby.offsets), (Rename::Identity, Offsets::Same));
        assert_eq!(
            (standby.checkpoints, standby.offset_syncs, standby.heartbeat_interval_ms),
            (false, OffsetSyncs::Off, 0)
        );
        assert_eq!(standby.follow_deletions_after_ms, DAY_MS);
        let rules = standby.config_rules().expect("patterns");
        assert!(!rules.is_excluded("min.insync.replicas") && rules.is_excluded("message.timestamp.type"));
        assert_eq!(with(&plain, json!({ "standby": true })), standby);
        assert_eq!(with(&standby, json!({ "standby": false })), plain);

        assert_eq!(
            with(&plain, json!({ "standby": true, "offsets": "translated" })).offsets,
            Offsets::Translated
        );
        let hourly = with(&plain, json!({ "follow_deletions_after_ms": 3_600_000 }));
        assert_eq!(with(&hourly, json!({ "standby": true })).follow_deletions_after_ms, 3_600_000);
    }

    #[test]
    fn a_topic_that_is_named_like_heartbeats_is_copied_like_any_other() {
        let standby = with(&Flow::new("east", "west"), json!({ "standby": true }));
        let selection = standby.selection(standby.policy().expect("a policy")).expect("patterns");
        for topic in ["heartbeats", "device.heartbeats", "west.heartbeats"] {
            assert_eq!(selection.policy.remote_topic("east", topic), topic);
            assert!(selection.moves(topic) && standby.keeps_offsets(topic), "{topic}");
        }
    }

    #[test]
    fn a_standby_differs_from_its_defaults_only_in_that_key() {
        let standby = with(&Flow::new("east", "west"), json!({ "standby": true }));
        let chosen = standby
            .values()
            .into_iter()
            .filter(|(key, value)| standby.default_of(key).as_ref() != Some(value));
        assert_eq!(Vec::from_iter(chosen.map(|(key, _)| key.name())), ["source", "target", "standby"]);
    }
}
