//! Patterns that no topic's name can match: with a comment behind them, in quotes, with blanks, as a template left them.

use fancy_regex::{Expr, Regex};

use super::from_java;
use crate::rename::is_name_character;

/// What a pattern, or one of its alternatives, asks for though no topic has it in its name.
pub fn impossible_part(pattern: &str) -> Option<String> {
    let tree = Expr::parse_tree(&from_java(pattern.trim())).ok()?;
    match &tree.expr {
        // Each is a pattern of its own, as in a list.
        Expr::Alt(alternatives) => alternatives.iter().find_map(impossible),
        whole => impossible(whole),
    }
}

/// What can't be decided is taken for possible.
fn impossible(expression: &Expr) -> Option<String> {
    match expression {
        Expr::Literal { val, .. } => {
            let found = val.chars().find(|letter| !is_name_character(*letter));
            found.map(String::from)
        }
        // The message names the class as the user wrote it.
        Expr::Delegate { inner, .. } => {
            (!has_name_character(inner)).then(|| inner.replace("[[:space:]]", r"\s"))
        }
        Expr::Concat(parts) => parts.iter().find_map(impossible),
        Expr::Alt(alternatives) => {
            let found: Option<Vec<String>> = alternatives.iter().map(impossible).collect();
            found?.into_iter().next()
        }
        Expr::Group(inner) => impossible(inner),
        Expr::AtomicGroup(inner) => impossible(inner),
        Expr::Repeat { child, lo: 1.., .. } => impossible(child),
        _ => None,
    }
}

/// Whether a class such as `[a-z]` or `\s` has a character that names have.
fn has_name_character(class: &str) -> bool {
    let Ok(class) = Regex::new(class) else { return true };
    let mut letters = (0..=0x7f).map(char::from).filter(|letter| is_name_character(*letter));
    letters.any(|letter| class.is_match(letter.encode_utf8(&mut [0; 4])).unwrap_or(true))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_no_name_has_is_found() {
        for (pattern, part) in [
            (".*   # all", " "),
            ("\"orders|payments\"", "\""),
            ("'orders'", "'"),
            ("orders;payments", ";"),
            ("orders payments", " "),
            ("orders.* | payments", " "),
            ("${TOPICS}", "{"),
            ("{{ .Values.topics }}", "{"),
            ("orders/.*", "/"),
            (r"orders\s.*", r"\s"),
            (r"\Qa b\E", " "),
            ("orders-(é|ü)", "é"),
            ("[ ]+orders", "[ ]"),
        ] {
            assert_eq!(impossible_part(pattern).as_deref(), Some(part), "{pattern}");
        }
    }

    #[test]
    fn what_a_name_can_match_is_left_alone() {
        for pattern in [
            ".*",
            "  orders ",
            "^orders$",
            "(?i)Orders.*",
            r".*[\-.]internal",
            r"\Qa.b\E.*",
            "(?!test ).*",
            ".*(?<! )",
            "orders( copy)?",
            r"orders[\s\-_]eu",
            "orders(;|-)eu",
            r"\p{L}+[^ ]*\d{2,8}",
            r"(a|b)-\1",
            "orders|",
            "",
            "(",
        ] {
            assert_eq!(impossible_part(pattern), None, "{pattern}");
        }
    }
}
