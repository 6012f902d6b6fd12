//! Tables for people, JSON and CSV for programs. Data goes to standard output, the rest to standard error.

// Rows for spreadsheets.
mod csv;
// Rows for people.
mod table;
// Values as YAML.
mod yaml;

use clap::ValueEnum;
use serde_json::{Map, Number, Value};
use strait_client::BrokerError;

use crate::{Failure, output};

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    // The columns that matter most, in 80 letters or the terminal's width.
    Table,
    // All columns, one line for each row.
    Wide,
    Json,
    // One object for each row, the same for all commands.
    Jsonl,
    Yaml,
    Csv,
}

/// The columns of rows: those that a table shows, and all of them.
pub(crate) struct Columns {
    pub(crate) all: &'static [&'static str],
    /// The last one may be a text, which is wrapped.
    pub(crate) table: &'static [&'static str],
}

impl Output {
    /// Whether an answer is printed as it is, not as rows.
    pub(crate) fn is_whole(self) -> bool {
        matches!(self, Self::Json | Self::Yaml)
    }
}

impl Columns {
    /// A table shows all.
    pub(crate) const fn few(all: &'static [&'static str]) -> Self {
        Self { all, table: all }
    }
}

/// Rows of all columns: a table, an array of objects, or lines.
pub(crate) fn print(output: Output, columns: &Columns, rows: Vec<Vec<Value>>) -> Result<(), Failure> {
    let text = match output {
        Output::Json | Output::Yaml => return print_answer(output, &objects(columns, rows).collect()),
        Output::Jsonl => objects(columns, rows).map(|object| rounded(&object).to_string() + "\n").collect(),
        Output::Csv => csv::text(columns.all, &rows)?,
        Output::Table => table::text(columns.all, columns.table, &rows, Some(table::terminal_width())),
        Output::Wide => table::text(columns.all, columns.all, &rows, None),
    };
    Ok(output::print(&text)?)
}

/// Rows as a table for people, whatever the output is.
pub(crate) fn preview(columns: &Columns, rows: &[Vec<Value>]) -> String {
    table::text(columns.all, columns.table, rows, Some(table::terminal_width()))
}

/// A table for people with one line for each row, however long.
pub(crate) fn print_unwrapped(columns: &Columns, rows: &[Vec<Value>]) -> Result<(), Failure> {
    let line = table::Line { width: u16::MAX, is_cut: false };
    Ok(output::print(&table::text(columns.all, columns.table, rows, Some(line)))?)
}

/// The whole of an answer, as YAML or JSON.
pub(crate) fn print_answer(output: Output, answer: &Value) -> Result<(), Failure> {
    let answer = rounded(answer);
    match output {
        Output::Yaml => Ok(output::print(&yaml::text(&answer)?)?),
        _ => Ok(output::print_line(&format!("{answer:#}"))?),
    }
}

fn objects(columns: &Columns, rows: Vec<Vec<Value>>) -> impl Iterator<Item = Value> {
    rows.into_iter().map(|row| {
        let named = columns.all.iter().map(|column| (*column).to_owned()).zip(row);
        Value::Object(named.collect::<Map<_, _>>())
    })
}

/// Numbers with thousandths, which is more than anything here is measured by.
fn rounded(value: &Value) -> Value {
    match value {
        Value::Number(number) if number.is_f64() => {
            let thousandths = (number.as_f64().unwrap_or_default() * 1e3).round() / 1e3;
            Number::from_f64(thousandths).map_or_else(|| value.clone(), Value::Number)
        }
        Value::Array(items) => items.iter().map(rounded).collect(),
        Value::Object(fields) => {
            Value::Object(fields.iter().map(|(name, value)| (name.clone(), rounded(value))).collect())
        }
        other => other.clone(),
    }
}

/// Stands for no value.
const NOTHING: &str = "-";

fn cell(value: &Value) -> String {
    match value {
        Value::Null => NOTHING.to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(","),
        Value::Number(number) if number.is_f64() => format!("{:.1}", number.as_f64().unwrap_or_default()),
        other => other.to_string(),
    }
}

/// What brokers refused, each by its name: the command fails, whatever else was done.
pub(crate) fn refused<T>(
    results: Vec<(String, Result<T, BrokerError>)>,
) -> Result<Vec<(String, T)>, Failure> {
    let (mut done, mut failed) = (Vec::new(), Vec::new());
    for (name, result) in results {
        match result {
            Ok(value) => done.push((name, value)),
            Err(error) => failed.push(format!("{name}: {error}")),
        }
    }
    match failed.is_empty() {
        true => Ok(done),
        false => Err(Failure::Failed(anyhow::anyhow!("{}", failed.join("; ")))),
    }
}
