//! Where the flow that starts after a move begins in a partition, whichever way clients have moved. This file calls it the reverse flow.
//! *Home* is the cluster that clients have left, and the *remote* partition is the one at which they work now.

/// A flow's position, by cluster instead of by direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Point {
    pub home: i64,
    pub remote: i64,
}

impl Point {
    pub fn new(home: i64, remote: i64) -> Self {
        Self { home, remote }
    }
}

/// What is known about a partition before its reverse flow runs.
#[derive(Clone, Copy, Debug, Default)]
pub struct PartitionFacts {
    /// The position of the flow that has filled the remote partition.
    pub copied: Option<Point>,
    /// The position that the reverse flow has from an earlier run.
    pub returned: Option<Point>,
    /// The first copied record that home has lost.
    pub lost: Option<Point>,
    /// Where the remote partition ended when it was opened for writes.
    pub switched_at: Option<i64>,
    /// The remote topic was deleted and created again after that.
    pub is_recreated: bool,
    /// The topic at home was deleted and created again while the flow copied it, and has lost nothing since.
    pub is_home_recreated: bool,
    /// The topic at home is no longer the one that clients had moved to, so `returned` refers to records that are gone.
    pub is_home_replaced: bool,
    /// Home has no such partition, so the two logs have no record in common.
    pub is_home_missing: bool,
    /// An earlier attempt has begun to refill home.
    pub is_refilling: bool,
    /// A user can have the reverse flow copy a topic again, because that flow is a configured one.
    pub can_recopy: bool,
    pub home_end: i64,
    /// The log start offset of the remote partition. It matters only with equal offsets.
    pub remote_start: Option<i64>,
    pub keeps_offsets: bool,
    /// The copies have no producer id, so the reverse flow would take them for new records.
    pub has_anonymous_copies: bool,
    /// Some earlier copies may have none, even if `delivery` has changed since.
    pub had_anonymous_copies: bool,
    /// If the reverse flow has run since home was emptied, it has noticed that and copied every record.
    pub has_refilled: bool,
    /// The reverse flow was already copying this topic when the operation began, and has checked its position against home itself.
    pub was_copying: bool,
    /// The remote offset up to which that flow has refilled home, if it began at or before the first lost record.
    pub refilled_until: Option<i64>,
    /// The remote cluster may have accepted records of its own before the move, which the reverse flow has not copied.
    pub may_have_unsent: bool,
    /// Without a position, the reverse flow would begin at the present end, and so skip what clients have written since the move. One that
    /// has run with `latest` before keeps the ends that it stored then.
    pub begins_at_latest: bool,
}

/// A new position for the reverse flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Start {
    pub remote_offset: i64,
    /// Copies return too, because home has lost their originals.
    pub refills: bool,
    /// The offsets that the reverse flow has written behind the damage, and whose records the refill brings again.
    pub repeated: i64,
}

impl PartitionFacts {
    /// `None` if the reverse flow needs no new position.
    pub fn start(&self) -> Option<Start> {
        let at = |remote_offset| Start { remote_offset, refills: false, repeated: 0 };
        let Some(copied) = self.copied else {
            if let Some(lost) = self.lost.filter(|_| self.returned.is_none() && !self.keeps_offsets) {
                return Some(Start { remote_offset: lost.remote, refills: true, repeated: 0 });
            }
            // If applications have created the topic at both clusters, a flow without a position would refuse to shift its offsets.
            let start = match self.keeps_offsets && self.home_end > 0 {
                true => Some(0),
                false => self.begins_at_latest.then(|| self.switched_at.unwrap_or(0)),
            };
            return start.filter(|_| self.returned.is_none()).map(at);
        };
        if let Some(lost) = self.lost {
            let behind_damage =
                self.returned.filter(|returned| (lost.home + 1..=self.home_end).contains(&returned.home));
            let repeated = behind_damage.map_or(0, |returned| returned.home - lost.home);
            // If the remote partition had lost copies too, new records have taken their offsets.
            let reused_from = self.switched_at.filter(|at| {
                *at < copied.remote && self.returned.is_none_or(|returned| returned.remote <= *at)
            });
            let remote_offset =
                if self.is_recreated { 0 } else { lost.remote.min(reused_from.unwrap_or(i64::MAX)) };
            let is_complete = copied.home == 0
                || self.has_refilled && lost.home == 0
                || self.was_copying && self.refilled_until >= Some(copied.remote);
            return (repeated == 0 || !is_complete).then_some(Start {
                remote_offset,
                refills: true,
                repeated,
            });
        }
        // The flow then finds its target empty, and copies the whole history, whatever its origin.
        if self.is_home_missing && self.returned.is_none() && !self.begins_at_latest {
            return None;
        }
        if self.is_recreated {
            // A flow that has a position notices the new topic itself.
            return self.returned.is_none().then(|| at(0));
        }
        let switched_at = self.switched_at.unwrap_or(copied.remote);
        if self.is_home_replaced
            && let Some(returned) = self.returned
        {
            // Its old position and map would send groups to other records.
            return Some(at(switched_at.min(copied.remote).max(returned.remote)));
        }
        // If retention has removed the jump, the flow pads home. Were it to begin before the unsent records, it could delete them with
        // its fillers.
        let behind_unsent = self
            .remote_start
            .filter(|_| self.keeps_offsets)
            .map(|start| start.min(self.home_end).min(switched_at))
            .filter(|offset| *offset > copied.remote);
        let earliest = behind_unsent.or(self.has_anonymous_copies.then_some(switched_at));
        let first_new = earliest.unwrap_or(switched_at.min(copied.remote));
        let is_of_deleted_topic = |returned: Point| {
            self.is_home_recreated
                && !self.keeps_offsets
                && returned.home > self.home_end
                && returned.remote <= copied.remote
        };
        match self.returned {
            // The flow would take the deletion for a loss, and bring the deleted records back.
            Some(returned) if is_of_deleted_topic(returned) => {
                Some(at(if self.may_have_unsent { earliest.unwrap_or(returned.remote) } else { first_new }))
            }
            Some(returned) => earliest
                .or(self.passes_earlier_copies().then_some(first_new))
                .filter(|offset| returned.remote < *offset)
                .map(at),
            // Home has lost the position. It may have kept copies, which only the flow can count off.
            None if self.was_copying && earliest.is_none() && !self.keeps_offsets => None,
            // The flow then begins as it does in any new partition, and leaves the copies out by their producer id.
            None if self.may_have_unsent
                && earliest.is_none()
                && !self.keeps_offsets
                && !self.begins_at_latest =>
            {
                None
            }
            None => Some(at(first_new)),
        }
    }

