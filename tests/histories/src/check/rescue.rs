//! What a recopy or a restore deletes at the standby is kept elsewhere.

use std::collections::{BTreeMap, BTreeSet};

use super::{Facts, Failure, Log, LogId, RecordId, Symptom};

pub(crate) struct Rescued {
    /// The logs of the remote topic before the command.
    pub(crate) deleted: BTreeMap<LogId, Log>,
    /// What the source had before the command or after it.
    pub(crate) at_source: BTreeSet<RecordId>,
    /// What the source has had at any time.
    pub(crate) ever_at_source: BTreeSet<RecordId>,
    pub(crate) saved: BTreeSet<RecordId>,
}

/// A restore must give the source the records that it had in a topic which applications have deleted, instead of only saving them.
pub(crate) fn check_rescue(facts: &Facts, rescued: &Rescued, is_restore: bool) -> Option<Failure> {
    rescued.deleted.iter().find_map(|(id, log)| {
        let records = Vec::from_iter(log.records());
        let destroyed = records.iter().enumerate().find(|(index, id)| {
            let (record, is_compacted) = (&facts.records[**id], facts.records[**id].topic.is_compacted());
            // The log cleaner may remove these at any time.
            let is_outdated = is_compacted
                && (record.is_tombstone
                    || records[index + 1..].iter().any(|later| facts.records[*later].key == record.key));
            let was_lost = record.is_deleted && rescued.ever_at_source.contains(id);
            let may_be_saved = !is_restore || !was_lost || is_compacted;
            !(is_outdated || rescued.at_source.contains(id) || may_be_saved && rescued.saved.contains(id))
        });
        let detail =
            format!("{id} was deleted with {}, which the source lacks", facts.describe(*destroyed?.1));
        Some(Failure::new(Symptom::RepairDestroyedRecord, detail))
    })
}

/// Judges the `logs` of a topic at its source before the next look. At most `renumbered` records may be where that log has never had them.
pub(crate) fn check_restored_offsets(
    facts: &Facts,
    logs: &BTreeMap<LogId, Log>,
    renumbered: usize,
) -> Option<Failure> {
    let entries = logs.iter().flat_map(|(id, log)| {
        log.entries.iter().filter_map(move |entry| Some((id, entry.offset, entry.record?)))
    });
    let mut moved = entries
        .filter(|(id, offset, record)| !facts.ever_at(id, *offset..=*offset).any(|had| had == *record));
    let (id, offset, record) = moved.nth(renumbered)?;
    let detail = format!(
        "{} has the offset {offset} in {id}, and only {renumbered} records may have a new one",
        facts.describe(record)
    );
    Some(Failure::new(Symptom::RestoreChangedOffset, detail))
}
