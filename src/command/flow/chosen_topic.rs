//! A topic that a command changes.

use serde_json::{Map, Value, json};

use super::choice::FlowChoice;
use super::effect::wait_topic;
use crate::Failure;
use crate::command::daemon::answers::parse;
use crate::command::daemon::{ChangeArguments, DaemonArguments, Request, WaitArguments, show_change};
use crate::command::kafka::Output;

#[derive(clap::Args)]
pub(super) struct Topic {
    #[command(flatten)]
    flow: FlowChoice,
    /// Name of the topic at the source. It is required.
    topic: Option<String>,
    #[command(flatten)]
    change: ChangeArguments,
}

impl Topic {
    pub(super) fn choose(&self, daemon: &DaemonArguments) -> Result<ChosenTopic<'_>, Failure> {
        let mut flow = self.flow.clone();
        let Some(topic) = self.topic.clone().or_else(|| flow.take_other_word()) else {
            return Err(Failure::WrongInput(
                "error: name the topic; if its name contains `--`, name the flow before it".to_owned(),
            ));
        };
        Ok(ChosenTopic { flow: flow.unmoved(daemon)?.to_owned(), topic, change: &self.change })
    }
}

#[derive(clap::Args)]
pub(super) struct Partitions {
    /// Apply the command only to this partition; can be repeated.
    #[arg(long = "partition", value_name = "PARTITION", value_parser = clap::value_parser!(i32).range(0..))]
    partitions: Vec<i32>,
}

impl Partitions {
    pub(super) fn body(&self) -> Map<String, Value> {
        let partitions = Some(("partitions".to_owned(), json!(self.partitions)));
        partitions.filter(|_| !self.partitions.is_empty()).into_iter().collect()
    }
}

pub(super) struct ChosenTopic<'a> {
    pub(super) flow: String,
    pub(super) topic: String,
    pub(super) change: &'a ChangeArguments,
}

impl ChosenTopic<'_> {
    pub(super) fn call(
        &self,
        daemon: &DaemonArguments,
        verb: &str,
        body: &Value,
        is_dry: bool,
    ) -> Result<Value, Failure> {
        let path = ["v1", "flows", &self.flow, "topics", &self.topic, verb];
        let request = Request { method: "POST", body: Some(body), ..Request::get(&path) };
        self.change.call(daemon, request, is_dry)
    }

    /// Adds the topic to the flow, or removes it.
    pub(super) fn select(&self, daemon: &DaemonArguments, output: Output, verb: &str) -> Result<(), Failure> {
        self.apply(daemon, output, verb, Map::new())
    }

    pub(super) fn pause(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        only: &Partitions,
        wait: &WaitArguments,
    ) -> Result<(), Failure> {
        self.apply(daemon, output, "pause", only.body())?;
        wait_topic(daemon, wait, self.partitions(&only.partitions), |state| state == "paused")
    }

    pub(super) fn resume(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        only: &Partitions,
        wait: &WaitArguments,
    ) -> Result<(), Failure> {
        self.apply(daemon, output, "resume", only.body())?;
        wait_topic(daemon, wait, self.partitions(&only.partitions), |state| state != "paused")
    }

    pub(super) fn partitions<'a>(&'a self, partitions: &'a [i32]) -> (&'a str, &'a str, &'a [i32]) {
        (&self.flow, &self.topic, partitions)
    }

    fn apply(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        verb: &str,
        body: Map<String, Value>,
    ) -> Result<(), Failure> {
        let change = self.call(daemon, verb, &Value::Object(body), false)?;
        show_change(output, &change, &[parse(&change)?])
    }
}
