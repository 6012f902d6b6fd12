//! What the verifications of a flow have found so far. A finding stays until a later verification disproves it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::progress::{PartitionVerification, Verification, VerificationState};

/// Topics that are remembered by name for each kind of finding, which bounds the stored document.
const MOST_TOPICS: usize = 200;

/// The open findings of all verifications of a flow. Readiness judges this summary and not the newest verification alone,
/// so that a sample, another topic or an incomplete run cannot hide an earlier finding.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct VerificationSummary {
    /// When the last complete verification of all topics ended, in milliseconds since 1970; 0 if there was none.
    pub ended_at_ms: i64,
    /// The records that this verification compared.
    pub records: u64,
    /// Whether it compared every record, as opposed to a sample or a time range.
    pub is_full: bool,
    /// Differing records that no later verification has disproved. Those that `differences_by_topic` does not account for
    /// stay until every record of the flow was compared.
    pub differences: u64,
    pub differences_by_topic: BTreeMap<String, u64>,
    /// Topics that could not be compared completely, each with the first reason.
    pub incomplete_topics: BTreeMap<String, String>,
}

/// What one verification found in one topic.
#[derive(Default)]
struct TopicResult {
    differences: u64,
    why_incomplete: Option<String>,
}

impl VerificationSummary {
    /// A person accepts the differences of a topic. Returns whether it had any.
    pub fn accept(&mut self, topic: &str) -> bool {
        let accepted = self.differences_by_topic.remove(topic);
        self.differences = self.differences.saturating_sub(accepted.unwrap_or(0));
        accepted.is_some()
    }

    /// Adds a verification that has ended. Only a complete one that compared every record of a topic clears that topic's findings.
    pub fn add(&mut self, verification: &Verification, partitions: &[PartitionVerification]) {
        let scope = &verification.scope;
        let mut unnamed = self.differences.saturating_sub(self.differences_by_topic.values().sum());
        if verification.is_complete && scope.is_full() {
            // This also forgets topics that the flow no longer copies.
            (*self, unnamed) = (Self::default(), 0);
        }
        if verification.is_complete && scope.topics.is_empty() {
            self.ended_at_ms = verification.ended_at_ms.unwrap_or_default();
            (self.records, self.is_full) = (verification.records, scope.is_full());
        }
        let is_done = verification.state == VerificationState::Done;
        let mut newly_unnamed = 0;
        for (topic, result) in by_topic(partitions) {
            match result.why_incomplete {
                None if verification.is_complete && scope.has_whole_topics() => {
                    self.differences_by_topic.remove(topic);
                    self.incomplete_topics.remove(topic);
                }
                // A verification that was paused or failed may still be resumed, so only its differences count.
                Some(reason) if is_done && has_room(&self.incomplete_topics, topic) => {
                    self.incomplete_topics.insert(topic.to_owned(), reason);
                }
                None | Some(_) => {}
            }
            if result.differences > 0 && has_room(&self.differences_by_topic, topic) {
                let known = self.differences_by_topic.entry(topic.to_owned()).or_default();
                *known = result.differences.max(*known);
            } else {
                newly_unnamed += result.differences;
            }
        }
        self.differences = unnamed.max(newly_unnamed) + self.differences_by_topic.values().sum::<u64>();
    }
}

fn has_room<T>(topics: &BTreeMap<String, T>, topic: &str) -> bool {
    topics.len() < MOST_TOPICS || topics.contains_key(topic)
}

