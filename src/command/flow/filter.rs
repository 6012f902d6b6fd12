//! Some of a flow's partitions.

use serde_json::Value;

use crate::command::daemon::{DaemonArguments, Request};
use crate::{Cause, Failure};

/// The states of a partition that has stopped at a loss.
pub(super) const STOPPED_AT_LOSS: [&str; 5] =
    ["retention_gap", "recreated", "truncated", "diverged", "refused"];

#[derive(clap::Args)]
pub(super) struct PartitionFilter {
    /// Show only partitions of this source topic; can be repeated.
    #[arg(long)]
    pub(super) topic: Vec<String>,
    /// Show only partitions in this replication state, such as `running`, or `refused` (the target rejects a record); can be
    /// repeated.
    #[arg(long)]
    pub(super) state: Vec<String>,
    /// Show only partitions with lag.
    #[arg(long)]
    pub(super) behind: bool,
}

impl PartitionFilter {
    /// Reads the flow's partitions that match. A misspelled topic or state is an error, not an empty list.
    pub(super) fn read(&self, daemon: &DaemonArguments, flow: &str) -> Result<Value, Failure> {
        let path = ["v1", "flows", flow, "partitions"];
        let answer = daemon.read_rows(&path, self.query())?;
        let partitions = answer["partitions"].as_array().map_or(&[][..], Vec::as_slice);
        let occurs = |field: &str, word: &str| partitions.iter().any(|partition| partition[field] == word);
        if let Some(topic) = self.topic.iter().find(|topic| !occurs("topic", topic)) {
            let message = format!(
                "flow {flow} has no partition of the topic `{topic}` on this daemon; `strait status {flow} topics` lists its topics"
            );
            return Err(Failure::known(Cause::NotFound, message));
        }
        // The daemon knows which states there are, and names them when it refuses one.
        for state in self.state.iter().filter(|state| !occurs("state", state)) {
            daemon.call(&Request {
                query: vec![("state", state.as_str()), ("limit", "1")],
                ..Request::get(&path)
            })?;
        }
        Ok(self.of(answer))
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

    /// An answer with those of its partitions that are meant.
    fn of(&self, mut answer: Value) -> Value {
        if let Some(partitions) = answer["partitions"].as_array_mut() {
            partitions.retain(|partition| self.is_meant(partition));
        }
        answer
    }

    fn is_meant(&self, partition: &Value) -> bool {
        let is_one = |words: &[String], field: &str| {
            words.is_empty() || words.iter().any(|word| partition[field] == word.as_str())
        };
        let is_behind = partition["lag_records"].as_i64().is_none_or(|lag| lag > 0);
        is_one(&self.topic, "topic") && is_one(&self.state, "state") && (!self.behind || is_behind)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn partitions_are_chosen_by_topic_state_and_lag() {
        let partition = |topic: &str, state: &str, lag: Option<i64>| json!({ "topic": topic, "state": state, "lag_records": lag });
        let answer = json!({ "partitions": [
            partition("orders", "running", Some(0)),
            partition("orders", "refused", Some(7)),
            partition("bills", "running", Some(2)),
            partition("bills", "starting", None),
        ]});
        let count = |topic: &[&str], state: &[&str], behind| {
            let owned = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
            let filter = PartitionFilter { topic: owned(topic), state: owned(state), behind };
            filter.of(answer.clone())["partitions"].as_array().map(Vec::len)
        };
        assert_eq!(count(&[], &[], false), Some(4));
        assert_eq!(count(&["orders"], &[], false), Some(2));
        assert_eq!(count(&["orders", "bills"], &["running"], false), Some(2));
        assert_eq!(count(&[], &[], true), Some(3), "what is not known may be behind");
        assert_eq!(count(&["orders"], &["running"], true), Some(0));
    }
}
