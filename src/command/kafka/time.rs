//! Times as people write them.

use std::time::UNIX_EPOCH;

use strait_replicator::config::Start;

/// Milliseconds since 1970 of a time such as 2026-01-31T08:00:00Z.
pub(in crate::command) fn time(text: &str) -> Result<i64, String> {
    match Start::try_from(text.to_owned()) {
        Ok(Start::Timestamp(millis)) => Ok(millis),
        _ => Err("expected a time such as 2026-01-31T08:00:00Z or 2026-01-31T13:30:00+05:30".to_owned()),
    }
}

/// The time as it was written, if it is one.
pub(in crate::command) fn time_text(text: &str) -> Result<String, String> {
    let since = UNIX_EPOCH + std::time::Duration::from_millis(time(text)?.unsigned_abs());
    Ok(humantime::format_rfc3339_millis(since).to_string())
}
