//! YAML files with several documents, as Helm and kubectl print them.

use yaml_rust2::parser::{Event, Parser};
use yaml_rust2::scanner::TScalarStyle;

/// A document and the line that it begins in, from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Document<'a> {
    pub(crate) line: usize,
    pub(crate) text: &'a str,
}

/// The documents that hold more than comments. A line that begins with `---` or `...` parts them wherever it stands.
pub(crate) fn documents(text: &str) -> Vec<Document<'_>> {
    let mut documents = Vec::new();
    let (mut begin, mut first_line, mut at) = (0, 1, 0);
    for (index, line) in text.split_inclusive('\n').enumerate() {
        if is_marker(line) {
            documents.push(Document { line: first_line, text: &text[begin..at] });
            // What follows the marker in its line belongs to the next document.
            (begin, first_line) = (at + 3, index + 1);
        }
        at += line.len();
    }
    documents.push(Document { line: first_line, text: &text[begin..] });
    documents.retain(|document| document.text.lines().any(holds_something));
    documents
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

fn is_marker(line: &str) -> bool {
    let rest = line.strip_prefix("---").or_else(|| line.strip_prefix("..."));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '\t', '\r', '\n']))
}

/// A directive such as `%YAML 1.2` stands before its document's marker.
fn holds_something(line: &str) -> bool {
    let line = line.trim_end();
    !line.starts_with('%') && !line.trim_start().is_empty() && !line.trim_start().starts_with('#')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_are_parted_and_empty_ones_left_out() {
        let found = |text| -> Vec<(usize, String)> {
            documents(text).iter().map(|one| (one.line, one.text.trim().to_owned())).collect()
        };
        let pair = |line, text: &str| (line, text.to_owned());
        assert_eq!(found("a: 1\n"), [pair(1, "a: 1")]);
        assert_eq!(found("%YAML 1.2\n---\na: 1\n---\n"), [pair(2, "a: 1")]);
        assert_eq!(found("---\r\na: 1\r\n---\r\n# no more\r\n"), [pair(1, "a: 1")]);
        assert_eq!(
            found("a: 1\n--- # next\nb: |\n  ---\n...\n"),
            [pair(1, "a: 1"), pair(2, "# next\nb: |\n  ---")]
        );
        assert_eq!(found("a: ---\n---b: 1\n"), [pair(1, "a: ---\n---b: 1")]);
        assert_eq!(found("--- {a: 1}\n--- {b: 1}"), [pair(1, "{a: 1}"), pair(2, "{b: 1}")]);
        assert_eq!(found(" \n# a\n---"), []);
    }
}
