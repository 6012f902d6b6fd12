//! No group skips a record that is not named as lost, or loses its place when it moves.

use std::collections::BTreeSet;

use super::reports::Reports;
use super::{Circumstance, Facts, Failure, Fate, LogId, RecordId, Symptom, readable_names, written_name};
use crate::history::{Group, Site, Topic};

/// The logs that the group reads at `site`, each with its records before and from the committed offset.
fn divided(
    facts: &Facts,
    group: Group,
    topic: Topic,
    site: Site,
) -> Vec<(&LogId, Vec<RecordId>, Vec<RecordId>)> {
    let names = readable_names(facts, site, topic);
    let logs = facts.logs.iter().filter(|(id, _)| id.site == site && names.contains(&id.name));
    logs.map(|(id, log)| {
        let committed = facts.committed.get(&(group, id.clone())).copied().unwrap_or(0);
        let (before, after) =
            log.entries.split_at(log.entries.partition_point(|entry| entry.offset < committed));
        let records = |entries: &[super::Entry]| entries.iter().filter_map(|entry| entry.record).collect();
        (id, records(before), records(after))
    })
    .collect()
}

/// How many records that it has already read the group would get at `site`.
pub(super) fn rereads(facts: &Facts, group: Group, topic: Topic, site: Site) -> usize {
    let Some(reader) = facts.readers.get(&(group, topic)) else { return 0 };
    let logs = divided(facts, group, topic, site);
    let with_offset = logs.iter().filter(|(id, ..)| facts.committed.contains_key(&(group, (*id).clone())));
    with_offset.flat_map(|(.., ahead)| ahead).filter(|record| reader.read.contains(record)).count()
}

/// Those of them that are second copies, after a reset or the deletion of a topic.
pub(super) fn requested_repeats(facts: &Facts, group: Group, topic: Topic, site: Site) -> usize {
    let Some(reader) = facts.readers.get(&(group, topic)) else { return 0 };
    let repeats = divided(facts, group, topic, site).into_iter().map(|(_, behind, ahead)| {
        let behind = &BTreeSet::from_iter(behind) & &reader.read;
        ahead.iter().filter(|id| facts.records[**id].may_repeat && behind.contains(id)).count()
    });
    repeats.sum()
}

/// The same, including the records that compaction or retention has removed at `site`. Another cluster may still have them.
pub(super) fn rereads_before_cleanup(facts: &Facts, group: Group, topic: Topic, site: Site) -> usize {
    let is_cleaned = |id: &RecordId| topic.is_compacted() || facts.records[*id].deleted_at.contains(&site);
    let cleaned = divided(facts, group, topic, site).into_iter().filter_map(|(log, behind, ahead)| {
        let (reader, committed) =
            (facts.readers.get(&(group, topic))?, facts.committed.get(&(group, log.clone()))?);
        let ever = BTreeSet::from_iter(facts.ever_at(log, *committed..=i64::MAX).filter(is_cleaned));
        Some((&(&ever & &reader.read) - &behind.into_iter().chain(ahead).collect()).len())
    });
    rereads(facts, group, topic, site) + cleaned.sum::<usize>()
}

/// Whether a group's next record is one that `initial_offset = "latest"` has kept from `destination`, so that no offset there is right.
pub(super) fn stands_before_copy(facts: &Facts, destination: Site) -> bool {
    let copied = facts.ever_copied();
    let is_left_out =
        |id: &RecordId| facts.records[*id].not_expected_at.contains(&destination) && !copied.contains(id);
    facts.has(Circumstance::Latest)
        && facts.readers.keys().any(|&(group, topic)| {
            divided(facts, group, topic, facts.topics[&topic].consumers_at).iter().any(|(log, _, ahead)| {
                facts.committed.contains_key(&(group, (*log).clone()))
                    && ahead.first().is_some_and(is_left_out)
            })
        })
}

/// Checks a group that begins to read at another cluster than before. `is_planned_move_running` says whether Strait has sent
/// it there during a promote or failback.
pub(crate) fn check_start_of_read(
    facts: &Facts,
    group: Group,
    topic: Topic,
    is_planned_move_running: bool,
) -> Option<Failure> {
    let (reader, site) = (facts.readers.get(&(group, topic))?, facts.topics[&topic].consumers_at);
    let (_, committed_site) = reader.committed?;
    if committed_site == site {
        return None;
    }
    divided(facts, group, topic, site).into_iter().find_map(|(log, _, ahead)| {
        let repeats = ahead.iter().filter(|record| reader.read.contains(record)).count();
        let (symptom, cause) =
            match (is_planned_move_running, facts.committed.contains_key(&(group, log.clone()))) {
                (true, _) if !facts.has(Circumstance::Failover) => {
                    (Symptom::GroupSentEarly, "was sent there before its offset")
                }
                (false, false) => (Symptom::GroupLostOffset, "has no offset there"),
                _ => return None,
            };
        (repeats > 0).then(|| {
            Failure::new(
                symptom,
                format!("{group} reads {repeats} records of {log} again, because it {cause}"),
            )
        })
    })
}

