//! Whether a flow can fail over now, and what that would cost.

// What is known of a flow and its clusters.
pub mod facts;
// The rules.
mod checks;
// Lost records, and records that are read again.
mod loss;
// The last day.
mod rpo;
// Numbers and lists.
mod text;
// The results of several workers.
mod workers;

use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantArray};
use utoipa::ToSchema;

use crate::differences::{self, Difference, State};
use facts::Facts;
pub use rpo::{RpoHistory, RpoHour, RpoSample};
pub use text::counted;
pub use workers::WorkerReadiness;
pub(crate) use {checks::expiry, text::between, text::some_of};

/// What is checked, in the order in which it is shown.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    IntoStaticStr,
    VariantArray,
    ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Check {
    /// The target answers, has a controller, and a leader and enough in-sync replicas for each remote partition.
    TargetHealthy,
    /// The source answers. If not, estimates count from when it answered last.
    SourceReachable,
    /// Each remote topic exists, with as many partitions, enough replicas and no shorter retention.
    RemoteTopics,
    /// The copy is as far as `rpo_target_ms` asks.
    Lag,
    /// No partition has stopped.
    Partitions,
    /// No loss or difference waits to be accepted, and the records that Strait has not copied itself have been compared.
    Losses,
    /// Each group's offsets are at the target, and nobody is in it there.
    Groups,
    /// ACLs, quotas and users are at the target.
    Permissions,
    /// The schemas of the records are at the target. Only flows that copy schemas have this check.
    Schemas,
    /// No transaction is open where the copy is.
    Transactions,
    /// The last verification is recent and found no difference.
    Verification,
    /// The clocks of both clusters agree.
    Clocks,
    /// The target has room for more.
    Headroom,
    /// Nobody else writes to remote topics.
    OtherWriters,
    /// A flow in the other direction can run.
    ReverseFlow,
    /// Certificates and passwords are valid for some time.
    Credentials,
    /// The last drill is recent and passed.
    Drill,
    /// In topics with `offsets = "same"`, every record has its source offset.
    SameOffsets,
    /// The clients of the gateway could continue at the target. Only a flow from the cluster at which they work has this check.
    Gateways,
}

impl Check {
    /// The name in REST, CLI and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// How a check ended.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, IntoStaticStr, ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Level {
    Ok,
    Warning,
    Failure,
}

/// One check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CheckResult {
    pub check: Check,
    pub level: Level,
    /// What was found, with its figure.
    pub found: String,
    /// What to do about it; empty where nothing is to be done.
    pub fix: String,
    /// It found only differences at this level, and a person can accept each of them.
    #[serde(default)]
    pub is_acceptable: bool,
}

/// What would be lost if the source were gone now.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LossEstimate {
    /// Null while it is not known.
    pub records: Option<i64>,
    pub bytes: Option<i64>,
    pub seconds: Option<f64>,
    /// When the source's end was known last, milliseconds since 1970: what was written later is lost too.
    pub measured_at_ms: Option<i64>,
    /// The estimate covers every partition that the source had at this time. Null while that is not known.
    pub topics_listed_at_ms: Option<i64>,
    /// The worst partitions first, at most 10.
    pub partitions: Vec<PartitionLoss>,
}

/// What would be lost of one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PartitionLoss {
    pub topic: String,
    pub partition: i32,
    /// The first source offset that is not copied.
    pub first_offset: i64,
    /// Where the source ended when it was known last.
    pub end_offset: i64,
    pub records: i64,
}

/// What a group would read again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupReplay {
    pub group: String,
    /// Null while it is not known.
    pub records: Option<i64>,
    /// Why it would, or why it is not known.
    pub reason: String,
}

