//! Why a copy is further behind than `rpo_target_ms` allows, and the step that fits this cause.

use crate::copy::lag_seconds;
use crate::facts::{FlowFacts, TopicFacts};
use crate::placement::Hop;
use crate::problem::{Code, Problem};
use crate::step::{NextStep, Section};
use crate::text::{counted, duration, time};

/// A flow is throttled only while it waits for its limit, so one that uses this share of the limit counts as limited too.
const LIMITED_FROM: f64 = 0.8;

/// What keeps a flow from copying at all.
#[derive(Clone, Copy)]
pub(crate) enum Standstill {
    Drill {
        until_ms: i64,
    },
    /// An outage or a pause, which is a problem of its own.
    Other,
}

pub(crate) fn problem(flow: &FlowFacts, hop: &Hop<'_>, standstill: Option<Standstill>) -> Option<Problem> {
    let (id, target) = (&flow.id, flow.rpo_target_seconds);
    let seconds = lag_seconds(flow, hop).filter(|seconds| *seconds > target)?;
    let late = Vec::from_iter(hop.topics.values().copied().filter(|topic| topic.rpo_seconds > Some(target)));
    if standstill.is_none() && !late.is_empty() && late.iter().all(|topic| topic.is_first_copy) {
        return Some(first_copy(flow, &late));
    }
    let show = |advice: &str| NextStep::show(advice, id, Section::Partitions);
    let (cause, step) = match (standstill, limit_in_the_way(flow)) {
        (Some(Standstill::Drill { until_ms }), _) => {
            (String::new(), show(&format!("Wait for the drill to end at {}.", time(until_ms))))
        }
        (None, Some(cause)) => (cause, NextStep::remove_limit(id)),
        (None, None) if flow.state == "throttled" => {
            (" A quota of the brokers holds it back.".to_owned(), show("Raise the quota of Strait's user."))
        }
        _ => (String::new(), show("Find the partitions that are behind.")),
    };
    let message = format!(
        "{} is up to {} behind, and rpo_target_ms allows {target} s.{cause}",
        flow.title(),
        duration(seconds)
    );
    Some(Problem::new(Code::RpoBreached, id, "", message, step))
}

/// The sentence that names the rate limit, if the flow would be faster without it.
fn limit_in_the_way(flow: &FlowFacts) -> Option<String> {
    let is_reached =
        |limit: &u64| flow.state == "throttled" || flow.bytes_per_second >= LIMITED_FROM * *limit as f64;
    let limit = flow.rate_limit_bytes.filter(is_reached)?;
    Some(format!(" Its rate limit of {limit} bytes per second holds it back."))
}

/// The oldest record of a backlog can be days old, although nothing is wrong.
fn first_copy(flow: &FlowFacts, topics: &[&TopicFacts]) -> Problem {
    let records =
        topics.iter().try_fold(0, |sum: i64, topic| Some(sum.saturating_add(topic.uncopied_records?)));
    let left = match records {
        Some(records) if flow.records_per_second >= 1.0 => format!(
            ", with {} left, or about {} at the present rate",
            counted(records, "record"),
            duration(records as f64 / flow.records_per_second)
        ),
        Some(records) => format!(", with {} left", counted(records, "record")),
        None => String::new(),
    };
    let message = format!(
        "{} is making its first copy of {}{left}.{}",
        flow.title(),
        counted(topics.len(), "topic"),
        limit_in_the_way(flow).unwrap_or_default()
    );
    let step = NextStep::show("Wait for the first copy to end.", &flow.id, Section::Topics);
    Problem::new(Code::FirstCopy, &flow.id, "", message, step)
}
