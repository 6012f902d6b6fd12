//! What is changed of flows.

use std::time::Duration;

use clap::Subcommand;
use serde_json::{Map, Value, json};

use super::changed::Changed;
use super::choice::require_flow;
use super::chosen_topic::Partitions;
use super::effect::Effect;
use super::settings::{Setting, body, setting, wrong_setting};
use super::update;
use crate::Failure;
use crate::command::daemon::answers::flows::Flow;
use crate::command::daemon::answers::parse;
use crate::command::daemon::{DaemonArguments, Request, change_rows};
use crate::command::kafka::{Output, time};

#[derive(Subcommand)]
pub(super) enum Action {
    /// Create a replication flow between two clusters that are defined in the configuration file.
    #[command(mut_args(require_flow))]
    Create {
        #[command(flatten)]
        of: Changed,
        /// Flow settings as KEY=VALUE, with the keys of the configuration file, such as topics=orders.*
        #[arg(value_name = "KEY=VALUE", value_parser = setting)]
        settings: Vec<Setting>,
    },
    /// Change the settings, the topics or the rate limit of a running flow, or the settings of one topic.
    Update(update::Arguments),
    /// Pause a flow or one of its topics. With --for or --until, the flow resumes automatically.
    Pause {
        #[command(flatten)]
        of: Changed,
        #[command(flatten)]
        part: Part,
        /// Resume the flow automatically after this long, such as 2h. Lag alerts are suppressed until then.
        #[arg(long = "for", value_name = "DURATION", value_parser = humantime::parse_duration, conflicts_with_all = ["topic", "partitions"])]
        duration: Option<Duration>,
        /// Resume the flow automatically at this time, such as 2026-01-31T08:00:00Z.
        #[arg(long, value_name = "TIME", value_parser = time, conflicts_with_all = ["duration", "topic", "partitions"])]
        until: Option<i64>,
    },
    /// Resume a paused flow or topic.
    Resume {
        #[command(flatten)]
        of: Changed,
        #[command(flatten)]
        part: Part,
        /// Also resume a flow whose clients have moved to its target. This can write old records behind newer ones there.
        #[arg(long, conflicts_with_all = ["topic", "partitions"])]
        force: bool,
    },
    /// Restart a flow, which resumes where it stopped.
    Restart(Changed),
    /// Delete a flow. The topics that it has copied to the target are kept.
    #[command(mut_args(require_flow))]
    Delete {
        #[command(flatten)]
        of: Changed,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
    },
}

/// The part of a flow that is paused or resumed.
#[derive(clap::Args)]
#[command(mut_arg("partitions", |partitions| partitions.requires("topic")))]
pub(super) struct Part {
    /// Apply the command only to this source topic.
    #[arg(long)]
    topic: Option<String>,
    #[command(flatten)]
    only: Partitions,
}

