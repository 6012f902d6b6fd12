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
// Tables that can be sorted, and that fit a phone.
mod table;
// The model of health, by pair of clusters.
mod pair;
// The data of charts.
mod chart;
// Clusters and flows as a picture.
mod map;
// What an operator can change.
mod action;
// What happened, in sentences.
mod events;
// All pairs.
mod overview;
// All clusters.
mod clusters;
// The workers that share flows.
mod workers;
// One flow.
mod flow;
// One topic of a flow.
mod topic;
// One consumer group of a flow.
mod group;
// The form that creates or edits a flow.
mod form;
// What is around each page.
mod document;
// The history of a period, as a file for an auditor.
pub mod export;
// Scripts, styles and the icon.
mod files;

#[cfg(test)]
mod tests;

use maud::Html;

pub use document::{document, fragment};
pub use files::{FILES, File};
pub use link::{Page, Section};
pub use list::Query;
use view::{FlowDetails, FlowForm, Group, Overview, Session, Worker};

/// What pages may load and do: only what this server has.
pub const CONTENT_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
                                  connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// The content of the page of all flows.
pub fn overview(overview: &Overview<'_>, query: &Query, session: &Session) -> String {
    overview::content(overview, query, session).into_string()
}

/// The content of the page of all clusters.
pub fn clusters(overview: &Overview<'_>) -> String {
    clusters::content(overview).into_string()
}

/// The content of the page of workers. The errors say why some may be missing.
pub fn workers(overview: &Overview<'_>, workers: &[Worker], errors: &[String], session: &Session) -> String {
    workers::content(overview, workers, errors, session).into_string()
}

/// The content of a page of one flow.
pub fn flow(details: &FlowDetails<'_>, section: Section, query: &Query, session: &Session) -> String {
    flow::content(details, section, query, session).into_string()
}

/// The content of a topic's page. None where the flow has no such topic.
pub fn topic(details: &FlowDetails<'_>, topic: &str, query: &Query, session: &Session) -> Option<String> {
    topic::content(details, topic, query, session).map(Html::into_string)
}

/// The content of a consumer group's page.
pub fn group(details: &FlowDetails<'_>, group: &Group, query: &Query, session: &Session) -> String {
    group::content(details, group, query, session).into_string()
}

/// The content of the page that creates or edits a flow.
pub fn form(form: &FlowForm, session: &Session) -> String {
    form::content(form, session).into_string()
}

/// The content of a page about something that does not exist.
pub fn not_found(what: &str) -> String {
    document::not_found(what).into_string()
}
