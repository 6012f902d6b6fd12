//! The part of a flow's history that its target keeps for an audit: a short entry for each move, drill and verification, and a summary
//! of the RPO for each day. It stays when the flow is deleted.

use strait_failover::report::{Entry, EntryKind, RpoDay};

use crate::control::{Control, ControlError, Document};

/// Of each kind and flow: enough for a year with two drills a day.
pub(super) const MOST_ENTRIES: usize = 1_000;
/// A year, and time for its audit.
const KEPT_RPO_DAYS: i64 = 550;
/// A series by the number of the day.
pub(super) const RPO_DAY: &Document<RpoDay> = &Document::new("history/rpo-day/");

/// A series by the id of the entry.
pub(super) fn entries(kind: EntryKind) -> Document<Entry> {
    Document::new(match kind {
        EntryKind::Move => "history/move/",
        EntryKind::Drill => "history/drill/",
        EntryKind::Verification => "history/verification/",
    })
}

/// Stores an entry, and removes the oldest of its kind.
pub(super) async fn keep_entry(control: &Control, flow: &str, entry: &Entry) -> Result<(), ControlError> {
    let series = entries(entry.kind);
    let document = series.with_id(&entry.id);
    if control.intact_document(flow, &document).as_ref() != Some(entry) {
        control.write_document(flow, &document, entry).await?;
    }
    let ids = control.document_ids(flow, &series);
    for old in ids.iter().take(ids.len().saturating_sub(MOST_ENTRIES)) {
        control.remove_document(flow, &series.with_id(old)).await?;
    }
    Ok(())
}

/// Adds samples to the stored day with this number, and removes the days that are too old.
pub(super) async fn add_to_day(
    control: &Control,
    flow: &str,
    (number, samples): (i64, &RpoDay),
) -> Result<(), ControlError> {
    let document = RPO_DAY.with_id(number);
    let stored = control.intact_document(flow, &document);
    let mut day = stored.clone().unwrap_or_default();
    day.merge(samples);
    if stored.as_ref() == Some(&day) {
        return Ok(());
    }
    control.write_document(flow, &document, &day).await?;
    let days = control.document_ids(flow, RPO_DAY).into_iter().filter_map(|id| id.parse::<i64>().ok());
    for old in days.filter(|old| *old <= number - KEPT_RPO_DAYS) {
        control.remove_document(flow, &RPO_DAY.with_id(old)).await?;
    }
    Ok(())
}