fn by_topic(partitions: &[PartitionVerification]) -> BTreeMap<&str, TopicResult> {
    let mut topics: BTreeMap<&str, TopicResult> = BTreeMap::new();
    for partition in partitions {
        let result = topics.entry(&partition.topic).or_default();
        result.differences += partition.tally.differences.records();
        if result.why_incomplete.is_none() {
            let reason = partition.why_incomplete();
            result.why_incomplete =
                reason.map(|reason| format!("partition {}: {reason}", partition.partition));
        }
    }
    topics
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verification::{Difference, DifferenceKind, PartitionProgress, Scope};

    fn equal(topic: &str) -> PartitionVerification {
        let mut partition = PartitionVerification {
            topic: topic.to_owned(),
            progress: PartitionProgress::Done,
            ..PartitionVerification::default()
        };
        partition.tally.source_records = 10;
        partition
    }

    fn differing(topic: &str) -> PartitionVerification {
        let mut partition = equal(topic);
        let lost = Difference { kind: DifferenceKind::Lost, source_offset: 0, target_offset: 0, records: 3 };
        partition.tally.differences.add(lost);
        partition
    }

    fn incomplete(topic: &str) -> PartitionVerification {
        PartitionVerification { not_compared: vec!["deleted".to_owned()], ..equal(topic) }
    }

    fn only(topic: &str) -> Scope {
        Scope { topics: vec![topic.to_owned()], ..Scope::default() }
    }

    fn done(scope: Scope, partitions: &[PartitionVerification]) -> Verification {
        let topics: Vec<&str> = partitions.iter().map(|partition| partition.topic.as_str()).collect();
        let mut verification = Verification {
            state: VerificationState::Done,
            ended_at_ms: Some(7),
            unmatched_topics: scope.unmatched_topics(&topics),
            scope,
            ..Verification::default()
        };
        verification.sum_up(partitions);
        verification
    }

    fn after(
        before: &VerificationSummary,
        scope: Scope,
        partitions: &[PartitionVerification],
    ) -> VerificationSummary {
        let mut summary = before.clone();
        summary.add(&done(scope, partitions), partitions);
        summary
    }

    #[test]
    fn a_verification_is_complete_only_if_it_covered_its_scope() {
        let unreadable = PartitionVerification { progress: PartitionProgress::NotComparable, ..equal("b") };
        let empty = PartitionVerification { tally: Default::default(), ..equal("a") };
        let with_typo = Scope { topics: vec!["a".to_owned(), "typo".to_owned()], ..Scope::default() };
        for (case, scope, partitions, is_complete) in [
            ("all is equal", Scope::default(), vec![equal("a"), equal("b")], true),
            ("records differ", only("a"), vec![differing("a")], true),
            ("one partition is empty", Scope::default(), vec![empty.clone(), equal("b")], true),
            ("no record", Scope::default(), vec![empty], false),
            ("a misspelled topic", with_typo, vec![equal("a")], false),
            ("a part is left out", Scope::default(), vec![equal("a"), incomplete("b")], false),
            ("a partition is left out", Scope::default(), vec![equal("a"), unreadable], false),
        ] {
            assert_eq!(done(scope, &partitions).is_complete, is_complete, "{case}");
        }
    }

    #[test]
    fn differences_stay_until_their_topic_was_compared_completely() {
        let failed = after(&VerificationSummary::default(), Scope::default(), &[differing("a"), equal("b")]);
        for (case, scope, partitions, differences) in [
            ("a misspelled topic", only("typo"), vec![], 3),
            ("another topic", only("b"), vec![equal("b")], 3),
            ("a sample", Scope { sample: 0.5, ..Scope::default() }, vec![equal("a"), equal("b")], 3),
            ("a time range", Scope { from_ms: Some(1), ..only("a") }, vec![equal("a")], 3),
            ("an incomplete run", Scope::default(), vec![incomplete("a"), equal("b")], 3),
            ("an incomplete run of other topics", Scope::default(), vec![equal("a"), incomplete("b")], 3),
            ("the same differences", only("a"), vec![differing("a")], 3),
            ("more differences", only("b"), vec![differing("b")], 6),
            ("the repaired topic", only("a"), vec![equal("a")], 0),
            ("the topic is no longer copied", Scope::default(), vec![equal("b")], 0),
        ] {
            assert_eq!(after(&failed, scope, &partitions).differences, differences, "{case}");
        }
    }

    #[test]
    fn an_incomplete_verification_is_remembered_and_does_not_count_as_the_last_one() {
        let summary =
            after(&VerificationSummary::default(), Scope::default(), &[incomplete("a"), equal("b")]);
        assert_eq!(summary.ended_at_ms, 0);
        assert_eq!(summary.incomplete_topics, [("a".to_owned(), "partition 0: deleted".to_owned())].into());
        assert_eq!(after(&summary, only("b"), &[equal("b")]), summary);
        assert_eq!(after(&summary, only("a"), &[equal("a")]), VerificationSummary::default());
        let passed = after(&summary, Scope::default(), &[equal("a"), equal("b")]);
        assert_eq!((passed.ended_at_ms, passed.records, passed.incomplete_topics.len()), (7, 20, 0));
    }

    #[test]
    fn differences_without_a_topic_need_a_full_verification() {
        let of_earlier_version = VerificationSummary { differences: 5, ..VerificationSummary::default() };
        assert_eq!(after(&of_earlier_version, only("a"), &[equal("a")]).differences, 5);
        assert_eq!(after(&of_earlier_version, Scope::default(), &[equal("a")]).differences, 0);
        let many: Vec<_> = (0..=MOST_TOPICS).map(|number| differing(&format!("t{number}"))).collect();
        let summary = after(&VerificationSummary::default(), Scope::default(), &many);
        assert_eq!((summary.differences, summary.differences_by_topic.len()), (603, MOST_TOPICS));
    }
}
