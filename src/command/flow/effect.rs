//! Whether a change has taken effect, by what the replicator says of a flow.

use crate::command::daemon::answers::flows::{Flow, Partition, PartitionList};
use crate::command::daemon::{DaemonArguments, Request, WaitArguments};
use crate::{Cause, Failure};

/// What a change is to bring about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    Paused,
    /// It copies, or would if the source had something or the limit allowed it; on another instance with `standby`.
    Running,
    /// The flow runs with what was changed, or is paused as it was.
    Settled,
    Deleted,
}

const RUNNING: [&str; 5] = ["running", "padding", "shifted", "throttled", "standby"];

impl Effect {
    pub(super) fn wait(
        self,
        daemon: &DaemonArguments,
        wait: &WaitArguments,
        flow: &str,
    ) -> Result<(), Failure> {
        wait.until_done(&|| {
            let state = match daemon.call_as(&Request::get(&["v1", "flows", flow])) {
                Ok(status) => Some(status),
                Err(failure) if failure.cause() == Some(Cause::NotFound) => None,
                Err(failure) => return Err(failure),
            };
            Ok(self.missing(flow, state.as_ref()))
        })
    }

    /// Why it is not there yet, by the flow's status.
    fn missing(self, flow: &str, status: Option<&Flow>) -> Option<String> {
        let Some(status) = status else {
            return (self != Self::Deleted).then(|| format!("there is no flow {flow}"));
        };
        let state = status.state.as_str();
        let is_done = match self {
            Self::Paused => state == "paused",
            Self::Running => RUNNING.contains(&state),
            Self::Settled => state == "paused" || RUNNING.contains(&state),
            Self::Deleted => false,
        };
        let reason = status.last_error.as_ref().map_or_else(String::new, |error| format!(": {error}"));
        (!is_done).then(|| format!("{flow} is {state}{reason}"))
    }
}

/// The same for partitions of a topic, all without `partitions`.
pub(super) fn wait_topic(
    daemon: &DaemonArguments,
    wait: &WaitArguments,
    (flow, topic, partitions): (&str, &str, &[i32]),
    is_done: fn(&str) -> bool,
) -> Result<(), Failure> {
    wait.until_done(&|| {
        Ok(missing_partition(&read_partitions(daemon, flow, topic)?, topic, partitions, is_done))
    })
}

pub(super) fn read_partitions(
    daemon: &DaemonArguments,
    flow: &str,
    topic: &str,
) -> Result<Vec<Partition>, Failure> {
    let path = ["v1", "flows", flow, "partitions"];
    let list: PartitionList =
        daemon.call_as(&Request { query: vec![("topic", topic)], ..Request::get(&path) })?;
    Ok(list.partitions)
}

/// The first partition that is meant and not done, with its state.
pub(super) fn missing_partition(
    found: &[Partition],
    topic: &str,
    partitions: &[i32],
    is_done: fn(&str) -> bool,
) -> Option<String> {
    let is_meant = |one: &Partition| {
        one.topic == topic && (partitions.is_empty() || partitions.contains(&one.partition))
    };
    let missing = found.iter().find(|one| is_meant(one) && !is_done(&one.state))?;
    Some(format!("{topic}:{} is {}", missing.partition, missing.state))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::daemon::answers::parse;

    #[test]
    fn a_state_says_whether_it_is_done() {
        for (effect, state, is_done) in [
            (Effect::Paused, Some("paused"), true),
            (Effect::Paused, Some("running"), false),
            (Effect::Paused, None, false),
            (Effect::Running, Some("throttled"), true),
            (Effect::Running, Some("paused"), false),
            (Effect::Running, Some("unauthorized"), false),
            (Effect::Settled, Some("paused"), true),
            (Effect::Deleted, None, true),
            (Effect::Deleted, Some("running"), false),
        ] {
            let status =
                state.map(|state| json!({ "id": "a--b", "source": "a", "target": "b", "state": state }));
            let status = status.map(|status| parse(&status).expect("a flow"));
            let missing = effect.missing("a--b", status.as_ref());
            assert_eq!(missing.is_none(), is_done, "{effect:?} {state:?}: {missing:?}");
        }
    }

    #[test]
    fn all_partitions_that_are_meant_must_be_done() {
        let partition =
            |number, state| json!({ "topic": "orders", "partition": number, "state": state, "detail": "" });
        let found =
            [partition(0, "paused"), partition(3, "running")].map(|one| parse(&one).expect("a partition"));
        let is_paused = |state: &str| state == "paused";
        assert_eq!(missing_partition(&found, "orders", &[0], is_paused), None);
        let missing = missing_partition(&found, "orders", &[], is_paused);
        assert_eq!(missing.as_deref(), Some("orders:3 is running"));
    }
}
