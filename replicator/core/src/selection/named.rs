//! Topics that a flow names in full. A pattern may match nothing yet, but a topic that is named is expected to exist.

use std::collections::BTreeSet;

use super::{FlowSelection, full_match};

impl FlowSelection {
    /// The topics that `topics` names in full and the flow would copy, but that are not among these topics of the source.
    pub fn named_topics_missing_from(&self, topics: &BTreeSet<&str>) -> Vec<String> {
        let patterns = self.filter.include.iter().map(|pattern| pattern.text.trim());
        // Inside a group or a class, `|` does not separate whole names.
        let names = patterns.filter(|text| !text.contains(['(', '['])).flat_map(|text| text.split('|'));
        let missing = names.filter_map(|pattern| {
            let name = pattern.replace(r"\.", ".");
            let is_name = !name.is_empty()
                && name.chars().all(|one| one.is_ascii_alphanumeric() || "._-".contains(one));
            if !is_name || topics.contains(name.as_str()) || !self.selects(&name).is_selected() {
                return None;
            }
            // An unescaped dot also matches other characters.
            let regex = full_match(pattern).ok()?;
            (!topics.iter().any(|topic| regex.is_match(topic).unwrap_or(false))).then_some(name)
        });
        missing.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rename::ReplicationPolicy;
    use crate::selection::TopicFilter;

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
            let filter = TopicFilter::new(&[pattern.to_owned()], &["excluded".to_owned()]).expect("patterns");
            let policy = ReplicationPolicy::mirror_maker_default();
            let selection =
                FlowSelection { filter, policy, target_alias: "west".to_owned(), heartbeats: true };
            assert_eq!(selection.named_topics_missing_from(&listed), missing, "{pattern}");
        }
    }
}
