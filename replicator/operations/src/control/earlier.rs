//! What moves stored as changes of their flows up to version 0.3.0, before there were roles.
//!
//! A move paused its flow, added the moved topics to `topics_exclude`, and created the way back like a user's flow. Only a reason, which
//! is free text, tells such a change from a user's. So these changes stay in force as they are, until the next move replaces them.

use serde_json::Value;
use strait_failover::role::is_reason_of_operation;
use strait_failover::way_back::is_moved_pattern;
use strait_replicator_core::state_record::Setting;

use super::Control;
use super::desired::{Existence, Settings, existence, is_override};
use super::documents::Document;

/// Marks a created flow as a way back.
const DERIVED: &Document<bool> = &Document::new("derived");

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

impl Control {
    /// Whether a flow is a way back that no role defines.
    pub(super) fn is_created_way_back(&self, id: &str) -> bool {
        self.has_document(id, DERIVED)
    }

    /// Whether a flow is paused in place of a hold, by the operation that gives this reason.
    pub(crate) fn is_paused_as_hold(&self, id: &str, reason: &str) -> bool {
        self.flow(id)
            .is_some_and(|flow| flow.changed.get("paused").is_some_and(|pause| pause.reason == reason))
    }

    /// The user's part of a changed `topics_exclude`, if that change has moved topics too.
    pub(crate) fn exclusions_besides_moved(&self, id: &str) -> Option<Vec<String>> {
        besides_moved(self.flow(id)?.changed.get("topics_exclude")?)
    }
}

/// The names of the records that a role replaces when it defines a way back.
pub(super) fn records_of_way_back(settings: &Settings) -> impl Iterator<Item = String> {
    let of_moves = settings
        .iter()
        .filter(|(name, setting)| is_override(name) && is_reason_of_operation(&setting.reason));
    of_moves.map(|(name, _)| name.clone()).chain([DERIVED.first_part()])
}

/// Whether the changes of a reverse flow may be those that define a way back.
pub(super) fn may_define_way_back(settings: &Settings) -> bool {
    matches!(existence(settings), Some(Existence::Created { .. }))
}

/// Whether a change of `topics_exclude` keeps moved topics from being copied.
pub(super) fn excludes_moved(change: &Setting) -> bool {
    besides_moved(change).is_some()
}

fn besides_moved(change: &Setting) -> Option<Vec<String>> {
    let mut patterns: Vec<String> = serde_json::from_str(&change.value).ok()?;
    let moved = patterns.extract_if(.., |pattern| is_moved_pattern(pattern)).count();
    (moved > 0).then_some(patterns)
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use strait_failover::operation::OperationKind::{Failback, Failover, Promote};
    use strait_failover::operation::{Operation, Options};

    use super::*;

    fn setting(value: &str, reason: &str) -> Setting {
        Setting { value: value.to_owned(), reason: reason.to_owned(), ..Setting::default() }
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
    fn the_exclusions_of_a_user_stay() {
        assert_eq!(
            besides_moved(&setting(r#"["tmp.*","(?:(?:orders))"]"#, "")),
            Some(vec!["tmp.*".to_owned()])
        );
        assert_eq!(besides_moved(&setting(r#"["tmp.*"]"#, "")), None);
    }

    #[test]
    fn a_role_replaces_only_what_moves_have_set() {
        let settings = Settings::from([
            ("rate_limit_bytes".to_owned(), setting("7", "a slow line")),
            ("topics".to_owned(), setting(r#"["orders"]"#, "promote: maintenance")),
        ]);
        assert_eq!(Vec::from_iter(records_of_way_back(&settings)), ["topics", "document/derived#0"]);
    }
}
