//! A pair as HTML: where clients work, what a disaster would lose, what is wrong, and the next step as a button.

use std::collections::BTreeSet;

use maud::{Html, html};
use strait_health::{CopyState, NextStep, Protection, Severity, Verdict};

use super::Pair;
use crate::action::{buttons, moves};
use crate::format::{count, duration, name, plural, prose, time};
use crate::link::{Section, flow as link};
use crate::state::{badge, labelled_badge, tone, words};
use crate::view::Session;

/// The names that are shown of a set of topics.
const MOST_TOPICS: usize = 5;

/// How much a card shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    /// One of many rows, with a title and one move.
    Row,
    /// The pair's own page, with all moves.
    Page,
}

/// `here` is the address of the page, to which no button should lead.
pub(crate) fn card(pair: &Pair<'_>, extent: Extent, here: &str, session: &Session) -> Html {
    let (verdict, [first, second]) = (<&str>::from(pair.verdict()), pair.clusters);
    let notes = BTreeSet::from_iter(pair.sets.iter().flat_map(|set| &set.notes));
    html! {
        article class="pair" id={ "pair-" (pair.id) } data-tone=(tone(verdict).class()) aria-label={ (first) " and " (second) } {
            div class="standing" {
                @if extent == Extent::Row {
                    div class="title" {
                        h2 { a href=(link(pair.copying_flow(), Section::Summary)) { (name(first)) " and " (name(second)) } }
                        p class="verdict" { (badge(verdict)) }
                    }
                }
                div class="sets" { @for one in &pair.sets { (set(pair, one)) } }
                div class="moves" {
                    (buttons(&moves::on_offer(pair, extent), session))
                    @if extent == Extent::Page && moves::destinations(pair).is_empty() {
                        p class="note" { "Clients cannot move to a cluster that is down." }
                    }
                }
            }
            (abort(pair, here))
            (advice(pair, here, session))
            (progress(pair))
            @for note in notes { p class=[(pair.verdict() != Verdict::Paused).then_some("note")] { (prose(note)) } }
        }
    }
}

/// Only what is wrong or under way, for pages that are about something else.
pub(crate) fn banner(pair: Option<&Pair<'_>>, here: &str, session: &Session) -> Html {
    html! {
        @if let Some(pair) = pair.filter(|pair| pair.next_step().is_some()) {
            div class="pair compact" id="banner" data-tone=(tone(pair.verdict().into()).class()) {
                (advice(pair, here, session))
                (progress(pair))
            }
        }
    }
}

/// The clusters keep their places, and the arrow turns round when clients move.
fn set(pair: &Pair<'_>, set: &Protection) -> Html {
    let Some((copy, other_copies)) = set.copies.split_first() else { return Html::default() };
    let [first, second] = pair.clusters;
    let (state, label) = match copy.state {
        CopyState::Current => ("current", "current copy"),
        CopyState::Behind => ("behind", "copy is behind"),
        CopyState::Paused => ("paused", "copy paused"),
        CopyState::Stopped => ("stopped", "copy stopped"),
        CopyState::Missing => ("missing", "no copy"),
        CopyState::Unknown => ("unknown", "not measured"),
    };
    let side = |cluster: &str| {
        let clients = clients_at(set, cluster);
        html! {
            div.side.active[clients.is_some()].down[pair.is_down(cluster)] role="group" aria-label=(cluster) {
                p { strong { (name(cluster)) } @if pair.is_down(cluster) { " " (badge("down")) } }
                @if let Some(clients) = clients { p class="clients" { (clients) } }
                @if cluster == copy.cluster {
                    p { (labelled_badge(state, label)) }
                } @else if clients.is_none() {
                    p class="note" { "Clients: " (name(&set.describe_clients())) }
                }
            }
        }
    };
    let arrow = if copy.cluster == second { "M2 12H38M30 4l8 8-8 8" } else { "M38 12H2M10 4l-8 8 8 8" };
    html! {
        div class="set" {
            @if pair.sets.len() > 1 || set.topics.is_some() {
                p class="scope note" { a href=(link(copy.flow.as_deref().unwrap_or(&set.flow), Section::Topics)) { (name(&scope(pair, set))) } }
            }
            div class="sides" {
                (side(first))
                svg class={ "direction " (tone(state).class()) } viewBox="0 0 40 24" aria-hidden="true" { path d=(arrow) {} }
                (side(second))
            }
            div {
                dl class="cost" { dt { "A disaster would lose" } dd { (set.loss.describe()) } }
                (differences(pair, copy.flow.as_deref()))
                @for other in other_copies { p class="note" { "Copy at " (name(&other.cluster)) ": " (<&str>::from(other.state)) } }
            }
        }
    }
}

fn differences(pair: &Pair<'_>, flow: Option<&str>) -> Html {
    html! {
        @if let Some(flow) = flow {
            @if let Some(number @ 1..) = pair.standing.differences.get(flow).copied() {
                p class="note" { a href=(link(flow, Section::Differences)) { (plural(number, "difference")) } " between the clusters" }
            }
        }
    }
}

