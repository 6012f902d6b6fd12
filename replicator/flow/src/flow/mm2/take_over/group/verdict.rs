//! Decides where a partition resumes, from the group's offset and from what the target has. Nothing here performs I/O.

use std::ops::Range;

use strait_replicator_core::existing_copy::Coverage;

use crate::flow::copy_end::{CopyEnd, Resumed};

/// Where a partition resumes.
#[derive(Clone, Debug)]
pub(crate) struct GroupEnd {
    pub(crate) end: CopyEnd,
    /// Later source offsets that the target already has.
    pub(crate) present: Vec<Range<i64>>,
    /// Consequences that an operator has to know.
    pub(crate) warnings: Vec<String>,
}

impl From<CopyEnd> for GroupEnd {
    fn from(end: CopyEnd) -> Self {
        Self { end, present: Vec::new(), warnings: Vec::new() }
    }
}

/// What is known about a partition without comparing records.
#[derive(Clone, Debug)]
pub(super) struct Progress {
    /// The offsets of the source partition.
    pub(super) log: Range<i64>,
    pub(super) committed: Option<i64>,
    /// The committed offset, or else an estimate from the timestamps at the target.
    pub(super) presumed_end: i64,
    /// The end of the remote partition.
    pub(super) target_offset: i64,
    /// The topic's initial offset is `latest`.
    pub(super) skips_history: bool,
}

/// The result for the source records at and after `from`.
pub(super) struct Compared {
    pub(super) from: i64,
    pub(super) coverage: Coverage,
    /// The remote topic has records, and none of them equals a record of the source.
    pub(super) is_unrelated: bool,
}

/// Why no records were compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Uncompared {
    #[error("the remote topic is empty")]
    EmptyTarget,
    #[error("there are too many records to compare")]
    TooManyRecords,
    #[error("records cannot be compared because the remote topic uses LogAppendTime")]
    OtherTimestamps,
}

impl Progress {
    /// Whether the target may lack records before the compared ones.
    pub(super) fn needs_earlier_records(&self, compared: &Compared) -> bool {
        let is_unordered = self.committed.is_none() && compared.coverage.is_scattered;
        compared.from > self.log.start && (is_unordered || !self.begins_complete(compared))
    }

    fn begins_complete(&self, Compared { from, coverage, .. }: &Compared) -> bool {
        match self.committed {
            Some(committed) => coverage.first_missing.is_none_or(|missing| missing >= committed),
            None => coverage.is_complete_below(from + (self.presumed_end - from) / 4),
        }
    }

    pub(super) fn verdict(&self, result: Result<Compared, Uncompared>) -> GroupEnd {
        match (result, self.committed) {
            (Ok(compared), _) => self.after_comparison(compared),
            (Err(Uncompared::EmptyTarget), Some(committed)) if self.skips_history => {
                self.resume(committed, Vec::new(), 0)
            }
            (Err(Uncompared::EmptyTarget), Some(committed)) => GroupEnd {
                warnings: vec![format!(
                    "the group's offset {committed} is ignored, because the target has no copy"
                )],
                ..nothing(&Uncompared::EmptyTarget.to_string())
            },
            (Err(reason @ Uncompared::EmptyTarget), None) => nothing(&reason.to_string()),
            (Err(_), None) if self.log.is_empty() => nothing("the source partition is empty"),
            (Err(reason), None) => unclear(&format!("the group has no valid offset, and {reason}")),
            (Err(reason), Some(committed))
                if self.target_offset == 0 && committed > self.log.start && !self.skips_history =>
            {
                unclear(&format!(
                    "the remote partition is empty despite the group's offset {committed}, and {reason}"
                ))
            }
            (Err(reason), Some(committed)) => {
                let count = (self.log.end - committed.max(self.log.start)).max(0);
                let warning = format!(
                    "{reason}, so the group's offset is not checked, and up to {count} records may be copied twice unless the \
                     former replicator was stopped cleanly"
                );
                GroupEnd { warnings: vec![warning], ..self.resume(committed, Vec::new(), 0) }
            }
        }
    }

    fn after_comparison(&self, compared: Compared) -> GroupEnd {
        let may_lack_earlier = compared.from > self.log.start && !self.begins_complete(&compared);
        let Compared { from, coverage, is_unrelated } = compared;
        let Coverage { mut source_offset, first_present, first_missing, repeated, moved_keys, .. } = coverage;
        match (self.committed, first_present) {
            (None, _) if may_lack_earlier => {
                return unclear(
                    "the group has no valid offset, and the target lacks the oldest records that could be compared",
                );
            }
            (None, None) if repeated == 0 || self.skips_history => {
                return nothing(
                    "the group has no valid offset, and the target has no record of this partition",
                );
            }
            (Some(committed), None) if source_offset < committed => {
                if is_unrelated || may_lack_earlier && !self.skips_history {
                    return unclear(&format!(
                        "the records before the group's offset {committed} were not found at the target"
                    ));
                }
                if self.skips_history {
                    source_offset = committed;
                }
            }
            // The copy task reports the records that the source has deleted as a loss.
            (Some(committed), _)
                if committed < self.log.start && first_present.is_none_or(|first| first > source_offset) =>
            {
                source_offset = committed;
            }
            _ => {}
        }
        let mut found = self.resume(source_offset, coverage.present, repeated);
        if let Some(first) = first_present
            && first_missing.is_some_and(|missing| missing < first.min(source_offset))
        {
            let below = first.min(source_offset);
            found.warnings.push(format!(
                "the existing copy lacks the records before offset {below}, and they are not copied"
            ));
        }
        if may_lack_earlier && first_present.is_some() {
            found.warnings.push(format!(
                "the existing copy has holes before the group's offset, and any before offset {from} are not filled"
            ));
        }
        if let Some(Range { end, .. }) = found.present.last() {
            found.warnings.push(format!(
                "a consumer group that moves to the target before it has reached source offset {end} can skip records"
            ));
        }
        if coverage.presumed_expired > 0 {
            found.warnings.push(format!(
                "{} of the compared records are not at the target and are not copied, because its retention may have deleted them",
                coverage.presumed_expired
            ));
        }
        if moved_keys > 0 {
            found.warnings.push(format!(
                "{moved_keys} of the compared records with a key are in a remote partition of another number; Strait keeps \
                 partition numbers, so these keys change their partition at the target"
            ));
        }
        found
    }

