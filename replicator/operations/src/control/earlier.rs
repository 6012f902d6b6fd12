//! Converts what the moves of earlier releases stored, when it is read. No other code knows these forms.
//!
//! Up to 0.3.0 there were no roles. A move paused its flow, added the moved topics to `topics_exclude`, and created the way back like a
//! user's flow. Such changes become roles, as 0.4.0 stored them, and the next write to their cluster stores that result. The roles, the
//! record of the active side and the last operation then become a placement.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use strait_failover::operation::{Operation, is_reason_of_operation};
use strait_failover::placement::Placement;
use strait_failover::placement::earlier::{DerivedFlow, Remains, Role, Stored, at_target_after};
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::is_moved_pattern;
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::configuration::Flow;

use super::Known;
use super::desired::{EXISTENCE, Existence, Settings, SettingsOfFlows, existence, is_override};
use super::documents::Document;
use super::effective::PAUSED;
use super::pause_end::pause_end;

const ACTIVE: &Document<Stored> = &Document::new(Placement::DOCUMENT);
const ROLE: &Document<Role> = &Document::new(Role::DOCUMENTS);
/// Marks a created flow as a way back.
const DERIVED: &str = "document/derived#0";
/// Begins the parts of a document that says nothing beyond the offset map of the way back.
const RETURNED_RANGES: &str = "document/returned-ranges#";
const TOPICS_EXCLUDE: &str = "topics_exclude";

/// The owner and the name of a record, and its new value. `None` removes it.
pub(super) type Replacement = (String, String, Option<Setting>);

/// Up to 0.4.0, only an operation with `is_move` began a reverse automatically, whatever its options said. The operator of any other one
/// expects to run the reverse by hand, so an upgrade must not start it. Nor did the approval of such a failover ask about its source.
pub(super) fn operation(text: String) -> String {
    let Ok(Value::Object(mut stored)) = serde_json::from_str(&text) else { return text };
    if stored.contains_key("source_answered") || stored.get("is_move") == Some(&Value::Bool(true)) {
        return text;
    }
    let is = |kind: &str| stored.get("kind").is_some_and(|stored| stored == kind);
    let (is_promote, is_failover) = (is("promote"), is("failover"));
    // In a promote, that option decides about a step.
    if let Some(Value::Object(options)) = stored.get_mut("options").filter(|_| !is_promote) {
        options.insert("reverse".to_owned(), false.into());
    }
    stored.insert("source_answered".to_owned(), is_failover.into());
    Value::Object(stored).to_string()
}

/// The placements of the pairs of which an earlier release has stored something newer than this one has.
pub(super) fn placements(known: &Known) -> BTreeMap<String, Placement> {
    let mut pairs = BTreeMap::<String, Remains>::new();
    for (pair, stored) in known.stored_placements.all() {
        if let Ok(Stored::Earlier(record)) = stored {
            let newest = &mut pairs.entry(pair.clone()).or_default().record;
            *newest =
                newest.take().into_iter().chain([(**record).clone()]).max_by_key(|record| record.generation);
        }
    }
    for (pair, settings) in known.changes.values().flatten() {
        if known.newest.contains_key(pair) && !pairs.contains_key(pair) {
            continue;
        }
        for (flow, role) in ROLE.find_all(pair, [settings].into_iter()) {
            let (roles, role) = (
                &mut pairs.entry(pair.clone()).or_default().roles,
                role.unwrap_or_else(|_| Role::unreadable()),
            );
            if roles.get(&flow).is_none_or(|newest| newest.generation < role.generation) {
                roles.insert(flow, role);
            }
        }
    }
    for operation in known
        .operations
        .all()
        .filter_map(|(_, stored)| stored.as_ref().ok())
        .filter(|one| !one.steps.is_empty())
    {
        let Some(pair) =
            operation.flow.split_once("--").map(|(source, target)| Flow::new(source, target).pair_id())
        else {
            continue;
        };
        // This version stores a placement before the first step.
        if !pairs.contains_key(&pair)
            && (known.newest.contains_key(&pair) || known.stored_placements.all().any(|(of, _)| *of == pair))
        {
            continue;
        }
        let newest = &mut pairs.entry(pair).or_default().operation;
        *newest = newest.take().into_iter().chain([operation.clone()]).max_by_key(|one| one.started_at_ms);
    }
    let converted = pairs.into_iter().filter_map(|(pair, remains)| {
        let placement = remains.convert()?;
        let is_newer =
            known.newest.get(&pair).is_none_or(|newest| newest.decided_at_ms() < placement.decided_at_ms());
        is_newer.then_some((pair, placement))
    });
    converted.collect()
}

