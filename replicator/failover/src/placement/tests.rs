use std::collections::BTreeSet;

use serde_json::json;

use super::earlier::{Remains, Role, Stored};
use super::*;
use crate::operation::OperationKind::{Failback, Failover, Promote, Reverse};
use crate::operation::{OperationState, Options};
use crate::reconcile::{Action, Chore, Next, Seen, chores, next, planned_steps};

pub(crate) fn names(letters: &str) -> BTreeSet<String> {
    letters.chars().map(String::from).collect()
}

/// A flow from east to west whose topics keep their names, and whose actions all succeed. Each topic is named by one letter.
#[derive(Clone, Debug)]
pub(crate) struct Pair {
    pub(crate) placement: Placement,
    pub(crate) options: Options,
    /// Set if a user has configured the flow from west to east.
    pub(crate) opposite: Option<Opposite>,
    pub(crate) now_ms: i64,
}

impl Pair {
    pub(crate) fn new() -> Self {
        Self {
            placement: Placement::new("east", "west"),
            options: Options::default(),
            opposite: None,
            now_ms: 100_000,
        }
    }

    pub(crate) fn wanted(&self, source: &str) -> Wanted {
        let is_two_way = matches!(self.opposite, Some(Opposite::TwoWay { .. }));
        self.placement.wanted(source, source == "east" || is_two_way, String::clone)
    }

    pub(crate) fn operation(&self, source: &str, kind: OperationKind, topics: &str) -> Operation {
        let mut operation =
            Operation::new(&self.placement.flow_from(source), kind, self.options, self.now_ms);
        let at_target = self.wanted(source).at_target;
        let returns_all = topics.is_empty() && kind.leaves() == Side::Target && !at_target.is_open_ended();
        operation.topics = if returns_all { at_target.names().clone() } else { names(topics) };
        operation.begin_with(&at_target, []);
        operation
    }

    pub(crate) fn change(&mut self, change: impl FnOnce(&mut Placement)) {
        self.placement = self.placement.changed(change);
        self.now_ms += 1;
    }

    pub(crate) fn begin(&mut self, source: &str, mut operation: Operation) {
        if self.placement.pending().is_some() {
            self.placement.hand_over(&mut operation, source);
        }
        let origin =
            if operation.kind.leaves() == Side::Source { source } else { self.placement.other(source) };
        let request = Request::new(&operation, origin, operation.moving());
        match self.opposite.clone() {
            Some(opposite) => self.change(|placement| placement.begin(request.beside(opposite))),
            None if source == "east" => self.change(|placement| placement.begin(request)),
            None => self.change(|placement| {
                placement.derive_way_back(CopiedTopics::new());
                placement.begin(request.along_way_back());
            }),
        }
    }

    /// Makes the changes of the placement that the daemon makes for this.
    pub(crate) fn take(&mut self, next: Next) {
        let (now_ms, is_derived) = (self.now_ms, self.opposite.is_none());
        let origin = self.placement.request().expect("a request").origin.clone();
        let destination = self.placement.other(&origin).to_owned();
        self.change(|placement| match next {
            Next::Enter(phase) => placement.enter(phase, now_ms),
            Next::End => placement.end(false, now_ms),
            Next::Do(action) => {
                match action {
                    Action::StopCopy if placement.phase() == Phase::Leaving => placement.halt(&origin, true),
                    Action::StopCopyBack if !placement.is_split() => placement.halt(&destination, true),
                    Action::Feed | Action::FeedStandby => {
                        if is_derived {
                            placement.derive_way_back(CopiedTopics::new());
                        }
                        placement.feed(if action == Action::Feed { &origin } else { &destination });
                    }
                    _ => {}
                }
                placement.note(action, true);
            }
        });
    }

    /// Carries the request out until it has ended, or until `last` is due.
    pub(crate) fn run(&mut self, last: Option<Next>) {
        let mut seen = BTreeSet::new();
        while let Some(next) = next(&self.placement, &seen).filter(|next| Some(*next) != last) {
            self.take(next);
            if let Next::Do(action) = next {
                seen.insert(action);
            }
        }
    }

    fn after_along(mut self, source: &str, kind: OperationKind, topics: &str) -> Self {
        self.begin(source, self.operation(source, kind, topics));
        self.run(None);
        self
    }

    pub(crate) fn after(self, kind: OperationKind, topics: &str) -> Self {
        self.after_along("east", kind, topics)
    }

    pub(crate) fn after_along_way_back(self, kind: OperationKind, topics: &str) -> Self {
        self.after_along("west", kind, topics)
    }

    /// Which of the topics a to c each direction copies, the one from east first.
    fn copies(&self) -> [String; 2] {
        ["east", "west"].map(|source| {
            let wanted = self.wanted(source);
            let exists = source == "east" || wanted.is_derived || self.opposite.is_some();
            names("abc")
                .into_iter()
                .filter(|topic| exists && !wanted.is_held && !wanted.left_out.contains(topic))
                .collect()
        })
    }
}

