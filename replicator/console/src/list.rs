//! Long lists in pages: what needs attention first, filtered by name and state, and sorted by a column.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use maud::{Html, html};

use crate::format::count;
use crate::link::encoded;
use crate::state::{Tone, tone, words};

/// Rows on a page.
const PAGE_ROWS: usize = 50;

/// What the address of a page asks for: the rows of its list, and the range of its charts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// The first page is 1; 0 counts as that too.
    pub page: usize,
    /// A part of the name.
    pub find: String,
    pub state: String,
    /// The key of a column, with `-` before it for descending order.
    pub sort: String,
    pub minutes: Option<i64>,
}

impl Query {
    /// The key to sort by, and whether the order is descending.
    pub(crate) fn order(&self) -> Option<(&str, bool)> {
        let key = self.sort.trim_start_matches('-');
        (!key.is_empty()).then(|| (key, self.sort.starts_with('-')))
    }

    pub(crate) fn is_filter(&self) -> bool {
        !self.find.is_empty() || !self.state.is_empty()
    }

    pub(crate) fn address(&self, path: &str) -> String {
        let texts = [("find", &self.find), ("state", &self.state), ("sort", &self.sort)];
        let texts = texts.into_iter().filter(|(_, text)| !text.is_empty());
        let mut parts: Vec<String> = texts.map(|(name, text)| format!("{name}={}", encoded(text))).collect();
        parts.extend(self.minutes.map(|minutes| format!("minutes={minutes}")));
        if self.page > 1 {
            parts.push(format!("page={}", self.page));
        }
        if parts.is_empty() { path.to_owned() } else { format!("{path}?{}", parts.join("&")) }
    }
}

/// What a row is sorted by.
#[derive(PartialEq, PartialOrd)]
pub(crate) enum SortValue<'a> {
    Number(f64),
    Text(&'a str),
    State(Tone, &'a str),
}

/// A row that can be looked for. All rows can be sorted by the keys `name` and `state`.
pub(crate) trait Row {
    fn name(&self) -> &str;
    fn state(&self) -> &str;

    /// The value for another key; None if it is not known.
    fn sort_value(&self, _key: &str) -> Option<SortValue<'_>> {
        None
    }
}

fn sort_value<'r>(row: &'r impl Row, key: &str) -> Option<SortValue<'r>> {
    match key {
        "name" => Some(SortValue::Text(row.name())),
        "state" => Some(SortValue::State(tone(row.state()), row.state())),
        _ => {
            row.sort_value(key).filter(|value| !matches!(value, SortValue::Number(number) if number.is_nan()))
        }
    }
}

/// What is not known comes last in both directions: it is neither the least nor the most.
fn compare<T: Row>(one: &T, other: &T, (key, is_descending): (&str, bool)) -> Ordering {
    match (sort_value(one, key), sort_value(other, key)) {
        (Some(one), Some(other)) => {
            let order = one.partial_cmp(&other).unwrap_or(Ordering::Equal);
            if is_descending { order.reverse() } else { order }
        }
        (one, other) => one.is_none().cmp(&other.is_none()),
    }
}

/// One page of a list.
pub(crate) struct Listed<'r, T> {
    pub(crate) rows: Vec<&'r T>,
    /// Rows by state, before they are filtered by it.
    states: BTreeMap<&'r str, usize>,
    matching: usize,
    page: usize,
    pages: usize,
}

impl<'r, T: Row> Listed<'r, T> {
    /// `rows` are in the order in which they are shown unless the query asks for another.
    pub(crate) fn new(rows: &'r [T], query: &Query) -> Self {
        let find = query.find.to_lowercase();
        let mut states: BTreeMap<&str, usize> = BTreeMap::new();
        let mut found: Vec<&T> =
            rows.iter().filter(|row| find.is_empty() || row.name().to_lowercase().contains(&find)).collect();
        for row in &found {
            *states.entry(row.state()).or_default() += 1;
        }
        found.retain(|row| query.state.is_empty() || row.state() == query.state);
        if let Some(order) = query.order() {
            found.sort_by(|one, other| compare(*one, *other, order));
        }
        let (matching, pages) = (found.len(), found.len().div_ceil(PAGE_ROWS).max(1));
        let page = query.page.clamp(1, pages);
        let rows = found.into_iter().skip((page - 1) * PAGE_ROWS).take(PAGE_ROWS).collect();
        Self { rows, states, matching, page, pages }
    }