/// The answer to "may I fail over now, and what would I lose?".
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Readiness {
    pub flow: String,
    /// No check ended as a failure.
    pub is_ready: bool,
    /// Milliseconds since 1970.
    pub evaluated_at_ms: i64,
    /// All checks.
    pub checks: Vec<CheckResult>,
    /// What differs between the clusters, the most urgent first; at most 200 in each state.
    #[serde(default)]
    pub differences: Vec<Difference>,
    /// The number of differences that this list has no room for.
    #[serde(default)]
    pub unlisted_differences: usize,
    pub loss: LossEstimate,
    /// The worst groups first.
    pub replay: Vec<GroupReplay>,
    /// The sum for all groups, including those that `replay` has no room for. It is a lower bound if some groups are not known, and null
    /// if it would then be 0.
    #[serde(default)]
    pub replay_records: Option<i64>,
    /// Until a planned promote has copied everything, at the present rates. Null while it is not known, or never.
    pub drain_seconds: Option<f64>,
}

impl Readiness {
    /// Checks what is known.
    pub fn of(facts: &Facts) -> Self {
        let mut differences = differences::list(facts);
        let checks: Vec<CheckResult> = Check::VARIANTS
            .iter()
            .filter(|check| **check != Check::Schemas || facts.schemas.is_some())
            .filter(|check| **check != Check::Gateways || facts.gateway.is_some())
            .map(|check| checks::check(*check, facts, &differences))
            .collect();
        // Behind the position of a flow whose clients have left are mostly the copies of the opposite flow.
        let loss = if facts.next_step_if_inactive.is_some() {
            LossEstimate::default()
        } else {
            loss::loss(&facts.copy)
        };
        let (replay, replay_records) = loss::replay(facts);
        Self {
            flow: facts.flow.clone(),
            is_ready: checks.iter().all(|result| result.level != Level::Failure),
            evaluated_at_ms: facts.now_ms,
            checks,
            unlisted_differences: differences::shorten(&mut differences),
            differences,
            drain_seconds: loss::drain_seconds(facts, &loss),
            loss,
            replay,
            replay_records,
        }
    }

    /// A check that got worse counts only if it is as bad at a second look: elections and restarts pass.
    pub fn confirmed_by(&self, second: Self, before: &Self) -> Self {
        let mut confirmed = second;
        for result in &mut confirmed.checks {
            let find =
                |readiness: &Self| readiness.checks.iter().find(|one| one.check == result.check).cloned();
            let (Some(first), Some(known)) = (find(self), find(before)) else { continue };
            if result.level > known.level && first.level < result.level {
                *result = if first.level > known.level { first } else { known };
            }
        }
        confirmed.is_ready = confirmed.checks.iter().all(|result| result.level != Level::Failure);
        confirmed
    }

    /// Whether a check is worse than before.
    pub fn is_worse_than(&self, before: &Self) -> bool {
        let level = |check| before.checks.iter().find(|one| one.check == check).map(|one| one.level);
        self.checks.iter().any(|result| level(result.check).is_some_and(|known| result.level > known))
    }

    /// Why a planned move is refused, and what the operator can do. A drill that has failed can be repeated.
    pub fn refusal(&self, is_drill: bool) -> Option<String> {
        let failed = Vec::from_iter(self.failures().filter(|one| !(is_drill && one.check == Check::Drill)));
        if failed.is_empty() {
            return None;
        }
        let found = Vec::from_iter(failed.iter().map(|one| format!("{}: {}", one.check.as_str(), one.found)));
        let blocking = self.differences.iter().filter(|one| one.state == State::Blocking);
        let advice = match blocking.filter_map(|one| one.accept_with.as_ref()).next() {
            Some(command) if failed.iter().all(|one| one.is_acceptable) => format!(
                "`strait status {} differences` says how to remove each difference. To move in spite of one, accept it, for example \
                 with `{command}`",
                self.flow
            ),
            _ => {
                "`strait status readiness` says whether to wait or what to fix. To start anyway, add --force"
                    .to_owned()
            }
        };
        Some(format!("{}; {advice}", found.join("; ")))
    }

    /// The checks that failed.
    pub fn failures(&self) -> impl Iterator<Item = &CheckResult> {
        self.checks.iter().filter(|result| result.level == Level::Failure)
    }
}

#[cfg(test)]
pub(crate) mod tests;