/// Each operation has the source of its flow, its kind and its topics.
type Story<'a> = &'a [(&'a str, OperationKind, &'a str)];

fn told(pair: Pair, story: Story<'_>) -> Pair {
    story.iter().fold(pair, |pair, (source, kind, topics)| pair.after_along(source, *kind, topics))
}

#[test]
fn each_topic_is_copied_from_where_it_works_once_its_standby_follows() {
    let table: [(Story<'_>, &str, [&str; 2]); 12] = [
        (&[], "", ["abc", ""]),
        (&[("east", Promote, "")], "abc", ["", "abc"]),
        (&[("east", Promote, "a")], "a", ["bc", "a"]),
        (&[("east", Promote, ""), ("east", Failback, "")], "", ["abc", ""]),
        (&[("east", Promote, ""), ("east", Failback, "b")], "ac", ["b", "ac"]),
        (&[("east", Failover, "")], "abc", ["", ""]),
        (&[("east", Failover, ""), ("east", Reverse, "")], "abc", ["", "abc"]),
        (&[("east", Promote, "a"), ("east", Failover, "b")], "ab", ["c", "a"]),
        (&[("east", Promote, "a"), ("east", Failover, "")], "abc", ["", ""]),
        (&[("east", Promote, "ab"), ("west", Failover, "a")], "b", ["c", "b"]),
        (&[("east", Promote, "a"), ("west", Failover, "")], "", ["", ""]),
        (&[("east", Promote, "a"), ("west", Failover, ""), ("west", Reverse, "")], "", ["abc", ""]),
    ];
    for (story, at_west, copies) in table {
        let pair = told(Pair::new(), story);
        let working =
            names("abc").into_iter().filter(|topic| pair.placement.writes_at(Some(topic)) == Some("west"));
        assert_eq!(
            (String::from_iter(working).as_str(), pair.copies()),
            (at_west, copies.map(str::to_owned)),
            "{story:?}"
        );
        assert_eq!(
            pair.placement.term(),
            story.iter().filter(|(_, kind, _)| *kind != Reverse).count() as u64
        );
    }
}

#[test]
fn a_configured_opposite_flow_runs_beside_the_other_only_in_a_two_way_pair() {
    let (same_names, renaming) = (Opposite::TwoWay { renames: false }, Opposite::TwoWay { renames: true });
    let table: [(&Opposite, Story<'_>, [&str; 2]); 7] = [
        (&same_names, &[("east", Promote, "")], ["", "abc"]),
        (&same_names, &[("east", Promote, ""), ("east", Failback, "")], ["abc", "abc"]),
        (&Opposite::Own(CopiedTopics::new()), &[("east", Promote, ""), ("east", Failback, "")], ["abc", ""]),
        (&same_names, &[("east", Failover, "")], ["", ""]),
        (&renaming, &[("east", Failover, "")], ["", "abc"]),
        (&same_names, &[("east", Promote, ""), ("west", Promote, "")], ["abc", ""]),
        (
            &same_names,
            &[("east", Promote, ""), ("west", Promote, ""), ("west", Failback, "")],
            ["abc", "abc"],
        ),
    ];
    for (opposite, story, copies) in table {
        let pair = told(Pair { opposite: Some(opposite.clone()), ..Pair::new() }, story);
        assert_eq!(pair.copies(), copies.map(str::to_owned), "{opposite:?} after {story:?}");
    }
}

#[test]
fn both_flows_of_a_two_way_pair_run_throughout_its_planned_moves() {
    use Action::*;
    let mut pair = Pair { opposite: Some(Opposite::TwoWay { renames: false }), ..Pair::new() };
    for (source, kind, arrival) in [
        ("east", Promote, "west"),
        ("east", Failback, "east"),
        ("east", Promote, "west"),
        ("west", Promote, "east"),
    ] {
        pair.begin(source, Operation { keeps_both_flows: true, ..pair.operation(source, kind, "") });
        let mut seen = BTreeSet::new();
        while let Some(next) = next(&pair.placement, &seen) {
            pair.take(next);
            assert_eq!(pair.copies(), ["abc", "abc"], "{kind:?} of {source} after {next:?}");
            if let Next::Do(action) = next {
                seen.insert(action);
            }
        }
        assert!(pair.placement.has_all_at(arrival));
        assert!(seen.is_superset(&[Close, Drain, Open, MoveGroups].into()), "{seen:?}");
    }
    pair.begin("east", pair.operation("east", Failover, ""));
    pair.run(None);
    assert_eq!(pair.copies(), ["", ""], "a failover stops both flows");
}

#[test]
fn a_forced_resume_lasts_until_the_next_request() {
    let mut pair = Pair::new().after(Failover, "");
    pair.change(|placement| placement.resume("east"));
    assert_eq!(pair.copies()[0], "abc");
    assert_eq!(pair.after(Reverse, "").copies(), ["", "abc"]);
}

#[test]
fn a_copy_that_a_failback_could_not_start_is_started_later() {
    for opposite in
        [None, Some(Opposite::Own(CopiedTopics::new())), Some(Opposite::TwoWay { renames: false })]
    {
        let mut pair = Pair { opposite, ..Pair::new() }.after(Promote, "");
        pair.begin("east", pair.operation("east", Failback, ""));
        pair.run(Some(Next::Do(Action::Feed)));
        pair.change(|placement| placement.note(Action::Feed, false));
        pair.run(None);
        let answers = |_: &str| Seen { answers: true, ..Seen::default() };
        assert_eq!(
            chores(&pair.placement, answers, pair.now_ms),
            [Chore::Follow("west")],
            "{:?}",
            pair.opposite
        );
        assert_eq!(pair.clone().after_along_way_back(Reverse, "").copies()[0], "abc");

        pair.change(|placement| placement.resume("east"));
        pair.begin("east", pair.operation("east", Promote, ""));
        assert_eq!(pair.copies()[0], "abc", "a promote needs the flow that a user has resumed");
    }
}

#[test]
fn a_failover_from_a_slow_clock_wins_over_the_request_that_it_replaces() {
    let mut replaced = Pair::new().after(Promote, "");
    replaced.begin("east", replaced.operation("east", Failback, ""));
    let mut rescued = Pair { now_ms: replaced.placement.decided_at_ms() + 1, ..replaced.clone() };
    rescued.begin("west", rescued.operation("west", Failover, ""));
    replaced.run(None);
    assert!(replaced.placement.generation() > rescued.placement.generation());
    assert!(rescued.placement.is_newer_than(&replaced.placement));
}

#[test]
fn only_a_record_that_cannot_be_outdated_says_where_clients_work() {
    use Reading::{Damaged, Read, Unread};
    let away = Pair::new().after(Promote, "");
    let (home, rescued) = (away.clone().after(Failback, ""), away.clone().after_along_way_back(Failover, ""));
    let mut tentative = Pair::new();
    tentative.begin("west", tentative.operation("west", Failover, ""));
    let unread = || Err(UnknownSide::Unread("west".to_owned()));
    for (pair, [east, west], expected) in [
        (None, [Unread, Read], Ok(None)),
        (None, [Read, Unread], unread()),
        (Some(&away), [Read, Unread], Ok(Some("west"))),
        (Some(&home), [Read, Unread], unread()),
        (Some(&rescued), [Read, Unread], Ok(Some("east"))),
        (Some(&tentative), [Read, Unread], unread()),
        (Some(&away), [Damaged, Read], Err(UnknownSide::Damaged("east".to_owned()))),
    ] {
        let resolved = Placement::resolve(pair.map(|pair| &pair.placement), [("east", east), ("west", west)]);
        assert_eq!(resolved.map(|found| found.and_then(|found| found.writes_at(None))), expected, "{pair:?}");
    }
    assert!(away.placement.is_newer_than(&tentative.placement));
}

#[test]
fn a_stored_record_that_breaks_an_invariant_is_damaged() {
    let placement = Pair::new().after(Promote, "a").placement;
    let mut stored = json!(placement);
    assert_eq!(
        serde_json::from_value::<Stored>(stored.clone()).ok(),
        Some(Stored::Current(Box::new(placement)))
    );
    stored["phase"] = json!("opening");
    assert!(serde_json::from_value::<Stored>(stored).is_err());
}

#[test]
fn an_operation_of_an_earlier_release_continues_after_each_of_its_steps() {
    let role = |is_held: bool, derived: serde_json::Value| -> Role {
        serde_json::from_value(json!({ "generation": 5, "is_held": is_held, "moved_topics": [], "has_unsent": false, "derived": derived }))
            .expect("a role")
    };
    let way_back = json!({ "source": "west", "target": "east", "settings": {} });
    for (kind, roles, expected) in [
        (Promote, vec![], ["", "abc"]),
        (Failover, vec![], ["", ""]),
        (
            Failback,
            vec![("east--west", role(true, json!(null))), ("west--east", role(false, way_back))],
            ["abc", ""],
        ),
    ] {
        let mut operation = Operation::new("east--west", kind, Options::default(), 10);
        let steps = planned_steps(&operation);
        for step in &steps {
            operation.begin(*step, 11);
            let roles = roles.iter().map(|(id, role)| ((*id).to_owned(), role.clone())).collect();
            let placement = Remains { record: None, roles, operation: Some(operation.clone()) }.convert();
            let mut pair = Pair { placement: placement.expect("a placement"), ..Pair::new() };
            let has_moved = operation.steps.iter().any(|begun| begun.step.is_final());
            assert_eq!(
                pair.placement.pending().expect("a request").can_abort().is_err(),
                has_moved,
                "{kind:?} at {step:?}"
            );
            pair.run(None);
            assert_eq!(pair.copies(), expected.map(str::to_owned), "{kind:?} at {step:?}");
            operation.finish(*step, String::new(), true, 12);
        }
        assert_eq!(operation.state, OperationState::Running);
    }
}
