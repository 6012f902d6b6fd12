//! The readiness of a flow that several workers share. Each worker checks its own shards, and the worst result counts.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use super::loss::MOST_PARTITIONS;
use super::text::counted;
use super::{Check, CheckResult, Level, LossEstimate, Readiness};
use crate::differences::{self, Difference};

/// What one worker has found in its own shards.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WorkerReadiness {
    pub worker: String,
    pub readiness: Readiness,
    /// It runs a shard, to which a new partition may belong.
    #[serde(default)]
    pub has_shards: bool,
    /// It copies partitions of applications.
    pub has_partitions: bool,
    /// It syncs the groups, the permissions and the schemas.
    pub has_first_shard: bool,
}

/// Who has the facts for a check.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Judge {
    FirstShard,
    EveryShard,
    AnyWorker,
}

fn judge_of(check: Check) -> Judge {
    match check {
        Check::Groups | Check::Permissions | Check::Schemas => Judge::FirstShard,
        Check::TargetHealthy
        | Check::RemoteTopics
        | Check::Lag
        | Check::Partitions
        | Check::Transactions
        | Check::ReverseFlow
        | Check::SameOffsets => Judge::EveryShard,
        Check::SourceReachable
        | Check::Losses
        | Check::OtherWriters
        | Check::Verification
        | Check::Clocks
        | Check::Headroom
        | Check::Credentials
        | Check::Gateways
        | Check::Drill => Judge::AnyWorker,
    }
}

impl WorkerReadiness {
    pub fn new(worker: String, readiness: Readiness) -> Self {
        Self { worker, readiness, has_shards: false, has_partitions: false, has_first_shard: false }
    }

    /// Its result of a check, if that can add to what another worker has found.
    fn result(&self, check: Check) -> Option<&CheckResult> {
        let can_judge = match judge_of(check) {
            Judge::FirstShard => self.has_first_shard,
            Judge::EveryShard => self.has_partitions,
            Judge::AnyWorker => return None,
        };
        let result = self.readiness.checks.iter().find(|result| result.check == check)?;
        (can_judge || result.level == Level::Failure).then_some(result)
    }

    /// The readiness of the whole flow, as of this worker's check. `is_whole` says that the results cover every shard.
    pub fn with_others(&self, others: &[Self], is_whole: bool) -> Readiness {
        let (all, mut whole) = (Vec::from_iter([self].into_iter().chain(others)), self.readiness.clone());
        for result in &mut whole.checks {
            if let Some(worst) = worst_result(&all, result.check) {
                *result = worst;
            }
            let lacks_report = match judge_of(result.check) {
                Judge::FirstShard => !all.iter().any(|one| one.has_first_shard),
                Judge::EveryShard => !is_whole,
                Judge::AnyWorker => false,
            };
            if lacks_report && result.level == Level::Ok {
                result.level = Level::Warning;
                result.found = "some shards have no current report from their workers".to_owned();
                result.fix =
                    "evaluate readiness again in a moment; `strait tools worker list` shows the workers"
                        .to_owned();
            }
        }
        whole.is_ready = whole.checks.iter().all(|result| result.level != Level::Failure);
        // Every worker reads the same ledger and findings, and this one has read them last.
        let is_new =
            |one: &&Difference| one.kind.check().is_none_or(|check| judge_of(check) != Judge::AnyWorker);
        let found = others.iter().flat_map(|one| &one.readiness.differences).filter(is_new);
        let found = self.readiness.differences.iter().chain(found).cloned();
        let found = found.chain((!is_whole).then(Difference::unreported));
        whole.differences = differences::merged(found, all.iter().any(|one| one.has_first_shard));
        whole.unlisted_differences = differences::shorten(&mut whole.differences)
            + all.iter().map(|one| one.readiness.unlisted_differences).sum::<usize>();
        if let Some(first) = all.iter().find(|one| one.has_first_shard) {
            whole.replay.clone_from(&first.readiness.replay);
            whole.replay_records = first.readiness.replay_records;
        }
        let copying = Vec::from_iter(all.iter().filter(|one| one.has_partitions).map(|one| &one.readiness));
        let copying = if copying.is_empty() { vec![&self.readiness] } else { copying };
        let longest = copying.iter().try_fold(0.0, |longest, one| Some(one.drain_seconds?.max(longest)));
        whole.drain_seconds = longest.filter(|_| is_whole);
        whole.loss = total_loss(&copying, whole.evaluated_at_ms, is_whole);
        let listed =
            all.iter().filter(|one| one.has_shards).map(|one| one.readiness.loss.topics_listed_at_ms);
        whole.loss.topics_listed_at_ms = listed.min().flatten().filter(|_| is_whole);
        whole
    }
}

fn worst_result(all: &[&WorkerReadiness], check: Check) -> Option<CheckResult> {
    let results = || all.iter().filter_map(|one| Some((*one, one.result(check)?)));
    let lag_ms = |one: &WorkerReadiness| {
        one.readiness.loss.seconds.filter(|_| check == Check::Lag).map(|seconds| (seconds * 1_000.0) as i64)
    };
    let (WorkerReadiness { worker, .. }, worst) =
        results().min_by_key(|(one, result)| Reverse((result.level, lag_ms(one))))?;
    let found = match results().filter(|(_, result)| result.level == worst.level).count() - 1 {
        0 => format!("{} (on {worker})", worst.found),
        more => format!("{} (on {worker}; the same level on {})", worst.found, counted(more, "other worker")),
    };
    Some(CheckResult { found, ..worst.clone() })
}

/// A sum with unknown parts is a lower bound, and unknown if it is zero.
fn total_loss(copying: &[&Readiness], at_ms: i64, is_whole: bool) -> LossEstimate {
    let losses = || copying.iter().map(|one| &one.loss);
    let sum = |part: fn(&LossEstimate) -> Option<i64>| {
        let known = losses().filter_map(part).fold(0, i64::saturating_add);
        (known > 0 || is_whole && losses().all(|loss| part(loss).is_some())).then_some(known)
    };
    // What the source has accepted since a worker's check may be missing too.
    let aged = copying.iter().filter_map(|one| {
        Some(one.loss.seconds? + at_ms.saturating_sub(one.evaluated_at_ms).max(0) as f64 / 1_000.0)
    });
    let is_measured = is_whole && losses().all(|loss| loss.seconds.is_some());
    let mut partitions = Vec::from_iter(losses().flat_map(|loss| loss.partitions.clone()));
    partitions.sort_by_key(|partition| Reverse(partition.records));
    partitions.truncate(MOST_PARTITIONS);
    LossEstimate {
        records: sum(|loss| loss.records),
        bytes: sum(|loss| loss.bytes),
        seconds: aged
            .reduce(f64::max)
            .filter(|_| is_measured || losses().any(|loss| loss.seconds > Some(0.0))),
        measured_at_ms: losses().map(|loss| loss.measured_at_ms).min().flatten().filter(|_| is_measured),
        topics_listed_at_ms: None,
        partitions,
    }
}
