//! `strait flow update`: one change of a running flow.

use serde_json::{Map, Value, json};

use super::changed::Changed;
use super::effect::Effect;
use super::limit::{self, Schedule, rate};
use super::settings::{body, key, setting, wrong_setting};
use super::topic_settings;
use crate::Failure;
use crate::command::daemon::answers::configuration::Settings;
use crate::command::daemon::answers::flows::TopicList;
use crate::command::daemon::answers::parse;
use crate::command::daemon::{DaemonArguments, Request};
use crate::command::kafka::Output;

const EXAMPLES: &str = "Examples:
  strait flow update on_refused=skip 'groups=[\"billing.*\"]'
  strait flow update --topic audit on_refused=stop
  strait flow update --add-topic invoices
  strait flow update east--west --limit 10MiB";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Arguments {
    #[command(flatten)]
    of: Changed,
    /// Settings to change, with the keys of the configuration file. Write lists and tables as in TOML.
    #[arg(value_name = "KEY=VALUE")]
    settings: Vec<String>,
    /// Return this setting to its value in the configuration file, or with --topic remove the topic's own value; can be repeated.
    #[arg(long, value_name = "KEY")]
    unset: Vec<String>,
    /// Apply the settings or the limit only to this source topic, and keep the rest of `topic_settings`.
    #[arg(long, conflicts_with_all = ["add_topic", "remove_topic", "hours", "all_hours"])]
    topic: Option<String>,
    /// Start copying this topic, without changing which other topics are copied.
    #[arg(long, value_name = "TOPIC")]
    add_topic: Option<String>,
    /// Stop copying this topic. Its copy is kept, and --add-topic resumes where it stopped.
    #[arg(long, value_name = "TOPIC")]
    remove_topic: Option<String>,
    /// Read at most this many bytes per second, such as 10MiB; `none` removes the limit. The role `operator` is enough for this.
    #[arg(long, value_name = "BYTES", value_parser = rate)]
    limit: Option<u64>,
    #[command(flatten)]
    schedule: Schedule,
    /// Change the settings only if nobody has changed the flow since `strait status FLOW settings` showed this ETag.
    #[arg(long, value_name = "ETAG", conflicts_with_all = ["add_topic", "remove_topic", "limit", "hours", "all_hours"])]
    if_match: Option<String>,
}

pub(super) fn run(daemon: &DaemonArguments, output: Output, mut arguments: Arguments) -> Result<(), Failure> {
    if let Some(first) = arguments.of.flow.take_setting() {
        arguments.settings.insert(0, first);
    }
    let has_settings = !arguments.settings.is_empty() || !arguments.unset.is_empty();
    let has_limit = arguments.limit.is_some() || arguments.schedule.is_given();
    // Each kind is a request of its own, so a command with two of them could fail halfway.
    match (has_settings, has_limit, arguments.add_topic.take(), arguments.remove_topic.take()) {
        (true, false, None, None) => arguments.change_settings(daemon, output),
        (false, true, None, None) => {
            let Arguments { of, limit, topic, schedule, .. } = arguments;
            limit::set(daemon, output, &of, topic.as_deref(), limit, &schedule)
        }
        (false, false, Some(topic), None) => arguments.select(daemon, output, topic, "add"),
        (false, false, None, Some(topic)) => arguments.select(daemon, output, topic, "remove"),
        _ => Err(Failure::WrongInput(
            "error: expected one kind of change: settings (KEY=VALUE, --unset), a limit, --add-topic or --remove-topic".to_owned(),
        )),
    }
}

impl Arguments {
    fn select(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        topic: String,
        verb: &str,
    ) -> Result<(), Failure> {
        let topic = self.of.topic(daemon, topic)?;
        topic.select(daemon, output, verb)?;
        Effect::Settled.wait(daemon, &self.of.wait, &topic.flow)
    }

    fn change_settings(&self, daemon: &DaemonArguments, output: Output) -> Result<(), Failure> {
        let (settings, etag) = match &self.topic {
            Some(topic) => self.of_topic(daemon, topic)?,
            None => (Value::Object(self.of_flow().map_err(wrong_setting)?), None),
        };
        let path = ["v1", "flows", self.of.flow.copying(daemon)?];
        let if_match = self.if_match.as_deref().or(etag.as_deref());
        let request = Request { method: "PATCH", if_match, ..Request::get(&path) };
        self.of.apply(daemon, output, request, &settings, Effect::Settled)
    }

    fn of_flow(&self) -> Result<Map<String, Value>, String> {
        let settings: Result<Vec<_>, _> = self.settings.iter().map(|text| setting(text)).collect();
        let unset: Result<Vec<_>, _> = self.unset.iter().map(|name| key(name)).collect();
        body(&settings?, &unset?)
    }

    /// All tables with the topic's changes, and the ETag that keeps them from overwriting somebody else's change.
    fn of_topic(&self, daemon: &DaemonArguments, topic: &str) -> Result<(Value, Option<String>), Failure> {
        let changes = topic_settings::changes(&self.settings, &self.unset).map_err(wrong_setting)?;
        let flow = self.of.flow.copying(daemon)?;
        let answer = daemon.call(&Request::get(&["v1", "flows", flow, "config"]))?;
        let Settings { values } = parse(&answer.body)?;
        let tables =
            values.iter().find(|one| one.key == "topic_settings").and_then(|one| one.value.as_array());
        let tables = tables
            .ok_or_else(|| Failure::Failed(anyhow::anyhow!("the replicator does not show topic_settings")))?;
        let tables = topic_settings::with_changes(tables.clone(), topic, changes).map_err(wrong_setting)?;
        let copied: TopicList = daemon.call_as(&Request::get(&["v1", "flows", flow, "topics"]))?;
        if !copied.topics.iter().any(|one| one.topic == topic) {
            crate::output::tell(&format!(
                "warning: this daemon does not copy a topic named {topic} in {flow} at present"
            ));
        }
        Ok((json!({ "topic_settings": tables }), answer.etag))
    }
}
