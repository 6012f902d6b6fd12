//! Rows as CSV (RFC 4180), for programs and for spreadsheets.

use serde_json::Value;
use strait_failover::report::printable;

use super::cell;

/// What a spreadsheet takes for the begin of a formula.
const FORMULA: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];

/// A header and a line for each row; nothing where there is no value.
pub(super) fn text(header: &[&str], rows: &[Vec<Value>]) -> std::io::Result<String> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(header)?;
    for row in rows {
        writer.write_record(row.iter().map(field))?;
    }
    let bytes = writer.into_inner().map_err(|error| error.into_error())?;
    String::from_utf8(bytes).map_err(std::io::Error::other)
}

fn field(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Number(_) | Value::Bool(_) => cell(value),
        other => printable(&without_formula(cell(other))),
    }
}

/// A text that a spreadsheet would calculate gets a quote before it, as OWASP recommends. Numbers stay.
fn without_formula(text: String) -> String {
    let is_number = text.parse::<f64>().is_ok_and(f64::is_finite);
    if text.starts_with(FORMULA) && !is_number { format!("'{text}") } else { text }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_field_is_quoted_where_it_must_be_and_never_a_formula() {
        for (value, expected) in [
            (json!(17), "17"),
            (json!(-1), "-1"),
            (json!("orders"), "orders"),
            (json!("a,b"), "\"a,b\""),
            (json!("say \"so\""), "\"say \"\"so\"\"\""),
            (json!("two\nlines"), "two lines"),
            (json!(["a", "b"]), "\"a,b\""),
            (json!("-1"), "-1"),
            (json!("=1+1"), "'=1+1"),
            (json!("-cmd|' /C calc'!A0"), "'-cmd|' /C calc'!A0"),
            (json!("@SUM(A1)"), "'@SUM(A1)"),
            (json!(["=HYPERLINK(1)"]), "'=HYPERLINK(1)"),
            (json!("-inf"), "'-inf"),
            (json!("a\u{1b}[2J\u{202e}"), "a\\u{1b}[2J\\u{202e}"),
        ] {
            let written = text(&["a", "b"], &[vec![value, json!(null)]]).expect("written");
            assert_eq!(written, format!("a,b\n{expected},\n"));
        }
    }
}