/// Converts the settings that one cluster stores, and returns the records that this has changed.
pub(super) fn convert(stored: &mut SettingsOfFlows, of_file: &[Flow]) -> Vec<Replacement> {
    let converted = stored.keys().flat_map(|id| conversion(id, stored, of_file).unwrap_or_default());
    let unused = stored.iter().flat_map(|(owner, settings)| {
        let names = settings.keys().filter(|name| name.starts_with(RETURNED_RANGES));
        names.map(|name| (owner.clone(), name.clone(), None))
    });
    let replacements = Vec::from_iter(converted.chain(unused));
    for (owner, name, setting) in &replacements {
        let settings = stored.entry(owner.clone()).or_default();
        match setting {
            Some(setting) => settings.insert(name.clone(), setting.clone()),
            None => settings.remove(name),
        };
    }
    stored.retain(|_, settings| !settings.is_empty());
    replacements
}

/// The records that turn the changes of one flow into its role. A role that 0.4.0 has stored beside them keeps what it says.
fn conversion(id: &str, stored: &SettingsOfFlows, of_file: &[Flow]) -> Option<Vec<Replacement>> {
    let (settings, (source, target)) = (stored.get(id)?, id.split_once("--")?);
    if ![DERIVED, PAUSED, TOPICS_EXCLUDE].iter().any(|name| settings.contains_key(*name)) {
        return None;
    }
    let (pair, document) = (Flow::new(source, target).pair_id(), ROLE.with_id(id));
    let before = document.find(&pair, stored.get(&pair).into_iter()).ok()?;
    let record = ACTIVE.find(&pair, stored.get(&pair).into_iter()).ok().flatten();
    let record = record.and_then(|stored| match stored {
        Stored::Earlier(record) => Some(record),
        Stored::Current(_) => None,
    });
    let last = operation_before_roles(id, settings);
    let (mut role, mut changed) = (before.clone().unwrap_or_default(), Vec::new());
    let mut replace =
        |name: &str, setting: Option<Setting>| changed.push((id.to_owned(), name.to_owned(), setting));
    let is_of_failover = |setting: &Setting| setting.reason.starts_with("failover: ");

    let is_way_back =
        settings.contains_key(DERIVED) && matches!(existence(settings), Some(Existence::Created { .. }));
    if is_way_back {
        role.derived.get_or_insert_with(|| way_back(source, target, settings));
        let defining = settings
            .iter()
            .filter(|(name, setting)| is_of_move(name, setting))
            .map(|(name, _)| name.as_str());
        defining.chain([EXISTENCE, DERIVED]).for_each(|name| replace(name, None));
    }
    // A user may give the same reason, so the reason counts only together with a trace of such a release.
    let has_trace =
        is_way_back || last.is_some() || record.as_ref().is_some_and(|record| record.predates_terms());
    if let Some(pause) =
        settings.get(PAUSED).filter(|pause| pause.value == "true" && has_trace && before.is_none())
    {
        if is_reason_of_operation(&pause.reason) {
            (role.is_held, role.has_unsent) = (true, is_of_failover(pause));
            replace(PAUSED, None);
        }
        // A move that met a timed pause stored none of its own.
        role.is_held |= pause_end(settings).is_some()
            && last.as_ref().is_some_and(|last| at_target_after(last) == TopicSet::ALL);
    }
    let is_split = last.is_some() || role.split().is_some() || record.is_some_and(|record| record.is_split());
    if let Some(change) = settings.get(TOPICS_EXCLUDE).filter(|_| is_split && !is_way_back)
        && let Some((moved, others)) = moved_and_other_exclusions(change)
    {
        if role.split().is_none() {
            role.moved_topics = moved;
            role.has_unsent |= is_of_failover(change);
        }
        let is_of_file = of_file.iter().any(|flow| flow.id() == id && flow.topics_exclude == others);
        replace(
            TOPICS_EXCLUDE,
            (!is_of_file).then(|| Setting { value: json!(others).to_string(), ..change.clone() }),
        );
    }

    // The time of the changes keeps the role behind every later one, and is the same for each daemon.
    let at_ms =
        changed.iter().filter_map(|(_, name, _)| Some(settings.get(name)?.at_ms)).max().unwrap_or_default();
    if role != before.unwrap_or_default() {
        role.generation = role.generation.saturating_add(1).max(at_ms);
        let setting = Setting { value: json!(role).to_string(), at_ms, ..Setting::default() };
        changed.push((pair, document.first_part(), Some(setting)));
    }
    Some(changed)
}

