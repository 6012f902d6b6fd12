//! Times in a file that may be read years later, so each has its date.

use maud::{Html, html};

use crate::format::clock;

/// `2026-12-24 12:31:05`, in UTC.
pub(super) fn dated(at_ms: i64) -> String {
    clock(at_ms, i64::MAX)
}

pub(super) fn moment(at_ms: i64) -> Html {
    html! { time { (dated(at_ms)) } }
}
