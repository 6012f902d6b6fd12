//! What the status says about a flow whose clients have left its source: whether their records are copied back, and what to do next.

use crate::aside::BlockingTransaction;
use crate::operation::{Operation, OperationKind};
use crate::placement::Placement;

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
    pub placement: Option<&'a Placement>,
    /// The pair is known to have no placement, because its clients have never moved.
    pub has_never_moved: bool,
    /// The operation of either flow that has begun and not ended.
    pub running: Option<&'a Operation>,

    pub is_paused: bool,
    /// Strait has derived the flow.
    pub is_derived: bool,
    /// The opposite flow is not paused.
    pub is_opposite_running: bool,

    /// The id of the cluster that answers at the source's address.
    pub source_id: Option<&'a str>,
}

impl<'a> Absence<'a> {
    /// For the flow between these clusters.
    pub fn new(source: &'a str, target: &'a str) -> Self {
        Self {
            source,
            target,
            placement: None,
            has_never_moved: false,
            running: None,
            is_paused: false,
            is_derived: false,
            is_opposite_running: false,

            source_id: None,
        }
    }

    /// The placement, if a move along this flow has taken clients away.
    fn since_leaving(&self) -> Option<&'a Placement> {
        self.placement.filter(|placement| placement.is_left(self.source))
    }

    /// Whether all clients have moved to the target by an operation of this flow.
    pub fn is_failed_over(&self) -> bool {
        self.since_leaving().is_some_and(|placement| placement.has_all_at(self.target))
    }

    /// Whether the flow has nothing to copy. In a two-way pair, the flow that did not move clients keeps running.
    pub fn has_left(&self) -> bool {
        match self.placement {
            Some(placement) => self.is_failed_over() || self.is_paused && placement.has_all_at(self.target),
            // A failover that was aborted at once has left its derived flow behind.
            None => self.has_never_moved && self.is_paused && self.is_derived,
        }
    }

    /// Whether only some topics have moved by an operation of this flow.
    pub fn is_split(&self) -> bool {
        self.since_leaving().is_some_and(Placement::is_split)
    }

    /// Whether the opposite flow copies all topics that have moved to the target.
    pub fn is_copied_back(&self) -> bool {
        self.is_opposite_running
            && !self.placement.is_some_and(|placement| placement.lacks_copy_at(self.source))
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
        let are_moving = self.running.zip(self.placement).is_some_and(|(operation, placement)| {
            placement.writes_at(None) != Some(self.source)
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
        let Some(site) = self.since_leaving().map(|placement| placement.site(source)) else {
            return format!("nothing to do; the next move to {source} resumes this flow");
        };
        let is_rebuilt =
            self.source_id.zip(site.cluster_id.as_ref()).is_some_and(|(now, before)| now != before);
        match (self.is_copied_back(), site.wants_copy) {
            (false, _) if self.is_reversing() => format!(
                "Strait is bringing {source} up to date; `strait status {id} operation` shows what it is waiting for"
            ),
            (true, _) if let Some(advice) = BlockingTransaction::describe(&site.blocked_by, source) => {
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
    use crate::placement::tests::Pair;

    fn of(pair: &Pair) -> Absence<'_> {
        let is_opposite_running = pair.wanted("west").is_derived && !pair.wanted("west").is_held;
        Absence { placement: Some(&pair.placement), is_opposite_running, ..Absence::new("east", "west") }
    }

    #[test]
    fn a_missing_copy_is_shown_except_during_a_planned_move() {
        let (lost, away) = (Pair::new().after(Failover, ""), Pair::new().after(Promote, ""));
        let (home, split) = (away.clone().after(Failback, ""), Pair::new().after(Promote, "a"));
        let (widened, one_lost) = (split.clone().after(Failover, "b"), Pair::new().after(Failover, "a"));
        let (reverse, direct) = (lost.operation("east", Reverse, ""), lost.operation("east", Failback, ""));
        let (failback, never) =
            (Operation { reverse_ran: true, ..direct.clone() }, Absence::new("east", "west"));
        // Whether clients have left, their records lack a copy, and groups are held.
        for (absence, expected) in [
            (never, [false, false, false]),
            (of(&home), [false, false, false]),
            (Absence { is_paused: true, is_derived: true, ..never }, [false, false, false]),
            (
                Absence { is_paused: true, is_derived: true, has_never_moved: true, ..never },
                [true, false, false],
            ),
            (of(&lost), [true, true, true]),
            (of(&away), [true, false, true]),
            (Absence { running: Some(&reverse), ..of(&away) }, [true, true, true]),
            (Absence { running: Some(&failback), ..of(&lost) }, [true, false, true]),
            (Absence { running: Some(&direct), ..of(&lost) }, [true, true, true]),
            (Absence { running: Some(&direct), ..of(&away) }, [true, false, true]),
            (Absence { running: Some(&failback), ..of(&home) }, [false, false, true]),
            (of(&one_lost), [false, true, false]),
            (of(&split), [false, false, false]),
            (of(&widened), [false, true, false]),
            (Absence { source: "west", target: "east", is_paused: true, ..of(&home) }, [true, false, false]),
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
        let (mut lost, away) = (Pair::new().after(Failover, ""), Pair::new().after(Promote, ""));
        lost.placement.note_ids(|_| Some("first".to_owned()));
        let (home, reverse) = (away.clone().after(Failback, ""), lost.operation("east", Reverse, ""));
        let mut declined = Pair::new();
        declined.options.reverse = false;
        let (declined, mut blocked) = (declined.after(Failover, ""), away.clone());
        let (topic, remote_topic) = ("a".to_owned(), "east.a".to_owned());
        blocked.placement.note_blocked(
            "east",
            vec![BlockingTransaction { topic, partition: 0, start_offset: 7, remote_topic }],
        );
        for (absence, expected) in [
            (of(&home), "nothing to do"),
            (of(&declined), "when east is back"),
            (Absence { source_id: Some("first"), ..of(&lost) }, "Strait copies back to east"),
            (Absence { source_id: Some("second"), ..of(&lost) }, "east has returned with a new cluster id"),
            (Absence { running: Some(&reverse), ..of(&lost) }, "Strait is bringing east up to date"),
            (of(&blocked), "an open transaction at east blocks the reading of a-0 (from offset 7);"),
            (of(&away), "to move clients back to east"),
        ] {
            assert!(absence.next_step().starts_with(expected), "{}", absence.next_step());
        }
    }
}