/// The offsets that exist only at `destination`. Without the circumstances below, only a deletion at the active side explains one.
pub(super) fn deleted_offsets(facts: &Facts, destination: Site) -> Vec<(Group, LogId)> {
    use Circumstance::*;
    if [Failover, Damage, Days, DeletedTopic, Edit, Recopy, TwoWay, Graph]
        .into_iter()
        .any(|one| facts.has(one))
    {
        return Vec::new();
    }
    let is_deleted = |(group, log): &&(Group, LogId)| {
        let Some(topic) = Topic::named(&log.name).filter(|_| log.site == destination) else { return false };
        let site = facts.topics[&topic].consumers_at;
        let active = LogId { site, name: written_name(facts, site, topic), partition: log.partition };
        !facts.committed.contains_key(&(*group, active))
    };
    facts.committed.keys().filter(is_deleted).cloned().collect()
}

/// Checks a planned move that has passed, before which these offsets had been `deleted`.
pub(super) fn returned_offset(facts: &Facts, deleted: &[(Group, LogId)]) -> Option<Failure> {
    let has_moved = |log: &LogId| {
        Topic::named(&log.name).is_some_and(|topic| facts.topics[&topic].consumers_at == log.site)
    };
    let (group, log) = deleted.iter().find(|one| facts.committed.contains_key(one) && has_moved(&one.1))?;
    Some(Failure::new(Symptom::DeletedOffsetReturned, format!("{group} has an offset in {log} again")))
}

pub(super) fn check(facts: &Facts) -> Vec<Failure> {
    let lost =
        facts.readers.keys().find_map(|&(group, topic)| check_start_of_read(facts, group, topic, false));
    let early = facts.early_starts.first().map(|(_, failure)| failure.clone());
    lost.into_iter().chain(early).chain(skipped(facts)).collect()
}

fn skipped(facts: &Facts) -> Option<Failure> {
    let named = Reports::all(facts).records();
    let has_filter = facts.setup.flows.iter().any(|flow| flow.has_filter);
    let mut readers = facts.readers.iter().filter(|(_, reader)| !reader.may_skip);
    readers.find_map(|(&(group, topic), reader)| {
        // In a compacted topic, a newer value that the group has read stands for the older ones.
        let is_superseded = |id: RecordId, ahead: &BTreeSet<RecordId>| {
            let record = &facts.records[id];
            // If the cleaner has removed the older one where it was written, so does one that lies ahead, or that Strait has named as lost.
            let is_cleaned =
                facts.logs.get(&record.log).is_some_and(|log| log.records().all(|kept| kept != id));
            let unread = ahead.iter().chain(named.iter().filter(|_| facts.has(Circumstance::Damage)));
            let mut newer =
                reader.read.iter().chain(unread.filter(|_| is_cleaned)).map(|other| &facts.records[*other]);
            topic.is_compacted()
                && newer.any(|other| other.key == record.key && other.age_rank() > record.age_rank())
        };
        let is_skipped = |id: &RecordId| {
            let record = &facts.records[*id];
            let is_excused = record.is_optional()
                || record.is_deleted
                || record.is_private && has_filter
                || named.contains(id)
                || !record.not_expected_at.is_empty();
            record.fate == Fate::Acknowledged && !reader.read.contains(id) && !is_excused
        };
        divided(facts, group, topic, facts.topics[&topic].consumers_at).into_iter().find_map(
            |(log, behind, ahead)| {
                // After a reset, the log can have a record twice, and the group still gets the second copy.
                let ahead = BTreeSet::from_iter(ahead);
                let skipped = Vec::from_iter(
                    behind
                        .into_iter()
                        .filter(|id| !ahead.contains(id) && is_skipped(id) && !is_superseded(*id, &ahead)),
                );
                let first = facts.describe(*skipped.first()?);
                Some(Failure::new(
                    Symptom::GroupSkipped,
                    format!("{group} never got {} records of {log}, beginning with {first}", skipped.len()),
                ))
            },
        )
    })
}
