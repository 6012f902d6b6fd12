//! The most important of a flow: numbers, problems, actions, and the first rows of each list.

use maud::{Markup, html};

use super::{all, groups, losses, partitions, readiness, topics};
use crate::action;
use crate::chart::{Chart, LAG, LAG_RECORDS, RATE};
use crate::events;
use crate::format::{bytes_per_second, count, duration, grouped, lag, per_second, prose, records, time};
use crate::link::Section;
use crate::state::tone;
use crate::view::{Event, FlowDetails, Group, Loss, Partition};

/// Rows of each list.
const ROWS: usize = 8;
const BYTES: Chart<'static> =
    Chart { title: "Bytes per second", value: |point| point.bytes_per_second, text: bytes_per_second };

pub(super) fn content(details: &FlowDetails<'_>) -> Markup {
    let (flow, now_ms) = (&details.flow, details.now_ms);
    let limit = details.settings.iter().flatten().find(|setting| setting.key == "rate_limit_bytes");
    let mut actions = action::of_flow(flow.id, limit.map(|limit| limit.value.as_str()));
    let is_inactive = ["failed_over", "inactive"].contains(&flow.state);
    actions
        .retain(|action| action.id != if is_inactive || flow.state == "paused" { "pause" } else { "resume" });
    if is_inactive {
        for resume in actions.iter_mut().filter(|action| action.id == "resume") {
            resume.effect = "Warning: clients work at this flow's target, and resuming does not move them. Records that the source \
                             accepted before a failover are then copied without a choice. To move clients back, use Fail back.";
        }
    }
    actions.push(action::sync_groups(flow.id));
    html! {
        (errors(details))
        (action::actions(&actions))
        dl class="numbers card" {
            div { dt { "Lag" } dd { (lag(flow.lag_seconds)) } }
            div { dt { "Lag in records" } dd { (records(flow.lag_records)) } }
            div { dt { "Records" } dd { (per_second(flow.records_per_second)) } }
            div { dt { "Bytes" } dd { (bytes_per_second(flow.bytes_per_second)) } }
            div { dt { "Copied since the start" } dd { (grouped(i64::try_from(flow.records_total).unwrap_or(i64::MAX))) } }
        }
        div class="charts card" {
            @for chart in [&LAG, &LAG_RECORDS, &RATE, &BYTES] { (chart.draw(&flow.history, now_ms)) }
        }
        (readiness::summary(details))
        (attention(details))
        (first_topics(details))
        (first_groups(details))
        (last_losses(details))
        section aria-labelledby="events" {
            h2 id="events" { "Events" }
            (events::table(&details.events.iter().rev().take(ROWS).collect::<Vec<&Event>>(), now_ms, false))
            (all(details, Section::Events, ROWS, details.events.len()))
        }
    }
}

fn errors(details: &FlowDetails<'_>) -> Markup {
    let errors = &details.flow.errors;
    html! {
        @if !errors.is_empty() {
            section class="errors" aria-labelledby="errors" {
                h2 id="errors" { "Errors" }
                ul {
                    @for error in errors {
                        li {
                            p class="error" { (prose(error.error)) }
                            p class="note" {
                                "For " (duration((details.now_ms - error.since_ms) as f64 / 1000.0))
                                ", since " (time(error.since_ms, details.now_ms)) ", last at " (time(error.at_ms, details.now_ms))
                            }
                        }
                    }
                }
            }
        }
    }
}

fn attention(details: &FlowDetails<'_>) -> Markup {
    let urgent = details.partitions.iter().filter(|one| partitions::needs_attention(one));
    let mut urgent: Vec<Partition<'_>> = urgent.cloned().collect();
    partitions::sort(&mut urgent);
    let first: Vec<&Partition<'_>> = urgent.iter().take(ROWS).collect();
    html! {
        section aria-labelledby="attention" {
            h2 id="attention" { "Partitions that need attention" @if !urgent.is_empty() { " " span class="count" { (count(urgent.len())) } } }
            @if first.is_empty() {
                p class="empty" { "None of " (count(details.partitions.len())) " partitions." }
            } @else {
                (partitions::table(&first, Some(details.flow.id)))
            }
            (all(details, Section::Partitions, first.len(), details.partitions.len()))
        }
    }
}

fn first_topics(details: &FlowDetails<'_>) -> Markup {
    let topics = topics::of(details);
    html! {
        section aria-labelledby="topics" {
            h2 id="topics" { "Topics" }
            @if topics.is_empty() {
                p class="empty" { "No topics yet." }
            } @else {
                (topics::table(&topics.iter().take(ROWS).collect::<Vec<_>>(), details.flow.id))
            }
            (all(details, Section::Topics, ROWS, topics.len()))
        }
    }
}

fn first_groups(details: &FlowDetails<'_>) -> Markup {
    let groups = groups::sorted(&details.groups);
    let unsynced: Vec<&Group> = groups.iter().filter(|group| tone(group.state) != tone("synced")).collect();
    let shown = unsynced.len().min(ROWS);
    html! {
        section aria-labelledby="groups" {
            h2 id="groups" { "Groups that are not synced" @if !unsynced.is_empty() { " " span class="count" { (count(unsynced.len())) } } }
            (groups::error(details))
            @if groups.is_empty() {
                p class="empty" { "No groups have committed offsets of copied topics." }
            } @else if unsynced.is_empty() {
                p class="empty" { "None of " (count(groups.len())) " groups." }
            } @else {
                (groups::table(unsynced.get(..shown).unwrap_or_default()))
            }
            (all(details, Section::Groups, shown, groups.len()))
        }
    }
}

fn last_losses(details: &FlowDetails<'_>) -> Markup {
    let last: Vec<&Loss<'_>> = details.losses.iter().rev().take(ROWS).collect();
    html! {
        @if !last.is_empty() {
            section aria-labelledby="losses" {
                h2 id="losses" { "Losses" }
                (losses::table(details, &last))
                (all(details, Section::Losses, ROWS, details.losses.len()))
            }
        }
    }
}
