//! The console's pages: views of a daemon as HTML. No I/O and no clock: the daemon fills the views and serves what is returned.

// What pages are made of.
pub mod view;
// Numbers, durations and times as people read them.
mod format;
// What states mean.
mod state;
// Pages by their paths.
mod link;
// Long lists in pages.
mod list;
// Where clients work, and what a failover would cost.
mod standing;
// The last hour as a line.
mod chart;
// Clusters and flows as a picture.
mod map;
// What an operator can change.
mod action;
// What happened, as a table.
mod events;
// All flows.
mod overview;
// One flow.
mod flow;
// One topic of a flow.
mod topic;
// What is around each page.
mod document;

#[cfg(test)]
mod tests;

use maud::Markup;

pub use document::document;
pub use link::{Page, Section};
pub use list::Query;

/// A file that pages use.
#[derive(Clone, Copy, Debug)]
pub struct File {
    pub name: &'static str,
    pub content_type: &'static str,
    pub text: &'static str,
}

/// All that pages load.
pub const FILES: [File; 3] = [
    File {
        name: "console.js",
        content_type: "text/javascript; charset=utf-8",
        text: include_str!("files/console.js"),
    },
    File {
        name: "console.css",
        content_type: "text/css; charset=utf-8",
        text: include_str!("files/console.css"),
    },
    File { name: "icon.svg", content_type: "image/svg+xml", text: include_str!("files/icon.svg") },
];

/// What pages may load and do: only what this server has.
pub const CONTENT_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
                                  connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// The content of the page of all flows.
pub fn overview(overview: &view::Overview<'_>) -> String {
    overview::content(overview).into_string()
}

/// The content of a page of one flow.
pub fn flow(details: &view::FlowDetails<'_>, section: Section, query: &Query) -> String {
    flow::content(details, section, query).into_string()
}

/// The content of a topic's page. None where the flow has no such topic.
pub fn topic(details: &view::FlowDetails<'_>, topic: &str, query: &Query) -> Option<String> {
    topic::content(details, topic, query).map(Markup::into_string)
}

/// The content of a page about something that there is not.
pub fn not_found(what: &str) -> String {
    document::not_found(what).into_string()
}
