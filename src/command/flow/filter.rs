//! Some of a flow's partitions.

use serde_json::Value;

use crate::command::daemon::answers::flows::{Partition, PartitionList};
use crate::command::daemon::answers::parse;
use crate::command::daemon::{DaemonArguments, Request, retain_rows};
use crate::{Cause, Failure};

/// The states of a partition that has stopped at a loss.
pub(super) const STOPPED_AT_LOSS: [&str; 5] =
    ["retention_gap", "recreated", "truncated", "diverged", "refused"];

/// An empty list lets every topic, or every state, pass.
pub(super) struct PartitionFilter {
    pub(super) topic: Vec<String>,
    pub(super) state: Vec<String>,
    /// Only partitions with lag.
    pub(super) behind: bool,
}

impl PartitionFilter {
    /// Reads the flow's partitions that match. A misspelled topic or state is an error, not an empty list.
    pub(super) fn read(&self, daemon: &DaemonArguments, flow: &str) -> Result<Value, Failure> {
        let path = ["v1", "flows", flow, "partitions"];
        let mut answer = daemon.read_rows(&path, self.query())?;
        let PartitionList { partitions, .. } = parse(&answer)?;
        if let Some(topic) = self.topic.iter().find(|topic| partitions.iter().all(|one| one.topic != **topic))
        {
            let message = format!(
                "flow {flow} has no partition of the topic `{topic}` on this daemon; `strait status {flow} topics` lists its topics"
            );
            return Err(Failure::known(Cause::NotFound, message));
        }
        // The daemon knows which states there are, and names them when it refuses one.
        for state in self.state.iter().filter(|state| partitions.iter().all(|one| one.state != **state)) {
            daemon.call(&Request {
                query: vec![("state", state.as_str()), ("limit", "1")],
                ..Request::get(&path)
            })?;
        }
        retain_rows(&mut answer, "partitions", partitions.iter().map(|one| self.is_meant(one)));
        Ok(answer)
    }

    /// What the daemon can leave out. A named topic must come with all its partitions, because that shows whether it exists.
    fn query(&self) -> Vec<(&str, &str)> {
        match (self.topic.as_slice(), self.state.as_slice()) {
            ([topic], _) => vec![("topic", topic.as_str())],
            ([], [state]) if STOPPED_AT_LOSS.contains(&state.as_str()) => vec![("state", state.as_str())],
            ([], _) if self.behind => vec![("behind", "true")],
            _ => Vec::new(),
        }
    }

    fn is_meant(&self, partition: &Partition) -> bool {
        (self.topic.is_empty() || self.topic.contains(&partition.topic))
            && (self.state.is_empty() || self.state.contains(&partition.state))
            && (!self.behind || partition.lag_records.is_none_or(|lag| lag > 0))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn partitions_are_chosen_by_topic_state_and_lag() {
        let partition = |topic: &str, state: &str, lag: Option<i64>| {
            let row =
                json!({ "topic": topic, "partition": 0, "state": state, "detail": "", "lag_records": lag });
            parse::<Partition>(&row).expect("a partition")
        };
        let partitions = [
            partition("orders", "running", Some(0)),
            partition("orders", "refused", Some(7)),
            partition("bills", "running", Some(2)),
            partition("bills", "starting", None),
        ];
        let count = |topic: &[&str], state: &[&str], behind| {
            let owned = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
            let filter = PartitionFilter { topic: owned(topic), state: owned(state), behind };
            partitions.iter().filter(|one| filter.is_meant(one)).count()
        };
        assert_eq!(count(&[], &[], false), 4);
        assert_eq!(count(&["orders"], &[], false), 2);
        assert_eq!(count(&["orders", "bills"], &["running"], false), 2);
        assert_eq!(count(&[], &[], true), 3, "what is not known may be behind");
        assert_eq!(count(&["orders"], &["running"], true), 0);
    }
}
