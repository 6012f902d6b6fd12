//! One topic of a flow: its partitions, and what can be done with it.

use maud::{Markup, html};

use crate::action;
use crate::chart::{LAG_RECORDS, RATE};
use crate::flow::{partitions, topics};
use crate::format::{lag, records};
use crate::link::{Section, flow as flow_link, topic as link};
use crate::list::{Listed, Query};
use crate::state::{badge, explanation};
use crate::view::{FlowDetails, Partition};

pub(crate) fn content(details: &FlowDetails<'_>, name: &str, query: &Query) -> Option<Markup> {
    let flow = &details.flow;
    let topics = topics::of(details);
    let topic = topics.iter().find(|topic| topic.name == name)?;
    let mut partitions: Vec<Partition<'_>> =
        details.partitions.iter().filter(|one| one.topic == name).cloned().collect();
    partitions::sort(&mut partitions);
    let refused = partitions.iter().find(|one| one.state == "refused").map(|one| one.partition);
    let path = link(flow.id, name);
    let listed = Listed::new(&partitions, query);
    Some(html! {
        nav class="back" aria-label="Breadcrumbs" {
            a href=(flow_link(flow.id, Section::Summary)) { (flow.source) " \u{2192} " (flow.target) }
            " / "
            a href=(flow_link(flow.id, Section::Topics)) { "Topics" }
        }
        h1 { (name) }
        p class="summary" { (badge(topic.state)) " " span { "Remote topic: " (topic.remote_topic) } }
        @if topic.reason.is_empty() { (explanation(topic.state)) } @else { p class="error" { (topic.reason) } }
        @if !partitions.is_empty() {
            dl class="numbers card" {
                div { dt { "Lag" } dd { (lag(topic.lag_seconds)) } }
                div { dt { "Lag in records" } dd { (records(topic.lag_records)) } }
                div { dt { "Rate" } dd { (topics::rate(topic)) } }
                div { dt { "Partitions" } dd { (partitions.len()) } }
            }
            @if !details.topic_history.is_empty() {
                div class="charts card" {
                    (LAG_RECORDS.draw(&details.topic_history, details.now_ms))
                    (RATE.draw(&details.topic_history, details.now_ms))
                }
            }
            (action::actions(&action::of_topic(flow.id, name, refused)))
            section aria-labelledby="partitions" {
                h2 id="partitions" { "Partitions" }
                (partitions::table(&listed.rows, None))
                (listed.pager(&path, query))
            }
        }
    })
}
