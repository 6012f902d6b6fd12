//! Whether clients are where an operation would take them from.

use crate::active_side::ActiveRecord;
use crate::operation::{Operation, OperationKind, Side};

/// What is known about a pair in which no operation is running.
#[derive(Clone, Copy, Debug, Default)]
pub struct Turn<'a> {
    pub record: Option<&'a ActiveRecord>,
    /// The flow is held, and a failover has stopped the opposite one.
    pub is_held_since_failover: bool,
    /// The opposite flow copies all topics that are at the target.
    pub is_copied_back: bool,
    /// Strait has derived the flow that wrote the record.
    pub is_record_of_way_back: bool,
}

/// Why an operation cannot begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WrongTurn {
    AlreadyMoved,
    NotMoved,
    /// The opposite flow has returned some topics to the target, so it must return the others too.
    PartlyReturned,
    /// Clients have come to the target by an operation of the opposite flow.
    MovedByOpposite,
    /// Nothing has been copied to the target since clients failed over from it.
    TargetOutdated,
    /// Single topics are to return before the source has been brought up to date.
    SourceOutdated,
    /// Single topics have failed over along the way back, and their reverse has not run yet.
    AwaitsReverse,
}

impl Turn<'_> {
    pub fn check(self, operation: &Operation) -> Result<(), WrongTurn> {
        let own = self.record.filter(|record| record.flow() == operation.flow);
        let opposite = self.record.filter(|_| own.is_none());
        let is_opposite_at = |side| opposite.is_some_and(|record| record.writes == Some(side));
        let is_at_target =
            own.is_some_and(|record| record.writes == Some(Side::Target)) || is_opposite_at(Side::Source);
        let is_split_by_opposite = opposite.is_some_and(ActiveRecord::is_split);
        if self.is_record_of_way_back
            && self.record.is_some_and(ActiveRecord::is_split)
            && !operation.is_emergency()
            && (operation.kind != OperationKind::Reverse || own.is_none())
        {
            return Err(WrongTurn::AwaitsReverse);
        }
        match operation.kind.leaves() {
            // The topics of a lost cluster fail over to the one that has the others.
            Side::Source if is_split_by_opposite && operation.is_emergency() => Ok(()),
            Side::Source if is_at_target && operation.already_returned.is_none() => {
                Err(WrongTurn::AlreadyMoved)
            }
            Side::Source if is_split_by_opposite => Err(WrongTurn::PartlyReturned),
            Side::Source
                if self.is_held_since_failover
                    && is_opposite_at(Side::Target)
                    && !operation.is_emergency() =>
            {
                Err(WrongTurn::TargetOutdated)
            }
            Side::Target if is_opposite_at(Side::Source) && operation.kind == OperationKind::Failback => {
                Err(WrongTurn::MovedByOpposite)
            }
            Side::Target if !own.is_some_and(ActiveRecord::is_away) => Err(WrongTurn::NotMoved),
            Side::Target if operation.others_at_target().is_open_ended() && !self.is_copied_back => {
                Err(WrongTurn::SourceOutdated)
            }
            Side::Source | Side::Target => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::OperationKind::{Failback, Failover, Promote, Reverse};
    use super::*;
    use crate::operation::Options;
    use crate::topic_set::TopicSet;

    #[test]
    fn an_operation_begins_only_where_clients_are() {
        let begun = |kind| Operation::new("east--west", kind, Options::default(), 1);
        let (own, opposite) = (("east", "west"), ("west", "east"));
        let home = |ends| Some(ActiveRecord::of(&begun(Promote), ends, None));
        let away = |ends| Some(ActiveRecord::of(&begun(Reverse), ends, None));
        let split = |ends| {
            away(ends).map(|record| ActiveRecord { returned_topics: ["a".to_owned()].into(), ..record })
        };
        for (record, kind, topic, expected) in [
            (None, Promote, None, Ok(())),
            (None, Failback, None, Err(WrongTurn::NotMoved)),
            (home(own), Reverse, None, Err(WrongTurn::NotMoved)),
            (away(own), Failover, None, Err(WrongTurn::AlreadyMoved)),
            (away(own), Failback, None, Ok(())),
            (away(own), Failback, Some("b"), Err(WrongTurn::SourceOutdated)),
            (split(own), Promote, None, Ok(())),
            (split(opposite), Promote, None, Err(WrongTurn::PartlyReturned)),
            (split(opposite), Failover, None, Ok(())),
            (home(opposite), Promote, None, Err(WrongTurn::AlreadyMoved)),
            (home(opposite), Failback, None, Err(WrongTurn::MovedByOpposite)),
            (away(opposite), Promote, None, Err(WrongTurn::TargetOutdated)),
            (away(opposite), Failover, None, Ok(())),
        ] {
            let mut operation =
                Operation { topics: topic.into_iter().map(str::to_owned).collect(), ..begun(kind) };
            operation.begin_with(
                &record
                    .as_ref()
                    .filter(|record| record.source == "east")
                    .map_or(TopicSet::NONE, ActiveRecord::at_target),
                [],
            );
            let turn = Turn { record: record.as_ref(), is_held_since_failover: true, ..Turn::default() };
            assert_eq!(turn.check(&operation), expected, "{kind:?} of {topic:?} after {record:?}");
        }
    }

    #[test]
    fn single_topics_that_have_failed_over_along_the_way_back_need_their_reverse_first() {
        let begun = |flow, kind| Operation {
            topics: ["a".to_owned()].into(),
            ..Operation::new(flow, kind, Options::default(), 1)
        };
        let record = ActiveRecord::of(&begun("west--east", Reverse), ("west", "east"), None);
        let turn = Turn { record: Some(&record), is_record_of_way_back: true, ..Turn::default() };
        for (flow, kind, expected) in [
            ("west--east", Reverse, Ok(())),
            ("west--east", Failover, Ok(())),
            ("east--west", Failover, Ok(())),
            ("west--east", Promote, Err(WrongTurn::AwaitsReverse)),
            ("west--east", Failback, Err(WrongTurn::AwaitsReverse)),
            ("east--west", Promote, Err(WrongTurn::AwaitsReverse)),
            ("east--west", Reverse, Err(WrongTurn::AwaitsReverse)),
        ] {
            assert_eq!(turn.check(&begun(flow, kind)), expected, "{kind:?} of {flow}");
        }
    }
}
