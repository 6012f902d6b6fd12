//! Notices the loss of the newest copy where the end of the remote partition looks as it should.
//!
//! A broker that loses a producer's only batch forgets that producer, just as if it had expired. If a marker or another writer's
//! record then takes the offset, only a read of that offset tells the two apart.

use super::Copied;
use crate::copy::identity::Origin;
use crate::copy::position::TargetEnd;

/// What is known of the last record that the target acknowledged outside a transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum NewestCopy {
    #[default]
    Unknown,
    At {
        origin: Origin,
        target_offset: i64,
    },
    /// The leader has forgotten its producer, so the next look at the end reads the log from this offset on.
    Doubted {
        target_offset: i64,
    },
}

impl Copied {
    /// The target has acknowledged a batch of this origin's producer, which ends at the position.
    pub(in crate::copy::partition) fn note_newest_copy(&mut self, origin: Origin) {
        self.newest_copy = NewestCopy::At { origin, target_offset: self.position.target_offset - 1 };
    }

    /// Whether the position lies directly behind a copy of which only its map tells, as after a restart or a transaction. With equal
    /// offsets, the map also has the offsets that markers fill.
    pub(in crate::copy::partition) fn ends_with_unseen_copy(&self) -> bool {
        let (position, mapped) = (&self.position, self.map.begin().target..self.map.end().target);
        self.newest_copy == NewestCopy::Unknown
            && position.alignment.is_none()
            && !mapped.is_empty()
            && mapped.end == position.target_offset
    }

    /// The target offset that must be read before the partition continues.
    pub(in crate::copy::partition) fn doubted_offset(&self) -> Option<i64> {
        match self.newest_copy {
            NewestCopy::Doubted { target_offset } => Some(target_offset),
            NewestCopy::Unknown | NewestCopy::At { .. } => None,
        }
    }

    /// Returns whether the end must be read again before it is judged: either because `tail` raises a doubt, or because it is the
    /// result of the search that settles one.
    pub(in crate::copy::partition) fn checks_newest_copy(
        &mut self,
        tail: &TargetEnd,
        is_compacted: bool,
    ) -> bool {
        match self.newest_copy {
            NewestCopy::Unknown => {
                let is_replaced = tail.ends_with_marker
                    && tail.log_end == self.position.target_offset
                    && self.kept_end().is_none()
                    && self.ends_with_unseen_copy();
                if is_replaced {
                    self.position.noticed_loss.lost_from = Some(tail.log_end - 1);
                }
                is_replaced
            }
            NewestCopy::At { origin, target_offset } => {
                let is_forgotten = tail.sequences.iter().all(|(known, _)| known != origin);
                let looks_whole = self.kept_end().is_none() && tail.log_end >= self.position.target_offset;
                if is_forgotten && looks_whole {
                    self.newest_copy = NewestCopy::Doubted { target_offset };
                }
                is_forgotten && looks_whole
            }
            NewestCopy::Doubted { target_offset } => {
                let is_found = tail.batches.iter().flatten().any(|batch| batch.contains(target_offset));
                let is_retained = tail.extent.is_some_and(|extent| extent.log_start <= target_offset);
                // The log cleaner never removes the last batch of a log.
                let may_be_cleaned = is_compacted && tail.log_end > target_offset + 1;
                if !is_found && is_retained && !may_be_cleaned {
                    self.position.noticed_loss.lost_from = Some(target_offset);
                }
                self.newest_copy = NewestCopy::Unknown;
                true
            }
        }
    }
}
