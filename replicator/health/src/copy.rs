//! How current the copy at a cluster is, and what it lacks.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

use crate::facts::{Facts, FlowFacts};
use crate::placement::Hop;
use crate::text::{counted, duration};

/// The states of a partition that is not copied until somebody acts.
pub(crate) const STOPPED: [&str; 7] =
    ["retention_gap", "recreated", "truncated", "diverged", "refused", "unauthorized", "unreachable"];
/// The kind of difference in which the target has more than the source.
pub(crate) const STRAY_RECORDS: &str = "written_at_target";

/// The copy of a set of topics at one cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct TopicCopy {
    pub cluster: String,
    /// The flow that writes it; null if there is none yet.
    pub flow: Option<String>,
    pub state: CopyState,
}

/// From the best to the worst.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, IntoStaticStr, ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum CopyState {
    /// Every partition is being copied, and is within `rpo_target_ms`.
    Current,
    /// This daemon has not measured all of it.
    Unknown,
    Behind,
    Paused,
    /// A cluster does not answer, or a topic or partition is not copied.
    Stopped,
    /// Nothing copies from the active cluster.
    Missing,
}

/// The records that would be lost if the active cluster failed now.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = DisasterLoss)]
pub struct Loss {
    /// The offsets that Strait has seen and not copied; null if that is not known.
    pub records: Option<i64>,
    /// The age of the oldest record that may be missing; null if that is not known.
    pub seconds: Option<f64>,
    /// There may be more records, which this daemon cannot see.
    pub is_lower_bound: bool,
}

impl TopicCopy {
    pub(crate) fn of(facts: &Facts, hop: &Hop<'_>) -> Self {
        Self {
            cluster: hop.to.to_owned(),
            flow: hop.flow.map(|flow| flow.id.clone()),
            state: state(facts, hop),
        }
    }
}

fn state(facts: &Facts, hop: &Hop<'_>) -> CopyState {
    let Some(flow) = hop.flow.filter(|_| !hop.is_missing()) else { return CopyState::Missing };
    let has_partition = |states: &[&str]| {
        hop.topics
            .values()
            .flat_map(|topic| &topic.troubled_partitions)
            .any(|(_, state, _)| states.contains(&state.as_str()))
    };
    let loss = Loss::of(facts, hop);
    if facts.is_down(hop.from)
        || facts.is_down(hop.to)
        || has_partition(&STOPPED)
        || !flow.uncopied_topics.is_empty()
    {
        CopyState::Stopped
    } else if flow.is_paused() || has_partition(&["paused"]) {
        CopyState::Paused
    } else if loss.seconds > Some(flow.rpo_target_seconds) {
        CopyState::Behind
    } else if flow.runs_elsewhere
        || loss.records.is_none()
        || hop.topics.values().any(|topic| topic.rpo_seconds.is_none() || topic.uncopied_records.is_none())
    {
        CopyState::Unknown
    } else {
        CopyState::Current
    }
}

/// The age of the oldest record that the flow has yet to copy. The target may lack older ones too.
pub(crate) fn lag_seconds(flow: &FlowFacts, hop: &Hop<'_>) -> Option<f64> {
    let of_topics = hop.topics.values().filter_map(|topic| topic.rpo_seconds).reduce(f64::max);
    of_topics.or(flow.rpo_seconds.filter(|seconds| *seconds > 0.0)).filter(|_| !flow.is_copied_by_another())
}

impl Loss {
    pub(crate) fn of(facts: &Facts, hop: &Hop<'_>) -> Self {
        let Some(flow) = hop.flow.filter(|_| !hop.is_missing()) else {
            let moved_at_ms = hop.opposite.and_then(|opposite| opposite.clients.moved_at_ms);
            return Self {
                seconds: moved_at_ms.map(|at_ms| (facts.now_ms - at_ms).max(0) as f64 / 1_000.0),
                ..Self::default()
            };
        };
        // The position of such a partition says nothing about what the target has.
        let mut states = hop
            .topics
            .values()
            .flat_map(|topic| &topic.troubled_partitions)
            .map(|(_, state, _)| state.as_str());
        if flow.is_copied_by_another()
            || states.any(|state| ["recreated", "truncated", "diverged"].contains(&state))
        {
            return Self::default();
        }
        if flow.open_differences.keys().any(|kind| kind != STRAY_RECORDS) {
            // The target lacks older records too, and the audit has not counted them.
            let seconds = lag_seconds(flow, hop).filter(|seconds| *seconds > flow.rpo_target_seconds);
            return Self { seconds, ..Self::default() };
        }
        let topics = || hop.topics.values();
        // The lag of an idle partition grows while its end cannot be measured.
        let is_unmeasured = topics().any(|topic| {
            topic.uncopied_records.is_none()
                || topic.uncopied_records == Some(0) && topic.rpo_seconds != Some(0.0)
        });
        Self {
            records: topics().filter_map(|topic| topic.uncopied_records).reduce(i64::saturating_add),
            seconds: lag_seconds(flow, hop),
            is_lower_bound: is_unmeasured
                || flow.error.is_some()
                || flow.runs_elsewhere
                || facts.is_down(hop.from)
                // A standby that cannot be written to may have lost what the positions count as copied.
                || topics().flat_map(|topic| &topic.troubled_partitions).any(|(_, state, _)| state == "unreachable")
                || !flow.uncopied_topics.is_empty(),
        }
    }

    /// The loss at the end of two copies in a row.
    pub(crate) fn followed_by(self, next: Self) -> Self {
        Self {
            records: self.records.zip(next.records).map(|(first, second)| first.saturating_add(second)),
            seconds: self.seconds.zip(next.seconds).map(|(first, second)| first.max(second)),
            is_lower_bound: self.is_lower_bound || next.is_lower_bound,
        }
    }

    /// Completes the sentence "A disaster would lose ...".
    pub fn describe(&self) -> String {
        let age = self.seconds.filter(|seconds| *seconds >= 1.0).map(duration);
        // The count includes transaction markers, so it is no minimum either.
        let (about, more) = if self.is_lower_bound { ("about ", ", and possibly more") } else { ("", "") };
        match (self.records, age) {
            (Some(0), _) if !self.is_lower_bound => "nothing".to_owned(),
            (Some(0) | None, Some(age)) => format!("any records of the last {age}"),
            (Some(0), None) => "any records that this daemon has not seen".to_owned(),
            (None, None) => "an unknown number of records".to_owned(),
            (Some(records), None) => format!("{about}{}{more}", counted(records, "record")),
            (Some(records), Some(age)) => {
                format!("{about}{} of the last {age}{more}", counted(records, "record"))
            }
        }
    }
}
