//! The entries of `topics` that find nothing. A topic that is named in full is expected to exist, whereas a pattern may be meant for
//! later topics.

use std::collections::BTreeSet;

use super::{FlowSelection, full_match};

/// A pattern in `topics` that matches no topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdlePattern {
    pub pattern: String,
}

impl IdlePattern {
    /// Says what is wrong at the source with this alias.
    pub fn problem(&self, source: &str) -> String {
        format!("the pattern `{}` in `topics` matches no topic of {source}", self.pattern)
    }

    /// Suggests a regular expression for what looks like a shell's wildcard.
    pub fn fix(&self) -> String {
        let is_wildcard = |before: &str| {
            before.ends_with(|letter: char| letter.is_ascii_alphanumeric() || "_-".contains(letter))
        };
        let mut meant = String::new();
        for letter in self.pattern.chars() {
            if letter == '*' && is_wildcard(&meant) {
                meant.push('.');
            }
            meant.push(letter);
        }
        match meant == self.pattern {
            true => "correct the pattern, unless its topics will be created later".to_owned(),
            false => format!("`topics` has regular expressions, so you probably mean `{meant}`"),
        }
    }
}

fn as_name(pattern: &str) -> Option<String> {
    let name = pattern.replace(r"\.", ".");
    (!name.is_empty() && name.chars().all(|one| one.is_ascii_alphanumeric() || "._-".contains(one)))
        .then_some(name)
}

fn matches_any(pattern: &str, topics: &BTreeSet<&str>) -> bool {
    full_match(pattern).is_ok_and(|regex| topics.iter().any(|topic| regex.is_match(topic).unwrap_or(false)))
}

impl FlowSelection {
    /// The entries of `topics`, with each alternative as an entry of its own.
    fn entries(&self) -> impl Iterator<Item = &str> {
        self.filter.include.iter().flat_map(|pattern| {
            let text = pattern.text.trim();
            // Inside a group or a class, `|` does not separate whole names.
            text.splitn(if text.contains(['(', '[']) { 1 } else { usize::MAX }, '|')
        })
    }

    /// The patterns that match none of these topics of the source. The default pattern is never a mistake.
    pub fn idle_patterns(&self, topics: &BTreeSet<&str>) -> Vec<IdlePattern> {
        let patterns = self.entries().filter(|entry| !["", ".*"].contains(entry) && as_name(entry).is_none());
        patterns
            .filter(|pattern| !matches_any(pattern, topics))
            .map(|pattern| IdlePattern { pattern: pattern.to_owned() })
            .collect()
    }

    /// The topics that `topics` names in full and the flow would copy, but that are not among these topics of the source.
    pub fn named_topics_missing_from(&self, topics: &BTreeSet<&str>) -> Vec<String> {
        let missing = self.entries().filter_map(|entry| {
            let name = as_name(entry)
                .filter(|name| !topics.contains(name.as_str()) && self.selects(name).is_selected())?;
            // An unescaped dot also matches other characters.
            (!matches_any(entry, topics)).then_some(name)
        });
        missing.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rename::ReplicationPolicy;
    use crate::selection::TopicFilter;

    fn selection(pattern: &str) -> FlowSelection {
        let filter = TopicFilter::new(&[pattern.to_owned()], &["excluded".to_owned()]).expect("patterns");
        let policy = ReplicationPolicy::mirror_maker_default();
        FlowSelection { filter, policy, target_alias: "west".to_owned(), heartbeats: true }
    }

    #[test]
    fn a_pattern_that_matches_nothing_is_named_with_its_fix() {
        let listed = BTreeSet::from(["orders", "payments"]);
        for (pattern, fix) in [
            ("payment*", Some("you probably mean `payment.*`")),
            ("orders|pay*s", Some("you probably mean `pay.*s`")),
            ("audit.*", Some("correct the pattern")),
            ("(audit|logs)-[0-9]*", Some("correct the pattern")),
            ("payment.*", None),
            ("(audit|orders)", None),
            ("ordres", None),
        ] {
            let fixes =
                Vec::from_iter(selection(pattern).idle_patterns(&listed).iter().map(IdlePattern::fix));
            assert_eq!(fixes.len(), usize::from(fix.is_some()), "{pattern}");
            assert!(fixes.iter().zip(fix).all(|(found, fix)| found.contains(fix)), "{pattern}: {fixes:?}");
        }
        assert_eq!(selection(".*").idle_patterns(&BTreeSet::new()), []);
    }

    #[test]
    fn only_whole_names_are_missed() {
        let listed = BTreeSet::from(["orders", "shop-eu"]);
        for (pattern, missing) in [
            ("orders", vec![]),
            ("ordres", vec!["ordres"]),
            ("orders|audit|logs.*", vec!["audit"]),
            (r"shop\.eu", vec!["shop.eu"]),
            ("shop.eu", vec![]),
            ("x(a|b|c)", vec![]),
            ("excluded", vec![]),
        ] {
            assert_eq!(selection(pattern).named_topics_missing_from(&listed), missing, "{pattern}");
        }
    }
}
