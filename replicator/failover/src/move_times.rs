//! When each topic of a pair has last changed sides. A move of some topics says nothing about the clients of the others, which may have
//! gone on to a third cluster.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::active_side::ActiveRecord;
use crate::operation::Side;

/// The time is 0 for a topic that has never moved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MoveTimes {
    /// By their names at the source.
    topics: BTreeMap<String, i64>,
    /// The time of all other topics.
    others_ms: i64,
}

impl MoveTimes {
    /// The times for `record`, which replaces `before`. `None` if the record's own time counts for every topic.
    pub(crate) fn after(before: Option<&ActiveRecord>, record: &ActiveRecord) -> Option<Self> {
        // A record of the opposite flow can have other names for the same topics.
        if before.is_some_and(|before| before.source != record.source) {
            return None;
        }
        let time = |topic: Option<&str>| {
            let side = |record: &ActiveRecord| record.sides_now(topic, None).0;
            let (earlier_side, earlier_ms) =
                before.map_or((Some(Side::Source), 0), |before| (side(before), before.moved_at_ms(topic)));
            let has_stayed =
                earlier_side == side(record) && (earlier_ms > 0 || earlier_side == Some(Side::Source));
            if has_stayed { earlier_ms } else { record.since_ms }
        };
        let mut named = record.single_topics();
        named.extend(before.iter().flat_map(|before| before.single_topics()));
        named.extend(
            before.and_then(|one| one.move_times.clone()).into_iter().flat_map(|one| one.topics.into_keys()),
        );

        let others_ms = time(None);
        let topics = named.into_iter().map(|topic| (time(Some(&topic)), topic));
        let topics = BTreeMap::from_iter(
            topics.filter(|(at_ms, _)| *at_ms != others_ms).map(|(at_ms, topic)| (topic, at_ms)),
        );
        (others_ms != record.since_ms || !topics.is_empty()).then_some(Self { topics, others_ms })
    }

    /// Without a topic, this is the time of those that have never moved on their own.
    pub(crate) fn of(&self, topic: Option<&str>) -> i64 {
        topic.and_then(|topic| self.topics.get(topic)).copied().unwrap_or(self.others_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::{Next, Operation, OperationKind, Options};

    #[test]
    fn a_move_dates_only_the_topics_that_change_sides() {
        let mut record = None::<ActiveRecord>;
        for (kind, topic, at_ms, expected) in [
            (OperationKind::Promote, Some("events"), 1, [1, 0, 0]),
            (OperationKind::Promote, Some("orders"), 2, [1, 2, 0]),
            (OperationKind::Promote, None, 3, [1, 2, 3]),
            (OperationKind::Failback, None, 4, [4, 4, 4]),
        ] {
            let mut operation = Operation::new("east--west", kind, Options::default(), at_ms);
            operation.topics = topic.map(str::to_owned).into_iter().collect();
            if kind == OperationKind::Promote {
                operation.already_moved = record.iter().flat_map(ActiveRecord::single_topics).collect();
            }
            while let Next::Do(step) = operation.next() {
                operation.begin(step, at_ms);
                record = Some(ActiveRecord::of(&operation, ("east", "west"), record.as_ref()));
                operation.finish(String::new(), true, at_ms);
                record = Some(ActiveRecord::of(&operation, ("east", "west"), record.as_ref()));
            }
            let last = record.as_ref().expect("a record");
            assert_eq!(["events", "orders", "prices"].map(|topic| last.moved_at_ms(Some(topic))), expected);
            assert_eq!(last.move_times.is_none(), expected == [at_ms; 3]);
        }
    }
}
