//! The ledger: source offsets that will never be copied.

use maud::{Html, html};

use crate::format::{UNKNOWN, grouped, name, time};
use crate::link::topic as topic_link;
use crate::list::{Listed, Query, Row};
use crate::state::badge;
use crate::table::{Column, cell, table};
use crate::view::{FlowDetails, Loss};

const COLUMNS: [Column; 5] = [
    Column::text("Partition"),
    Column::text("Reason"),
    Column::short("Where"),
    Column::number("Number of offsets"),
    Column::short("Time"),
];

impl Row for Loss<'_> {
    fn name(&self) -> &str {
        self.topic
    }

    fn state(&self) -> &str {
        self.reason
    }
}

pub(super) fn content(details: &FlowDetails<'_>, path: &str, query: &Query) -> Html {
    let newest: Vec<Loss<'_>> = details.losses.iter().rev().cloned().collect();
    let listed = Listed::new(&newest, query);
    html! {
        section aria-labelledby="losses" {
            h2 id="losses" { "Losses" }
            @if details.losses.is_empty() {
                p class="empty" { "The ledger of this flow lists no losses." }
            } @else {
                p { "Offsets that were not copied or that differ at the target, the newest first." }
                (listed.filter(path, query, "Topics"))
                @if listed.rows.is_empty() { p class="empty" { "No losses." } } @else {
                    (table("Losses", COLUMNS, listed.rows.iter().map(|loss| row(details, loss)), None))
                }
                (listed.pager(path, query))
            }
        }
    }
}

fn row(details: &FlowDetails<'_>, loss: &Loss<'_>) -> [Html; 5] {
    let is_bounded = loss.first_offset >= 0 && loss.last_offset >= loss.first_offset;
    let number = is_bounded.then(|| grouped((loss.last_offset - loss.first_offset).saturating_add(1)));
    [
        html! { a href=(topic_link(details.flow.id, loss.topic)) { (name(loss.topic)) } " " (loss.partition) },
        html! {
            (badge(loss.reason))
            @if loss.is_open { p class="note" { "Nobody has accepted it yet." } }
            @if loss.reason == "unsent" || loss.saved_in.is_some() {
                p class="note" { "A failover left these records unsent. " (name(&whereabouts(loss, details.flow.source, details.flow.target))) }
            }
            @match &loss.skipped_by {
                Some((caller, reason)) => p class="note" { "Skipped by " (name(caller)) @if !reason.is_empty() { ": " (name(reason)) } },
                None if loss.reason == "skipped" => p class="note" { "The audit log does not say by whom." },
                None => {}
            }
        },
        cell(offsets(loss)),
        cell(number.as_deref().unwrap_or(UNKNOWN)),
        time(loss.at_ms, details.now_ms),
    ]
}

fn whereabouts(loss: &Loss<'_>, source: &str, target: &str) -> String {
    match (&loss.saved_in, loss.is_still_there) {
        (Some(topic), Some(_)) => format!("They are saved in {topic} at {target}."),
        (Some(topic), None) => format!(
            "They were saved in {topic}, but {target} does not answer whether it still has that topic."
        ),
        (None, Some(true)) => format!("The log at {source} still has these offsets."),
        (None, Some(false)) => {
            format!("They have no saved copy, and {source} has deleted some or all of them.")
        }
        (None, None) => {
            format!("They have no saved copy, and {source} does not answer whether it still has them.")
        }
    }
}

fn offsets(loss: &Loss<'_>) -> String {
    let (first, last) = (grouped(loss.first_offset), grouped(loss.last_offset));
    match (loss.first_offset, loss.last_offset) {
        (..0, ..0) => "unknown".to_owned(),
        (..0, _) => format!("up to offset {last}"),
        (_, ..0) => format!("from offset {first}"),
        (one, other) if one == other => format!("offset {first}"),
        _ => format!("offsets {first} to {last}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_may_have_an_unknown_end() {
        let range =
            |first_offset, last_offset| offsets(&Loss { first_offset, last_offset, ..Loss::default() });
        let table = [
            (5, 5, "offset 5"),
            (5, 1_700, "offsets 5 to 1,700"),
            (-1, 7, "up to offset 7"),
            (7, -1, "from offset 7"),
            (-1, -1, "unknown"),
        ];
        for (first, last, text) in table {
            assert_eq!(range(first, last), text);
        }
    }
}
