//! Rows as a table without a frame.

use std::time::{Duration, UNIX_EPOCH};

use comfy_table::{CellAlignment, ColumnConstraint, ContentArrangement, Table, Width, presets};
use serde_json::Value;
use strait_failover::report::printable;
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::{NOTHING, cell};

/// Letters in a line where there is no terminal.
const NARROW: u16 = 80;
/// Letters that the last text gets at least, which is wrapped.
const WRAPPED: usize = 16;
/// Letters that are left of a text that is cut.
const CUT: usize = 12;
/// Between two columns.
const GAP: u16 = 2;
/// How columns end that have milliseconds since 1970.
const TIME: &str = "at_ms";

/// How wide a line may be.
#[derive(Clone, Copy)]
pub(super) struct Line {
    pub(super) width: u16,
    /// Longer texts are cut. What another program reads has them whole.
    pub(super) is_cut: bool,
}

pub(super) fn terminal_width() -> Line {
    let width = Table::new().width();
    Line { width: width.unwrap_or(NARROW), is_cut: width.is_some() }
}

/// With a line's width, columns without any value are left out, the last text is wrapped and others are cut.
pub(super) fn text(all: &[&str], shown: &[&str], rows: &[Vec<Value>], line: Option<Line>) -> String {
    let indexes = shown.iter().filter_map(|column| all.iter().position(|known| known == column));
    let is_shown = |index: &usize| {
        line.is_none() || rows.is_empty() || rows.iter().any(|row| text_of(all, row, *index) != NOTHING)
    };
    let columns: Vec<Column> =
        indexes.filter(is_shown).map(|index| Column::new(all, rows, index, line.is_none())).collect();
    let last = columns.len().saturating_sub(1);
    let wrapped = wrapped_width(&columns, line);
    let widths = match line {
        Some(line) if line.is_cut => fitting(&columns, usize::from(line.width), wrapped),
        _ => columns.iter().map(|column| column.width).collect(),
    };
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(columns.iter().map(|column| column.header.as_str()));
    table.add_rows((0..rows.len()).map(|row| {
        let cells = columns.iter().zip(&widths).map(|(column, width)| cut(&column.cells[row], *width));
        cells.collect::<Vec<_>>()
    }));
    for (place, (settings, column)) in table.column_iter_mut().zip(&columns).enumerate() {
        settings.set_padding((0, if place == last { 0 } else { GAP }));
        if column.is_number && !column.is_time {
            settings.set_cell_alignment(CellAlignment::Right);
        }
        settings.set_constraint(match place == last && line.is_some() && !column.is_number {
            true => ColumnConstraint::LowerBoundary(Width::Fixed(u16::try_from(wrapped).unwrap_or(u16::MAX))),
            false => ColumnConstraint::ContentWidth,
        });
    }
    if let Some(line) = line {
        table.set_content_arrangement(ContentArrangement::Dynamic).set_width(line.width);
    }
    table.trim_fmt() + "\n"
}

struct Column {
    header: String,
    cells: Vec<String>,
    width: usize,
    is_number: bool,
    is_time: bool,
}

impl Column {
    fn new(all: &[&str], rows: &[Vec<Value>], index: usize, is_wide: bool) -> Self {
        // Scripts read the wide table, so its headers stay the names of the fields.
        let is_renamed = !is_wide && all[index].ends_with(TIME);
        let header =
            all[index].strip_suffix("_ms").filter(|_| is_renamed).unwrap_or(all[index]).to_uppercase();
        let cells: Vec<String> = rows.iter().map(|row| text_of(all, row, index)).collect();
        let width = cells.iter().map(|cell| cell.width()).max().unwrap_or_default().max(header.width());
        let mut values =
            rows.iter().filter_map(|row| row.get(index)).filter(|value| !value.is_null()).peekable();
        let is_number = values.peek().is_some() && values.all(Value::is_number);
        Self { header, cells, width, is_number, is_time: all[index].ends_with(TIME) }
    }
}

fn text_of(all: &[&str], row: &[Value], index: usize) -> String {
    let value = row.get(index).unwrap_or(&Value::Null);
    match value.as_u64().filter(|_| all[index].ends_with(TIME)) {
        Some(millis) => {
            humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(millis)).to_string()
        }
        None => Some(printable(&cell(value)))
            .filter(|text| !text.is_empty())
            .unwrap_or_else(|| NOTHING.to_owned()),
    }
}