/// The last operation of a flow, if a release before 0.4.0 has stored it.
fn operation_before_roles(id: &str, settings: &Settings) -> Option<Operation> {
    let stored = Document::<Value>::new("operation").find(id, [settings].into_iter()).ok()??;
    let is_later = stored.get("is_move").or(stored.get("source_answered")).is_some();
    serde_json::from_value(stored).ok().filter(|_| !is_later)
}

/// Whether a move has made this change of a way back. A pause is a hold, which is converted separately.
fn is_of_move(name: &str, setting: &Setting) -> bool {
    is_override(name)
        && is_reason_of_operation(&setting.reason)
        && !(name == PAUSED && setting.value == "true")
}

/// A user's selection has replaced that of the move, and without either the way back would select all topics.
fn way_back(source: &str, target: &str, settings: &Settings) -> DerivedFlow {
    let defining = settings.iter().filter(|(name, setting)| {
        is_of_move(name, setting) && *name != PAUSED || ["topics", TOPICS_EXCLUDE].contains(&name.as_str())
    });
    let values = defining
        .filter_map(|(name, setting)| Some((name.clone(), serde_json::from_str(&setting.value).ok()?)));
    DerivedFlow { source: source.to_owned(), target: target.to_owned(), settings: values.collect() }
}

/// The moved topics that a change of `topics_exclude` names, if it has a pattern for such topics, and the user's patterns.
fn moved_and_other_exclusions(change: &Setting) -> Option<(BTreeSet<String>, Vec<String>)> {
    let mut others: Vec<String> = serde_json::from_str(&change.value).ok()?;
    let patterns = Vec::from_iter(others.extract_if(.., |pattern| is_moved_pattern(pattern)));
    let lists = patterns.iter().filter_map(|pattern| pattern.strip_prefix("(?:(?:")?.strip_suffix("))"));
    let moved = lists.flat_map(|list| list.split('|')).map(|name| name.replace(r"\.", ".")).collect();
    (!patterns.is_empty()).then_some((moved, others))
}

#[cfg(test)]
mod tests {
    use strait_failover::operation::OperationKind::{Failback, Failover, Promote};
    use strait_failover::operation::{Options, Step};

    use super::*;

    const OPERATION: &str = "document/operation#0";

    /// Converts these records of the flow a--b, each with its value and reason. Returns the role and the values that are left.
    fn converted(records: &[(&str, &str, &str)]) -> (Role, Vec<String>) {
        let settings = records.iter().map(|&(name, value, reason)| {
            (
                name.to_owned(),
                Setting {
                    value: value.to_owned(),
                    reason: reason.to_owned(),
                    at_ms: 7,
                    ..Setting::default()
                },
            )
        });
        let mut stored = SettingsOfFlows::from([("a--b".to_owned(), settings.collect())]);
        let of_file = [Flow { topics_exclude: vec!["file".to_owned()], ..Flow::new("a", "b") }];
        convert(&mut stored, &of_file);
        assert_eq!(convert(&mut stored, &of_file), [], "a second conversion changes nothing");
        let role = ROLE.with_id("a--b").find("", stored.get("pair/a/b").into_iter()).expect("intact");
        let left =
            stored.remove("a--b").into_iter().flatten().filter(|(name, _)| !name.starts_with("document/"));
        (role.unwrap_or_default(), left.map(|(_, setting)| setting.value).collect())
    }

    #[test]
    fn the_returned_ranges_of_a_pair_are_removed() {
        let names = ["document/returned-ranges#0", "document/returned-ranges#1", "document/set-aside#0"];
        let settings = names.map(|name| (name.to_owned(), Setting::default()));
        let mut stored = SettingsOfFlows::from([("pair/a/b".to_owned(), settings.into())]);
        assert_eq!(convert(&mut stored, &[]).len(), 2);
        assert_eq!(Vec::from_iter(stored["pair/a/b"].keys()), [names[2]]);
    }

