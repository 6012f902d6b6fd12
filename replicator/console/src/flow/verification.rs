//! Verifications of a flow: how far the newest one is, what it found, and the earlier ones.

use maud::{Html, html};

use crate::action::{self, toolbar};
use crate::format::{count, grouped, name, prose, time, total};
use crate::link::{encoded, topic as topic_link};
use crate::state::badge;
use crate::table::{Column, cell, table};
use crate::view::{Difference, FlowDetails, Session, Verification};

/// Rows of differences, and reasons; the download has all.
const ROWS: usize = 50;

const DIFFERENCES: [Column; 5] = [
    Column::text("Partition"),
    Column::short("Difference"),
    Column::number("Records"),
    Column::number("Source offset"),
    Column::number("Target offset"),
];
const EARLIER: [Column; 6] = [
    Column::text("Started"),
    Column::short("Result"),
    Column::text("Scope"),
    Column::number("Records"),
    Column::number("Differences"),
    Column::short("Report"),
];

pub(super) fn content(details: &FlowDetails<'_>, session: &Session) -> Html {
    let (flow, verifications) = (details.flow.id, details.verifications.as_deref());
    let newest = verifications.and_then(<[Verification]>::first);
    let earlier = verifications.and_then(|all| all.get(1..)).unwrap_or_default();
    let row = |one: &Verification| {
        [
            html! { (time(one.started_at_ms, details.now_ms)) " by " (name(&one.author)) },
            badge(one.state),
            name(&one.scope),
            cell(total(one.records)),
            cell(total(one.differences)),
            download(one),
        ]
    };
    html! {
        section aria-labelledby="verification" {
            div class="heading" {
                h2 id="verification" { "Verification" }
                (toolbar("Verification actions", &action::flow::of_verification(flow, newest), session))
            }
            @match (verifications, newest) {
                (None, _) => p class="error" { "The verifications are not known, because the target has not been read." },
                (_, None) => p class="empty" { "Source and target have not been compared yet." },
                (_, Some(newest)) => (result(details, newest)),
            }
        }
        @if !earlier.is_empty() {
            section aria-labelledby="earlier" {
                h2 id="earlier" { "Earlier verifications" }
                (table("Earlier verifications", EARLIER, earlier.iter().map(row), None))
            }
        }
    }
}

fn result(details: &FlowDetails<'_>, one: &Verification) -> Html {
    let row = |difference: &Difference| {
        let Difference { topic, partition, kind, records, source_offset, target_offset } = difference;
        [
            html! { a href=(topic_link(&one.flow, topic)) { (name(topic)) } " " (partition) },
            cell(kind),
            cell(total(*records)),
            cell(grouped(*source_offset)),
            cell(grouped(*target_offset)),
        ]
    };
    html! {
        dl class="numbers" {
            div { dt { "Result" } dd { (badge(one.state)) } }
            div { dt { "Records compared" } dd { (total(one.records)) } }
            div { dt { "Records that differ" } dd { (total(one.differences)) } }
            div { dt { "Partitions done" } dd { (count(one.partitions_done)) " of " (count(one.partitions)) } }
        }
        @if ["running", "paused"].contains(&one.state) {
            progress value=(format!("{:.3}", one.fraction_done)) aria-label="Progress of the verification" {}
        }
        p class="note" {
            (name(&one.author)) " started it at " (time(one.started_at_ms, details.now_ms)) " for " (name(&one.scope)) ". "
            (download(one))
        }
        @if !one.problems.is_empty() {
            ul class="facts warning" { @for problem in one.problems.iter().take(ROWS) { li { (prose(problem)) } } }
        }
        @if !one.differing.is_empty() {
            (table("Records that differ", DIFFERENCES, one.differing.iter().take(ROWS).map(row), None))
        }
        @if one.differing.len().max(one.problems.len()) > ROWS {
            p class="note" { "Only the first " (ROWS) " findings are shown. The download has the others." }
        }
    }
}

fn download(one: &Verification) -> Html {
    let flow = &one.flow;
    let path = format!("/v1/flows/{}/verifications/{}", encoded(flow), encoded(&one.id));
    html! { a href=(path) download={ (flow) "-verification-" (one.id) ".json" } { "Download" } }
}
