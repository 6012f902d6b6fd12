//! Where flows take the records of a topic, from cluster to cluster.

use strait_replicator_core::selection::FlowSelection;

use super::Flow;

/// Some flows, each with the topics that it selects and the names that it gives them.
#[derive(Debug)]
pub struct Routes<'a>(Vec<(&'a Flow, FlowSelection)>);

impl<'a> Routes<'a> {
    /// A flow with an invalid pattern or name cannot run, so it leads nowhere.
    pub fn new(flows: impl IntoIterator<Item = &'a Flow>) -> Self {
        let with_selection = |flow: &'a Flow| Some((flow, flow.selection(flow.policy().ok()?).ok()?));
        Self(flows.into_iter().filter_map(with_selection).collect())
    }

    /// The smallest number of flows that bring the records of `remote_topic` at the target of `flow` back to `topic` at its source: 1 for
    /// two-way flows, and more in a ring. `None` if they do not come back.
    pub fn hops_back(&self, flow: &Flow, topic: &str, remote_topic: &str) -> Option<usize> {
        // Each cluster is visited once, under the first name that leads there.
        let mut reached = vec![(flow.target.as_str(), remote_topic.to_owned(), 0)];
        let mut next = 0;
        while let Some((alias, name, hops)) = reached.get(next).cloned() {
            next += 1;
            for (onward, selection) in self.0.iter().filter(|(onward, _)| onward.source == alias) {
                if !selection.selects(&name).is_selected() {
                    continue;
                }
                let renamed = selection.policy.remote_topic(onward.name_of_source(), &name);
                if onward.target == flow.source {
                    if renamed == topic {
                        return Some(hops + 1);
                    }
                } else if reached.iter().all(|(known, ..)| *known != onward.target) {
                    reached.push((&onward.target, renamed, hops + 1));
                }
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::Rename;

    /// Each word is a flow between two clusters of one letter. `+` adds a prefix to names, and `-` excludes the topic.
    fn flow(word: &str) -> Flow {
        let mut flow = Flow::new(&word[..1], &word[1..2]);
        flow.rename = if word.ends_with('+') { Rename::Default } else { Rename::Identity };
        flow.topics_exclude.extend(word.ends_with('-').then(|| "orders".to_owned()));
        flow
    }

    #[test]
    fn records_come_back_only_through_flows_that_select_them_and_keep_their_name() {
        for (words, hops) in [
            ("ab ba", Some(1)),
            ("ab bc ca", Some(2)),
            ("ab bc cd da", Some(3)),
            ("ab bc ca ba", Some(1)),
            ("ab bc ca ba+", Some(2)),
            ("ab bc ca ba-", Some(2)),
            ("ab bc ca+", None),
            ("ab bc- ca", None),
            ("ab bc cb", None),
        ] {
            let flows = Vec::from_iter(words.split(' ').map(flow));
            assert_eq!(Routes::new(&flows).hops_back(&flows[0], "orders", "orders"), hops, "{words}");
        }
    }
}
