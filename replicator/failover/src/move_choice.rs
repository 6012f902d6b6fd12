//! Chooses the operation that moves clients to a cluster, and finds what a user must decide first. The rules are the same in both
//! directions.

use crate::operation::OperationKind;
use crate::placement::Placement;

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
    pub placement: Option<&'a Placement>,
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
        let have_arrived =
            self.placement.map_or(self.have_never_left, |placement| placement.has_all_at(destination));
        if have_arrived && !self.is_operation_running {
            let has_standby =
                self.placement.is_some_and(|placement| placement.is_left(placement.other(destination)));
            return (has_standby && !self.is_destination_copied).then_some(OperationKind::Reverse);
        }
        let have_left_it = self.placement.is_some_and(|placement| placement.is_left(destination));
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
    use crate::placement::tests::Pair;

    #[test]
    fn each_situation_has_its_operation() {
        let (away, split) = (Pair::new().after(Promote, ""), Pair::new().after(Promote, "a"));
        let (home, rescued) =
            (away.clone().after(Failback, ""), away.clone().after_along_way_back(Failover, ""));
        // The pair, the destination, and the operation if the other cluster is up and if it is down.
        for (pair, destination, planned, unplanned) in [
            (None, "west", Some(Promote), Some(Failover)),
            (Some(&home), "west", Some(Promote), Some(Failover)),
            (Some(&home), "east", None, None),
            (Some(&away), "east", Some(Failback), Some(Failover)),
            (Some(&away), "west", None, None),
            (Some(&split), "west", Some(Promote), Some(Failover)),
            (Some(&split), "east", Some(Failback), Some(Failover)),
            (Some(&rescued), "west", Some(Failback), Some(Failover)),
        ] {
            let placement = pair.map(|pair| &pair.placement);
            let down = Situation { placement, is_destination_copied: true, ..Situation::default() };
            assert_eq!(
                Situation { origin: Origin::Intact, ..down }.operation_to(destination),
                planned,
                "{placement:?}"
            );
            for origin in [Origin::Unreachable, Origin::Replaced, Origin::Emptied] {
                assert_eq!(
                    Situation { origin, ..down }.operation_to(destination),
                    unplanned,
                    "{placement:?}"
                );
            }
        }
        let none = Situation::default();
        assert_eq!(
            Situation { placement: Some(&away.placement), ..none }.operation_to("west"),
            Some(Reverse)
        );
        assert_eq!(Situation { have_never_left: true, ..none }.operation_to("east"), None);
        let at_rest = Situation {
            placement: Some(&rescued.placement),
            origin: Origin::Intact,
            is_at_rest: true,
            ..none
        };
        assert_eq!(at_rest.operation_to("west"), Some(Promote));
        let interrupted = Situation { placement: Some(&home.placement), is_operation_running: true, ..none };
        assert_eq!(interrupted.operation_to("east"), Some(Failover));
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
