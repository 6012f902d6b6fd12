//! What the status says about a flow whose clients have left its source: whether their records are copied back, and what to do next.

use crate::active_side::ActiveRecord;
use crate::aside::BlockingTransaction;
use crate::operation::{Operation, OperationKind};
use crate::topic_set::TopicSet;

/// The state of a flow as people see it. REST also calls a flow `paused` if it copies nothing because clients work at its target;
/// `is_failed_over` is `None` if they do not.
pub fn shown_state(state: &str, is_failed_over: Option<bool>) -> &str {
    match (state, is_failed_over) {
        ("paused", Some(true)) => "failed_over",
        ("paused", Some(false)) => "inactive",
        _ => state,
    }
}

/// What is known about the flow and its pair.
#[derive(Clone, Copy, Debug)]
pub struct Absence<'a> {
    source: &'a str,
    target: &'a str,
    pub record: Option<&'a ActiveRecord>,
    /// The pair is known to have no record, because its clients have never moved.
    pub has_never_moved: bool,
    /// The operation of either flow that has begun and not ended.
    pub running: Option<&'a Operation>,
    /// The flow's own newest operation.
    pub last: Option<&'a Operation>,
    pub is_paused: bool,
    /// Strait has derived the flow.
    pub is_derived: bool,
    /// The opposite flow is not paused, and selects every topic that was opened at the target.
    pub is_opposite_running: bool,
    /// The transactions at the source that keep the opposite flow from copying some topics.
    pub blocked_by: &'a [BlockingTransaction],
    /// The id of the cluster that answers at the source's address.
    pub source_id: Option<&'a str>,
}

impl<'a> Absence<'a> {
    /// For the flow between these clusters.
    pub fn new(source: &'a str, target: &'a str) -> Self {
        Self {
            source,
            target,
            record: None,
            has_never_moved: false,
            running: None,
            last: None,
            is_paused: false,
            is_derived: false,
            is_opposite_running: false,
            blocked_by: &[],
            source_id: None,
        }
    }

