//! All pairs of clusters: a row for each, the map, and what happened last.

use std::cmp::Reverse;

use maud::{Html, html};
use strait_health::Verdict;

use crate::events;
use crate::format::count;
use crate::link::{Page, to};
use crate::list::{Listed, Query, Row, SortValue};
use crate::map::map;
use crate::pair::{Extent, Pair, card};
use crate::view::{Overview, Session};

/// Events that are shown; those of a flow are on its page.
const EVENTS: usize = 8;
/// With fewer pairs, all are seen at a glance and nobody needs a filter.
const PAIRS_FOR_FILTER: usize = 6;
/// Values of `sort`, with their names.
const ORDERS: [(&str, &str); 3] = [("", "Worst first"), ("name", "By name"), ("-loss", "By loss")];

impl Row for Pair<'_> {
    fn name(&self) -> &str {
        self.id
    }

    fn state(&self) -> &str {
        self.verdict().into()
    }

    fn sort_value(&self, key: &str) -> Option<SortValue<'_>> {
        let records: Option<f64> =
            self.sets.iter().map(|set| set.loss.records.map(|records| records as f64)).sum();
        records.filter(|_| key == "loss").map(SortValue::Number)
    }
}

pub(crate) fn content(overview: &Overview<'_>, query: &Query, session: &Session) -> Html {
    let mut pairs = Pair::all(&overview.standing);
    pairs.sort_by_key(|pair| (Reverse(pair.verdict()), pair.id));
    let (path, listed) = (to(&Page::Overview), Listed::new(&pairs, query));
    let picture = map(&overview.clusters, &pairs);
    html! {
        div class="heading" {
            div { h1 { "Flows" } p class="summary" role="status" { (summary(&pairs)) } }
            @if (session.may_call)("POST", "/v1/flows") { a class="button scripted" href=(to(&Page::NewFlow)) { "New flow" } }
        }
        @if pairs.len() >= PAIRS_FOR_FILTER || query.is_filter() {
            div class="heading" id="pair-filter" {
                (listed.filter(&path, query, "Flows"))
                nav class="chips" aria-label="Order" {
                    @for (sort, label) in ORDERS {
                        @let sorted = Query { sort: sort.to_owned(), page: 1, ..query.clone() };
                        a href=(sorted.address(&path)) data-in-place aria-current=[(query.sort == sort).then_some("true")] { (label) }
                    }
                }
            }
        }
        div id="pairs" {
            @for pair in &listed.rows { (card(pair, Extent::Row, &path, session)) }
            (listed.pager(&path, query))
        }
        div class="overview" {
            @if let Some(picture) = &picture { div class="picture card" { (picture) } }
            section aria-labelledby="events" {
                h2 id="events" { "Events" }
                (events::list(&overview.events, EVENTS, overview.now_ms, true))
            }
        }
    }
}

/// Leads from the other pages to this one while a pair has a problem.
pub(crate) fn reminder(overview: &Overview<'_>) -> Html {
    html! {
        @if !overview.standing.health.problems().is_empty() {
            p class="banner" { a href=(to(&Page::Overview)) { (summary(&Pair::all(&overview.standing))) } }
        }
    }
}

fn summary(pairs: &[Pair<'_>]) -> String {
    let urgent = pairs.iter().filter(|pair| !pair.problems().is_empty()).count();
    let protected = pairs.iter().filter(|pair| pair.verdict() == Verdict::Protected).count();
    let share = |part: usize| format!("{} of {} pairs", count(part), count(pairs.len()));
    match (pairs.len(), urgent, protected) {
        (0, ..) => "There is no flow yet, so nothing is protected".to_owned(),
        (1, 0, 1) => "The pair is protected".to_owned(),
        (1, 0, _) => "No problem is known".to_owned(),
        (1, ..) => "The pair needs attention".to_owned(),
        (_, 0, 1) => format!("{} is protected", share(1)),
        (_, 0, _) => format!("{} are protected", share(protected)),
        (_, 1, _) => format!("{} needs attention", share(1)),
        _ => format!("{} need attention", share(urgent)),
    }
}
