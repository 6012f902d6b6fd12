//! How many shards a flow has.

use strait_replicator_core::shares::{FIRST_SHARD_COUNT, Part};

use super::{Configuration, Flow};

/// Each shard reads the owner records of all others, so a daemon that runs them all needs time and memory in the square of their number.
/// It would need more cores than this to gain anything.
const MOST_STANDALONE_SHARDS: u16 = 128;

impl Configuration {
    /// What of a flow is run on its own: all of it, or its shards.
    pub fn parts(&self, flow: &Flow) -> Vec<Part> {
        let count = match (flow.shares, self.worker_group.is_empty()) {
            (0 | 1, true) => return vec![Part::whole(&flow.id())],
            (count, true) => count.min(MOST_STANDALONE_SHARDS),
            (0, false) => FIRST_SHARD_COUNT,
            (count, false) => count,
        };
        Part::shares(&flow.id(), count).collect()
    }

    /// A warning if the flow gets fewer shards than its settings ask for.
    pub fn excess_shards(&self, flow: &Flow) -> Option<String> {
        let running = self.parts(flow).len();
        (running < usize::from(flow.shares)).then(|| {
            format!(
                "{} has shards = {}, but runs as {running} shards, which is the limit without `worker_group`",
                flow.id(),
                flow.shares
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_worker_group_runs_hundreds_of_shards() {
        for (worker_group, shards, running, warns) in [
            ("", 0, 1, false),
            ("", 128, 128, false),
            ("", 129, 128, true),
            ("g", 0, 12, false),
            ("g", 1_000, 1_000, false),
        ] {
            let (mut configuration, mut flow) = (Configuration::default(), Flow::new("east", "west"));
            (configuration.worker_group, flow.shares) = (worker_group.to_owned(), shards);
            configuration.flows.push(flow.clone());
            assert_eq!(
                (configuration.parts(&flow).len(), !configuration.warnings().is_empty()),
                (running, warns),
                "{shards} shards in the group {worker_group:?}"
            );
        }
    }
}
