//! The most important of a flow on about one screen: its state and errors, the numbers, the charts and the last events.

use maud::{Html, html};

use super::gateway;
use crate::action::{self, toolbar};
use crate::chart::{BYTES, LAG, LAG_RECORDS, RATE, charts};
use crate::events;
use crate::format::{duration, lag, name, per_second, plural, prose, records, time};
use crate::link::{Section, flow as link};
use crate::list::Query;
use crate::state::{badge, labelled_badge};
use crate::view::{Flow, FlowDetails, FlowError, Session};

/// Events that are shown.
const ROWS: usize = 5;

pub(super) fn content(details: &FlowDetails<'_>, path: &str, query: &Query, session: &Session) -> Html {
    let (flow, now_ms) = (&details.flow, details.now_ms);
    let limit = details.settings.iter().flatten().find(|setting| setting.key == "rate_limit_bytes");
    let controls = action::flow::controls(flow, limit.map(|limit| limit.value.as_str()));
    html! {
        section id="copy" aria-labelledby="copy-title" {
            div class="heading" {
                h2 id="copy-title" { "Copy from " (name(flow.source)) " to " (name(flow.target)) }
                (toolbar("Flow actions", &controls, session))
            }
            dl class="numbers" {
                div { dt { "State" } dd { (state(flow)) } }
                @if !flow.is_held() {
                    div { dt { "Lag" } dd { @if flow.state == "paused" && flow.lag_seconds > Some(0.0) { "up to " } (lag(flow.lag_seconds)) } }
                    div { dt { "Lag in records" } dd { (records(flow.lag_records)) } }
                    div { dt { "Rate" } dd { (per_second(flow.records_per_second)) } }
                }
            }
            (errors(details))
        }
        (gateway::content(details))
        (charts(&[LAG, LAG_RECORDS, RATE, BYTES], &flow.history, now_ms, (path, query)))
        section aria-labelledby="events" {
            h2 id="events" { "Events" }
            (events::list(&details.events, ROWS, now_ms, false))
            p { a href=(link(flow.id, Section::Events)) { "All events" } }
        }
    }
}

/// Where only some partitions have stopped, the others are still copied, so it says how many.
fn state(flow: &Flow<'_>) -> Html {
    match flow.stopped_partitions {
        stopped if stopped == 0 || stopped == flow.partition_count => badge(flow.state),
        stopped => labelled_badge(flow.state, &format!("{} stopped", plural(stopped, "partition"))),
    }
}

/// They are folded, because the pair's problems already name their cause.
fn errors(details: &FlowDetails<'_>) -> Html {
    let errors = &details.flow.errors;
    let told = |error: &FlowError<'_>| {
        html! {
            p class="error" { (prose(error.error)) }
            p class="note" {
                "For " (duration((details.now_ms - error.since_ms) as f64 / 1000.0))
                ", since " (time(error.since_ms, details.now_ms)) ", last at " (time(error.at_ms, details.now_ms))
            }
        }
    };
    html! {
        @if !errors.is_empty() {
            details id="errors" { summary { (plural(errors.len(), "error")) } @for error in errors { (told(error)) } }
        }
    }
}
