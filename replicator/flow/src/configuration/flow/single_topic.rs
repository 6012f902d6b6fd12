//! Adds one topic to a flow or removes it, and leaves the flow's patterns for all other topics alone.

use strait_replicator_core::selection::Selection;

use super::Flow;
use crate::configuration::{Problem, is_name, problem};

impl Flow {
    /// Returns the flow with `topics` and `topics_exclude` changed so that it copies this topic, or does not.
    pub fn with_topic(&self, topic: &str, is_copied: bool) -> Result<Self, Problem> {
        if topic.is_empty() || !is_name(topic) {
            return Err(problem("topic", topic, "a topic name, not a pattern"));
        }
        let mut flow = self.clone();
        if flow.decision(topic)?.is_selected() == is_copied {
            return Ok(flow);
        }
        let is_other = |pattern: &String| pattern.trim().replace(r"\.", ".") != topic;
        if is_copied {
            flow.topics_exclude.retain(is_other)
        } else {
            flow.topics.retain(is_other)
        }
        if flow.decision(topic)?.is_selected() != is_copied {
            let list = if is_copied { &mut flow.topics } else { &mut flow.topics_exclude };
            list.push(topic.replace('.', r"\."));
        }
        let expected = match flow.decision(topic)? {
            Selection::Excluded(reason) if is_copied => format!("a topic that the flow can copy ({reason})"),
            Selection::Selected if !is_copied => {
                "a topic other than heartbeats or canary records; see `copy_heartbeats`".to_owned()
            }
            Selection::Excluded(_) | Selection::Selected => return Ok(flow),
        };
        Err(problem("topic", topic, &expected))
    }

    fn decision(&self, topic: &str) -> Result<Selection, Problem> {
        let selection = self.selection(self.policy()?);
        let selection = selection.map_err(|error| problem("topics", &error.pattern, &error.reason))?;
        Ok(selection.selects(topic))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flow(topics: &[&str], excluded: &[&str]) -> Flow {
        let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        Flow { topics: owned(topics), topics_exclude: owned(excluded), ..Flow::new("a", "b") }
    }

    #[test]
    fn only_the_named_topic_changes() {
        for (before, is_copied, after) in [
            (flow(&["x"], &[]), true, flow(&["x", r"shop\.eu"], &[])),
            (flow(&[".*"], &[]), true, flow(&[".*"], &[])),
            (flow(&[".*"], &[r"shop\.eu"]), true, flow(&[".*"], &[])),
            (flow(&["x", "shop.eu"], &[]), false, flow(&["x"], &[])),
            (flow(&["shop.*"], &[]), false, flow(&["shop.*"], &[r"shop\.eu"])),
            (flow(&["x|shop.eu"], &[]), false, flow(&["x|shop.eu"], &[r"shop\.eu"])),
        ] {
            assert_eq!(before.with_topic("shop.eu", is_copied), Ok(after));
        }
    }

    #[test]
    fn a_change_without_effect_is_refused() {
        let refusal = |topic, is_copied| {
            flow(&[".*"], &["tmp.*"]).with_topic(topic, is_copied).expect_err(topic).allowed
        };
        assert!(refusal("tmp1", true).contains("excluded by `tmp.*`"));
        assert!(refusal("heartbeats", false).contains("copy_heartbeats"));
        assert!(refusal("orders.*", true).contains("not a pattern"));
    }
}