    /// A field for names, and a link for each state.
    pub(crate) fn filter(&self, path: &str, query: &Query, noun: &str) -> Html {
        let mut states: Vec<(&str, usize)> =
            self.states.iter().map(|(state, rows)| (*state, *rows)).collect();
        states.sort_by_key(|(state, _)| tone(state));
        let all: usize = states.iter().map(|(_, rows)| rows).sum();
        let of_state =
            |state: &str| Query { page: 1, state: state.to_owned(), ..query.clone() }.address(path);
        let chip = |state: &str, label: String, rows| {
            let is_current = query.state == state;
            html! { a href=(of_state(state)) data-in-place aria-current=[is_current.then_some("true")] { (label) " " span class="count" { (count(rows)) } } }
        };
        html! {
            div class="filters" id="filters" {
                form class="filter" action=(path) role="search" {
                    input type="search" id="find" name="find" value=(query.find) autocomplete="off" spellcheck="false"
                        aria-label={ (noun) " whose name contains" } placeholder={ "Filter " (noun.to_lowercase()) " by name" };
                    @if !query.state.is_empty() { input type="hidden" name="state" value=(query.state); }
                    @if !query.sort.is_empty() { input type="hidden" name="sort" value=(query.sort); }
                    button class="unscripted" { "Find" }
                }
                @if states.len() > 1 || !query.state.is_empty() {
                    p class="chips" {
                        (chip("", "all".to_owned(), all))
                        @for (state, rows) in &states { " " (chip(state, words(state), *rows)) }
                    }
                }
            }
        }
    }

    /// Where this page is among the others.
    pub(crate) fn pager(&self, path: &str, query: &Query) -> Html {
        let to = |page: usize| Query { page, ..query.clone() }.address(path);
        let first = (self.page - 1) * PAGE_ROWS + 1;
        html! {
            @if self.pages > 1 {
                nav class="pager" aria-label="Pages" {
                    @if self.page > 1 { a href=(to(self.page - 1)) data-in-place rel="prev" { "Previous" } }
                    span { (count(first)) " to " (count(first + self.rows.len() - 1)) " of " (count(self.matching)) }
                    @if self.page < self.pages { a href=(to(self.page + 1)) data-in-place rel="next" { "Next" } }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Named(String, &'static str);

    impl Row for Named {
        fn name(&self) -> &str {
            &self.0
        }

        fn state(&self) -> &str {
            self.1
        }

        fn sort_value(&self, _key: &str) -> Option<SortValue<'_>> {
            self.0.parse().ok().map(SortValue::Number)
        }
    }

    fn rows() -> Vec<Named> {
        (0..120)
            .map(|index| Named(format!("Topic-{index}"), if index % 60 == 0 { "refused" } else { "running" }))
            .collect()
    }

    #[test]
    fn every_row_is_on_one_page() {
        let rows = rows();
        let page = |page| {
            let listed = Listed::new(&rows, &Query { page, ..Query::default() });
            (listed.rows.len(), listed.rows.first().map(|row| row.0.clone()))
        };
        let topic = |index: usize| Some(format!("Topic-{index}"));
        let table =
            [(0, (50, topic(0))), (1, (50, topic(0))), (3, (20, topic(100))), (usize::MAX, (20, topic(100)))];
        for (number, expected) in table {
            assert_eq!(page(number), expected, "page {number}");
        }
    }

    #[test]
    fn unknown_values_are_sorted_last_in_both_directions() {
        let rows = [("9", "running"), ("unknown", "paused"), ("10", "refused")];
        let rows = rows.map(|(name, state)| Named(name.to_owned(), state));
        for (sort, expected) in [
            ("", ["9", "unknown", "10"]),
            ("lag", ["9", "10", "unknown"]),
            ("-lag", ["10", "9", "unknown"]),
            ("state", ["10", "unknown", "9"]),
            ("-name", ["unknown", "9", "10"]),
        ] {
            let listed = Listed::new(&rows, &Query { sort: sort.to_owned(), ..Query::default() });
            assert_eq!(listed.rows.iter().map(|row| row.name()).collect::<Vec<_>>(), expected, "{sort}");
        }
    }

    #[test]
    fn rows_are_found_by_name_and_state() {
        let rows = rows();
        let found = |find: &str, state: &str| {
            let query = Query { page: 1, find: find.to_owned(), state: state.to_owned(), ..Query::default() };
            Listed::new(&rows, &query).matching
        };
        assert_eq!(
            (found("topic-11", ""), found("", "refused"), found("-60", "refused"), found("x", "")),
            (11, 2, 1, 0)
        );
        let query = Query { page: 2, find: "\"><b>&state=".to_owned(), ..Query::default() };
        assert_eq!(query.address("/t"), "/t?find=%22%3E%3Cb%3E%26state%3D&page=2");
        let filter = Listed::new(&rows, &query).filter("/t", &query, "Topics").into_string();
        assert!(filter.contains("value=\"&quot;&gt;&lt;b&gt;&amp;state=\""), "{filter}");
    }
}
