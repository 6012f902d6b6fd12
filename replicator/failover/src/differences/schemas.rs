//! The schemas of both registries, as the flow has compared them last.

use super::{Difference, Kind, LATE_MS, LATE_ROUNDS, State};
use crate::readiness::counted;
use crate::readiness::facts::{Facts, SchemaFacts};

pub(super) fn compare(facts: &Facts, found: &mut Vec<Difference>) {
    let difference = |name, state, text| Difference::new(Kind::Schema, &[name], state, text);
    let Some(known) = &facts.schemas else {
        let text = "schemas are not copied, because the flow has no pair of registries to sync";
        return found.push(difference("*", State::LeftOut, text.to_owned()));
    };
    if facts.is_synced_elsewhere {
        return found.push(Difference::synced_elsewhere(Kind::Schema, "the schemas"));
    }
    found.extend(outdated(facts, known));
    found.extend(known.misread.iter().map(|reason| {
        difference("ids", State::Blocking, format!("consumers at the target would use the wrong schema: {reason}")).with_fix(
            "if `subjects` or `translate_schema_ids` leaves the topic out, add it; then replace the records that have wrong ids, as \
             \"Repair wrong ids\" in docs/schemas.md describes",
        )
    }));
    if known.unsampled_topics > 0 {
        let text = format!(
            "the schema ids in {} have not been examined yet",
            counted(known.unsampled_topics, "topic")
        );
        let fix = "wait for the next pass, and make sure that Strait can read these topics";
        found.push(Difference::unread(Kind::Schema, &["ids"], text).with_fix(fix));
    }
    found.extend(known.different_settings.iter().map(|text| {
        difference("settings", State::Warning, format!("at the target, the subject {text}"))
            .with_fix("change these settings in the target's Schema Registry, or check that producers do not depend on them")
            .with_values(None::<&str>, Some(text))
    }));
    found.extend(known.first_conflict.iter().map(|conflict| match known.missing {
        0 => difference("versions", State::Warning, format!("records are readable, but the registries differ in {conflict}"))
            .with_fix("permanently delete the schema version that is not needed")
            .with_values(None::<&str>, Some(conflict)),
        missing => {
            let text = format!("the target lacks {}, such as {conflict}", counted(missing, "schema version"));
            difference("versions", State::Blocking, text).with_fix(
                "delete the conflicting schema from the target's Schema Registry, or set `target_schema_context` or \
                 `schema_ids = \"translated\"`",
            )
        }
    }));
}

/// Says why the last comparison does not show the present.
fn outdated(facts: &Facts, known: &SchemaFacts) -> Option<Difference> {
    let is_late = known
        .ended_at_ms
        .is_none_or(|at_ms| facts.now_ms - at_ms > LATE_ROUNDS * known.interval_ms + LATE_MS);
    let (state, fix) = match &known.error {
        Some(_) if known.has_target_failed => {
            (State::Blocking, "repair the target's registry, or Strait's access to it")
        }
        // A failover must be possible without the source's registry.
        Some(_) => (
            State::Unknown,
            "after a failover, register any schemas that were created since the last comparison in the target's Schema Registry",
        ),
        None if known.compared_at_ms.is_none() && facts.source.answers() => {
            (State::Blocking, "make sure that the flow runs, and wait for its first pass")
        }
        None if is_late => (State::Unknown, "make sure that the flow runs"),
        None => return None,
    };
    let error = known.error.as_ref().map_or_else(String::new, |error| format!(": {error}"));
    let text = format!("the registries {}{error}", known.age(facts.now_ms));
    Some(Difference::unread(Kind::Schema, &[], text).in_state(state).with_fix(fix))
}
