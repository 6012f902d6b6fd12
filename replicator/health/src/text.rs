//! Numbers and sentences for people.

use std::time::{Duration, UNIX_EPOCH};

/// The last second of the year 9999, after which a time has too many digits.
const LAST_SECOND: i64 = 253_402_300_799;

pub(crate) fn counted(count: impl ToString, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// It is rounded up, so that it never understates a loss.
pub(crate) fn duration(seconds: f64) -> String {
    let (unit, name) = [(86_400.0, "days"), (3_600.0, "h"), (60.0, "min")]
        .into_iter()
        .find(|(unit, _)| seconds >= 2.0 * unit)
        .unwrap_or((1.0, "s"));
    format!("{} {name}", (seconds / unit).ceil())
}

/// Such as `2026-12-24T12:31:05Z`.
pub fn time(at_ms: i64) -> String {
    let since = Duration::from_secs((at_ms / 1_000).clamp(0, LAST_SECOND).unsigned_abs());
    humantime::format_rfc3339_seconds(UNIX_EPOCH + since).to_string()
}

/// Makes a sentence of a phrase that begins with an ordinary word.
pub(crate) fn sentence(phrase: &str) -> String {
    let mut letters = phrase.trim_end_matches('.').chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).chain(['.']).collect()
}
