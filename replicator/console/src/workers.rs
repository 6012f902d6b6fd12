//! The workers that share flows, with their shards.

use maud::{Html, html};

use crate::action::{buttons, of_worker};
use crate::format::{count, name, plural, prose};
use crate::overview::reminder;
use crate::state::badge;
use crate::table::{Column, cell, table};
use crate::view::{Overview, Session, Worker};

const COLUMNS: [Column; 6] = [
    Column::text("Worker"),
    Column::short("Target"),
    Column::short("State"),
    Column::number("Partitions"),
    Column::text("Shards"),
    Column::text("Action"),
];

pub(crate) fn content(
    overview: &Overview<'_>,
    workers: &[Worker],
    errors: &[String],
    session: &Session,
) -> Html {
    html! {
        h1 { "Workers" }
        (reminder(overview))
        section id="workers" aria-label="Workers" {
            @for error in errors {
                p class="error" { "Workers may be missing from this list: " (prose(error)) }
            }
            @if !workers.is_empty() {
                (table("Workers", COLUMNS, workers.iter().enumerate().map(|(index, one)| row(index, one, session)), None))
            } @else if errors.is_empty() {
                (alone(overview, session))
            }
        }
    }
}

fn alone(overview: &Overview<'_>, session: &Session) -> Html {
    let elsewhere = overview.flows.iter().filter(|flow| ["standby", "fenced"].contains(&flow.state)).count();
    html! {
        p {
            "No workers share flows with this instance, " strong { (name(&session.instance)) } ". It has "
            (plural(overview.flows.len(), "flow")) @if elsewhere > 0 { ", of which another instance runs " (count(elsewhere)) } "."
        }
        p class="note" { "To divide flows among several processes, give them the same " code { "worker_group" } "." }
    }
}

fn row(index: usize, worker: &Worker, session: &Session) -> [Html; 6] {
    let is_drained = ["draining", "drained"].contains(&worker.state.as_str());
    [
        html! { (name(&worker.name)) p class="note" { (name(&worker.address)) } },
        name(&worker.target),
        badge(&worker.state),
        cell(count(worker.partition_count)),
        html! {
            @if worker.shards.is_empty() {
                "none"
            } @else {
                details id={ "shards-" (index) } {
                    summary { (plural(worker.shards.len(), "shard")) }
                    p class="note" { (name(&worker.shards.join(", "))) }
                }
            }
        },
        buttons(&[of_worker(&worker.name, is_drained, index)], session),
    ]
}
