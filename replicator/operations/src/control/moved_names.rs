//! The names and offsets under which a flow's moved clients work. They must stay as they are until those clients return. Pure.

use strait_failover::role::Role;
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::configuration::{Flow, Offsets};

use super::ControlError;

const NAMES: [&str; 7] = [
    "rename",
    "rename_template",
    "rename_pattern",
    "rename_replacement",
    "remote_topic_names",
    "separator",
    "source_alias",
];

/// Fails if a change would give the topics of moved clients other names or offsets. What they write would not find its way back.
pub(super) fn check_names_stay(before: &Flow, after: &Flow, role: &Role) -> Result<(), ControlError> {
    let Some(key) = changed_key(before, after, role) else { return Ok(()) };
    let (away, home) = match role.derived {
        Some(_) => (&before.source, &before.target),
        None => (&before.target, &before.source),
    };
    Err(ControlError::Conflict(format!(
        "`{key}` of flow {} cannot change while clients work at {away}, because their records would not return to the right place; \
         first run `strait move --to {home}`. To undo a change with which the daemon has started, restart it",
        before.id()
    )))
}

fn changed_key(before: &Flow, after: &Flow, role: &Role) -> Option<&'static str> {
    let name = before.changed_keys(after).into_iter().map(|key| key.name()).find(|key| NAMES.contains(key));
    if role.derived.is_some() {
        // Giving up equal offsets is the way out if the way back has stopped because of them.
        let gains_offsets = before.offsets != Offsets::Same && after.offsets == Offsets::Same
            || !before.may_keep_offsets() && after.may_keep_offsets();
        return name.or(gains_offsets.then_some("offsets")).filter(|_| !role.is_held);
    }
    let away = if role.is_held { TopicSet::ALL } else { role.split()? };
    if away.is_open_ended() {
        let keeps_offsets =
            before.offsets == after.offsets && before.offsets_of_topics().eq(after.offsets_of_topics());
        return name.or((!keeps_offsets).then_some("offsets"));
    }
    let remote = |flow: &Flow, topic: &str| {
        flow.policy().ok().map(|policy| policy.remote_topic(flow.name_of_source(), topic))
    };
    let is_renamed = away.names().iter().any(|topic| remote(before, topic) != remote(after, topic));
    let is_shifted =
        away.names().iter().any(|topic| before.keeps_offsets(topic) != after.keeps_offsets(topic));
    name.filter(|_| is_renamed).or(is_shifted.then_some("offsets"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Map, Value, json};
    use strait_failover::role::DerivedFlow;

    use super::*;

    fn role(change: impl FnOnce(&mut Role)) -> Role {
        Role::default().changed(1, change)
    }

    #[test]
    fn only_the_topics_of_moved_clients_keep_their_names_and_offsets() {
        let all_away = role(|role| role.is_held = true);
        let orders_away = role(|role| role.set_split(&TopicSet::only(["orders".to_owned()].into())));
        let way_back =
            role(|role| role.derived = Some(DerivedFlow::new("east".into(), "west".into(), Map::new())));
        let same = |topic: &str| json!({ "topic_settings": [{ "topics": [topic], "offsets": "same" }] });
        for (role, change, expected) in [
            (&Role::default(), json!({ "rename": "identity", "offsets": "same" }), None),
            (&all_away, json!({ "rename": "identity" }), Some("rename")),
            (&all_away, json!({ "separator": "_" }), Some("separator")),
            (&all_away, json!({ "offsets": "same" }), Some("offsets")),
            (&all_away, same("payments"), Some("offsets")),
            (&all_away, json!({ "rate_limit_bytes": 1_000_000 }), None),
            (
                &orders_away,
                json!({ "remote_topic_names": { "orders": "other" } }),
                Some("remote_topic_names"),
            ),
            (&orders_away, json!({ "remote_topic_names": { "payments": "other" } }), None),
            (&orders_away, same("orders"), Some("offsets")),
            (&orders_away, same("payments"), None),
            (&way_back, json!({ "rename": "identity" }), Some("rename")),
            (&way_back, json!({ "offsets": "same" }), Some("offsets")),
            (&way_back, same("orders"), Some("offsets")),
        ] {
            let (before, Value::Object(settings)) = (Flow::new("east", "west"), change.clone()) else {
                panic!("a table")
            };
            let after = before.with_settings(settings).expect("valid settings");
            assert_eq!(changed_key(&before, &after, role), expected, "{change}");
        }
        let equal = Flow { offsets: Offsets::Same, ..Flow::new("west", "east") };
        assert_eq!(changed_key(&equal, &Flow::new("west", "east"), &way_back), None);
    }
}
