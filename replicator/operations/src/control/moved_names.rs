//! The topics, names and offsets with which a flow's moved clients work. They must stay as they are until those clients return. Pure.

use strait_failover::placement::Wanted;
use strait_failover::way_back::{CopiedTopics, is_moved_pattern};
use strait_replicator_flow::configuration::{Flow, Offsets};

use super::ControlError;
use super::way_back::derive;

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
pub(super) fn check_names_stay(before: &Flow, after: &Flow, wanted: &Wanted) -> Result<(), ControlError> {
    let Some(key) = changed_key(before, after, wanted) else { return Ok(()) };
    let (away, home) = match wanted.is_derived {
        true => (&before.source, &before.target),
        false => (&before.target, &before.source),
    };
    Err(ControlError::Conflict(format!(
        "`{key}` of flow {} cannot change while clients work at {away}, because their records would not return to the right place; \
         first run `strait move --to {home}`. To undo a change with which the daemon has started, restart it",
        before.id()
    )))
}

/// Fails if a change takes a moved topic out of the flow, and so out of its way back. `opened` has the remote names of such topics.
pub(super) fn check_topics_stay<'a>(
    before: &Flow,
    after: &Flow,
    wanted: &Wanted,
    opened: impl Iterator<Item = &'a String>,
) -> Result<(), ControlError> {
    if (&before.topics, &before.topics_exclude) == (&after.topics, &after.topics_exclude) {
        return Ok(());
    }
    let returning = |flow: &Flow| {
        let mut whole = flow.clone();
        whole.topics_exclude.retain(|pattern| !is_moved_pattern(pattern));
        let back = derive(&whole, &CopiedTopics::new()).ok()?;
        Some((back.selection(back.policy().ok()?).ok()?, back))
    };
    // Settings that are invalid are refused elsewhere.
    let Some(((now, back), (then, _))) = returning(before).zip(returning(after)) else { return Ok(()) };
    let dropped = opened.filter(|remote| now.moves(remote) && !then.moves(remote));
    let mut dropped = dropped.map(|remote| now.policy.remote_topic(back.name_of_source(), remote));
    let Some(topic) = dropped.find(|topic| wanted.at_target.contains(topic)) else { return Ok(()) };
    let (id, Flow { source, target, .. }) = (before.id(), before);
    Err(ControlError::Conflict(format!(
        "{topic} cannot leave flow {id} while its clients work at {target}, because their records would not return; first run \
         `strait move {id} --to {source}`"
    )))
}

fn changed_key(before: &Flow, after: &Flow, wanted: &Wanted) -> Option<&'static str> {
    let name = before.changed_keys(after).into_iter().map(|key| key.name()).find(|key| NAMES.contains(key));
    if wanted.is_derived {
        // Giving up equal offsets is the way out if the way back has stopped because of them.
        let gains_offsets = before.offsets != Offsets::Same && after.offsets == Offsets::Same
            || !before.may_keep_offsets() && after.may_keep_offsets();
        return name.or(gains_offsets.then_some("offsets")).filter(|_| !wanted.is_held);
    }
    let away = wanted.away();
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
    use serde_json::{Value, json};

    use strait_failover::topic_set::TopicSet;

    use super::*;

    #[test]
    fn only_the_topics_of_moved_clients_keep_their_names_and_offsets() {
        let all_away = Wanted { is_held: true, ..Wanted::default() };
        let orders_away =
            Wanted { left_out: TopicSet::only(["orders".to_owned()].into()), ..Wanted::default() };
        let way_back = Wanted { is_derived: true, ..Wanted::default() };
        let same = |topic: &str| json!({ "topic_settings": [{ "topics": [topic], "offsets": "same" }] });
        for (wanted, change, expected) in [
            (&Wanted::default(), json!({ "rename": "identity", "offsets": "same" }), None),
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
            assert_eq!(changed_key(&before, &after, wanted), expected, "{change}");
        }
        let equal = Flow { offsets: Offsets::Same, ..Flow::new("west", "east") };
        assert_eq!(changed_key(&equal, &Flow::new("west", "east"), &way_back), None);
    }

    #[test]
    fn a_topic_leaves_its_flow_only_while_its_clients_are_at_home() {
        let before = Flow::new("east", "west");
        let opened = ["east.orders".to_owned(), "east.prices".to_owned()];
        let orders_away =
            Wanted { at_target: TopicSet::only(["orders".to_owned()].into()), ..Wanted::default() };
        for (topic, is_copied, is_allowed) in [
            ("orders", false, false),
            ("prices", false, true),
            ("events", false, true),
            ("orders", true, true),
        ] {
            let after = before.with_topic(topic, is_copied).expect("a valid name");
            assert_eq!(
                check_topics_stay(&before, &after, &orders_away, opened.iter()).is_ok(),
                is_allowed,
                "{topic}"
            );
        }
    }
}
