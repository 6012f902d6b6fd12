//! ACLs of copied topics, and whether the target has them.

use maud::{Html, html};

use crate::format::name;
use crate::list::{Listed, Query, Row};
use crate::state::{badge_with_reason, tone};
use crate::table::{Column, cell, table};
use crate::view::{Acl, FlowDetails};

const COLUMNS: [Column; 5] = [
    Column::text("Topic"),
    Column::text("Principal"),
    Column::short("Permission"),
    Column::short("Operation"),
    Column::text("State"),
];

impl Row for Acl<'_> {
    fn name(&self) -> &str {
        self.topic
    }

    fn state(&self) -> &str {
        &self.state
    }
}

pub(super) fn content(details: &FlowDetails<'_>, path: &str, query: &Query) -> Html {
    let mut acls = details.acls.clone();
    acls.sort_by_key(|one| (tone(&one.state), one.topic, one.principal));
    let listed = Listed::new(&acls, query);
    let rows = listed.rows.iter().map(|one| {
        [
            html! { (name(one.topic)) p class="note" { (one.pattern) } },
            html! { (name(one.principal)) p class="note" { "Host " (name(one.host)) } },
            cell(one.permission),
            cell(one.operation),
            badge_with_reason(&one.state, one.reason),
        ]
    });
    let (state, reason) = details.acl_sync;
    html! {
        section aria-labelledby="acls" {
            h2 id="acls" { "ACLs" }
            (super::elsewhere(details))
            div { (badge_with_reason(state, reason)) }
            @if !acls.is_empty() {
                (listed.filter(path, query, "Topics"))
                (table("ACLs", COLUMNS, rows, None))
                (listed.pager(path, query))
            } @else if state == "synced" {
                p class="empty" { "The source has no ACLs for the copied topics." }
            }
        }
    }
}
