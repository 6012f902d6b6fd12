//! Divides the offsets of a partition that clients have left by where their records are now.
//!
//! *Home* is that partition, and the *remote* one is where clients work. A position or a switch point only says where records once
//! were, so each is compared with the start and end of a log. [`crate::repair`] finds the records that only the remote partition has.

use std::ops::Range;

use crate::reverse_start::Point;

/// What is known about the partition.
#[derive(Clone, Debug, Default)]
pub struct Whereabouts {
    /// The offsets that home has now.
    pub log: Range<i64>,
    /// The offset behind the last record of home that was copied.
    pub copied_until: i64,
    /// Home has lost records, so the other facts hold only before `copied_until`.
    pub is_damaged: bool,
    /// The stored position of the flow from home.
    pub sent: Option<Point>,
    /// That flow was refilling the remote partition up to this offset.
    pub refills_until: i64,
    /// The stored position of the flow to home.
    pub received: Option<Point>,
    /// That flow has run since the move, so its position no longer says what home had before.
    pub is_receiving: bool,
    /// Its copies look like the records of applications.
    pub has_anonymous_copies: bool,
    /// Where home ended when clients arrived there, if they came by a move.
    pub arrived_at: Option<i64>,
    /// Clients have left in a failover, which does not wait for a refill.
    pub is_unplanned: bool,
    /// The lowest end at which the remote partition was seen since its last position. It is 0 if the topic was replaced.
    pub remote_end: Option<i64>,
    /// The copies that were found behind [`Self::room_for_originals`].
    pub without_originals: Option<Range<i64>>,
}

/// The offsets of home whose records are not at both clusters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stretches {
    /// Retention has removed these before they were copied, so they are at neither cluster.
    pub gone: Option<Range<i64>>,
    /// The remote partition had lost these when clients moved there.
    pub lost_remotely: Option<Range<i64>>,
    /// The records that applications wrote from here on were never copied.
    pub unsent_from: i64,
}

impl Whereabouts {
    /// The last point up to which both logs are known to have had the same records.
    fn common(&self) -> Option<Point> {
        self.sent.or(self.received.filter(|_| !self.is_receiving))
    }

    fn may_lack_records(&self) -> bool {
        self.is_unplanned && !self.is_damaged
    }

    /// The first offset that the remote partition has lost. [`Self::stretches`] needs its counterpart at home.
    pub fn remote_loss(&self) -> Option<i64> {
        let has_earlier_records = !self.is_damaged || self.log.start < self.copied_until;
        let common = self.common().filter(|_| self.is_unplanned && has_earlier_records)?;
        self.remote_end.filter(|end| *end < common.remote)
    }

    /// The flow to home can have copied records behind its stored position. If home has more offsets there than the remote partition, this
    /// is that position and the number of copies whose originals can still exist.
    pub fn room_for_originals(&self) -> Option<(i64, i64)> {
        let position = self.common().filter(|_| self.may_lack_records() && self.sent.is_none())?;
        let room = (self.remote_end? - position.remote).max(0);
        let copies_end = self.log.end.min(self.arrived_at.unwrap_or(i64::MAX));
        (copies_end - position.home > room).then_some((position.home, room))
    }

    /// The rest of a refill that the failover has interrupted. It must not continue, because it would follow newer records.
    pub fn interrupted_refill(&self) -> Option<Range<i64>> {
        let until = self.refills_until.min(self.arrived_at.unwrap_or(i64::MAX));
        unless_empty(self.sent.filter(|_| self.may_lack_records())?.home.max(self.log.start)..until)
    }

    /// `kept_until` is the counterpart of [`Self::remote_loss`], if an offset map has it.
    pub fn stretches(&self, kept_until: Option<i64>) -> Stretches {
        let truncated = self.remote_loss().zip(self.common()).and_then(|(end, common)| {
            unless_empty(kept_until.filter(|_| end > 0).unwrap_or(0).max(self.log.start)..common.home)
        });
        if self.is_damaged {
            // Both clusters may have lost records, and home still has those before its damage.
            let lost_remotely =
                truncated.and_then(|lost| unless_empty(lost.start..lost.end.min(self.copied_until)));
            return Stretches { gone: None, lost_remotely, unsent_from: self.copied_until };
        }
        // A move that a failover has interrupted may not have noted where home ended.
        let copies_end = self.received.filter(|_| !self.is_receiving).map(|at| at.home);
        let unsent_from = match self.arrived_at.or(copies_end) {
            Some(offset) if self.has_anonymous_copies && self.copied_until == 0 && offset <= self.log.end => {
                offset
            }
            _ => self.copied_until,
        };
        // Offsets that were copied to home are no loss. The move that started that copy has reported all others.
        let explained_until =
            self.received.map(|at| at.home).max(self.arrived_at).unwrap_or(0).max(unsent_from);
        let is_followed = !self.is_receiving && (self.sent.is_some() || self.arrived_at.is_some());
        Stretches {
            gone: unless_empty(explained_until..self.log.start).filter(|_| is_followed),
            lost_remotely: truncated
                .into_iter()
                .chain(self.interrupted_refill())
                .chain(self.without_originals.clone())
                .reduce(|first, next| first.start..next.end),
            unsent_from,
        }
    }
}

