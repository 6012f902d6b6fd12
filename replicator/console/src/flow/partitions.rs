//! Partitions of a flow, those that need attention first.

use std::cmp::Reverse;

use maud::{Html, html};

use crate::format::{lag, name, records};
use crate::link::topic as topic_link;
use crate::list::{Listed, Query, Row, SortValue};
use crate::state::{badge_with_reason, tone};
use crate::table::{Column, cell, table};
use crate::view::{FlowDetails, Partition};

const COLUMNS: [Column; 6] = [
    Column::text("Partition").sorted_by("name"),
    Column::text("State").sorted_by("state"),
    Column::number("Lag").sorted_by("lag"),
    Column::number("Lag in records").sorted_by("records"),
    Column::number("Position"),
    Column::number("Source end"),
];

impl Row for Partition<'_> {
    fn name(&self) -> &str {
        self.topic
    }

    fn state(&self) -> &str {
        self.state
    }

    fn sort_value(&self, key: &str) -> Option<SortValue<'_>> {
        match key {
            "lag" => self.lag_seconds.map(SortValue::Number),
            "records" => Some(SortValue::Number(self.lag_records? as f64)),
            _ => None,
        }
    }
}

/// By state, then by lag.
pub(crate) fn sort(partitions: &mut [Partition<'_>]) {
    partitions.sort_by_cached_key(|one| {
        (tone(one.state), Reverse(one.lag_records), one.topic, one.partition, one.state.len())
    });
}

pub(super) fn content(details: &FlowDetails<'_>, path: &str, query: &Query) -> Html {
    let mut partitions = details.partitions.clone();
    sort(&mut partitions);
    let listed = Listed::new(&partitions, query);
    html! {
        section aria-labelledby="partitions" {
            h2 id="partitions" { "Partitions" }
            (listed.filter(path, query, "Topics"))
            @if listed.rows.is_empty() { p class="empty" { "No partitions." } } @else { (list(&listed.rows, Some(details.flow.id), Some((path, query)))) }
            (listed.pager(path, query))
        }
    }
}

/// With `flow`, partitions are of several topics, which are linked.
pub(crate) fn list(partitions: &[&Partition<'_>], flow: Option<&str>, page: Option<(&str, &Query)>) -> Html {
    let rows = partitions.iter().map(|one| {
        [
            html! { @if let Some(flow) = flow { a href=(topic_link(flow, one.topic)) { (name(one.topic)) } " " } (one.partition) },
            badge_with_reason(one.state, one.detail),
            cell(lag(one.lag_seconds)),
            cell(records(one.lag_records)),
            cell(records(one.position)),
            cell(records(one.source_end)),
        ]
    });
    table("Partitions", COLUMNS, rows, page)
}