/// The least width of the last column, in which no name is broken. On a terminal, it leaves the other columns half of the line.
fn wrapped_width(columns: &[Column], line: Option<Line>) -> usize {
    let Some((last, others)) = columns.split_last() else { return WRAPPED };
    let longest_word = last.cells.iter().flat_map(|cell| cell.split(' ')).map(|word| word.width()).max();
    let room = line.filter(|line| line.is_cut).map_or(usize::MAX, |line| {
        let least = |column: &Column| {
            if column.is_number { column.width } else { column.width.min(CUT.max(column.header.width())) }
        };
        let needed: usize = others.iter().map(|column| least(column) + usize::from(GAP)).sum();
        usize::from(line.width).saturating_sub(needed).min(usize::from(line.width / 2))
    });
    longest_word.unwrap_or_default().min(room).max(WRAPPED)
}

/// The widths of columns in a line: the widest texts are cut first, and the last one is wrapped instead.
fn fitting(columns: &[Column], line: usize, wrapped: usize) -> Vec<usize> {
    let gaps = usize::from(GAP) * columns.len().saturating_sub(1);
    let last = columns.len().saturating_sub(1);
    let is_cut = |place: usize| place != last && !columns[place].is_number;
    let taken = |most: usize| -> usize {
        let widths = columns.iter().enumerate().map(|(place, column)| match () {
            () if is_cut(place) => column.width.min(most.max(column.header.width())),
            () if place == last && !column.is_number => column.width.min(wrapped),
            () => column.width,
        });
        widths.sum::<usize>() + gaps
    };
    let widest = columns.iter().map(|column| column.width).max().unwrap_or_default();
    let most = (CUT..=widest).rev().find(|most| taken(*most) <= line).unwrap_or(CUT);
    let width = |(place, column): (usize, &Column)| match is_cut(place) {
        true => column.width.min(most.max(column.header.width())),
        false => column.width,
    };
    columns.iter().enumerate().map(width).collect()
}

/// Leaves the middle of a long text out: names often differ at their end.
fn cut(text: &str, width: usize) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let begin = taken(text.chars(), width.saturating_sub(1) / 2);
    let end: String = taken(text.chars().rev(), width.saturating_sub(1) - begin.width());
    format!("{begin}\u{2026}{}", end.chars().rev().collect::<String>())
}

/// As many letters as fit.
fn taken(letters: impl Iterator<Item = char>, width: usize) -> String {
    let mut used = 0;
    let fits = |letter: &char| {
        used += letter.width().unwrap_or_default();
        used <= width
    };
    letters.take_while(fits).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const ALL: [&str; 4] = ["topic", "remote_topic", "lag", "reason"];

    fn lines(width: u16, is_cut: bool) -> Vec<String> {
        let name = |end: &str| format!("com.example.payments.settlement.orders.{end}");
        let rows = ["v1", "v2"].map(|end| {
            let reason = "the target refuses a record that is larger than max.message.bytes";
            vec![json!(name(end)), json!(format!("east.{}", name(end))), json!(17), json!(reason)]
        });
        text(&ALL, &ALL, &rows, Some(Line { width, is_cut })).lines().map(str::to_owned).collect()
    }

    #[test]
    fn long_names_are_cut_on_a_terminal_only() {
        for width in [80, 100, 140] {
            let lines = lines(width, true);
            assert!(lines.iter().all(|line| line.width() <= usize::from(width)), "{lines:#?}");
            assert!(lines.iter().any(|line| line.contains("orders.v1")), "{lines:#?}");
            assert!(lines.iter().any(|line| line.contains("orders.v2")), "{lines:#?}");
        }
        let piped = lines(80, false);
        assert!(piped[1].starts_with("com.example.payments.settlement.orders.v1  east.com"), "{piped:#?}");
    }

    #[test]
    fn a_wrapped_text_keeps_its_names_whole() {
        let name = "counter-by-customer-repartition";
        let rows = [vec![json!(name), json!(name), json!(17), json!(format!("{name} was purged at east"))]];
        for is_cut in [true, false] {
            let table = text(&ALL, &ALL, &rows, Some(Line { width: 80, is_cut }));
            assert!(table.contains(&format!("17  {name}")), "{table}");
            assert!(!is_cut || table.lines().all(|line| line.width() <= 80), "{table}");
        }
    }

    #[test]
    fn the_middle_is_left_out() {
        for (text, width, expected) in [
            ("orders", 6, "orders"),
            ("orders.v1", 7, "ord\u{2026}.v1"),
            ("\u{6ce8}\u{6587}\u{6ce8}\u{6587}", 7, "\u{6ce8}\u{2026}\u{6ce8}\u{6587}"),
        ] {
            assert_eq!(cut(text, width), expected);
            assert!(cut(text, width).width() <= width);
        }
    }

    #[test]
    fn a_name_never_controls_the_terminal() {
        let rows = [vec![json!("a\u{1b}[2Jb\nc"), json!(null), json!(1), json!("")]];
        let table = text(&ALL, &ALL, &rows, None);
        assert!(table.contains("a\\u{1b}[2Jb c") && table.lines().count() == 2, "{table}");
    }
}
