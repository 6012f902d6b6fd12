//! One flow: a page for each section, all with the same head.

// Partitions, those that need attention first.
pub(crate) mod partitions;
// Partitions summed by topic.
pub(crate) mod topics;
// Groups, and why they are not synced.
mod groups;
// Source offsets that will never be copied.
mod losses;
// Topic configs that differ.
mod configs;
// ACLs of copied topics.
mod acls;
// Both sides compared.
mod verification;
// Whether it can fail over.
mod readiness;
// What the standby does not hold as the active cluster does.
mod differences;
// Operations and drills.
mod failover;
// The gateway's instances and their clients.
mod gateway;
// Keys and where their values are from.
mod settings;
// The most important of each section.
mod summary;

use maud::{Html, html};

use crate::events;
use crate::format::{count, name, time};
use crate::link::{Section, flow as link};
use crate::list::Query;
use crate::pair::{Extent, Pair, banner, card};
use crate::state::{badge, explanation};
use crate::view::{Flow, FlowDetails, Session};

pub(crate) fn content(details: &FlowDetails<'_>, section: Section, query: &Query, session: &Session) -> Html {
    let flow = &details.flow;
    let path = link(flow.id, section);
    let pair = Pair::of(&details.standing, flow);
    html! {
        div class="heading flow" {
            h1 { (title(flow)) }
            p class="verdict" role="status" { (badge(pair.as_ref().map_or("unknown", |pair| pair.verdict().into()))) }
            @if let Some(opposite) = &details.opposite {
                a class="opposite" href=(link(opposite, section)) { "Other direction" }
            }
        }
        (tabs(details, section))
        @match &pair {
            Some(pair) if matches!(section, Section::Summary | Section::Failover) => (card(pair, Extent::Page, &path, session)),
            _ => (banner(pair.as_ref(), &path, session)),
        }
        @if flow.is_held() && section != Section::Failover { (explanation(flow.state)) }
        @if flow.is_held() && matches!(section, Section::Partitions | Section::Configs | Section::Acls) {
            p class="warning" { "This list dates from when the flow last ran, and so do its errors." }
        }
        @match section {
            Section::Summary => (summary::content(details, &path, query, session)),
            Section::Topics => (topics::content(details, &path, query, session)),
            Section::Partitions => (partitions::content(details, &path, query)),
            Section::Groups => (groups::content(details, &path, query, session)),
            Section::Losses => (losses::content(details, &path, query)),
            Section::Configs => (configs::content(details, &path, query)),
            Section::Acls => (acls::content(details, &path, query)),
            Section::Verification => (verification::content(details, session)),
            Section::Readiness => (readiness::content(details)),
            Section::Differences => (differences::content(details, &path, query, session)),
            Section::Failover => (failover::content(details, pair.as_ref(), session)),
            Section::Events => {
                section aria-labelledby="events" {
                    h2 id="events" { "Events" }
                    (events::list(&details.events, usize::MAX, details.now_ms, false))
                }
            }
            Section::Settings => (settings::content(details, session)),
        }
    }
}

fn title(flow: &Flow<'_>) -> Html {
    html! { (name(flow.source)) " \u{2192} " (name(flow.target)) }
}

/// The way back from a page below a section.
pub(crate) fn breadcrumbs(flow: &Flow<'_>, section: Section) -> Html {
    html! {
        nav class="back" aria-label="Breadcrumbs" {
            a href=(link(flow.id, Section::Summary)) { (title(flow)) } " / " a href=(link(flow.id, section)) { (section.title()) }
        }
    }
}

/// The five tabs, and the sections of the current one. The summary has its own link to the events.
fn tabs(details: &FlowDetails<'_>, current: Section) -> Html {
    let (id, tab) = (details.flow.id, current.tab());
    html! {
        nav class="sections" aria-label="Flow" {
            @for section in Section::ALL.into_iter().filter(|section| section.tab() == *section) {
                a href=(link(id, section)) aria-current=[(section == tab).then_some("true")] { (section.title()) }
            }
        }
        @if matches!(tab, Section::Topics | Section::Failover) {
            nav class="chips" aria-label="Section" {
                @for section in Section::ALL.into_iter().filter(|section| section.tab() == tab) {
                    a href=(link(id, section)) aria-current=[(section == current).then_some("page")] {
                        @if section == Section::Failover { "Moves" } @else { (section.title()) }
                        @if section == Section::Losses && !details.losses.is_empty() { " " span class="count" { (count(details.losses.len())) } }
                    }
                }
            }
        }
    }
}

/// Says that the groups are not current, if the flow does not read them.
pub(crate) fn age_of_groups(details: &FlowDetails<'_>) -> Html {
    html! {
        @match details.groups_read_at_ms {
            _ if details.is_synced_elsewhere => (elsewhere(details)),
            None => p class="warning" { "The groups are not known, because the flow has not read them since this daemon started." },
            Some(at_ms) if details.are_groups_old => p class="warning" {
                "The flow reads no groups while it is not copying, so these offsets date from " (time(at_ms, details.now_ms)) "."
            },
            Some(_) => {}
        }
    }
}

/// Says that a list is not current, if another instance keeps it.
fn elsewhere(details: &FlowDetails<'_>) -> Html {
    html! {
        @if details.is_synced_elsewhere {
            p class="warning" { "Another instance syncs this, so the list is empty or stale. Open the console of that instance." }
        }
    }
}