    /// The record, if an operation of this flow has written it.
    fn own_record(&self) -> Option<&'a ActiveRecord> {
        self.record.filter(|record| record.source == self.source)
    }

    /// Whether all clients have moved to the target by an operation of this flow.
    pub fn is_failed_over(&self) -> bool {
        self.own_record().is_some_and(|record| record.has_all_at(self.target))
    }

    /// Whether the flow has nothing to copy. In a two-way pair, the flow that did not move clients keeps running.
    pub fn has_left(&self) -> bool {
        match self.own_record() {
            Some(_) => self.is_failed_over(),
            // A failover that was aborted at once has left its derived flow behind.
            None if self.has_never_moved => self.is_paused && self.is_derived,
            None => {
                self.is_paused && self.record.is_some_and(|record| record.writes_at() == Some(self.target))
            }
        }
    }

    /// Whether only some topics have moved by an operation of this flow.
    pub fn is_split(&self) -> bool {
        self.own_record().is_some_and(ActiveRecord::is_split)
    }

    /// Whether the opposite flow copies all topics that have moved to the target.
    pub fn is_copied_back(&self) -> bool {
        // After single topics have moved, the opposite flow selects only those, and a failover does not widen it.
        let has_outgrown_it = self.last.zip(self.record).is_some_and(|(last, record)| {
            last.kind == OperationKind::Failover
                && last.others_at_target() != TopicSet::NONE
                && record.operation == last.id
        });
        // The reverse of a way back's single topics ends with a record of the configured flow.
        let awaits_reverse = self.is_derived && self.is_split();
        self.is_opposite_running && !awaits_reverse && !has_outgrown_it
    }

    /// Whether new records at the target have no copy. A planned move has such a moment, which needs nobody's attention.
    pub fn lacks_copy(&self) -> bool {
        (self.is_failed_over() || self.is_split())
            && self.running.map_or_else(|| !self.is_copied_back(), |_| self.is_reversing())
    }

    /// A failback that follows a failover directly does the work of a reverse first.
    fn is_reversing(&self) -> bool {
        self.running.is_some_and(|running| match running.kind {
            OperationKind::Failback => !running.reverse_ran && !self.is_copied_back(),
            kind => kind == OperationKind::Reverse,
        })
    }

    /// Whether the flow must leave groups alone. An operation that moves them commits their offsets itself, and the flow would move them
    /// forward again.
    pub fn holds_groups(&self) -> bool {
        let are_moving = self.running.zip(self.record).is_some_and(|(operation, record)| {
            record.writes_at() != Some(self.source)
                || operation.kind == OperationKind::Failback && operation.flow == self.id()
                || operation.already_returned.is_some()
        });
        are_moving || self.is_failed_over()
    }

    fn id(&self) -> String {
        format!("{}--{}", self.source, self.target)
    }

    /// What the operator can do once clients have left.
    pub fn next_step(&self) -> String {
        let (id, Self { source, target, .. }) = (self.id(), self);
        let Some(record) = self.own_record() else {
            return format!("nothing to do; the next move to {source} resumes this flow");
        };
        let is_rebuilt =
            self.source_id.zip(record.cluster_ids.get(*source)).is_some_and(|(now, before)| now != before);
        match (self.is_copied_back(), self.last.is_some_and(|last| last.options.reverse)) {
            (false, _) if self.is_reversing() => format!(
                "Strait is bringing {source} up to date; `strait status {id} operation` shows what it is waiting for"
            ),
            (true, _) if let Some(advice) = BlockingTransaction::describe(self.blocked_by, source) => {
                format!(
                    "{advice}. Strait then copies that topic back; if it does not, run `strait failover reverse {id}`"
                )
            }
            (true, _) => format!("to move clients back to {source}, run `strait move {id} --to {source}`"),
            (false, true) if is_rebuilt => format!(
                "{source} has returned with a new cluster id; to fill it, run `strait move {id} --to {target}`"
            ),
            (false, true) => format!(
                "Strait copies back to {source} when it returns; if it has a new cluster id, or that does not begin, run \
                 `strait move {id} --to {target}`"
            ),
            (false, false) => format!("when {source} is back, run `strait failover reverse {id}`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::OperationKind::{Failback, Failover, Promote, Reverse};
    use super::*;
    use crate::operation::Options;

    fn begun(kind: OperationKind) -> Operation {
        Operation::new("east--west", kind, Options::default(), 1)
    }

    /// The record of a flow whose clients work at its target.
    fn away(ends: (&str, &str)) -> ActiveRecord {
        ActiveRecord::of(&begun(Reverse), ends, None)
    }

    #[test]
    fn a_missing_copy_is_shown_except_during_a_planned_move() {
        let (own, home) = (away(("east", "west")), ActiveRecord::of(&begun(Promote), ("east", "west"), None));
        let opposite = ActiveRecord::of(&begun(Promote), ("west", "east"), None);
        let split = ActiveRecord { moved_topics: ["a".to_owned()].into(), ..home.clone() };
        let (reverse, direct) = (begun(Reverse), Operation { reverse_ran: false, ..begun(Failback) });
        let failback = Operation { reverse_ran: true, ..begun(Failback) };
        let widening = Operation {
            id: own.operation.clone(),
            already_moved: ["a".to_owned()].into(),
            ..begun(Failover)
        };
        let never = Absence::new("east", "west");
        let left = Absence { record: Some(&own), ..never };
        let copied = Absence { is_opposite_running: true, ..left };
        // Whether clients have left, their records lack a copy, and groups are held.
        for (absence, expected) in [
            (never, [false, false, false]),
            (Absence { record: Some(&home), ..never }, [false, false, false]),
            (Absence { is_paused: true, is_derived: true, ..never }, [false, false, false]),
            (
                Absence { is_paused: true, is_derived: true, has_never_moved: true, ..never },
                [true, false, false],
            ),
            (left, [true, true, true]),
            (copied, [true, false, true]),
            (Absence { last: Some(&widening), ..copied }, [true, true, true]),
            (Absence { running: Some(&reverse), ..copied }, [true, true, true]),
            (Absence { running: Some(&failback), ..left }, [true, false, true]),
            (Absence { running: Some(&direct), ..left }, [true, true, true]),
            (Absence { running: Some(&direct), ..copied }, [true, false, true]),
            (Absence { record: Some(&home), running: Some(&failback), ..never }, [false, false, true]),
            (Absence { record: Some(&split), ..never }, [false, true, false]),
            (Absence { record: Some(&split), ..copied }, [false, false, false]),
            (Absence { record: Some(&split), is_derived: true, ..copied }, [false, true, false]),
            (Absence { record: Some(&opposite), ..never }, [false, false, false]),
            (Absence { record: Some(&opposite), is_paused: true, ..never }, [true, false, false]),
        ] {
            assert_eq!(
                [absence.has_left(), absence.lacks_copy(), absence.holds_groups()],
                expected,
                "{absence:?}"
            );
        }
    }

    #[test]
    fn the_next_step_names_what_is_still_missing() {
        let (mut own, opposite) = (away(("east", "west")), away(("west", "east")));
        own.cluster_ids.insert("east".to_owned(), "first".to_owned());
        let (moved, reverse) = (begun(Failover), begun(Reverse));
        let declined = Operation { options: Options { reverse: false, ..moved.options }, ..moved.clone() };
        let failed_over = Absence { record: Some(&own), ..Absence::new("east", "west") };
        let moved = Absence { last: Some(&moved), ..failed_over };
        let copied = Absence { is_opposite_running: true, ..moved };
        let (topic, remote_topic) = ("a".to_owned(), "east.a".to_owned());
        let open = [BlockingTransaction { topic, partition: 0, start_offset: 7, remote_topic }];
        for (absence, expected) in [
            (Absence { record: Some(&opposite), ..moved }, "nothing to do"),
            (failed_over, "when east is back"),
            (Absence { last: Some(&declined), ..moved }, "when east is back"),
            (Absence { source_id: Some("first"), ..moved }, "Strait copies back to east"),
            (Absence { source_id: Some("second"), ..moved }, "east has returned with a new cluster id"),
            (Absence { running: Some(&reverse), ..moved }, "Strait is bringing east up to date"),
            (
                Absence { blocked_by: &open, ..copied },
                "an open transaction at east blocks the reading of a-0 (from offset 7);",
            ),
            (copied, "to move clients back to east"),
        ] {
            assert!(absence.next_step().starts_with(expected), "{}", absence.next_step());
        }
    }
}
