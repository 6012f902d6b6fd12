//! Topics that only one side has, and the partitions and replicas of those that both have.

use std::collections::BTreeMap;

use super::{ConfigPair, Difference, Kind, State};
use crate::readiness::counted;
use crate::readiness::facts::{Facts, SourceTopic, TargetTopic, UncopiedTopic, WhyUncopied};

pub(super) fn compare(facts: &Facts, found: &mut Vec<Difference>) {
    found.extend(facts.not_copied.iter().map(|topic| uncopied(facts, topic)));
    for (alias, reason) in &facts.unknown_configs {
        found.push(Difference::unreadable(
            Kind::Config,
            &[alias],
            &format!("configs of topics at {alias} are"),
            reason,
        ));
    }
    let (active, standby) = match (&facts.source_topics, &facts.target_topics) {
        (Ok(active), Ok(standby)) => (active, standby),
        (Err(reason), _) | (_, Err(reason)) => {
            return found.push(Difference::unknown(Kind::Topic, &[], "remote topics are", reason));
        }
    };
    let reasons = BTreeMap::from_iter(facts.not_copied.iter().map(|topic| (&topic.name, topic.why)));
    for topic in active {
        let why = reasons.get(&topic.name).copied();
        let Some(remote) = standby.topics.get(&topic.remote_topic) else {
            found.extend(why.is_none().then(|| missing(facts, topic)));
            continue;
        };
        found.extend(partitions(facts, topic, remote, why).into_iter().chain(replicas(facts, topic, remote)));
        let configs = ConfigPair {
            clusters: [&facts.source.alias, &facts.target.alias],
            topics: [&topic.name, &topic.remote_topic],
            configs: [&topic.configs, &remote.configs],
        };
        found.extend(configs.differences(&facts.config_policy));
    }
}

fn uncopied(facts: &Facts, UncopiedTopic { name, remote_topic, why, reason }: &UncopiedTopic) -> Difference {
    let (flow, active, standby) = (&facts.flow, &facts.source.alias, &facts.target.alias);
    let difference = |state, found| Difference::new(Kind::Topic, &[name], state, found);
    let not_copied = |state| difference(state, format!("topic {name} is not copied: {reason}"));
    match why {
        WhyUncopied::Refused => {
            not_copied(State::Blocking).with_fix(format!("`strait status {flow} topics` shows the reason"))
        }
        WhyUncopied::MistakenForCopy => difference(
            State::Blocking,
            format!("topic {name} is not copied, because its name looks like that of a copy from {standby}"),
        )
        .with_fix("name the topic in full in `topics` to copy it, or add it to `topics_exclude`"),
        WhyUncopied::Waiting => not_copied(State::Lag),
        WhyUncopied::LeftOut => not_copied(State::LeftOut),
        WhyUncopied::Deleted => difference(
            State::Warning,
            format!("{standby} has {remote_topic}, but {active} no longer has {name}"),
        )
        .with_fix(format!("if it was deleted on purpose, run `strait repair prune {flow} {name}`, and otherwise `strait repair restore {flow} {name}`"))
        .with_values(None::<&str>, Some(remote_topic)),
    }
}

fn missing(facts: &Facts, topic: &SourceTopic) -> Difference {
    let found = format!("the target has no topic {}", topic.remote_topic);
    let missing = Difference::new(Kind::Topic, &[&topic.name], State::Blocking, found);
    match facts.next_step_if_inactive {
        Some(_) => missing
            .in_state(State::Warning)
            .with_fix("nothing to do; the flow creates the topic when clients return to its source"),
        None => missing.with_fix(format!(
            "`strait flow restart {}` recreates it and copies the topic again",
            facts.flow
        )),
    }
}

fn partitions(
    facts: &Facts,
    topic: &SourceTopic,
    remote: &TargetTopic,
    why: Option<WhyUncopied>,
) -> Option<Difference> {
    let (name, at_active, at_standby) = (&topic.remote_topic, topic.partitions, remote.partitions.len());
    if at_active == at_standby {
        return None;
    }
    let found = counts(facts, topic, "partition", [at_active, at_standby]);
    let difference = |state, found| Difference::new(Kind::Partitions, &[&topic.name], state, found);
    // A flow that fails to add them says so with the topic.
    let is_followed = why != Some(WhyUncopied::Refused) && facts.source.answers();
    Some(if at_standby > at_active {
        let found = format!(
            "{found}, so after a move producers send a key to another partition than its earlier records"
        );
        difference(State::Blocking, found)
            .with_fix("if the order of a key's records matters, run `strait repair recopy`, which creates the remote topic again")
            .with_values(Some(at_active), Some(at_standby))
    } else if is_followed {
        difference(State::Lag, found).with_values(Some(at_active), Some(at_standby))
    } else {
        difference(State::Blocking, found).with_fix(format!(
            "grant Strait's principal Alter on {name}, or add partitions with `strait tools topic alter`"
        ))
    })
}

fn replicas(facts: &Facts, topic: &SourceTopic, remote: &TargetTopic) -> Option<Difference> {
    let (name, replicas) = (&topic.remote_topic, remote.partitions.iter().map(|one| one.replicas).min()?);
    let difference = |state, found| Difference::new(Kind::Replicas, &[&topic.name], state, found);
    if let Some(least) = remote.least_in_sync.filter(|least| *least > replicas) {
        let found = format!(
            "{name} has only {}, but its min.insync.replicas is {least}",
            counted(replicas, "replica")
        );
        return Some(difference(State::Blocking, found).with_fix(format!(
            "lower min.insync.replicas of {name} or give it more replicas (kafka-reassign-partitions.sh): producers with \
             acks=all are refused"
        )));
    }
    (replicas < topic.replicas).then(|| {
        difference(State::Warning, counts(facts, topic, "replica", [topic.replicas, replicas]))
            .with_fix("add replicas with kafka-reassign-partitions.sh; the flow's replication_factor applies only to new topics")
            .with_values(Some(topic.replicas), Some(replicas))
    })
}

fn counts(facts: &Facts, topic: &SourceTopic, noun: &str, [at_active, at_standby]: [usize; 2]) -> String {
    let (SourceTopic { name, remote_topic, .. }, count) = (topic, counted(at_standby, noun));
    format!(
        "{remote_topic} has {count} at {}, but {name} has {at_active} at {}",
        facts.target.alias, facts.source.alias
    )
}
