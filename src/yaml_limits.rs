//! Measures a YAML text before it is loaded. The loader recurses into each nested value and copies each alias, so a few
//! hundred bytes could otherwise overflow the stack or exhaust the memory.

use std::collections::HashMap;

use yaml_rust2::parser::{Event, Parser};

/// A Strimzi resource with its `managedFields` has fewer than 20 levels.
const MAX_DEPTH: usize = 64;
/// A thousand flows that set every key have fewer.
const MAX_VALUES: usize = 250_000;
/// Four times the size of the largest file.
const MAX_TEXT_BYTES: usize = 16 << 20;

/// The size of a value with its aliases expanded. Keys count as values.
#[derive(Clone, Copy, Default)]
struct Size {
    values: usize,
    text_bytes: usize,
    depth: usize,
}

/// What the loader would allocate for the documents of one file.
#[derive(Default)]
pub(crate) struct YamlBudget {
    values: usize,
    text_bytes: usize,
}

impl YamlBudget {
    /// Adds a text to the budget. An error names the limit that it exceeds, or its first syntax error.
    pub(crate) fn charge(&mut self, text: &str) -> Result<(), String> {
        let mut parser = Parser::new_from_str(text);
        let mut anchors: HashMap<usize, Size> = HashMap::new();
        // The lists and maps that have not ended yet, each with its anchor.
        let mut open: Vec<(usize, Size)> = Vec::new();
        let empty = Size { values: 1, ..Size::default() };
        loop {
            let (event, place) = parser.next_token().map_err(|error| error.to_string())?;
            let at_line = |reason: String| format!("line {}: {reason}", place.line());
            let (anchor, size, is_counted) = match event {
                Event::StreamEnd => return Ok(()),
                Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                    open.push((anchor, Size { depth: 1, ..empty }));
                    self.add(empty, open.len()).map_err(at_line)?;
                    continue;
                }
                Event::SequenceEnd | Event::MappingEnd => {
                    let (anchor, size) = open.pop().unwrap_or_default();
                    (anchor, size, true)
                }
                Event::Scalar(text, _, anchor, _) => {
                    (anchor, Size { text_bytes: text.len(), ..empty }, false)
                }
                Event::Alias(anchor) => (NO_ANCHOR, anchors.get(&anchor).copied().unwrap_or(empty), false),
                Event::Nothing | Event::StreamStart | Event::DocumentStart | Event::DocumentEnd => continue,
            };
            if !is_counted {
                self.add(size, open.len()).map_err(at_line)?;
            }
            // The loader keeps a copy of each anchored value, whether or not an alias uses it.
            if anchor != NO_ANCHOR {
                self.add(size, open.len()).map_err(at_line)?;
                anchors.insert(anchor, size);
            }
            if let Some((_, parent)) = open.last_mut() {
                parent.values += size.values;
                parent.text_bytes += size.text_bytes;
                parent.depth = parent.depth.max(size.depth + 1);
            }
        }
    }

    fn add(&mut self, size: Size, levels_above: usize) -> Result<(), String> {
        self.values += size.values;
        self.text_bytes += size.text_bytes;
        if levels_above + size.depth > MAX_DEPTH {
            Err(format!("lists and maps are nested deeper than the limit of {MAX_DEPTH} levels"))
        } else if self.values > MAX_VALUES {
            Err(format!("with its aliases expanded, the file exceeds the limit of {MAX_VALUES} values"))
        } else if self.text_bytes > MAX_TEXT_BYTES {
            Err(format!(
                "with its aliases expanded, the file exceeds the limit of {} MiB",
                MAX_TEXT_BYTES >> 20
            ))
        } else {
            Ok(())
        }
    }
}

/// The parser numbers anchors from 1.
const NO_ANCHOR: usize = 0;

#[cfg(test)]
mod tests {
    use super::*;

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
            ("? ".repeat(100_000) + "x", "64 levels"),
            ("[".repeat(65) + &"]".repeat(65), "64 levels"),
        ] {
            let message = YamlBudget::default().charge(&text).expect_err(expected);
            assert!(message.starts_with("line ") && message.contains(expected), "{message}");
        }
    }

    #[test]
    fn ordinary_aliases_and_nesting_are_accepted() {
        let flows = "  - {source: a, target: b, topics: *topics}\n".repeat(1_000);
        for text in [format!("t: &topics [a, b, c]\nflows:\n{flows}"), "[".repeat(64) + &"]".repeat(64)] {
            assert_eq!(YamlBudget::default().charge(&text), Ok(()));
        }
    }

    #[test]
    fn the_documents_of_a_file_share_one_budget() {
        let (mut budget, document) = (YamlBudget::default(), chain("x", 4, 10));
        assert_eq!(budget.charge(&document), Ok(()));
        assert!((0..20).any(|_| budget.charge(&document).is_err()));
    }
}
