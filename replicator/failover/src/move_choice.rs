//! Chooses the operation that moves clients to a cluster, and finds what a user must decide first. The rules are the same in both
//! directions.

use crate::active_side::ActiveRecord;
use crate::operation::{OperationKind, Side};

/// The state of the cluster that clients are to leave.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Origin {
    #[default]
    Unreachable,
    /// A cluster with another id answers at its address.
    Replaced,
    /// It has kept its id, and lost its records.
    Emptied,
    Intact,
}

/// Why a move does not begin as it was asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Objection {
    /// The user has not accepted that the destination lacks the origin's last records.
    Loss,
    /// The user has asked for a planned move, which cannot bring these records either.
    LostOrigin,
    /// Topics that have failed over to the destination have no copy yet.
    NotCopiedBack,
    /// Clients are at the destination, and the cluster that needs a copy does not answer.
    CannotCopyBack,
}

/// What is known about two clusters when somebody asks for a move from one to the other.
#[derive(Clone, Copy, Debug, Default)]
pub struct Situation<'a> {
    /// `None` if clients have never moved, or if that is not known.
    pub record: Option<&'a ActiveRecord>,
    /// Clients are known never to have moved, and no flow copies to the destination.
    pub have_never_left: bool,
    pub origin: Origin,
    pub is_operation_running: bool,
    /// A flow copies from the destination to the other cluster.
    pub is_destination_copied: bool,
    /// Clients are back at the source of the configured flow, and no failback has to settle their last stay at its target.
    pub is_at_rest: bool,
    /// Single topics are at the destination, and a failover has taken some of them there.
    pub has_failed_over_topics: bool,

    pub accepts_loss: bool,
}

impl Situation<'_> {
    /// The operation that moves clients to `destination`, or that gives it a copy if they are there. `None` if nothing is left to do.
    ///
    /// A failback belongs to the flow that leaves the destination, and the other operations to the flow that leads there.
    pub fn operation_to(&self, destination: &str) -> Option<OperationKind> {
        let have_arrived = self.record.map_or(self.have_never_left, |record| record.has_all_at(destination));
        if have_arrived && !self.is_operation_running {
            let lacks_copy =
                self.record.is_some_and(|record| record.target == destination) && !self.is_destination_copied;
            return lacks_copy.then_some(OperationKind::Reverse);
        }
        let have_left_it = self.record.is_some_and(|record| {
            record.source == destination
                && (record.writes != Some(Side::Source) || !record.moved_topics.is_empty())
        });
        Some(match (self.origin == Origin::Intact, have_left_it && !self.is_at_rest) {
            (false, _) => OperationKind::Failover,
            (true, true) => OperationKind::Failback,
            (true, false) => OperationKind::Promote,
        })
    }

    /// What keeps an operation from beginning, whether Strait has chosen it or a user has named it.
    pub fn objection_to(&self, kind: OperationKind) -> Option<Objection> {
        match kind {
            OperationKind::Failover => (!self.accepts_loss).then_some(Objection::Loss),
            OperationKind::Promote | OperationKind::Failback if self.origin != Origin::Intact => {
                Some(Objection::LostOrigin)
            }
            // Only a reverse looks for records that the source has lost, and a promote would start the reverse flow behind them.
            OperationKind::Promote => (self.has_failed_over_topics && !self.is_destination_copied)
                .then_some(Objection::NotCopiedBack),
            OperationKind::Reverse => {
                (self.origin == Origin::Unreachable).then_some(Objection::CannotCopyBack)
            }
            OperationKind::Failback => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use OperationKind::{Failback, Failover, Promote, Reverse};

    use super::*;
    use crate::operation::{Operation, Options};

    #[test]
    fn each_situation_has_its_operation_whichever_flow_moved_clients_last() {
        for (home, away) in [("east", "west"), ("west", "east")] {
            let at_home =
                ActiveRecord::of(&Operation::new("", Promote, Options::default(), 0), (home, away), None);
            let moved = ActiveRecord { writes: Some(Side::Target), ..at_home.clone() };
            let split = ActiveRecord { moved_topics: ["orders".to_owned()].into(), ..at_home.clone() };
            // The record, the destination, and the operation if the other cluster is up and if it is down.
            for (record, destination, planned, unplanned) in [
                (None, away, Some(Promote), Some(Failover)),
                (Some(&at_home), away, Some(Promote), Some(Failover)),
                (Some(&at_home), home, None, None),
                (Some(&moved), home, Some(Failback), Some(Failover)),
                (Some(&moved), away, None, None),
                (Some(&split), away, Some(Promote), Some(Failover)),
                (Some(&split), home, Some(Failback), Some(Failover)),
            ] {
                let down = Situation { record, is_destination_copied: true, ..Situation::default() };
                assert_eq!(
                    Situation { origin: Origin::Intact, ..down }.operation_to(destination),
                    planned,
                    "{record:?}"
                );
                for origin in [Origin::Unreachable, Origin::Replaced, Origin::Emptied] {
                    assert_eq!(
                        Situation { origin, ..down }.operation_to(destination),
                        unplanned,
                        "{record:?}"
                    );
                }
            }
            let none = Situation::default();
            assert_eq!(Situation { record: Some(&moved), ..none }.operation_to(away), Some(Reverse));
            assert_eq!(Situation { have_never_left: true, ..none }.operation_to(home), None);
            let at_rest =
                Situation { record: Some(&moved), origin: Origin::Intact, is_at_rest: true, ..none };
            assert_eq!(at_rest.operation_to(home), Some(Promote));
            let interrupted = Situation { record: Some(&at_home), is_operation_running: true, ..none };
            assert_eq!(interrupted.operation_to(home), Some(Failover));
        }
    }

    #[test]
    fn a_move_waits_for_the_decisions_that_only_a_user_can_make() {
        let down = Situation::default();
        let split = Situation { origin: Origin::Intact, has_failed_over_topics: true, ..down };
        for (situation, kind, expected) in [
            (down, Failover, Some(Objection::Loss)),
            (Situation { accepts_loss: true, ..down }, Failover, None),
            (down, Promote, Some(Objection::LostOrigin)),
            (Situation { origin: Origin::Emptied, ..down }, Failback, Some(Objection::LostOrigin)),
            (down, Reverse, Some(Objection::CannotCopyBack)),
            (Situation { origin: Origin::Replaced, ..down }, Reverse, None),
            (Situation { origin: Origin::Emptied, ..down }, Reverse, None),
            (split, Promote, Some(Objection::NotCopiedBack)),
            (Situation { is_destination_copied: true, ..split }, Promote, None),
            (split, Failback, None),
        ] {
            assert_eq!(situation.objection_to(kind), expected, "{kind:?} in {situation:?}");
        }
    }
}
