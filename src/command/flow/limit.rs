//! How fast a flow or a topic may read.

use bytesize::ByteSize;
use serde_json::{Map, Value, json};

use super::changed::Changed;
use super::effect::Effect;
use crate::Failure;
use crate::command::daemon::answers::configuration::Settings;
use crate::command::daemon::answers::parse;
use crate::command::daemon::{DaemonArguments, Request, retain_rows, show_values};
use crate::command::kafka::Output;

/// The keys of a flow that limit it.
const KEYS: [&str; 3] = ["rate_limit_bytes", "rate_limit_hours", "topic_settings"];

#[derive(clap::Args)]
pub(super) struct LimitArguments {
    #[command(flatten)]
    pub(super) of: Changed,
    /// Rate limit in bytes per second, such as 1048576, 10MiB or 10MB. `none` removes the limit.
    #[arg(value_parser = rate)]
    pub(super) limit: Option<u64>,
    /// Apply the rate limit only to this source topic. The limit of the whole flow still applies too.
    #[arg(long, requires = "limit", conflicts_with_all = ["hours", "all_hours"])]
    pub(super) topic: Option<String>,
    #[command(flatten)]
    pub(super) schedule: Schedule,
}

#[derive(clap::Args)]
pub(super) struct Schedule {
    /// A different limit for some hours of the day in UTC, such as 08:00-18:00=10MiB; can be repeated. Replaces all earlier
    /// time-of-day limits.
    #[arg(long, value_name = "08:00-18:00=LIMIT", value_parser = hours)]
    hours: Vec<(String, u64)>,
    /// Remove all time-of-day limits, so that the same rate limit applies all day.
    #[arg(long, conflicts_with = "hours")]
    all_hours: bool,
}

pub(super) fn run(
    daemon: &DaemonArguments,
    output: Output,
    arguments: &LimitArguments,
) -> Result<(), Failure> {
    let settings = arguments.settings();
    let flow = arguments.of.flow.copying(daemon)?;
    if settings.is_empty() {
        return show(daemon, output, flow);
    }
    if let Some(topic) = &arguments.topic {
        let path = ["v1", "flows", flow, "topics", topic, "limit"];
        let request = Request { method: "POST", ..Request::get(&path) };
        return arguments.of.apply(daemon, output, request, &Value::Object(settings), Effect::Settled);
    }
    let path = ["v1", "flows", flow, "limit"];
    let request = Request { method: "POST", ..Request::get(&path) };
    arguments.of.apply(daemon, output, request, &Value::Object(settings), Effect::Settled)
}

fn show(daemon: &DaemonArguments, output: Output, flow: &str) -> Result<(), Failure> {
    let mut answer = daemon.call(&Request::get(&["v1", "flows", flow, "config"]))?;
    let Settings { values } = parse(&answer.body)?;
    retain_rows(
        &mut answer.body,
        "values",
        values.iter().map(|setting| KEYS.contains(&setting.key.as_str())),
    );
    show_values(output, answer, false, "")
}

impl Schedule {
    pub(super) fn is_given(&self) -> bool {
        self.all_hours || !self.hours.is_empty()
    }
}

impl LimitArguments {
    fn settings(&self) -> Map<String, Value> {
        let mut settings = Map::new();
        if let Some(limit) = self.limit {
            settings.insert("rate_limit_bytes".to_owned(), limit.into());
        }
        if self.schedule.is_given() {
            let hours = self.schedule.hours.iter().map(|(hours, limit)| (hours.clone(), json!(limit)));
            settings.insert("rate_limit_hours".to_owned(), Value::Object(hours.collect()));
        }
        settings
    }
}

pub(super) fn rate(text: &str) -> Result<u64, String> {
    let allowed = || "expected bytes per second, such as 1048576, 10MiB or 10MB, or none".to_owned();
    if text == "none" {
        return Ok(0);
    }
    let size = text.strip_suffix("/s").unwrap_or(text).parse::<ByteSize>().map_err(|_| allowed())?;
    // What is too large for the configuration is no limit either.
    if i64::try_from(size.as_u64()).is_ok() { Ok(size.as_u64()) } else { Err(allowed()) }
}

fn hours(text: &str) -> Result<(String, u64), String> {
    let (hours, limit) = text.split_once('=').ok_or("expected HOURS=LIMIT, such as 08:00-18:00=10MiB")?;
    Ok((hours.trim().to_owned(), rate(limit.trim())?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_has_a_unit() {
        for (text, bytes) in [
            ("0", Some(0)),
            ("none", Some(0)),
            ("1048576", Some(1 << 20)),
            ("10MiB", Some(10 << 20)),
            ("10MB", Some(10_000_000)),
            ("1.5 MiB/s", Some(3 << 19)),
            ("-1", None),
            ("fast", None),
            ("99999999999GB", None),
            ("", None),
        ] {
            assert_eq!(rate(text).ok(), bytes, "{text}");
        }
        assert_eq!(hours("08:00-18:00=1MiB"), Ok(("08:00-18:00".to_owned(), 1 << 20)));
        hours("08:00-18:00").expect_err("no limit");
    }
}
