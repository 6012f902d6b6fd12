//! Verifications as pages take them.

use std::cmp::Reverse;

use strait_console::view;
use strait_failover::verification::{PartitionVerification, Scope, Verification, VerificationState};
use strait_replicator_flow::status::FlowStatus;
use strait_replicator_operations::failover::Failover;

/// Those of the flows of a pair. The newest first, and only that one with its findings. None if they can't be read.
pub(super) fn of_pair(failover: &Failover, flows: &[&FlowStatus]) -> Option<Vec<view::Verification>> {
    let mut lists = flows.iter().map(|flow| {
        let listed = failover.verifications.list(&flow.id).ok()?;
        Some(Vec::from_iter(listed.iter().map(|one| summary(&flow.id, one))))
    });
    // The other flow has its verifications at a cluster that may be lost.
    let mut all = lists.next()??;
    all.extend(lists.flatten().flatten());
    all.sort_by_key(|one| Reverse(one.started_at_ms));
    if let Some(newest) = all.first_mut() {
        let (verification, partitions) = failover.verifications.get(&newest.flow, &newest.id).ok()?;
        *newest = with_findings(&newest.flow, &verification, &partitions);
    }
    Some(all)
}

fn summary(flow: &str, one: &Verification) -> view::Verification {
    view::Verification {
        flow: flow.to_owned(),
        id: one.id.clone(),
        state: match one.state {
            VerificationState::Running => "running",
            VerificationState::Paused => "paused",
            VerificationState::Failed => "failed",
            VerificationState::Done if one.differences > 0 => "differs",
            VerificationState::Done if one.is_complete => "passed",
            VerificationState::Done => "incomplete",
        },
        author: one.author.clone(),
        started_at_ms: one.started_at_ms,
        scope: scope(&one.scope),
        partitions: one.partitions,
        partitions_done: one.partitions_done,
        records: one.records,
        differences: one.differences,
        ..view::Verification::default()
    }
}

fn scope(scope: &Scope) -> String {
    let topics = if scope.topics.is_empty() { "all topics".to_owned() } else { scope.topics.join(", ") };
    let sample =
        (scope.sample < 1.0).then(|| format!(", a sample of {} %", (scope.sample * 1e6).round() / 1e4));
    let times = if scope.from_ms.or(scope.to_ms).is_some() { ", within a range of time" } else { "" };
    format!("{topics}{}{times}", sample.unwrap_or_default())
}

fn with_findings(flow: &str, one: &Verification, partitions: &[PartitionVerification]) -> view::Verification {
    let mut shown = summary(flow, one);
    shown.problems.extend((!one.error.is_empty()).then(|| one.error.clone()));
    let unmatched = one.unmatched_topics.iter();
    shown.problems.extend(unmatched.map(|topic| format!("{topic} matches no topic that the flow copies")));
    let mut done = one.partitions_done as f64;
    for of in partitions {
        let reasons = of.not_compared.iter().chain([&of.reason]).filter(|reason| !reason.is_empty());
        shown.problems.extend(reasons.map(|reason| format!("{}-{}: {reason}", of.topic, of.partition)));
        shown.differing.extend(of.tally.differences.named.iter().map(|difference| view::Difference {
            topic: of.topic.clone(),
            partition: of.partition,
            kind: difference.kind.as_str(),
            records: difference.records,
            source_offset: difference.source_offset,
            target_offset: difference.target_offset,
        }));
        let left = of.end.zip(of.next).map_or(0, |(end, next)| end.source - next.source);
        if left > 0 {
            let compared = of.tally.source_records as f64;
            done += compared / (compared + left as f64);
        }
    }
    shown.fraction_done = (done / one.partitions.max(1) as f64).min(1.0);
    shown
}
