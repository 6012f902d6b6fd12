//! Where clients work, the operation that runs, and reports of operations and drills.

use maud::{Markup, html};

use crate::action::{self, actions};
use crate::format::{grouped, prose, time};
use crate::standing;
use crate::state::{badge, words};
use crate::view::{FlowDetails, Report, ReportStep};

pub(super) fn content(details: &FlowDetails<'_>) -> Markup {
    let (failover, now_ms) = (&details.failover, details.now_ms);
    html! {
        dl class="numbers card" {
            div { dt { "Producers write at" } dd { (failover.producers_at.as_deref().unwrap_or("neither side")) } }
            div { dt { "Consumers read at" } dd { (failover.consumers_at) } }
            div { dt { "Failover" } dd { (standing::verdict(&details.flow)) } }
            div { dt { "A failover would lose" } dd { (standing::loss(&details.flow)) } }
        }
        @if let Some(current) = &failover.current {
            section aria-labelledby="current" {
                h2 id="current" { "Current operation" }
                p { (title(current, now_ms)) }
                (body(current))
            }
        }
        @let possible = action::of_failover(&details.flow, failover);
        @if !possible.is_empty() { (actions(&possible)) }
        (reports("Operations", &failover.operations, now_ms))
        (reports("Drills", &failover.drills, now_ms))
    }
}

fn reports(heading: &str, reports: &[Report], now_ms: i64) -> Markup {
    let name = heading.to_lowercase();
    html! {
        section aria-labelledby=(name) {
            h2 id=(name) { (heading) }
            @if reports.is_empty() { p class="empty" { "No " (name) " yet." } }
            @for report in reports {
                details id={ (name) "-" (report.id) } {
                    summary { (title(report, now_ms)) }
                    (body(report))
                }
            }
        }
    }
}

fn title(report: &Report, now_ms: i64) -> Markup {
    html! { (time(report.started_at_ms, now_ms)) " " strong { (report.kind) } " " (badge(report.state)) }
}

fn body(report: &Report) -> Markup {
    html! {
        ul class="facts" {
            @for (name, value) in &report.summary { @if !value.is_empty() { li { (name) ": " strong { (value) } } } }
            li { "Id: " code { (report.id) } }
        }
        @if !report.steps.is_empty() { (steps(&report.steps)) }
        @for line in &report.not_covered { p class="note" { "Not covered: " (line) } }
    }
}

fn steps(steps: &[ReportStep]) -> Markup {
    html! {
        table {
            thead { tr { th scope="col" { "Step" } th scope="col" { "Result" } th scope="col" class="number wide" { "Took" } } }
            tbody {
                @for step in steps {
                    tr {
                        th scope="row" { (words(&step.name)) }
                        td { (badge(step.state)) p class="note" { (prose(&step.found)) } }
                        td class="number wide" { @if let Some(ms) = step.took_ms { (grouped(ms)) " ms" } }
                    }
                }
            }
        }
    }
}
