//! Decides which records a remote partition has lost among those that came from it. The source has their copies, which a flow would
//! otherwise drop.

use std::ops::Range;

use super::position::{EmptiedTarget, Position};
use crate::group::Translated;

/// Why a partition asks what its target has lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Suspicion {
    Empty,
    /// The flow's own copies behind this offset are lost.
    Truncated(i64),
    /// The log ended here when the flow started. A cluster that was restored together with its state topic agrees with the flow's
    /// position, and still lacks its own later records.
    Restored(i64),
}

impl Suspicion {
    /// The end of a log that has lost at most its last records.
    pub fn kept_end(self) -> Option<i64> {
        match self {
            Self::Empty => None,
            Self::Truncated(end) | Self::Restored(end) => Some(end),
        }
    }
}

/// What both clusters have answered.
#[derive(Clone, Debug, Default)]
pub struct TargetSurvey {
    pub source_log: Range<i64>,
    /// It was read last, because the target may have a record that has reached the source since the suspicion arose.
    pub target_end: i64,
    /// Clients have moved between the two clusters, so the target must get everything.
    pub is_standby: bool,
    /// Where the opposite flow's map has the kept end at the source, and where that map ends.
    pub opposite_map: Option<(Translated, i64)>,
}

/// What the position needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TargetLoss {
    pub(super) emptied: EmptiedTarget,
    /// The source offset from which the partition may have to read again.
    pub(super) first_lost: Option<i64>,
}

impl TargetSurvey {
    pub(super) fn loss(&self, suspicion: Suspicion, position: &Position) -> Option<TargetLoss> {
        match suspicion {
            Suspicion::Empty => self.whole_log(position),
            Suspicion::Truncated(_) => {
                let (first, end) = self.lost_tail()?;
                let first_lost =
                    first.map(|first| first.max(self.source_log.start)).filter(|first| *first < end);
                Some(TargetLoss {
                    emptied: EmptiedTarget::RefillBetween(first.unwrap_or(0), end),
                    first_lost,
                })
            }
            Suspicion::Restored(kept_end) => {
                // If the target is growing, the opposite flow may have copied records that came after that end. Nor does its map show
                // what an earlier refill has brought.
                let (first, end) = self
                    .lost_tail()
                    .filter(|(_, end)| self.target_end == kept_end && *end > position.source_offset)?;
                Some(TargetLoss {
                    emptied: EmptiedTarget::RefillBetween(first.unwrap_or(0), end),
                    first_lost: None,
                })
            }
        }
    }

    fn whole_log(&self, position: &Position) -> Option<TargetLoss> {
        let Range { start, end } = self.source_log;
        let emptied = if self.is_standby {
            EmptiedTarget::RefillBetween(0, end)
        } else {
            EmptiedTarget::ReportUntil(end)
        };
        // With equal offsets only the flow writes there, and it may have begun to pad the partition.
        let is_empty = self.target_end == 0 || position.alignment.is_some();
        (is_empty && end > 0 && position.emptied != Some(emptied))
            .then_some(TargetLoss { emptied, first_lost: Some(start) })
    }

    /// Where the lost records begin and end at the source. The beginning is `None` if the loss reaches back before the map, whose
    /// records then all follow the ones that are copied again.
    fn lost_tail(&self) -> Option<(Option<i64>, i64)> {
        match self.opposite_map.filter(|_| self.is_standby)? {
            (Translated::NoMapping, end) => Some((None, end)),
            (Translated::Exact(first), end) if first < end => Some((Some(first), end)),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_records_that_the_target_is_known_to_lack_are_refilled() {
        use EmptiedTarget::{RefillBetween, ReportUntil};
        use Suspicion::{Empty, Restored, Truncated};
        use Translated::{Exact, NoMapping, NotYetCopied};
        let position = Position::beginning_at(Default::default(), 20);
        for (suspicion, is_standby, target_end, opposite_map, expected) in [
            (Empty, true, 0, None, Some((RefillBetween(0, 40), Some(3)))),
            (Empty, false, 0, None, Some((ReportUntil(40), Some(3)))),
            (Empty, true, 1, None, None),
            (Truncated(7), true, 9, Some((Exact(8), 15)), Some((RefillBetween(8, 15), Some(8)))),
            (Truncated(7), true, 7, Some((Exact(1), 15)), Some((RefillBetween(1, 15), Some(3)))),
            (Truncated(7), true, 7, Some((NoMapping, 30)), Some((RefillBetween(0, 30), None))),
            (Truncated(7), true, 7, Some((Exact(15), 15)), None),
            (Truncated(7), true, 7, Some((NotYetCopied(5), 5)), None),
            (Truncated(7), false, 7, Some((Exact(8), 15)), None),
            (Restored(7), true, 7, Some((Exact(22), 30)), Some((RefillBetween(22, 30), None))),
            (Restored(7), true, 8, Some((Exact(22), 30)), None),
            (Restored(7), true, 7, Some((Exact(8), 15)), None),
            (Restored(7), true, 7, None, None),
        ] {
            let survey = TargetSurvey { source_log: 3..40, target_end, is_standby, opposite_map };
            let loss = survey.loss(suspicion, &position).map(|loss| (loss.emptied, loss.first_lost));
            assert_eq!(loss, expected, "{suspicion:?}, {survey:?}");
        }
    }
}