    /// That would also pass the unsent records before those copies, which release 0.4.0 may have replayed.
    fn passes_earlier_copies(&self) -> bool {
        self.had_anonymous_copies && !self.may_have_unsent && !self.keeps_offsets
    }

    /// Whether a new position keeps the offsets equal. If home lacks older records, a flow that can recopy them stops instead.
    pub fn aligns(&self) -> bool {
        self.keeps_offsets && !(self.is_home_replaced && self.can_recopy)
    }

    /// Whether a new position keeps the map of earlier runs. Without it, a group that has yet to read their copies would be moved past them.
    pub fn keeps_map(&self, start: Start) -> bool {
        let Some(returned) = self.returned.filter(|returned| returned.home <= self.home_end) else {
            return false;
        };
        let precedes = |lost: Point| returned.home <= lost.home && returned.remote <= start.remote_offset;
        !self.is_home_replaced
            && match start.refills {
                true => !self.is_recreated && self.lost.is_some_and(precedes),
                false => self.has_anonymous_copies || self.passes_earlier_copies(),
            }
    }

    /// Whether the reverse flow reports a shift of the opposite flow, which rests from now on. A complete refill repairs a shift.
    pub fn takes_over_shift(&self) -> bool {
        !self.is_recreated && !self.is_refilling && self.lost.is_none_or(|lost| lost.home > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reverse_flow_skips_no_new_record_and_returns_no_copy_that_home_has() {
        let point = |home, remote| Some(Point::new(home, remote));
        let at = |remote_offset| Some(Start { remote_offset, refills: false, repeated: 0 });
        let refill = |remote_offset, repeated| Some(Start { remote_offset, refills: true, repeated });
        let moved = PartitionFacts {
            copied: point(20, 20),
            switched_at: Some(1_020),
            home_end: 26,
            ..PartitionFacts::default()
        };
        let anonymous = PartitionFacts { has_anonymous_copies: true, ..moved };
        let equal = PartitionFacts { keeps_offsets: true, remote_start: Some(0), ..moved };
        let emptied = PartitionFacts { lost: point(0, 3), home_end: 2, ..moved };
        let refilled = PartitionFacts {
            lost: point(12, 12),
            returned: point(26, 30),
            was_copying: true,
            refilled_until: Some(20),
            ..moved
        };
        let recreated = PartitionFacts {
            is_home_recreated: true,
            copied: point(0, 20),
            returned: point(8, 8),
            home_end: 0,
            ..moved
        };
        let cases = [
            (PartitionFacts { is_home_missing: true, home_end: 0, ..moved }, None),
            (PartitionFacts { is_home_missing: true, home_end: 0, ..equal }, None),
            (recreated, at(20)),
            (PartitionFacts { may_have_unsent: true, ..recreated }, at(8)),
            (PartitionFacts { is_home_recreated: false, ..recreated }, None),
            (PartitionFacts { returned: point(5, 25), ..recreated }, None),
            (PartitionFacts { is_home_replaced: true, returned: point(5, 5), ..moved }, at(20)),
            (PartitionFacts { is_home_replaced: true, returned: point(5, 25), ..moved }, at(25)),
            (refilled, None),
            (PartitionFacts { was_copying: false, ..refilled }, refill(12, 14)),
            (PartitionFacts { refilled_until: Some(15), ..refilled }, refill(12, 14)),
            (PartitionFacts { home_end: 12, ..refilled }, refill(12, 0)),
            (PartitionFacts { was_copying: true, ..moved }, None),
            (moved, at(20)),
            (PartitionFacts { returned: point(5, 5), ..moved }, None),
            (PartitionFacts { may_have_unsent: true, ..moved }, None),
            (PartitionFacts { may_have_unsent: true, ..anonymous }, at(1_020)),
            (PartitionFacts { may_have_unsent: true, ..equal }, at(20)),
            (anonymous, at(1_020)),
            (PartitionFacts { returned: point(5, 5), ..anonymous }, at(1_020)),
            (PartitionFacts { returned: point(26, 1_026), ..anonymous }, None),
            (PartitionFacts { is_recreated: true, ..anonymous }, at(0)),
            (PartitionFacts { is_recreated: true, returned: point(5, 5), ..anonymous }, None),
            (equal, at(20)),
            (PartitionFacts { remote_start: Some(1_020), ..equal }, at(26)),
            (PartitionFacts { remote_start: Some(1_020), returned: point(5, 5), ..equal }, at(26)),
            (PartitionFacts { copied: None, ..equal }, at(0)),
            (PartitionFacts { copied: None, home_end: 0, ..equal }, None),
            (PartitionFacts { copied: None, ..moved }, None),
            (PartitionFacts { begins_at_latest: true, copied: None, ..moved }, at(1_020)),
            (PartitionFacts { begins_at_latest: true, may_have_unsent: true, ..moved }, at(20)),
            (PartitionFacts { begins_at_latest: true, copied: None, returned: point(5, 5), ..moved }, None),
            (PartitionFacts { switched_at: Some(2), ..emptied }, refill(2, 0)),
            (PartitionFacts { switched_at: Some(2), returned: point(9, 9), ..emptied }, refill(3, 0)),
            (emptied, refill(3, 0)),
            (PartitionFacts { has_refilled: true, ..emptied }, refill(3, 0)),
            (PartitionFacts { returned: point(2, 5), has_refilled: true, ..emptied }, None),
            (PartitionFacts { returned: point(9, 9), ..emptied }, refill(3, 0)),
            (PartitionFacts { returned: point(2, 22), ..emptied }, refill(3, 2)),
            (PartitionFacts { returned: point(2, 2), copied: point(0, 0), ..emptied }, None),
        ];
        for (facts, expected) in cases {
            assert_eq!(facts.start(), expected, "{facts:?}");
        }
    }

    #[test]
    fn a_new_position_keeps_only_what_still_describes_both_logs() {
        let intact = PartitionFacts {
            keeps_offsets: true,
            has_anonymous_copies: true,
            returned: Some(Point::new(5, 5)),
            home_end: 9,
            ..PartitionFacts::default()
        };
        let (replaced, lost) =
            (PartitionFacts { is_home_replaced: true, ..intact }, |home| Some(Point::new(home, home)));
        // Whether it aligns, keeps the map, and takes over a shift.
        for (facts, expected) in [
            (intact, [true, true, true]),
            (PartitionFacts { home_end: 4, ..intact }, [true, false, true]),
            (replaced, [true, false, true]),
            (PartitionFacts { can_recopy: true, ..replaced }, [false, false, true]),
            (PartitionFacts { lost: lost(3), ..intact }, [true, false, true]),
            (PartitionFacts { lost: lost(5), ..intact }, [true, true, true]),
            (PartitionFacts { lost: lost(0), ..intact }, [true, false, false]),
            (PartitionFacts { is_refilling: true, ..intact }, [true, true, false]),
            (PartitionFacts { is_recreated: true, ..intact }, [true, true, false]),
        ] {
            let start = Start { remote_offset: 5, refills: facts.lost.is_some(), repeated: 0 };
            assert_eq!(
                [facts.aligns(), facts.keeps_map(start), facts.takes_over_shift()],
                expected,
                "{facts:?}"
            );
        }
    }

    #[test]
    fn copies_of_an_earlier_delivery_are_passed_but_no_records_behind_them() {
        for (may_have_unsent, expected) in [(false, Some(100)), (true, None)] {
            let facts = PartitionFacts {
                copied: Some(Point::new(100, 100)),
                returned: Some(Point::new(10, 10)),
                switched_at: Some(150),
                home_end: 100,
                had_anonymous_copies: true,
                may_have_unsent,
                ..PartitionFacts::default()
            };
            assert_eq!(facts.start().map(|start| start.remote_offset), expected);
        }
    }
}
