//! One topic of a flow: its partitions, and what can be done with it.

use maud::{Html, html};

use crate::action::{self, toolbar};
use crate::chart::{LAG_RECORDS, RATE, charts};
use crate::flow::{breadcrumbs, partitions, topics};
use crate::format::{lag, name, prose, records};
use crate::link::{Section, topic as link};
use crate::list::{Listed, Query};
use crate::pair::{Pair, banner};
use crate::state::{badge, explanation};
use crate::view::{FlowDetails, Partition, Session};

pub(crate) fn content(
    details: &FlowDetails<'_>,
    wanted: &str,
    query: &Query,
    session: &Session,
) -> Option<Html> {
    let flow = &details.flow;
    let topics = topics::of(details);
    let topic = topics.iter().find(|topic| topic.name == wanted)?;
    let mut partitions: Vec<Partition<'_>> =
        details.partitions.iter().filter(|one| one.topic == wanted).cloned().collect();
    partitions::sort(&mut partitions);
    let path = link(flow.id, wanted);
    let listed = Listed::new(&partitions, query);
    let actions = match topic.state {
        _ if flow.is_held() => Vec::new(),
        "orphaned" => vec![action::topic::restore(flow.id, wanted), action::topic::prune(flow.id, wanted)],
        _ if partitions.is_empty() => Vec::new(),
        _ => action::topic::all(flow.id, wanted, &partitions),
    };
    Some(html! {
        (breadcrumbs(flow, Section::Topics))
        div class="heading" {
            div {
                h1 { (name(wanted)) }
                p class="summary" { (badge(topic.state)) " " span { "Remote topic: " (name(topic.remote_topic)) } }
            }
            (toolbar("Topic actions", &actions, session))
        }
        (banner(Pair::of(&details.standing, flow).as_ref(), &path, session))
        @if partitions.is_empty() {
            p class="error" { (prose(topic.reason)) }
        } @else {
            (explanation(topic.state))
            dl class="numbers card" {
                div { dt { "Lag" } dd { (lag(topic.lag_seconds)) } }
                div { dt { "Lag in records" } dd { (records(topic.lag_records)) } }
                div { dt { "Rate" } dd { (topics::rate(topic)) } }
                div { dt { "Partitions" } dd { (partitions.len()) } }
            }
            section aria-labelledby="partitions" {
                h2 id="partitions" { "Partitions" }
                (partitions::list(&listed.rows, None, Some((&path, query))))
                (listed.pager(&path, query))
            }
            @if !details.topic_history.is_empty() {
                (charts(&[LAG_RECORDS, RATE], &details.topic_history, details.now_ms, (&path, query)))
            }
        }
    })
}