/// After an abort the pair is as healthy as before, so nothing else would tell that the request has failed.
fn abort(pair: &Pair<'_>, here: &str) -> Html {
    let Some(abort) = pair.abort() else { return Html::default() };
    let (report, at) =
        (link(&abort.flow, Section::Failover), time(abort.at_ms, pair.standing.health.evaluated_at_ms));
    html! {
        div class="outcome bad" role="alert" {
            strong {
                @if abort.kind == "reverse" { "The copy back to " (name(&abort.to)) " did not start." } @else { "Clients did not move to " (name(&abort.to)) "." }
            }
            p {
                "The " (abort.kind) " was aborted at " (at) @if !abort.reason.is_empty() { ": " (prose(abort.reason.trim_end_matches('.'))) } ". "
                @if report != here { a href=(report) { "Show the report" } }
            }
        }
    }
}

fn clients_at(set: &Protection, cluster: &str) -> Option<&'static str> {
    match (set.producers_at.as_deref() == Some(cluster), set.consumers_at.as_deref() == Some(cluster)) {
        (true, true) => Some("clients work here"),
        (true, false) => Some("only producers"),
        (false, true) => Some("only consumers"),
        (false, false) => None,
    }
}

fn scope(pair: &Pair<'_>, set: &Protection) -> String {
    let Some(topics) = &set.topics else {
        let has_others = pair.sets.iter().any(|other| other.flow == set.flow && other.topics.is_some());
        return format!("All {}topics of {}", if has_others { "other " } else { "" }, set.flow);
    };
    let named = Vec::from_iter(topics.iter().take(MOST_TOPICS).map(String::as_str)).join(", ");
    match topics.len().saturating_sub(MOST_TOPICS) {
        0 => named,
        more => format!("{named} and {}", plural(more, "more topic")),
    }
}

fn advice(pair: &Pair<'_>, here: &str, session: &Session) -> Html {
    let Some(step) = pair.next_step() else { return Html::default() };
    let problems = pair.problems();
    // Critical problems are never folded.
    let (shown, folded): (Vec<_>, Vec<_>) = problems
        .iter()
        .enumerate()
        .partition(|(index, problem)| *index == 0 || problem.severity == Severity::Critical);
    html! {
        div class="advice" id={ "advice-" (pair.id) } {
            div class="problems" {
                @for (_, problem) in shown { p class="problem" { (prose(&problem.message)) } }
                @if !folded.is_empty() {
                    details id={ "problems-" (pair.id) } {
                        summary { (plural(folded.len(), "more problem")) }
                        @for (_, problem) in folded { p { (prose(&problem.message)) " " (shortcut(&problem.step, here, None)) } }
                    }
                }
                p class="step" { strong { "Next step: " } (prose(&step.text)) }
            }
            div class="next" role="group" aria-label="Next step" {
                @match moves::of_step(pair, step) {
                    Some(action) => (buttons(&[action], session)),
                    None => (shortcut(step, here, Some("button"))),
                }
            }
        }
    }
}

/// A link to the page that a step shows, or to the one that has its action.
fn shortcut(step: &NextStep, here: &str, class: Option<&str>) -> Html {
    use strait_health::Section as Shown;
    let (section, label) = match step.section {
        Some(Shown::Topics) => (Section::Topics, "Show topics"),
        Some(Shown::Partitions) => (Section::Partitions, "Show partitions"),
        Some(Shown::Groups) => (Section::Groups, "Show groups"),
        Some(Shown::Losses) => (Section::Losses, "Show losses"),
        Some(Shown::Readiness) => (Section::Readiness, "Show checks"),
        Some(Shown::Differences) => (Section::Differences, "Show differences"),
        Some(Shown::Operation) => (Section::Failover, "Show steps"),
        _ => (Section::Summary, "Show flow"),
    };
    let address = link(&step.flow, section);
    html! { @if address != here { a class=[class] href=(address) { (label) } } }
}

fn progress(pair: &Pair<'_>) -> Html {
    let Some((operation, progress)) = pair.operation().zip(pair.progress()) else { return Html::default() };
    let age = duration((pair.standing.health.evaluated_at_ms - progress.started_at_ms) as f64 / 1_000.0);
    html! {
        div class="operation" {
            p {
                "A " a href=(link(&operation.flow, Section::Failover)) { (operation.kind) } " is " (words(&operation.state)) ". "
                (name(&progress.requested_by)) " asked for it " (age) " ago. Afterwards, clients work at " (name(&pair.address(&operation.to))) "."
            }
            @if operation.state == "running" {
                progress value=(progress.steps_done) max=(progress.steps) aria-label={ "Progress of the " (operation.kind) } {}
                p class="note" {
                    (count(progress.steps_done)) " of " (count(progress.steps)) " steps are done."
                    @if let Some(step) = progress.step {
                        " Now: " (words(step)) @if !operation.waits_for.is_empty() { " (" (prose(&operation.waits_for)) ")" } "."
                    }
                }
            }
        }
    }
}