    fn resume(&self, source_offset: i64, present: Vec<Range<i64>>, repeated: u64) -> GroupEnd {
        const LACKS: &str = "resumes at the first record that the target lacks";
        let mut said = match self.committed.map(|committed| source_offset - committed) {
            None => format!("the group has no valid offset, so copying {LACKS}"),
            Some(0) => "resumes at the group's offset".to_owned(),
            Some(ahead @ 1..) => format!("{LACKS}, {ahead} offsets after the group's offset"),
            Some(behind) => format!("{LACKS}, {} offsets before the group's offset", -behind),
        };
        if !present.is_empty() {
            let count: i64 = present.iter().map(|range| range.end - range.start).sum();
            said += &format!(", and leaves out {count} later offsets that the target already has");
        }
        let warning = (repeated > 0).then(|| format!("up to {repeated} records may be copied twice"));
        let end = CopyEnd::Found(Resumed { source_offset, target_offset: self.target_offset, said });
        GroupEnd { end, present, warnings: Vec::from_iter(warning) }
    }
}

fn nothing(said: &str) -> GroupEnd {
    CopyEnd::Nothing { said: said.to_owned() }.into()
}

fn unclear(reason: &str) -> GroupEnd {
    CopyEnd::Unclear { said: format!("{reason}, so Strait cannot tell where the copy ends") }.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compared(from: i64, first_present: Option<i64>, first_missing: i64, source_offset: i64) -> Compared {
        let coverage = Coverage {
            first_present,
            first_missing: Some(first_missing),
            source_offset,
            ..Coverage::default()
        };
        Compared { from, coverage, is_unrelated: false }
    }

    #[test]
    fn an_unchecked_offset_is_not_trusted_for_an_empty_remote_partition() {
        let progress = Progress {
            log: 10..90,
            committed: Some(50),
            presumed_end: 50,
            target_offset: 0,
            skips_history: false,
        };
        assert!(matches!(progress.verdict(Err(Uncompared::TooManyRecords)).end, CopyEnd::Unclear { .. }));
    }

    #[test]

    fn a_partition_resumes_only_where_nothing_is_lost_in_silence() {
        let unrelated = Compared { is_unrelated: true, ..compared(10, None, 10, 10) };
        for (committed, skips_history, result, expected, warning) in [
            (Some(50), false, Ok(compared(20, Some(20), 70, 70)), "70", ""),
            (Some(50), false, Ok(compared(10, Some(10), 30, 30)), "30", ""),
            (Some(50), false, Ok(compared(10, Some(40), 10, 70)), "70", "before offset 40"),
            (Some(50), false, Ok(compared(10, None, 10, 10)), "10", ""),
            (Some(50), true, Ok(compared(10, None, 10, 10)), "50", ""),
            (Some(50), false, Ok(compared(20, None, 20, 20)), "held", ""),
            (Some(50), false, Ok(compared(20, Some(20), 30, 30)), "30", "before offset 20"),
            (Some(50), false, Ok(unrelated), "held", ""),
            (Some(5), false, Ok(compared(10, None, 10, 10)), "5", ""),
            (Some(5), false, Ok(compared(10, Some(10), 30, 30)), "30", ""),
            (Some(50), false, Err(Uncompared::TooManyRecords), "50", "up to 40 records"),
            (Some(50), false, Err(Uncompared::EmptyTarget), "initial", "is ignored"),
            (Some(50), true, Err(Uncompared::EmptyTarget), "50", ""),
            (None, false, Ok(compared(20, Some(20), 70, 70)), "70", ""),
            (None, false, Ok(compared(20, Some(30), 20, 20)), "held", ""),
            (None, false, Ok(compared(10, None, 10, 10)), "initial", ""),
            (None, false, Err(Uncompared::OtherTimestamps), "held", ""),
        ] {
            let progress =
                Progress { log: 10..90, committed, presumed_end: 50, target_offset: 7, skips_history };
            let found = progress.verdict(result);
            let start = match &found.end {
                CopyEnd::Found(resumed) => resumed.source_offset.to_string(),
                CopyEnd::Nothing { .. } => "initial".to_owned(),
                CopyEnd::Unclear { .. } | CopyEnd::Hidden { .. } => "held".to_owned(),
            };
            assert_eq!(
                (start.as_str(), found.warnings.is_empty()),
                (expected, warning.is_empty()),
                "{found:?}"
            );
            assert!(found.warnings.concat().contains(warning), "{found:?}");
        }
    }
}
