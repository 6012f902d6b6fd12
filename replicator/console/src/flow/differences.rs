//! What the standby does not hold as the active cluster does.

use maud::{Html, html};

use crate::action::{self, buttons};
use crate::format::{name, plural, prose, time};
use crate::list::{Listed, Query, Row};
use crate::state::badge;
use crate::table::{Column, table};
use crate::view::{ClusterDifference, FlowDetails, Readiness, Session};

const COLUMNS: [Column; 4] =
    [Column::text("Difference"), Column::short("State"), Column::text("Found"), Column::short("Action")];

impl Row for ClusterDifference {
    fn name(&self) -> &str {
        &self.name
    }

    fn state(&self) -> &str {
        self.state
    }
}

pub(super) fn content(details: &FlowDetails<'_>, path: &str, query: &Query, session: &Session) -> Html {
    html! {
        section aria-labelledby="differences" {
            h2 id="differences" { "Differences" }
            @match &details.readiness {
                _ if details.flow.is_held() => p class="empty" { "The flow in the other direction compares the clusters now." },
                None => p class="empty" { "The clusters have not been compared yet." },
                Some(readiness) => (list(details, readiness, (path, query), session)),
            }
        }
    }
}

fn list(
    details: &FlowDetails<'_>,
    readiness: &Readiness,
    (path, query): (&str, &Query),
    session: &Session,
) -> Html {
    let (flow, listed) = (&details.flow, Listed::new(&readiness.differences, query));
    let rows = listed.rows.iter().map(|one| {
        let accept = one.is_acceptable.then(|| action::flow::accept_difference(flow.id, &one.name));
        [
            name(&one.name),
            badge(one.state),
            html! { (prose(&one.found)) @if !one.fix.is_empty() { p class="note" { "Fix: " (prose(&one.fix)) } } },
            buttons(accept.as_slice(), session),
        ]
    });
    html! {
        p class="note" {
            "What " (name(flow.target)) " does not hold as " (name(flow.source)) " does, as of "
            (time(readiness.evaluated_at_ms, details.now_ms)) "."
        }
        @if readiness.differences.is_empty() {
            p class="empty" { "Strait has found no difference." }
        } @else {
            (listed.filter(path, query, "Differences"))
            (table("Differences", COLUMNS, rows, None))
            (listed.pager(path, query))
        }
        @if readiness.unlisted_differences > 0 {
            p class="note" { "The list has no room for " (plural(readiness.unlisted_differences, "more difference")) "." }
        }
    }
}
