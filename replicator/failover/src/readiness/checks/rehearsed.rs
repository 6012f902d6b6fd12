//! What was tried: verifications and drills.

use super::Findings;
use crate::readiness::facts::Facts;
use crate::readiness::text::{between, some_of};

const DAY_MS: i64 = 24 * 3_600 * 1_000;
/// What is older says little of today.
const VERIFIED_WITHIN_MS: i64 = 7 * DAY_MS;
const DRILLED_WITHIN_MS: i64 = 90 * DAY_MS;

pub(super) fn verification(facts: &Facts, findings: &mut Findings) -> String {
    let flow = &facts.flow;
    let command = format!("`strait flow verify {flow}` compares both sides");
    let Some(summary) = &facts.verification else {
        findings.warning("the copy was never verified".to_owned(), command);
        return String::new();
    };
    if summary.differences > 0 {
        let topics = match summary.differences_by_topic.is_empty() {
            true => String::new(),
            false => format!(" in {}", some_of(summary.differences_by_topic.keys())),
        };
        let fix = format!(
            "look at the differences, repair the copy, and compare all records again with `strait flow verify {flow}`; to keep \
             a topic as it is, run `strait repair accept {flow} TOPIC`"
        );
        findings.failure(
            format!(
                "the verification found {} records that differ between the source and the target{topics}",
                summary.differences
            ),
            fix,
        );
    }
    for (topic, reason) in &summary.incomplete_topics {
        let fix = format!("remove the cause, then run `strait flow verify {flow} --topic {topic}`");
        findings.warning(format!("{topic} could not be verified completely ({reason})"), fix);
    }
    if summary.ended_at_ms == 0 {
        findings.warning("no verification has covered all topics yet".to_owned(), command);
        return String::new();
    }
    let part = if summary.is_full { "" } else { " of a sample or time range" };
    let age = between(summary.ended_at_ms, facts.now_ms);
    let found = format!("{} records{part} were compared {age} ago", summary.records);
    if facts.now_ms - summary.ended_at_ms > VERIFIED_WITHIN_MS {
        findings.warning(found.clone(), command);
    }
    format!("{found}, all are the same")
}

pub(super) fn drill(facts: &Facts, findings: &mut Findings) -> String {
    let command =
        format!("`strait failover drill {}` rehearses a failover, which no client notices", facts.flow);
    let Some(last) = &facts.drill else {
        findings.warning("a failover was never rehearsed".to_owned(), command);
        return String::new();
    };
    let found = format!("the last drill ({}) was {} ago", last.mode, between(last.ended_at_ms, facts.now_ms));
    if !last.has_passed {
        let fix = format!(
            "fix the causes that `strait failover report {} --drill` shows, and then repeat the drill: {command}",
            facts.flow
        );
        findings.failure(format!("{found} and did not pass: {}", last.reasons.join("; ")), fix);
    } else if facts.now_ms - last.ended_at_ms > DRILLED_WITHIN_MS {
        findings.warning(found.clone(), command);
    }
    format!("{found} and passed")
}
