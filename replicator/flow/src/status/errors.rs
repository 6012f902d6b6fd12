//! What goes wrong in a flow now. Each subject has an error of its own, so that none hides another.

use std::collections::BTreeMap;
use std::fmt::Display;

use serde::Serialize;
use strait_replicator_core::shares::Shard;
use utoipa::ToSchema;

use super::DaemonStatus;
use crate::clock::unix_ms;
use crate::last_failure::LastFailure;

/// Ends the entry with which a standby names the owner. The other errors of that subject are about this instance's own lease.
const OWNS_THE_FLOW: &str = "owns the flow";

/// What an error is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// The source does not answer, or rejects our credentials.
    Source,
    /// The same of the target.
    Target,
    /// The flow can't start.
    Start,
    /// Which instance owns the flow.
    Owner,
    /// Listing, creating and configuring topics.
    Topics,
    /// Fetching, producing, positions.
    Copy,
    /// A partition that does not move.
    Partition,
}

/// An error that lasts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct ErrorStatus {
    pub subject: Subject,
    pub error: String,
    /// When it was met first, milliseconds since 1970.
    pub since_ms: i64,
    /// When it was met last, milliseconds since 1970.
    pub at_ms: i64,
}

impl ErrorStatus {
    pub(super) fn now(subject: Subject, error: String) -> Self {
        let now_ms = unix_ms();
        Self { subject, error, since_ms: now_ms, at_ms: now_ms }
    }

    pub(super) fn names_owner(&self) -> bool {
        self.subject == Subject::Owner && self.error.ends_with(OWNS_THE_FLOW)
    }
}

/// The errors of a part of a flow.
#[derive(Clone, Debug, Default)]
pub struct Errors(BTreeMap<Subject, (ErrorStatus, LastFailure)>);

impl Errors {
    /// Takes an error in; gives the text for the log, if it is to be logged now.
    pub fn report(&mut self, subject: Subject, error: &impl Display) -> Option<&str> {
        let found = ErrorStatus::now(subject, error.to_string());
        let (known, last_failure) =
            self.0.entry(subject).or_insert_with(|| (found.clone(), LastFailure::default()));
        *known = ErrorStatus { since_ms: known.since_ms, ..found };
        last_failure.news(error)
    }

    /// It works again.
    pub fn end(&mut self, subject: Subject) {
        self.0.remove(&subject);
    }

    /// Names the instance that owns the shard. What went wrong while this one copied it is no longer its concern.
    pub(crate) fn stand_by_for(&mut self, owner: &str) {
        self.0.retain(|of, _| *of == Subject::Owner);
        self.report(Subject::Owner, &format_args!("instance {owner} {OWNS_THE_FLOW}"));
    }

    /// It works again, unless there was an error after `at_ms`.
    fn end_before(&mut self, subject: Subject, at_ms: i64) {
        if self.0.get(&subject).is_some_and(|(known, _)| known.at_ms < at_ms) {
            self.end(subject);
        }
    }

    /// The planner has listed both clusters, in a pass that began at this time.
    pub(crate) fn end_of_planner(&mut self, begun_ms: i64) {
        for subject in [Subject::Source, Subject::Target, Subject::Topics] {
            self.end_before(subject, begun_ms);
        }
    }

    /// Whether the address of one of the flow's clusters leads to another cluster now. The monitor reports all other errors of a cluster.
    pub(super) fn has_replaced_cluster(&self) -> bool {
        self.0.contains_key(&Subject::Source) || self.0.contains_key(&Subject::Target)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &ErrorStatus> {
        self.0.values().map(|(known, _)| known)
    }
}

impl DaemonStatus {
    /// Shows an error of a part; gives the text for the log, if it is to be logged now.
    pub fn report(&self, shard: &Shard, subject: Subject, error: &impl Display) -> Option<String> {
        let mut news = None;
        self.update_shard(shard, |shard| news = shard.errors.report(subject, error).map(str::to_owned));
        news
    }

    /// What a part had an error with works again.
    pub(crate) fn end_error(&self, shard: &Shard, subject: Subject) {
        self.update_shard(shard, |shard| shard.errors.end(subject));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_error_hides_no_other_and_each_ends_alone() {
        let mut errors = Errors::default();
        assert_eq!(errors.report(Subject::Topics, &"no topics"), Some("no topics"));
        assert_eq!(errors.report(Subject::Copy, &"no answer"), Some("no answer"));
        assert_eq!(errors.report(Subject::Copy, &"no answer"), None);
        let shown = |errors: &Errors| errors.iter().map(|known| known.error.clone()).collect::<Vec<_>>();
        assert_eq!(shown(&errors), ["no topics", "no answer"]);
        errors.end(Subject::Copy);
        assert_eq!(shown(&errors), ["no topics"]);
        errors.end_before(Subject::Topics, 0);
        assert_eq!(shown(&errors), ["no topics"]);
        errors.end_before(Subject::Topics, i64::MAX);
        assert!(shown(&errors).is_empty());
    }
}
