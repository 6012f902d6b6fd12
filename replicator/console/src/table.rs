//! Tables. On a narrow screen the style sheet turns each row into a card, which repeats the titles of the columns.

use maud::{Html, html};

use crate::list::Query;

/// A column; the first one names the row.
#[derive(Clone, Copy)]
pub(crate) struct Column<'a> {
    title: &'a str,
    class: &'static str,
    sort_key: Option<&'static str>,
}

impl<'a> Column<'a> {
    /// Sentences or names, which take the whole width of a card.
    pub(crate) const fn text(title: &'a str) -> Self {
        Self { title, class: "text", sort_key: None }
    }

    /// A word or two.
    pub(crate) const fn short(title: &'a str) -> Self {
        Self { class: "short", ..Self::text(title) }
    }

    pub(crate) const fn number(title: &'a str) -> Self {
        Self { class: "number", ..Self::text(title) }
    }

    /// With the key that the rows know in `Row::sort_value`.
    pub(crate) const fn sorted_by(self, key: &'static str) -> Self {
        Self { sort_key: Some(key), ..self }
    }

    fn head(&self, list: Option<(&str, &Query)>) -> Html {
        let Some((key, (path, query))) = self.sort_key.zip(list) else {
            return html! { th scope="col" class=(self.class) { (self.title) } };
        };
        let order =
            query.order().filter(|(sorted, _)| *sorted == key).map(|(_, is_descending)| is_descending);
        // Of numbers the largest matter most.
        let descends_next = order.map_or(self.class == "number", |is_descending| !is_descending);
        let sort = if descends_next { format!("-{key}") } else { key.to_owned() };
        let next = Query { sort, page: 1, ..query.clone() };
        let state = order.map(|is_descending| if is_descending { "descending" } else { "ascending" });
        html! {
            th scope="col" class=(self.class) aria-sort=[state] { a href=(next.address(path)) data-in-place { (self.title) } }
        }
    }
}

/// With `list`, which is the path and the query of the page, the titles are links that sort the rows.
pub(crate) fn table<const N: usize>(
    caption: &str,
    columns: [Column<'_>; N],
    rows: impl IntoIterator<Item = [Html; N]>,
    list: Option<(&str, &Query)>,
) -> Html {
    html! {
        table class=(if list.is_some() { "rows sortable" } else { "rows" }) {
            caption class="hidden" { (caption) }
            thead { tr { @for column in &columns { (column.head(list)) } } }
            tbody {
                @for row in rows {
                    tr {
                        @for (index, (column, cell)) in columns.iter().zip(row).enumerate() {
                            @if index == 0 {
                                th scope="row" { (cell) }
                            } @else {
                                td class=(column.class) data-title=(column.title) { (cell) }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// A cell that has only this text.
pub(crate) fn cell(text: impl AsRef<str>) -> Html {
    html! { (text.as_ref()) }
}
