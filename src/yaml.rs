//! Reads YAML within limits. A few hundred bytes with aliases or nesting could otherwise exhaust the memory or overflow the stack.

use serde_json::{Value, json};
use serde_saphyr::budget::BudgetBreach;
use yaml_rust2::parser::{Event, Parser};
use yaml_rust2::scanner::TScalarStyle;

/// A Strimzi resource with its `managedFields` has fewer than 20 levels.
const MAX_DEPTH: usize = 64;
/// A thousand flows that set every key have fewer. Keys count as values.
const MAX_VALUES: usize = 250_000;
/// Four times the size of the largest file.
const MAX_TEXT_BYTES: usize = 16 << 20;

/// The documents that hold more than comments. Helm and kubectl print several.
pub(crate) fn documents(text: &str) -> Result<Vec<Value>, String> {
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_depth: MAX_DEPTH,
            max_nodes: MAX_VALUES,
            max_documents: MAX_VALUES,
            max_total_scalar_bytes: MAX_TEXT_BYTES,
            // Many flows may share one list.
            enforce_alias_anchor_ratio: false,
        },
        // Words such as `no`, `1_000`, `007` and `0X1F` are names or passwords, and stay as they are.
        strict_booleans: true,
        allow_numeric_underscores: false,
        leading_zero_numbers_as_strings: true,
        lowercase_radix_prefixes_only: true,
        // The line with the error may hold a password.
        with_snippet: false,
    };
    serde_saphyr::from_multiple_with_options(text, options).map_err(|error| describe(&error))
}

/// The tables of a configuration file, which has one document at most.
pub(crate) fn tables(text: &str) -> Result<Value, String> {
    match <[Value; 1]>::try_from(documents(text)?) {
        Ok([only]) if only.is_object() => Ok(only),
        Ok(_) => Err("expected a map of keys and values".to_owned()),
        Err(all) if all.is_empty() => Ok(json!({})),
        Err(all) => Err(format!("expected one YAML document, but the file has {}", all.len())),
    }
}

fn describe(error: &serde_saphyr::Error) -> String {
    let limit = match error.budget_breach() {
        Some(BudgetBreach::Depth { .. }) => format!("{MAX_DEPTH} levels"),
        Some(BudgetBreach::Nodes { .. }) => format!("{MAX_VALUES} values"),
        Some(BudgetBreach::ScalarBytes { .. }) => format!("{} MiB", MAX_TEXT_BYTES >> 20),
        _ => return error.to_string(),
    };
    let line = error.location().map_or_else(String::new, |place| format!("line {}: ", place.line()));
    format!("{line}with its aliases expanded, the file exceeds the limit of {limit}")
}

/// The line of the last key or item before the first null value. An empty value has no position of its own.
pub(crate) fn line_before_null(text: &str) -> Option<usize> {
    let (mut parser, mut line) = (Parser::new_from_str(text), 1);
    loop {
        match parser.next_token().ok()? {
            (Event::StreamEnd, _) => return None,
            (Event::Scalar(value, TScalarStyle::Plain, ..), _)
                if ["", "~", "null"].contains(&value.as_str()) =>
            {
                return Some(line);
            }
            (Event::Scalar(..), place) => line = place.line(),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_are_parted_and_empty_ones_left_out() {
        for (text, expected) in [
            ("a: 1\n", json!([{ "a": 1 }])),
            ("%YAML 1.2\n---\na: 1\n---\n", json!([{ "a": 1 }])),
            ("---\r\na: 1\r\n---\r\n# no more\r\n", json!([{ "a": 1 }])),
            ("a: 1\n--- # next\nb: |\n  ---\n...\n", json!([{ "a": 1 }, { "b": "---\n" }])),
            ("a: ---\n---b: 1\n", json!([{ "a": "---", "---b": 1 }])),
            ("--- {a: 1}\n--- {b: 1}", json!([{ "a": 1 }, { "b": 1 }])),
            (" \n# a\n---", json!([])),
        ] {
            assert_eq!(documents(text).map(Value::from), Ok(expected), "{text}");
        }
    }

    #[test]
    fn a_word_stays_a_text() {
        for word in [
            "no",
            "on",
            "y",
            "1_000",
            "007",
            "0X1F",
            "2026-12-24",
            "127.0.0.1:9092",
            "1.2.3",
            "08:00",
            "nan",
            "infinity",
        ] {
            assert_eq!(tables(&format!("{word}: {word}")), Ok(json!({ word: word })));
        }
    }

    /// Anchors of which each one has `copies` aliases of the one before it.
    fn chain(first: &str, length: usize, copies: usize) -> String {
        let link = |n: usize| format!("a{n}: &a{n} [{}]\n", vec![format!("*a{}", n - 1); copies].join(", "));
        format!("a0: &a0 {first}\n{}", (1..=length).map(link).collect::<String>())
    }

    #[test]
    fn each_limit_is_named() {
        for (text, expected) in [
            (chain("x", 9, 10), "250000 values"),
            (chain(&"x".repeat(100_000), 3, 10), "16 MiB"),
            (chain("x", 100, 1), "64 levels"),
            ("- ".repeat(100_000) + "x", "64 levels"),
            ("? ".repeat(100_000) + "x", "line "),
            ("[".repeat(65) + &"]".repeat(65), "64 levels"),
            (format!("{}---\n", chain("x", 4, 10)).repeat(30), "250000 values"),
        ] {
            let message = documents(&text).map(drop).expect_err(expected);
            assert!(message.contains("line ") && message.contains(expected), "{expected}: {message}");
        }
    }

    #[test]
    fn ordinary_aliases_and_nesting_are_accepted() {
        let flows = "  - {source: a, target: b, topics: *topics}\n".repeat(1_000);
        for text in [format!("t: &topics [a, b, c]\nflows:\n{flows}"), "[".repeat(64) + &"]".repeat(64)] {
            assert_eq!(documents(&text).map(|all| all.len()), Ok(1));
        }
    }
}
