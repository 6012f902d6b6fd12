//! A topic that a command changes.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use strait_replicator::config::{TopicPatterns, has_only_name_characters};

use super::choice::FlowChoice;
use super::effect::wait_topic;
use crate::command::daemon::answers::flows::TopicList;
use crate::command::daemon::answers::parse;
use crate::command::daemon::{ChangeArguments, DaemonArguments, Request, WaitArguments, show_change};
use crate::command::kafka::Output;
use crate::{Cause, Failure};

#[derive(clap::Args)]
pub(super) struct Topic {
    #[command(flatten)]
    flow: FlowChoice,
    /// Name of the topic at the source, or a regular expression such as 'orders.*'. It is required.
    topic: Option<String>,
    #[command(flatten)]
    change: ChangeArguments,
}

impl Topic {
    pub(super) fn choose(&self, daemon: &DaemonArguments) -> Result<ChosenTopic<'_>, Failure> {
        self.choose_by(|flow| Ok(flow.unmoved(daemon)?.to_owned()))
    }

    /// For a command that only the flow from the clients' cluster can carry out.
    pub(super) fn at_clients(&self, daemon: &DaemonArguments) -> Result<ChosenTopic<'_>, Failure> {
        self.choose_by(|flow| Ok(flow.copying(daemon)?.to_owned()))
    }

    fn choose_by(
        &self,
        id: impl FnOnce(&FlowChoice) -> Result<String, Failure>,
    ) -> Result<ChosenTopic<'_>, Failure> {
        let mut flow = self.flow.clone();
        let Some(topic) = self.topic.clone().or_else(|| flow.take_other_word()) else {
            return Err(Failure::WrongInput(
                "error: name the topic; if its name contains `--`, name the flow before it".to_owned(),
            ));
        };
        Ok(ChosenTopic { flow: id(&flow)?, topic, change: &self.change })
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

/// The topics that a word stands for. One with a character that no topic's name has is a regular expression, which has to match some of
/// the `known` ones as a whole.
pub(super) fn matching(
    word: &str,
    known: impl FnOnce() -> Result<Vec<String>, Failure>,
) -> Result<Vec<String>, Failure> {
    if has_only_name_characters(word) {
        return Ok(vec![word.to_owned()]);
    }
    let pattern = TopicPatterns::try_from(vec![word.to_owned()])
        .map_err(|error| Failure::WrongInput(format!("error: {error}")))?;
    let found =
        Vec::from_iter(BTreeSet::from_iter(known()?).into_iter().filter(|topic| pattern.includes(topic)));
    match found.is_empty() {
        true => Err(Failure::known(
            Cause::NotFound,
            format!("the pattern `{word}` matches no topic to which this command applies"),
        )),
        false => Ok(found),
    }
}

impl ChosenTopic<'_> {
    /// The topic itself, or those that match it among the copied ones and those in a further state.
    pub(super) fn names(
        &self,
        daemon: &DaemonArguments,
        state: Option<&str>,
    ) -> Result<Vec<String>, Failure> {
        matching(&self.topic, || {
            let TopicList { topics, not_copied } = daemon.read_as(&["v1", "flows", &self.flow, "topics"])?;
            let others =
                not_copied.into_iter().filter(|one| Some(one.state.as_str()) == state).map(|one| one.topic);
            Ok(topics.into_iter().map(|one| one.topic).chain(others).collect())
        })
    }

    /// The same command for one of those.
    pub(super) fn with_name(&self, topic: String) -> Self {
        Self { flow: self.flow.clone(), topic, change: self.change }
    }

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
