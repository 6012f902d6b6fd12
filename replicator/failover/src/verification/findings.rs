//! The differences that the audit has found in a partition. Each stays until the logs agree again, or a person accepts it.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::difference::{Difference, DifferenceKind};

/// Beyond this number the oldest finding is forgotten, so the audit may report it again.
const MOST_FINDINGS: usize = 16;

/// Whether a topic's records are meant to last. Kafka Streams deletes those of a repartition topic as soon as it has read them, and only
/// at the cluster where it runs.
pub fn has_lasting_records(topic: &str) -> bool {
    !topic.ends_with("-repartition")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum FindingKind {
    /// The source has records that the target lacks.
    MissingAtTarget,
    AlteredAtTarget,
    /// The target has keys that the source has deleted, or copies of records that it has lost. The offsets are those of the target.
    KeptAtTarget,
    /// Another producer has written to the remote partition. The offsets are those of the target.
    WrittenAtTarget,
    /// Records that the flow has not copied itself cannot be compared.
    NotCompared,
    /// The source may have removed tombstones at these offsets before the flow read them, and the keys cannot be compared.
    MissedTombstones,
}

/// Some or all of the records at these offsets differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditFinding {
    pub kind: FindingKind,
    pub first_offset: i64,
    pub last_offset: i64,
    /// It grows with each finding of a partition, so a person accepts all of them up to such a time.
    pub at_ms: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditFindings {
    remote_topic_id: u64,
    /// The oldest first.
    pub list: Vec<AuditFinding>,
}

impl FindingKind {
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// What a difference means for the audit, with its first and last offset. Repeated and reordered records are left to a verification,
    /// because other replicators and replays cause them rightly.
    pub fn of(difference: &Difference, is_compacted: bool) -> Option<(Self, (i64, i64))> {
        let (kind, first) = match difference.kind {
            DifferenceKind::Lost => (Self::MissingAtTarget, difference.source_offset),
            DifferenceKind::Altered => (Self::AlteredAtTarget, difference.source_offset),
            DifferenceKind::Extra if is_compacted => (Self::KeptAtTarget, difference.target_offset),
            _ => return None,
        };
        Some((kind, (first, first.saturating_add_unsigned(difference.records) - 1)))
    }

    /// Whether it is about records of the source, and so ends with them.
    fn is_of_source_records(self) -> bool {
        !matches!(self, Self::KeptAtTarget | Self::WrittenAtTarget | Self::MissedTombstones)
    }
}

impl AuditFindings {
    /// Drops what is no longer true: everything about an earlier remote topic, and records that the source has deleted or that the flow
    /// copies again.
    pub fn retain(&mut self, remote_topic_id: u64, source_start: i64, copied_again_from: Option<i64>) {
        if std::mem::replace(&mut self.remote_topic_id, remote_topic_id) != remote_topic_id {
            self.list.clear();
        }
        let is_repaired = |one: &AuditFinding| {
            one.last_offset < source_start
                || copied_again_from.is_some_and(|from| from <= one.first_offset.max(source_start))
        };
        self.list.retain(|one| !(one.kind.is_of_source_records() && is_repaired(one)));
    }

    /// The target may have given the offsets of accepted records to others, which nobody has accepted.
    pub fn forget_accepted_writers(&mut self, accepted_until_ms: i64) {
        self.list.retain(|one| one.kind != FindingKind::WrittenAtTarget || one.at_ms > accepted_until_ms);
    }

    /// Adds a range, unless it is known. It extends a finding of its kind that is still open.
    pub fn add(
        &mut self,
        kind: FindingKind,
        (mut first, mut last): (i64, i64),
        accepted_until_ms: i64,
        now_ms: i64,
    ) {
        if self
            .list
            .iter()
            .any(|one| one.kind == kind && one.first_offset <= first && last <= one.last_offset)
        {
            return;
        }
        let newest_ms = self.list.last().map_or(accepted_until_ms, |one| one.at_ms.max(accepted_until_ms));
        for open in self.list.extract_if(.., |one| one.kind == kind && one.at_ms > accepted_until_ms) {
            (first, last) = (first.min(open.first_offset), last.max(open.last_offset));
        }
        self.list.push(AuditFinding {
            kind,
            first_offset: first,
            last_offset: last,
            at_ms: now_ms.max(newest_ms + 1),
        });
        let surplus = self.list.len().saturating_sub(MOST_FINDINGS);
        let oldest = self.list.iter().position(|one| one.at_ms <= accepted_until_ms);
        if let Some(oldest) = oldest.filter(|_| surplus > 0) {
            self.list.remove(oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::FindingKind::{MissingAtTarget, WrittenAtTarget};
    use super::*;

    fn found() -> AuditFindings {
        let mut findings = AuditFindings::default();
        findings.add(MissingAtTarget, (100, 199), 0, 10);
        findings.add(WrittenAtTarget, (100, 199), 0, 10);
        findings
    }

    #[test]
    fn an_acceptance_covers_only_what_was_known() {
        for (case, range, accepted_until_ms, open) in [
            ("the same again", (120, 199), 0, Some((100, 199))),
            ("more while it is open", (300, 309), 0, Some((100, 309))),
            ("the same after it was accepted", (120, 199), 11, None),
            ("more after it was accepted, by a clock that is behind", (300, 309), 11, Some((300, 309))),
        ] {
            let mut findings = found();
            findings.add(MissingAtTarget, range, accepted_until_ms, 5);
            let list = findings
                .list
                .iter()
                .filter(|one| one.kind == MissingAtTarget && one.at_ms > accepted_until_ms);
            assert_eq!(
                Vec::from_iter(list.map(|one| (one.first_offset, one.last_offset))),
                Vec::from_iter(open),
                "{case}"
            );
        }
    }

    #[test]
    fn a_finding_stays_until_the_logs_agree() {
        for (case, remote_topic_id, source_start, copied_again_from, kinds) in [
            (
                "the source still has one of the records",
                0,
                199,
                None,
                &[MissingAtTarget, WrittenAtTarget][..],
            ),
            ("the source has deleted them", 0, 200, None, &[WrittenAtTarget]),
            ("some are copied again", 0, 0, Some(101), &[MissingAtTarget, WrittenAtTarget]),
            ("all are copied again", 0, 0, Some(100), &[WrittenAtTarget]),
            ("a recopy", 1, 0, None, &[]),
        ] {
            let mut findings = found();
            findings.retain(remote_topic_id, source_start, copied_again_from);
            assert_eq!(Vec::from_iter(findings.list.iter().map(|one| one.kind)), kinds, "{case}");
        }
    }

    #[test]
    fn accepted_findings_make_room() {
        let mut findings = AuditFindings::default();
        (1..100).for_each(|number| findings.add(MissingAtTarget, (number, number), number - 1, number));
        assert_eq!(
            (findings.list.len(), findings.list.last().map(|one| one.at_ms)),
            (MOST_FINDINGS, Some(99))
        );
    }
}
