//! One consumer group of a flow: its offsets at both sides.

use maud::{Html, html};

use crate::action::{self, toolbar};
use crate::flow::{age_of_groups, breadcrumbs};
use crate::format::{grouped, name, prose, records};
use crate::link::{Section, group as link, topic as topic_link};
use crate::list::{Listed, Query, Row};
use crate::pair::{Pair, banner};
use crate::state::{badge, words};
use crate::table::{Column, cell, table};
use crate::view::{FlowDetails, Group, GroupOffset, Session};

impl Row for GroupOffset {
    fn name(&self) -> &str {
        &self.topic
    }

    fn state(&self) -> &str {
        self.translation
    }
}

pub(crate) fn content(details: &FlowDetails<'_>, group: &Group, query: &Query, session: &Session) -> Html {
    let flow = &details.flow;
    let (path, listed) = (link(flow.id, &group.id), Listed::new(&group.offsets, query));
    let titles = [("Offset", flow.source), ("Lag", flow.source), ("Offset", flow.target)]
        .map(|(what, cluster)| format!("{what} at {cluster}"));
    let columns = [
        Column::text("Partition"),
        Column::number(&titles[0]),
        Column::number(&titles[1]),
        Column::number(&titles[2]),
        Column::number("Translated offset"),
        Column::short("Translation"),
        Column::short("Sync"),
    ];
    let sync = (!details.are_groups_old).then(|| action::flow::sync_group(flow.id, &group.id));
    let rows = listed.rows.iter().map(|one| {
        [
            html! { a href=(topic_link(flow.id, &one.topic)) { (name(&one.topic)) } " " (one.partition) },
            cell(grouped(one.source_offset)),
            cell(records(one.lag_records)),
            cell(records(one.target_offset)),
            cell(one.translated_offset.map_or_else(|| "none".to_owned(), grouped)),
            badge(one.translation),
            cell(words(one.sync.unwrap_or("not_synced"))),
        ]
    });
    html! {
        (breadcrumbs(flow, Section::Groups))
        div class="heading" {
            div { h1 { (name(&group.id)) } p class="summary" { (badge(group.state)) span { (prose(&group.reason)) } } }
            (toolbar("Group actions", sync.as_slice(), session))
        }
        (banner(Pair::of(&details.standing, flow).as_ref(), &path, session))
        section aria-labelledby="offsets" {
            h2 id="offsets" { "Offsets" }
            (age_of_groups(details))
            (listed.filter(&path, query, "Topics"))
            @if listed.rows.is_empty() { p class="empty" { "No offsets are translated." } } @else { (table("Offsets", columns, rows, None)) }
            (listed.pager(&path, query))
        }
    }
}
