//! Whether clients are where an operation would take them from.

use crate::operation::{Operation, OperationKind, Side};
use crate::placement::Placement;
use crate::topic_set::TopicSet;

/// Why an operation cannot begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WrongTurn {
    AlreadyMoved,
    NotMoved,
    /// Some topics are at home, and only the configured flow can return the others.
    PartlyReturned,
    /// Clients have come to the target by an operation of the opposite flow.
    MovedByOpposite,
    /// Nothing has been copied to the target since clients failed over from it.
    TargetOutdated,
    /// Single topics are to return before the source has been brought up to date.
    SourceOutdated,
    /// Single topics have failed over along the way back, and their reverse has not run yet.
    AwaitsReverse,
    /// Single topics are to move while an earlier operation has yet to open a cluster for others.
    AwaitsOpening,
}

/// For an operation of the flow that leaves `source`, in a pair that has no pending request. `is_copied_back` says that the opposite flow
/// copies all topics that are at the target.
pub fn check(
    placement: Option<&Placement>,
    source: &str,
    operation: &Operation,
    is_copied_back: bool,
) -> Result<(), WrongTurn> {
    let is_outbound = operation.kind.leaves() == Side::Source;
    let Some(placement) = placement else {
        return if is_outbound { Ok(()) } else { Err(WrongTurn::NotMoved) };
    };
    let (target, is_way_back) = (placement.other(source), source != placement.home());
    let have_arrived = placement.at(target) == TopicSet::ALL;
    let is_own_reverse = is_way_back && operation.kind == OperationKind::Reverse;
    let wrong = match operation.kind {
        _ if is_outbound && have_arrived => WrongTurn::AlreadyMoved,
        _ if operation.is_partial()
            && operation.kind != OperationKind::Reverse
            && [source, target].iter().any(|cluster| placement.site(cluster).must_open.is_some()) =>
        {
            WrongTurn::AwaitsOpening
        }
        _ if operation.is_emergency() => return Ok(()),
        _ if placement.is_split() && placement.lacks_copy_at(placement.away()) && !is_own_reverse => {
            WrongTurn::AwaitsReverse
        }
        _ if is_outbound && is_way_back && placement.is_split() => WrongTurn::PartlyReturned,
        _ if is_outbound
            && !placement.is_split()
            && placement.lacks_copy_at(target)
            && placement.site(target).has_unsent =>
        {
            WrongTurn::TargetOutdated
        }
        _ if is_outbound => return Ok(()),
        OperationKind::Failback if have_arrived && !placement.is_left(source) => WrongTurn::MovedByOpposite,
        OperationKind::Reverse if placement.allows_reverse(source) => return Ok(()),
        _ if !placement.is_left(source) => WrongTurn::NotMoved,
        OperationKind::Failback if operation.others_at_target().is_open_ended() && !is_copied_back => {
            WrongTurn::SourceOutdated
        }
        _ => return Ok(()),
    };
    Err(wrong)
}

#[cfg(test)]
mod tests {
    use super::OperationKind::{Failback, Failover, Promote, Reverse};
    use super::*;
    use crate::placement::tests::Pair;
    use crate::reconcile::{Action, Next};

    #[test]
    fn an_operation_begins_only_where_clients_are() {
        let (away, lost) = (Pair::new().after(Promote, ""), Pair::new().after(Failover, ""));
        let (home, split) = (away.clone().after(Failback, ""), away.clone().after(Failback, "a"));
        let rescued = away.clone().after_along_way_back(Failover, "a");
        let mut unopened = Pair::new();
        unopened.begin("east", unopened.operation("east", Promote, "a"));
        unopened.run(Some(Next::Do(Action::Open)));
        unopened.change(|placement| placement.note(Action::Open, false));
        unopened.run(None);
        for (pair, source, kind, topics, expected) in [
            (&unopened, "east", Promote, "b", Err(WrongTurn::AwaitsOpening)),
            (&unopened, "east", Failover, "", Ok(())),
            (&home, "east", Promote, "", Ok(())),
            (&home, "east", Reverse, "", Err(WrongTurn::NotMoved)),
            (&home, "west", Promote, "", Err(WrongTurn::AlreadyMoved)),
            (&home, "west", Failback, "", Err(WrongTurn::MovedByOpposite)),
            (&away, "east", Failover, "", Err(WrongTurn::AlreadyMoved)),
            (&away, "east", Failback, "", Ok(())),
            (&lost, "east", Failback, "b", Err(WrongTurn::SourceOutdated)),
            (&lost, "west", Promote, "", Err(WrongTurn::TargetOutdated)),
            (&lost, "west", Failover, "", Ok(())),
            (&split, "east", Promote, "", Ok(())),
            (&split, "west", Promote, "", Err(WrongTurn::PartlyReturned)),
            (&split, "west", Failover, "", Ok(())),
            (&rescued, "west", Reverse, "", Ok(())),
            (&rescued, "west", Failover, "", Ok(())),
            (&rescued, "east", Failover, "", Ok(())),
            (&rescued, "west", Failback, "", Err(WrongTurn::AwaitsReverse)),
            (&rescued, "east", Promote, "", Err(WrongTurn::AwaitsReverse)),
            (&rescued, "east", Reverse, "", Err(WrongTurn::AwaitsReverse)),
        ] {
            let (operation, placement) = (pair.operation(source, kind, topics), &pair.placement);
            let checked = check(Some(placement), source, &operation, !placement.lacks_copy_at(source));
            assert_eq!(checked, expected, "{kind:?} of {topics:?} from {source} after {placement:?}");
        }
        assert_eq!(
            check(None, "east", &home.operation("east", Failback, ""), false),
            Err(WrongTurn::NotMoved)
        );
    }
}
