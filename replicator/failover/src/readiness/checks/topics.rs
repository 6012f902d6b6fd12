//! Remote topics, compared with those that they are copies of.

use super::Findings;
use crate::readiness::facts::{Facts, Retention, SelectionFacts, SourceTopic, TargetTopic};
use crate::readiness::text::counted;

pub(super) fn remote_topics(facts: &Facts, findings: &mut Findings) -> String {
    for (topic, reason) in &facts.not_copied {
        let fix = format!("`strait status {} topics` shows the reason", facts.flow);
        findings.failure(format!("topic {topic} is not copied: {reason}"), fix);
    }
    for topic in &facts.mistaken_for_copies {
        findings.failure(
            format!(
                "topic {topic} is not copied, because its name looks like that of a copy from {}",
                facts.target.alias
            ),
            "name the topic in full in `topics` to copy it, or add it to `topics_exclude`",
        );
    }
    match &facts.selection {
        Ok(selection) => {
            for topic in &selection.missing_topics {
                let found = format!("`topics` names {topic}, but {} does not list it", facts.source.alias);
                let fix = "create the topic, correct its name in `topics`, or grant Strait's principal Describe and Read on it";
                findings.failure(found, fix);
            }
            for topic in &selection.stranded_topics {
                findings.warning(
                    format!(
                        "the records of {topic} at {} are not copied back: {}",
                        facts.source.alias,
                        SelectionFacts::STRANDED
                    ),
                    "correct these producers, write their records to the remote topic, and delete this one",
                );
            }
            for idle in &selection.idle_patterns {
                findings.warning(idle.problem(&facts.source.alias), idle.fix());
            }
        }
        Err(reason) => findings.unknown("whether the source has all topics of the flow is", reason),
    }
    let (source, target) = match (&facts.source_topics, &facts.target_topics) {
        (Ok(source), Ok(target)) => (source, target),
        (Err(reason), _) | (_, Err(reason)) => {
            findings.unknown("remote topics are", reason);
            return String::new();
        }
    };
    for reason in &facts.unknown_configs {
        findings.unknown("configs of topics are", reason);
    }
    for topic in source {
        match target.topics.get(&topic.remote_topic) {
            Some(remote) => compare(topic, remote, findings),
            None if facts.next_step_if_inactive.is_some() => findings.warning(
                format!("the target has no topic {}", topic.remote_topic),
                "nothing to do; the flow creates the topic when clients return to its source",
            ),
            None => {
                let fix =
                    format!("`strait flow restart {}` recreates it and copies the topic again", facts.flow);
                findings.failure(format!("the target has no topic {}", topic.remote_topic), fix);
            }
        }
    }
    let present =
        Vec::from_iter(source.iter().filter(|topic| target.topics.contains_key(&topic.remote_topic)));
    let partitions = present.iter().map(|topic| topic.partitions).sum();
    format!("the target has {} with {}", counted(present.len(), "topic"), counted(partitions, "partition"))
}

fn compare(topic: &SourceTopic, remote: &TargetTopic, findings: &mut Findings) {
    let name = &topic.remote_topic;
    if remote.partitions.len() < topic.partitions {
        let found = format!(
            "{name} has only {} of its source topic's {}",
            remote.partitions.len(),
            counted(topic.partitions, "partition")
        );
        findings.failure(
            found,
            format!(
                "grant Strait's principal Alter on {name}, or add partitions with `strait tools topic alter`"
            ),
        );
    } else if remote.partitions.len() > topic.partitions {
        let found = format!(
            "{name} has {}, but its source topic {} has only {}, so after a move producers send a key to another partition than \
             its earlier records",
            counted(remote.partitions.len(), "partition"),
            topic.name,
            topic.partitions
        );
        let fix = "if the order of a key's records matters, run `strait repair recopy`, which creates the remote topic again";
        findings.warning(found, fix);
    }
    let replicas = remote.partitions.iter().map(|partition| partition.replicas).min().unwrap_or_default();
    if let Some(least) = remote.least_in_sync.filter(|least| *least > replicas) {
        let found = format!(
            "{name} has only {}, but its min.insync.replicas is {least}",
            counted(replicas, "replica")
        );
        let fix = format!(
            "lower min.insync.replicas of {name} or give it more replicas (kafka-reassign-partitions.sh): producers with \
             acks=all are refused"
        );
        findings.failure(found, fix);
    } else if replicas < topic.replicas {
        let found = format!(
            "{name} has only {}, but its source topic {} has {}",
            counted(replicas, "replica"),
            topic.name,
            topic.replicas
        );
        let fix = "add replicas with kafka-reassign-partitions.sh; the flow's replication_factor applies only to new topics";
        findings.warning(found, fix);
    }
    if let Some((config, ms)) = topic.age_limit {
        let found = format!(
            "{} has {config}={ms}, so unless a move lifts that, it refuses older records that are copied back",
            topic.name
        );
        findings.warning(found, "grant Strait AlterConfigs on it; with flows in both directions, remove that config before a move");
    }
    for (setting, is_shorter) in [
        ("retention.ms", is_shorter(topic.retention.ms, remote.retention.ms)),
        ("retention.bytes", is_shorter(topic.retention.bytes, remote.retention.bytes)),
    ] {
        if is_shorter {
            let fix = format!("raise {setting} of {name}, or take it out of topic_configs_exclude");
            findings.warning(format!("{name} has a lower {setting} than {}", topic.name), fix);
        }
    }
}

fn is_shorter(source: Option<i64>, target: Option<i64>) -> bool {
    let endless = |limit: i64| if limit < 0 { i64::MAX } else { limit };
    source.zip(target).is_some_and(|(source, target)| endless(target) < endless(source))
}

impl Retention {
    /// Of a topic with these settings.
    pub fn of(cleanup_policy: Option<&str>, ms: Option<&str>, bytes: Option<&str>) -> Self {
        if cleanup_policy.is_some_and(|policy| !policy.contains("delete")) {
            // Such a topic keeps its records whatever its limits say, which a remote topic must match.
            return Self { ms: Some(-1), bytes: Some(-1) };
        }
        let number = |text: Option<&str>| text.and_then(|text| text.parse().ok());
        Self { ms: number(ms), bytes: number(bytes) }
    }
}