    /// A failover that has opened its target, as 0.3.0 or this version stores it.
    fn failover(is_earlier: bool) -> String {
        let mut failover = Operation::new("a--b", Failover, Options::default(), 1);
        failover.begin(Step::OpenTarget, 1);
        let mut stored = json!(failover);
        stored.as_object_mut().expect("an object").retain(|name, _| !is_earlier || name != "source_answered");
        stored.to_string()
    }

    #[test]
    fn an_upgrade_starts_no_reverse_that_was_not_going_to_start() {
        // The kind, the option `reverse` and the mark that was stored; then that option and `source_answered` as they are read.
        for (kind, reverse, mark, expected) in [
            (Failover, true, None, (false, true)),
            (Failover, true, Some(("is_move", false)), (false, true)),
            (Failover, true, Some(("is_move", true)), (true, false)),
            (Failover, false, Some(("is_move", true)), (false, false)),
            (Failover, true, Some(("source_answered", false)), (true, false)),
            (Failback, true, Some(("is_move", false)), (false, false)),
            (Promote, true, None, (true, false)),
        ] {
            let mut stored =
                json!(Operation::new("a--b", kind, Options { reverse, ..Options::default() }, 1));
            let fields = stored.as_object_mut().expect("an object");
            fields.remove("source_answered");
            fields.extend(mark.map(|(name, value)| (name.to_owned(), json!(value))));
            let read: Operation = serde_json::from_str(&operation(stored.to_string())).expect("an operation");
            assert_eq!((read.options.reverse, read.source_answered), expected, "{stored}");
        }
    }

    #[test]
    fn only_the_pause_of_an_earlier_move_becomes_a_hold() {
        let end = ("document/pause-end#0", r#"{"since_ms":0,"until_ms":9}"#, "");
        // Whether the flow is held, may have unsent records, and is still paused.
        for (is_earlier, reason, end, expected) in [
            (true, "failover: fire", None, [true, true, false]),
            (true, "promote: maintenance", None, [true, false, false]),
            (true, "a slow line", None, [false, false, true]),
            (true, "a slow line", Some(end), [true, false, true]),
            (false, "failover: a user's own words", Some(end), [false, false, true]),
        ] {
            let failover = failover(is_earlier);
            let records = [(OPERATION, &*failover, ""), (PAUSED, "true", reason)];
            let (role, left) = converted(&Vec::from_iter(records.into_iter().chain(end)));
            assert_eq!([role.is_held, role.has_unsent, !left.is_empty()], expected, "{reason}");
            assert_eq!(role.generation > 0, role.is_held);
        }
    }

    #[test]
    fn moved_topics_go_into_the_role_and_the_exclusions_of_a_user_stay() {
        let moved = Some(TopicSet::only(["orders".to_owned(), "pay.eu".to_owned()].into()));
        for (is_earlier, patterns, split, left) in [
            (true, r#"["tmp.*","(?:(?:orders|pay\\.eu))"]"#, moved.clone(), Some(r#"["tmp.*"]"#)),
            (true, r#"["file","(?:(?:orders))","(?:(?:pay\\.eu))"]"#, moved, None),
            (true, r#"["tmp.*"]"#, None, Some(r#"["tmp.*"]"#)),
            (false, r#"["(?:(?:own))"]"#, None, Some(r#"["(?:(?:own))"]"#)),
        ] {
            let (role, values) =
                converted(&[(OPERATION, &failover(is_earlier), ""), (TOPICS_EXCLUDE, patterns, "")]);
            assert_eq!((role.split(), values.first().map(String::as_str)), (split, left), "{patterns}");
        }
    }

    #[test]
    fn a_created_way_back_becomes_a_derived_flow_with_the_changes_of_its_user() {
        let reason = "promote: maintenance";
        let (role, left) = converted(&[
            (EXISTENCE, r#"{"created":{"source":"a","target":"b"}}"#, reason),
            (DERIVED, "true", ""),
            ("topics", r#"["orders"]"#, reason),
            (PAUSED, "true", "failback: done"),
            ("rate_limit_bytes", "7", "a slow line"),
        ]);
        assert!(role.is_held);
        assert_eq!(
            role.derived.map(|derived| json!(derived.settings)),
            Some(json!({ "topics": ["orders"] }))
        );
        assert_eq!(left, ["7"]);
    }
}