fn unless_empty(offsets: Range<i64>) -> Option<Range<i64>> {
    (!offsets.is_empty()).then_some(offsets)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn intact() -> Whereabouts {
        Whereabouts {
            log: 0..30,
            copied_until: 20,
            sent: Some(Point::new(20, 25)),
            received: Some(Point::new(10, 12)),
            is_unplanned: true,
            remote_end: Some(25),
            ..Whereabouts::default()
        }
    }

    fn never_sent() -> Whereabouts {
        Whereabouts { copied_until: 0, sent: None, arrived_at: Some(10), remote_end: Some(12), ..intact() }
    }

    #[test]
    fn deleted_offsets_are_gone_unless_a_copy_explains_them() {
        for (facts, gone) in [
            (Whereabouts { log: 20..30, ..intact() }, None),
            (Whereabouts { log: 24..30, ..intact() }, Some(20..24)),
            (Whereabouts { log: 24..30, is_receiving: true, ..intact() }, None),
            (Whereabouts { log: 24..30, is_damaged: true, ..intact() }, None),
            (Whereabouts { log: 10..30, ..never_sent() }, None),
            (Whereabouts { log: 24..30, ..never_sent() }, Some(10..24)),
        ] {
            assert_eq!(facts.stretches(None).gone, gone, "{facts:?}");
        }
    }

    #[test]
    fn a_position_does_not_prove_that_the_remote_partition_has_the_records() {
        for (facts, kept_until, lost) in [
            (intact(), None, None),
            (Whereabouts { remote_end: Some(22), ..intact() }, Some(17), Some(17..20)),
            (Whereabouts { remote_end: Some(22), log: 3..30, ..intact() }, None, Some(3..20)),
            (Whereabouts { remote_end: Some(0), ..intact() }, Some(10), Some(0..20)),
            (Whereabouts { refills_until: 28, ..intact() }, None, Some(20..28)),
            (Whereabouts { refills_until: 28, arrived_at: Some(23), ..intact() }, None, Some(20..23)),
            (Whereabouts { refills_until: 28, remote_end: Some(22), ..intact() }, Some(17), Some(17..28)),
            (
                Whereabouts { remote_end: Some(0), is_damaged: true, copied_until: 7, ..intact() },
                None,
                Some(0..7),
            ),
            (Whereabouts { remote_end: Some(0), is_damaged: true, copied_until: 0, ..intact() }, None, None),
            (never_sent(), None, None),
            (Whereabouts { remote_end: Some(11), ..never_sent() }, Some(9), Some(9..10)),
            (Whereabouts { remote_end: Some(11), is_receiving: true, ..never_sent() }, Some(9), None),
        ] {
            assert_eq!(facts.stretches(kept_until).lost_remotely, lost, "{facts:?}");
        }
    }

    #[test]
    fn copies_without_a_producer_id_are_not_unsent() {
        for (facts, from) in [
            (intact(), 20),
            (never_sent(), 10),
            (Whereabouts { arrived_at: None, ..never_sent() }, 10),
            (Whereabouts { log: 0..4, ..never_sent() }, 0),
        ] {
            assert_eq!(Whereabouts { has_anonymous_copies: true, ..facts }.stretches(None).unsent_from, from);
        }
    }

    #[test]
    fn copies_behind_the_position_need_room_for_their_originals() {
        let ahead = || Whereabouts { arrived_at: Some(14), ..never_sent() };
        for (facts, room) in [
            (intact(), None),
            (never_sent(), None),
            (Whereabouts { remote_end: Some(16), ..ahead() }, None),
            (Whereabouts { remote_end: Some(15), ..ahead() }, Some((10, 3))),
            (Whereabouts { remote_end: Some(5), ..ahead() }, Some((10, 0))),
            (Whereabouts { is_receiving: true, ..ahead() }, None),
        ] {
            assert_eq!(facts.room_for_originals(), room, "{facts:?}");
        }
        let shorter = Whereabouts { remote_end: Some(11), without_originals: Some(10..14), ..ahead() };
        assert_eq!(shorter.stretches(Some(9)).lost_remotely, Some(9..14));
    }
}
