//! Records that only one side has: those that the copy has yet to reach, those that the ledger and the audit list, and those that the
//! active side has deleted.

use std::collections::BTreeMap;

use strait_replicator_core::copy::StateName;

use super::{Difference, Kind, State};
use crate::readiness::counted;
use crate::readiness::facts::{Facts, LogStart};

/// The states in which a partition waits for a person.
const STOPPED: [StateName; 6] = [
    StateName::Paused,
    StateName::Refused,
    StateName::RetentionGap,
    StateName::Recreated,
    StateName::Truncated,
    StateName::Diverged,
];

/// The ledger and the audit keep their own acceptances, by topic and range.
fn accepted_by_topic(difference: Difference, facts: &Facts, topic: &str) -> Difference {
    Difference { accept_with: Some(format!("strait repair accept {} {topic}", facts.flow)), ..difference }
}

pub(super) fn compare_losses(facts: &Facts, found: &mut Vec<Difference>) {
    let flow = &facts.flow;
    for (topic, reason) in &facts.open_losses {
        let text = format!("{topic} has a loss that nobody has accepted ({reason})");
        let loss = Difference::new(Kind::Loss, &[topic], State::Blocking, text)
            .with_fix(format!("review it with `strait status {flow} losses`"));
        found.push(accepted_by_topic(loss, facts, topic));
    }
    if facts.uncompared_partitions > 0 {
        let partitions = counted(facts.uncompared_partitions, "partition");
        let text = format!("the audit is still comparing earlier records in {partitions}");
        let fix = format!("wait for it; `strait status {flow} partitions -o wide` shows how far it is");
        found.push(Difference::unread(Kind::Loss, &[], text).in_state(State::Blocking).with_fix(fix));
    }
}

pub(super) fn compare(facts: &Facts, found: &mut Vec<Difference>) {
    for (topic, partition, offset) in &facts.stray_records {
        let text =
            format!("another producer wrote to the copy of {topic}-{partition}, from offset {offset} on");
        let strays = Difference::new(Kind::Strays, &[topic, &partition.to_string()], State::Blocking, text)
            .with_fix("stop that producer, deny WRITE on remote topics to everybody but Strait, and save its records");
        found.push(accepted_by_topic(strays, facts, topic));
    }
    uncopied(facts, found);
    match &facts.log_starts {
        Ok(starts) => log_starts(facts, starts, found),
        Err(reason) => {
            found.push(Difference::unreadable(Kind::LogStart, &[], "the starts of the logs are", reason))
        }
    }
}

fn uncopied(facts: &Facts, found: &mut Vec<Difference>) {
    let (flow, standby, mut behind) = (&facts.flow, &facts.target.alias, BTreeMap::<&str, i64>::new());
    for one in facts.copy.partitions.iter().filter(|one| !facts.copy.own_topics.contains(&one.topic)) {
        let (topic, partition) = (one.topic.as_str(), one.partition);
        if STOPPED.contains(&one.state) {
            let text = format!("{standby} gets no records of {topic}-{partition}, which is {}", one.state);
            let stopped =
                Difference::new(Kind::Records, &[topic, &partition.to_string()], State::Blocking, text);
            found.push(stopped.with_fix(format!("`strait status {flow} readiness` says how to continue")));
        } else if let Some((end, position)) = one.source_end.zip(one.position) {
            *behind.entry(topic).or_default() += (end - position).max(0) + one.hidden_records;
        } else if one.state != StateName::Standby {
            let what = format!("how much of {topic} is copied is");
            found.push(Difference::unknown(
                Kind::Records,
                &[topic],
                &what,
                "a partition has not been measured",
            ));
        }
    }
    for (topic, offsets) in behind.into_iter().filter(|(_, offsets)| *offsets > 0) {
        let text = format!("the copy of {topic} at {standby} is {} behind", offsets_in(offsets));
        found.push(Difference::new(Kind::Records, &[topic], State::Lag, text));
    }
}

/// If the standby has deleted more than the active side, the audit reports that as a loss.
fn log_starts(facts: &Facts, starts: &[LogStart], found: &mut Vec<Difference>) {
    let (active, standby) = (&facts.source.alias, &facts.target.alias);
    for of_topic in starts.chunk_by(|one, next| one.topic == next.topic) {
        let Some(LogStart { topic, is_followed, .. }) = of_topic.first() else { continue };
        let surplus = of_topic.iter().map(|one| Some((one.of_active? - one.of_standby?).max(0)));
        if surplus.clone().any(|offsets| offsets.is_none()) {
            let (what, reason) = (
                format!("whether both logs of {topic} start at the same record is"),
                "a start could not be read or translated",
            );
            found.push(Difference::unknown(Kind::LogStart, &[topic], &what, reason).with_fix(""));
        }
        let offsets: i64 = surplus.flatten().sum();
        if offsets > 0 {
            let text =
                format!("{standby} still holds {} of {topic} that {active} has deleted", offsets_in(offsets));
            let state = if *is_followed { State::Lag } else { State::LeftOut };
            found.push(Difference::new(Kind::LogStart, &[topic], state, text));
        }
    }
}

fn offsets_in(count: i64) -> String {
    counted(usize::try_from(count).unwrap_or_default(), "offset")
}