pub(super) fn run(daemon: &DaemonArguments, output: Output, action: Action) -> Result<(), Failure> {
    match action {
        Action::Create { of, settings } => {
            let mut settings = body(&settings, &[]).map_err(wrong_setting)?;
            for (key, alias) in ends(of.flow.copying(daemon)?, &settings)? {
                settings.insert(key.to_owned(), alias);
            }
            let request = Request { method: "POST", ..Request::get(&["v1", "flows"]) };
            of.apply(daemon, output, request, &Value::Object(settings), Effect::Settled)
        }
        Action::Update(arguments) => update::run(daemon, output, arguments),
        Action::Pause { of, part: Part { topic: Some(topic), only }, .. } => {
            of.topic(daemon, topic)?.pause(daemon, output, &only, &of.wait)
        }
        Action::Resume { of, part: Part { topic: Some(topic), only }, .. } => {
            of.topic(daemon, topic)?.resume(daemon, output, &only, &of.wait)
        }
        Action::Pause { of, duration, until, .. } => {
            let duration = duration.map(|duration| ("duration_ms", duration.as_millis().to_string()));
            let end = duration.or_else(|| until.map(|until| ("until_ms", until.to_string())));
            let path = ["v1", "flows", of.flow.copying(daemon)?, "pause"];
            let query = end.iter().map(|(name, value)| (*name, value.as_str())).collect();
            of.apply(
                daemon,
                output,
                Request { method: "POST", query, ..Request::get(&path) },
                &json!({}),
                Effect::Paused,
            )
        }
        Action::Resume { of, force, .. } => {
            let flow = of.flow.copying(daemon)?;
            warn_if_inactive(daemon, flow);
            let (path, query) =
                (["v1", "flows", flow, "resume"], Vec::from_iter(force.then_some(("force", "true"))));
            let request = Request { method: "POST", query, ..Request::get(&path) };
            of.apply(daemon, output, request, &json!({}), Effect::Running)
        }
        Action::Restart(of) => of.tell(daemon, output, "restart", Effect::Settled),
        Action::Delete { of, yes } => {
            let flow = of.flow.copying(daemon)?;
            warn_if_inactive(daemon, flow);
            crate::output::tell(
                "Deleting a flow stops its copy. The topics and their records stay at both clusters.",
            );
            let path = ["v1", "flows", flow];
            let request = || Request { method: "DELETE", ..Request::get(&path) };
            let planned = || Ok(change_rows(&[parse(&of.change.call(daemon, request(), true)?)?]));
            of.change.confirmed(yes, &format!("delete flow {flow}"), &planned)?;
            of.apply(daemon, output, request(), &Value::Null, Effect::Deleted)
        }
    }
}

/// Source and target by the flow's id. Where an alias has `--` in it, the settings must say them.
fn ends(flow: &str, settings: &Map<String, Value>) -> Result<Vec<(&'static str, Value)>, Failure> {
    let given = |key: &str| settings.get(key).and_then(Value::as_str);
    let wrong = |allowed: &str| Failure::WrongInput(format!("error: flow {flow}: expected {allowed}"));
    match (given("source"), given("target")) {
        (Some(source), Some(target)) if flow == format!("{source}--{target}") => Ok(Vec::new()),
        (None, None) => match flow.split("--").collect::<Vec<_>>().as_slice() {
            [source, target] if !source.is_empty() && !target.is_empty() => {
                Ok(vec![("source", json!(source)), ("target", json!(target))])
            }
            [_, _, _, ..] => Err(wrong(
                "an id that names exactly one pair of aliases; add source=ALIAS and target=ALIAS to choose the pair",
            )),
            _ => Err(wrong("SOURCE--TARGET, two aliases of the configuration")),
        },
        _ => Err(wrong("an id that matches source=ALIAS and target=ALIAS, or an id without these settings")),
    }
}

/// Warns if clients work at the flow's target. If the flow cannot be read, the change itself says why.
fn warn_if_inactive(daemon: &DaemonArguments, flow: &str) {
    let Ok(Flow { target, inactive: Some(inactive), .. }) = daemon.read_as(&["v1", "flows", flow]) else {
        return;
    };
    crate::output::tell(&format!(
        "warning: clients have moved to {target}, and this command does not move them back. As long as the flow exists, the next step \
         is: {}",
        inactive.next_step
    ));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_has_two_ends() {
        let found = |flow: &str, settings: Value| {
            let settings = settings.as_object().cloned().unwrap_or_default();
            ends(flow, &settings)
                .ok()
                .map(|ends| ends.into_iter().map(|(_, alias)| alias).collect::<Vec<_>>())
        };
        assert_eq!(found("east--west", json!({})), Some(vec![json!("east"), json!("west")]));
        for wrong in ["east", "east-west", "--west", "east--", "a--b--c"] {
            assert_eq!(found(wrong, json!({})), None, "{wrong}");
        }
        assert_eq!(found("a--b--c", json!({ "source": "a--b", "target": "c" })), Some(Vec::new()));
        assert_eq!(found("east--west", json!({ "source": "north", "target": "west" })), None);
        assert_eq!(found("east--west", json!({ "source": "east" })), None);
    }
}
