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
// Whether it can fail over, and what that would cost.
mod readiness;
// Operations and drills.
mod failover;
// Keys and where their values are from.
mod settings;
// The most important of each section.
mod summary;

use maud::{Markup, html};

use crate::action::{self, toolbar};
use crate::events;
use crate::format::{count, name};
use crate::link::{Section, flow as link};
use crate::list::Query;
use crate::standing::{self, banners};
use crate::view::{Flow, FlowDetails, Session};

pub(crate) fn content(
    details: &FlowDetails<'_>,
    section: Section,
    query: &Query,
    session: &Session,
) -> Markup {
    let flow = &details.flow;
    let path = link(flow.id, section);
    let limit = details.settings.iter().flatten().find(|setting| setting.key == "rate_limit_bytes");
    let controls = action::flow::controls(flow, limit.map(|limit| limit.value.as_str()));
    html! {
        div class="heading" {
            div { h1 { (title(flow)) } p class="summary" role="status" { (standing::state(flow)) } }
            (toolbar("Flow actions", &controls, session))
        }
        (banners(flow, details.now_ms))
        (sections(details, section))
        @match section {
            Section::Summary => (summary::content(details, &path, query)),
            Section::Topics => (topics::content(details, &path, query)),
            Section::Partitions => (partitions::content(details, &path, query)),
            Section::Groups => (groups::content(details, &path, query, session)),
            Section::Losses => (losses::content(details, &path, query)),
            Section::Configs => (configs::content(details, &path, query)),
            Section::Acls => (acls::content(details, &path, query)),
            Section::Verification => (verification::content(details, session)),
            Section::Readiness => (readiness::content(details)),
            Section::Failover => (failover::content(details, session)),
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

fn title(flow: &Flow<'_>) -> Markup {
    html! { (name(flow.source)) " \u{2192} " (name(flow.target)) }
}

/// The way back from a page below a section.
pub(crate) fn breadcrumbs(flow: &Flow<'_>, section: Section) -> Markup {
    html! {
        nav class="back" aria-label="Breadcrumbs" {
            a href=(link(flow.id, Section::Summary)) { (title(flow)) } " / " a href=(link(flow.id, section)) { (section.title()) }
        }
    }
}

fn sections(details: &FlowDetails<'_>, current: Section) -> Markup {
    let rows = |section| match section {
        Section::Partitions => Some(details.partitions.len()),
        Section::Groups => Some(details.group_count),
        Section::Losses => Some(details.losses.len()),
        _ => None,
    };
    html! {
        nav class="sections" aria-label="Flow" {
            @for section in Section::ALL {
                a href=(link(details.flow.id, section)) aria-current=[(section == current).then_some("page")] {
                    (section.title())
                    @if let Some(rows) = rows(section).filter(|rows| *rows > 0) { " " span class="count" { (count(rows)) } }
                }
            }
        }
    }
}

/// Says that a list is not current, if another instance keeps it.
fn elsewhere(details: &FlowDetails<'_>) -> Markup {
    html! {
        @if details.is_synced_elsewhere {
            p class="warning" { "Another instance syncs this, so the list is empty or stale. Open the console of that instance." }
        }
    }
}
