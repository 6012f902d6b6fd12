//! Topics of a flow: partitions summed, and topics that are not copied.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use maud::{Html, html};

use crate::action::{self, buttons};
use crate::format::{UNKNOWN, count, lag, name, per_second, records};
use crate::link::topic as topic_link;
use crate::list::{Listed, Query, Row, SortValue};
use crate::state::{badge_with_reason, tone};
use crate::table::{Column, cell, table};
use crate::view::{FlowDetails, Partition, Session};

const COLUMNS: [Column; 6] = [
    Column::text("Topic").sorted_by("name"),
    Column::text("State").sorted_by("state"),
    Column::number("Lag").sorted_by("lag"),
    Column::number("Lag in records").sorted_by("records"),
    Column::number("Rate").sorted_by("rate"),
    Column::number("Partitions").sorted_by("partitions"),
];

/// One topic of the source.
pub(crate) struct Topic<'a> {
    pub(crate) name: &'a str,
    pub(crate) remote_topic: &'a str,
    /// Of its partitions the most urgent, or why it is not copied.
    pub(crate) state: &'a str,
    pub(crate) reason: &'a str,
    pub(crate) partition_count: usize,
    pub(crate) lag_records: Option<i64>,
    pub(crate) lag_seconds: Option<f64>,
    pub(crate) records_per_second: Option<f64>,
}

impl Row for Topic<'_> {
    fn name(&self) -> &str {
        self.name
    }

    fn state(&self) -> &str {
        self.state
    }

    fn sort_value(&self, key: &str) -> Option<SortValue<'_>> {
        match key {
            "lag" => self.lag_seconds.map(SortValue::Number),
            "records" => Some(SortValue::Number(self.lag_records? as f64)),
            "rate" => self.records_per_second.map(SortValue::Number),
            "partitions" => Some(SortValue::Number(self.partition_count as f64)),
            _ => None,
        }
    }
}

/// All topics, those that need attention first.
pub(crate) fn of<'a>(details: &FlowDetails<'a>) -> Vec<Topic<'a>> {
    let mut by_name: BTreeMap<&str, Vec<&Partition<'a>>> = BTreeMap::new();
    for partitions in details.partitions.chunk_by(|one, next| one.topic == next.topic) {
        by_name.entry(partitions[0].topic).or_default().extend(partitions);
    }
    let rates: BTreeMap<&str, f64> =
        details.topic_rates.iter().map(|rate| (rate.topic.as_str(), rate.records_per_second)).collect();
    let copied = by_name.into_values().filter_map(|partitions| {
        let worst = partitions.iter().min_by_key(|one| tone(one.state))?;
        Some(Topic {
            name: worst.topic,
            remote_topic: worst.remote_topic,
            state: worst.state,
            reason: worst.detail,
            partition_count: partitions.len(),
            lag_records: total(&partitions),
            lag_seconds: partitions.iter().filter_map(|one| one.lag_seconds).max_by(f64::total_cmp),
            records_per_second: rates.get(worst.topic).copied(),
        })
    });
    let not_copied = details.not_copied.iter().map(|topic| Topic {
        name: topic.topic,
        remote_topic: topic.remote_topic,
        state: topic.state,
        reason: topic.reason,
        partition_count: 0,
        lag_records: None,
        lag_seconds: None,
        records_per_second: None,
    });
    let mut topics: Vec<Topic<'a>> = copied.chain(not_copied).collect();
    topics.sort_by_key(|topic| (tone(topic.state), Reverse(topic.lag_records), topic.name));
    topics
}

/// Unknown where one partition's lag is, unless others lag.
fn total(partitions: &[&Partition<'_>]) -> Option<i64> {
    let sum = partitions.iter().filter_map(|one| one.lag_records).fold(0_i64, i64::saturating_add);
    let is_known = partitions.iter().all(|one| one.lag_records.is_some());
    (is_known || sum > 0).then_some(sum)
}

pub(crate) fn rate(topic: &Topic<'_>) -> String {
    topic.records_per_second.map_or_else(|| UNKNOWN.to_owned(), per_second)
}

pub(super) fn content(details: &FlowDetails<'_>, path: &str, query: &Query, session: &Session) -> Html {
    let flow = &details.flow;
    let can_select = !flow.is_held() && (session.may_call)("POST", "/v1/flows/{flow}/topics/{topic}/pause");
    let topics = of(details);
    let listed = Listed::new(&topics, query);
    html! {
        section aria-labelledby="topics" {
            div class="heading" {
                h2 id="topics" { "Topics" }
                @if !flow.is_held() { (buttons(&[action::topic::add(flow.id)], session)) }
            }
            (listed.filter(path, query, "Topics"))
            @if can_select {
                div id="selection" class="selection scripted" role="group" aria-label="Selected topics" {
                    label class="choice" { input type="checkbox" id="select-all"; "Select all on this page" }
                    span id="selected" class="note" role="status" data-drawn {}
                    (buttons(&action::topic::of_selection(flow.id), session))
                }
            }
            @if listed.rows.is_empty() { p class="empty" { "No topics." } } @else {
                (table("Topics", COLUMNS, listed.rows.iter().map(|topic| row(topic, flow.id, can_select)), Some((path, query))))
            }
            (listed.pager(path, query))
        }
    }
}

fn row(topic: &Topic<'_>, flow: &str, can_select: bool) -> [Html; 6] {
    let if_copied = |text: String| if topic.partition_count > 0 { cell(text) } else { Html::default() };
    [
        html! {
            div class="choice" {
                @if can_select { input type="checkbox" class="scripted" data-select=(topic.name) aria-label={ "Select " (topic.name) }; }
                div {
                    a href=(topic_link(flow, topic.name)) { (name(topic.name)) }
                    @if topic.remote_topic != topic.name { p class="note" { (name(topic.remote_topic)) } }
                }
            }
        },
        badge_with_reason(topic.state, topic.reason),
        if_copied(lag(topic.lag_seconds)),
        if_copied(records(topic.lag_records)),
        if_copied(rate(topic)),
        if_copied(count(topic.partition_count)),
    ]
}
