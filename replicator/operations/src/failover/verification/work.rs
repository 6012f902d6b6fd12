//! What partitions of a verification are compared with, and the logs of one of them.

use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_failover::verification::{PartitionVerification, Rules, Scope};
use strait_replicator_flow::flow::CopiedPartition;

use super::VerifyError;
use super::log::{Log, LogError};
use super::pace::Pace;
use super::sides::Sides;

/// Why a partition is not compared if [`Logs::hidden_from`] leaves nothing of it.
pub(super) const HIDDEN: &str =
    "an open transaction at the target hides the copies from readers of committed records";

/// What all partitions have in common.
pub(super) struct Work<'a> {
    pub(super) sides: &'a Sides,
    pub(super) scope: &'a Scope,
    pub(super) pace: &'a Pace,
    /// Only the newest copied records are asked for, so the rest of both logs need not be accounted for.
    pub(super) is_tail_only: bool,
    /// Takes in how far a partition is.
    pub(super) show: &'a (dyn Fn(&PartitionVerification) + Send + Sync),
}

/// Both logs, open.
pub(super) struct Logs {
    pub(super) source: Log,
    pub(super) target: Log,
    pub(super) rules: Rules,
}

impl Logs {
    /// The target offset from which on an open transaction hides copies from readers of committed records.
    pub(super) async fn hidden_from(&self, copied: &CopiedPartition) -> Result<Option<i64>, LogError> {
        let (readable, end) = (self.target.offset(ListOffsetsAt::Latest).await?, copied.end.target);
        Ok((readable < end && self.target.written_end().await? >= end).then_some(readable))
    }
}

/// What there is of a partition.
pub(super) enum Opened {
    Both(Box<Logs>),
    /// The remote topic is gone.
    SourceOnly(Log),
    /// With the reason.
    NotComparable(&'static str),
}

impl Work<'_> {
    /// Whether records that are not compared in their order are looked for in the whole log of the target.
    pub(super) fn searches_whole_log(&self) -> bool {
        !self.is_tail_only && self.scope.sample >= 1.0
    }

    /// The source offset from which on the order is compared. Replays and refills give the records of earlier moves different orders at
    /// the two clusters, and different producers.
    pub(super) fn ordered_from(&self, copied: &CopiedPartition) -> i64 {
        if self.sides.have_clients_moved && self.searches_whole_log() { copied.begin.source } else { 0 }
    }

    /// Both logs, or why they are not compared.
    pub(super) async fn open(
        &self,
        copied: &CopiedPartition,
        remote_topic: &str,
    ) -> Result<Opened, VerifyError> {
        let (sides, name) = (self.sides, &copied.name);
        let others = sides.others();
        let place = (name.topic.as_str(), name.partition);
        let source = Log::open(
            (&sides.source, &sides.source_ahead),
            place,
            others.at_source.clone(),
            sides.isolation(),
        )
        .await?;
        // After a move, the last value of a key may have been written at either cluster.
        let is_whole = sides.have_clients_moved && sides.settings(&name.topic).is_compacted;
        let Some(source) = source.map(|log| {
            log.complete_at(if is_whole {
                0..i64::MAX
            } else {
                copied.refill.start.max(self.ordered_from(copied))..copied.refill.end
            })
        }) else {
            return Ok(Opened::NotComparable("the source no longer has the topic"));
        };
        let (rules, record_rules) = (sides.rules(copied), sides.record_rules(&name.topic));
        let source = source
            .with_record_rules(record_rules.clone(), !rules.has_append_times)
            .refilled_at(copied.refill.clone());
        let place = (remote_topic, name.partition);
        let Some(target) = Log::open(
            (&sides.target, &sides.target_ahead),
            place,
            others.at_target.clone(),
            IsolationLevel::ReadCommitted,
        )
        .await?
        else {
            return Ok(Opened::SourceOnly(source));
        };
        if source.leader().topic_id != copied.source_topic_id {
            let reason = "the source's topic was deleted and recreated, and is not copied yet";
            return Ok(Opened::NotComparable(reason));
        }
        // The source's anonymous copies include those of the records that a third cluster has sent to the target.
        let copied_back_until = if sides.has_anonymous_copies() { copied.begin.target } else { 0 };
        let target = target.complete_at(0..if is_whole { i64::MAX } else { copied_back_until });
        let [at_source, at_target] = sides.schema_ids.of_partition();
        Ok(Opened::Both(Box::new(Logs {
            source: source.with_schema_ids(at_source),
            target: target.copied_with(&record_rules).with_schema_ids(at_target),
            rules,
        })))
    }
}
