//! Whether the source has the topics that the flow asks for.

use super::Findings;
use crate::readiness::facts::{Facts, SelectionFacts};
use crate::readiness::text::counted;

pub(super) fn remote_topics(facts: &Facts, findings: &mut Findings) -> String {
    match &facts.selection {
        Ok(selection) => selected(&facts.source.alias, selection, findings),
        Err(reason) => findings.unknown("whether the source has all topics of the flow is", reason),
    }
    let topics = facts.source_topics.as_deref().unwrap_or_default();
    let partitions = topics.iter().map(|topic| topic.partitions).sum();
    format!("the target has {} with {}", counted(topics.len(), "topic"), counted(partitions, "partition"))
}

fn selected(source: &str, selection: &SelectionFacts, findings: &mut Findings) {
    for topic in &selection.missing_topics {
        let found = format!("`topics` names {topic}, but {source} does not list it");
        let fix = "create the topic, correct its name in `topics`, or grant Strait's principal Describe and Read on it";
        findings.failure(found, fix);
    }
    for topic in &selection.stranded_topics {
        findings.warning(
            format!("the records of {topic} at {source} are not copied back: {}", SelectionFacts::STRANDED),
            "correct these producers, write their records to the remote topic, and delete this one",
        );
    }
    for idle in &selection.idle_patterns {
        findings.warning(idle.problem(source), idle.fix());
    }
}
