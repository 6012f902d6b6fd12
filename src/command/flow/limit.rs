//! How fast a flow or a topic may read.

use bytesize::ByteSize;
use serde_json::{Map, Value, json};

use super::changed::Changed;
use super::effect::Effect;
use crate::Failure;
use crate::command::daemon::{DaemonArguments, Request};
use crate::command::kafka::Output;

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

/// Sets the limit of a flow, or of one of its topics.
pub(super) fn set(
    daemon: &DaemonArguments,
    output: Output,
    of: &Changed,
    topic: Option<&str>,
    limit: Option<u64>,
    schedule: &Schedule,
) -> Result<(), Failure> {
    let mut settings = Map::new();
    if let Some(limit) = limit {
        settings.insert("rate_limit_bytes".to_owned(), limit.into());
    }
    if schedule.is_given() {
        let hours = schedule.hours.iter().map(|(hours, limit)| (hours.clone(), json!(limit)));
        settings.insert("rate_limit_hours".to_owned(), Value::Object(hours.collect()));
    }
    let mut path = vec!["v1", "flows", of.flow.copying(daemon)?];
    path.extend(topic.into_iter().flat_map(|topic| ["topics", topic]));
    path.push("limit");
    let request = Request { method: "POST", ..Request::get(&path) };
    of.apply(daemon, output, request, &Value::Object(settings), Effect::Settled)
}

impl Schedule {
    pub(super) fn is_given(&self) -> bool {
        self.all_hours || !self.hours.is_empty()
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
