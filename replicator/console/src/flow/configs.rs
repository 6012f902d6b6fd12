//! Topic configs that differ between source and target, and why.

use maud::{Html, html};

use crate::format::{name, time};
use crate::link::topic as topic_link;
use crate::list::{Listed, Query, Row};
use crate::state::{badge_with_reason, tone};
use crate::table::{Column, table};
use crate::view::{Config, FlowDetails};

const COLUMNS: [Column; 5] = [
    Column::text("Topic"),
    Column::text("Config"),
    Column::short("Source"),
    Column::short("Target"),
    Column::text("State"),
];

impl Row for Config<'_> {
    fn name(&self) -> &str {
        self.topic
    }

    fn state(&self) -> &str {
        self.state
    }
}

pub(super) fn content(details: &FlowDetails<'_>, path: &str, query: &Query) -> Html {
    let mut configs = details.configs.clone();
    configs.sort_by_key(|one| (tone(one.state), one.topic, one.key));
    let listed = Listed::new(&configs, query);
    let rows = listed.rows.iter().map(|one| {
        [
            html! { a href=(topic_link(details.flow.id, one.topic)) { (name(one.topic)) } },
            html! { code { (name(one.key)) } },
            name(one.source_value.unwrap_or("none")),
            name(one.target_value.unwrap_or("none")),
            badge_with_reason(one.state, one.reason),
        ]
    });
    html! {
        section aria-labelledby="configs" {
            h2 id="configs" { "Topic configs that differ" }
            (super::elsewhere(details))
            @match details.configs_compared_at_ms {
                None => p class="empty" { "The configs have not been compared yet." },
                Some(at_ms) => p class="note" {
                    "Compared at " (time(at_ms, details.now_ms)) "." @if configs.is_empty() { " No config differs." }
                },
            }
            @if !configs.is_empty() {
                (listed.filter(path, query, "Topics"))
                (table("Topic configs", COLUMNS, rows, None))
                (listed.pager(path, query))
            }
        }
    }
}
