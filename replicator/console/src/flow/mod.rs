//! One flow: a page for each section, all with the same head.

// Partitions, those that need attention first.
pub(crate) mod partitions;
// Partitions summed by topic.
pub(crate) mod topics;
// Groups, and why they are not synced.
mod groups;
// Source offsets that will never be copied.
mod losses;
// Whether it can fail over, and what that would cost.
mod readiness;
// Operations and drills.
mod failover;
// Keys and where their values are from.
mod settings;
// The most important of each section.
mod summary;

use maud::{Markup, html};

use crate::events;
use crate::format::count;
use crate::link::{Section, flow as link};
use crate::list::Query;
use crate::standing::banners;
use crate::state::{badge, explanation};
use crate::view::{Event, FlowDetails};

pub(crate) fn content(details: &FlowDetails<'_>, section: Section, query: &Query) -> Markup {
    let flow = &details.flow;
    let path = link(flow.id, section);
    html! {
        nav class="back" aria-label="Breadcrumbs" { a href="/" { "Flows" } }
        h1 { (flow.source) " \u{2192} " (flow.target) }
        p class="summary" role="status" { (badge(flow.state)) }
        (banners(flow, details.now_ms))
        (sections(details, section))
        @match section {
            Section::Summary => { (explanation(flow.state)) (summary::content(details)) }
            Section::Topics => (topics::content(details, &path, query)),
            Section::Partitions => (partitions::content(details, &path, query)),
            Section::Groups => (groups::content(details, &path, query)),
            Section::Losses => (losses::content(details, &path, query)),
            Section::Readiness => (readiness::content(details)),
            Section::Failover => (failover::content(details)),
            Section::Events => {
                section aria-labelledby="events" {
                    h2 id="events" { "Events" }
                    (events::table(&details.events.iter().rev().collect::<Vec<&Event>>(), details.now_ms, false))
                }
            }
            Section::Settings => (settings::content(details)),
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
                    @if let Some(rows) = rows(section) { " " span class="count" { (count(rows)) } }
                }
            }
        }
    }
}

/// A link to all rows of a section, where a page shows only some.
fn all(details: &FlowDetails<'_>, section: Section, shown: usize, rows: usize) -> Markup {
    let noun = section.title().to_lowercase();
    html! { @if rows > shown { p { a href=(link(details.flow.id, section)) { "All " (count(rows)) " " (noun) } } } }
}
