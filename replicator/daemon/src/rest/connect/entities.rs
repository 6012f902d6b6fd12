//! A flow as connectors of MirrorMaker 2, in the JSON of Connect's `ConnectorInfo` and `ConnectorStateInfo`.

use serde_json::{Value, json};
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::status::{ClusterStatus, FlowStatus};

/// Connectors of MirrorMaker 2 that a flow stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Source,
    Checkpoint,
}

impl Kind {
    pub(super) const ALL: [Self; 2] = [Self::Source, Self::Checkpoint];

    fn name(self) -> &'static str {
        match self {
            Self::Source => "MirrorSourceConnector",
            Self::Checkpoint => "MirrorCheckpointConnector",
        }
    }

    /// As Connect finds a plugin: by its class, with or without the package and the ending `Connector`.
    pub(super) fn named(name: &str) -> Option<Self> {
        let is_named = |kind: &Self| {
            kind.class() == name || kind.name() == name || kind.name().strip_suffix("Connector") == Some(name)
        };
        Self::ALL.into_iter().find(is_named)
    }

    pub(super) fn class(self) -> String {
        format!("org.apache.kafka.connect.mirror.{}", self.name())
    }
}

/// A flow, or its groups, as a connector with one task.
#[derive(Clone, Debug)]
pub(super) struct Connector {
    pub(super) kind: Kind,
    pub(super) name: String,
    pub(super) flow: String,
    source: String,
    target: String,
    topics: Vec<String>,
    pub(super) remote_topics: Vec<String>,
    /// Of the connector and of its task.
    states: (&'static str, &'static str),
    /// Why the task failed.
    trace: Option<String>,
    worker: String,
}

/// The connectors of all flows.
pub(super) fn connectors(flows: &[FlowStatus], worker: &str) -> Vec<Connector> {
    flows.iter().flat_map(|flow| Kind::ALL.map(|kind| connector(flow, kind, worker))).collect()
}

fn connector(flow: &FlowStatus, kind: Kind, worker: &str) -> Connector {
    let mut states = states(flow.state);
    let mut trace = flow.last_error.clone();
    if kind == Kind::Checkpoint && states.1 == "RUNNING" {
        trace = flow.groups_error().map(str::to_owned);
        states.1 = if trace.is_some() { "FAILED" } else { "RUNNING" };
    }
    let topics = if kind == Kind::Source { flow.topics() } else { Vec::new() };
    let (topics, remote_topics) = topics.into_iter().map(|topic| (topic.topic, topic.remote_topic)).unzip();
    Connector {
        kind,
        name: format!("{}->{}.{}", flow.source, flow.target, kind.name()),
        flow: flow.id.clone(),
        source: flow.source.clone(),
        target: flow.target.clone(),
        topics,
        remote_topics,
        states,
        trace: trace.filter(|_| states.1 == "FAILED"),
        worker: worker.to_owned(),
    }
}

/// Connect's states of a connector and its task.
fn states(state: StateName) -> (&'static str, &'static str) {
    match state {
        StateName::Running
        | StateName::Waiting
        | StateName::Throttled
        | StateName::Padding
        | StateName::Shifted
        | StateName::BlockedByTransaction
        | StateName::Skipped => ("RUNNING", "RUNNING"),
        StateName::Paused => ("PAUSED", "PAUSED"),
        // Another instance runs it.
        StateName::Standby => ("UNASSIGNED", "UNASSIGNED"),
        StateName::Fenced
        | StateName::RetentionGap
        | StateName::Recreated
        | StateName::Truncated
        | StateName::Diverged
        | StateName::Refused
        | StateName::Unauthorized
        | StateName::Unreachable => ("RUNNING", "FAILED"),
    }
}

impl Connector {
    pub(super) fn is_failed(&self) -> bool {
        self.states.1 == "FAILED"
    }

    /// `ConnectorStateInfo`.
    pub(super) fn status(&self) -> Value {
        let connector = json!({ "state": self.states.0, "worker_id": self.worker });
        json!({ "name": self.name, "connector": connector, "tasks": self.task_statuses(), "type": "source" })
    }

    pub(super) fn task_statuses(&self) -> Vec<Value> {
        let mut task = json!({ "id": 0, "state": self.states.1, "worker_id": self.worker });
        if let Some(trace) = &self.trace {
            task["trace"] = trace.as_str().into();
        }
        vec![task]
    }

    pub(super) fn task_ids(&self) -> Vec<Value> {
        vec![json!({ "connector": self.name, "task": 0 })]
    }

    /// `ConnectorInfo`.
    pub(super) fn info(&self, clusters: &[ClusterStatus]) -> Value {
        json!({ "name": self.name, "config": self.config(clusters), "tasks": self.task_ids(), "type": "source" })
    }

    /// What MirrorMaker 2 would be configured with, without secrets. All values are texts.
    pub(super) fn config(&self, clusters: &[ClusterStatus]) -> Value {
        let addresses = |alias: &str| {
            let cluster = clusters.iter().find(|cluster| cluster.alias == alias);
            cluster.map_or_else(String::new, |cluster| cluster.addresses.join(","))
        };
        let mut config = json!({
            "name": self.name,
            "connector.class": self.kind.class(),
            "source.cluster.alias": self.source,
            "target.cluster.alias": self.target,
            "source.cluster.bootstrap.servers": addresses(&self.source),
            "target.cluster.bootstrap.servers": addresses(&self.target),
            "tasks.max": "1",
        });
        if self.kind == Kind::Source {
            config["topics"] = self.topics.join(",").into();
        }
        config
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use strait_replicator_flow::status::DaemonStatus;

    #[test]
    fn a_flow_is_two_connectors() {
        let status = DaemonStatus::default();
        status.add("east--west", "east", "west");
        let shown = || connectors(&status.flows(), "127.0.0.1:8080");
        let names: Vec<String> = shown().into_iter().map(|connector| connector.name).collect();
        assert_eq!(names, ["east->west.MirrorSourceConnector", "east->west.MirrorCheckpointConnector"]);
        let states = |connector: &Connector| {
            let status = connector.status();
            (
                status["connector"]["state"].clone(),
                status["tasks"][0]["state"].clone(),
                status["tasks"][0]["trace"].clone(),
            )
        };
        let running = ("RUNNING".into(), "RUNNING".into(), Value::Null);
        assert_eq!(shown().iter().map(states).collect::<Vec<_>>(), [running.clone(), running.clone()]);
        status.update("east--west", |flow| flow.groups_error = Some("no answer".to_owned()));
        let failed = |why: &str| ("RUNNING".into(), "FAILED".into(), Value::from(why));
        assert_eq!(shown().iter().map(states).collect::<Vec<_>>(), [running, failed("no answer")]);
        status.set_cluster("west", Err((StateName::Unreachable, "refused".to_owned())));
        let why = "target west: refused";
        assert_eq!(shown().iter().map(states).collect::<Vec<_>>(), [failed(why), failed(why)]);
    }
}
