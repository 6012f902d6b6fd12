//! Consumer groups of a flow, and why their offsets are not synced.

use maud::{Html, html};

use crate::action::{self, toolbar};
use crate::format::{count, name, prose, records};
use crate::link::group as group_link;
use crate::list::{Listed, Query, Row, SortValue};
use crate::state::{badge_with_reason, tone};
use crate::table::{Column, cell, table};
use crate::view::{FlowDetails, Group, Session};

const COLUMNS: [Column; 4] = [
    Column::text("Group").sorted_by("name"),
    Column::text("State").sorted_by("state"),
    Column::number("Lag at the source").sorted_by("lag"),
    Column::number("Partitions"),
];

impl Row for Group {
    fn name(&self) -> &str {
        &self.id
    }

    fn state(&self) -> &str {
        self.state
    }

    fn sort_value(&self, key: &str) -> Option<SortValue<'_>> {
        self.lag_records.filter(|_| key == "lag").map(|records| SortValue::Number(records as f64))
    }
}

pub(super) fn content(details: &FlowDetails<'_>, path: &str, query: &Query, session: &Session) -> Html {
    let mut groups = details.groups.clone();
    groups.sort_by(|one, other| tone(one.state).cmp(&tone(other.state)).then_with(|| one.id.cmp(&other.id)));
    let listed = Listed::new(&groups, query);
    let rows = listed.rows.iter().map(|group| {
        [
            html! { a href=(group_link(details.flow.id, &group.id)) { (name(&group.id)) } },
            badge_with_reason(group.state, &group.reason),
            cell(records(group.lag_records)),
            cell(count(group.partition_count)),
        ]
    });
    let sync = (!details.are_groups_old).then(|| action::flow::sync_groups(details.flow.id));
    html! {
        section aria-labelledby="groups" {
            div class="heading" {
                h2 id="groups" { "Groups" }
                (toolbar("Group actions", sync.as_slice(), session))
            }
            (super::age_of_groups(details))
            @if let Some(error) = details.groups_error { p class="error" { (prose(error)) } }
            @if !groups.is_empty() {
                (listed.filter(path, query, "Groups"))
                (table("Consumer groups", COLUMNS, rows, Some((path, query))))
                (listed.pager(path, query))
            } @else if details.groups_error.is_none() && !details.is_synced_elsewhere && details.groups_read_at_ms.is_some() {
                p class="empty" { "No groups have committed offsets of copied topics." }
            }
        }
    }
}
