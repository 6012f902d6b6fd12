//! Plays every request against a model of two clusters. Before each thing that the reconciler does, the daemon may crash, a cluster may be
//! lost or return, somebody may abort, or a failover may replace the request. An action may also take effect and still fail.

use std::collections::HashSet;

use super::*;
use crate::operation::OperationKind::{Failback, Failover, Promote, Reverse};
use crate::operation::Options;
use crate::placement::tests::Pair;

const CLUSTERS: [&str; 2] = ["east", "west"];
/// The faults of one history, not counting the crashes of the daemon, of which it may have any number.
const FAULTS: u8 = 2;

/// The clusters as topic `a` finds them, each by its place in [`CLUSTERS`].
#[derive(Clone, Debug)]
struct World {
    pair: Pair,
    seen: BTreeSet<Action>,
    is_open: [bool; 2],
    answers: [bool; 2],
    faults: u8,
}

fn place(cluster: &str) -> usize {
    usize::from(cluster == "west")
}

impl World {
    fn placement(&self) -> &Placement {
        &self.pair.placement
    }

    /// The same for all worlds that differ only in their times and counters.
    fn key(&self) -> (String, [bool; 2], u8) {
        let mut state = serde_json::to_string(&(self.placement(), &self.seen, self.is_open)).expect("JSON");
        state.retain(|letter| !letter.is_ascii_digit());
        (state, self.answers, self.faults)
    }

    /// The worlds that follow from what Strait does next. `can_fail` adds those in which an action takes effect and still fails.
    fn reconciled(&self, can_fail: bool) -> Vec<Self> {
        let (Some(request), Some(next)) = (self.placement().pending(), next(self.placement(), &self.seen))
        else {
            let seen = |cluster: &str| Seen { answers: self.answers[place(cluster)], ..Seen::default() };
            return chores(self.placement(), seen, i64::MAX)
                .into_iter()
                .map(|chore| self.after_chore(chore))
                .collect();
        };
        if !self.answers[place(self.placement().keeper().expect("a keeper"))] {
            return Vec::new();
        }
        let (origin, mut after) = (place(&request.origin), self.clone());
        let Next::Do(action) = next else {
            after.pair.take(next);
            return vec![after];
        };
        let needed = match action {
            Action::Close if !request.is_planned() => vec![],
            Action::Check | Action::Conclude => vec![],
            _ if !request.is_planned() && request.operation.kind != Reverse && action != Action::Reopen => {
                vec![1 - origin]
            }
            Action::Close | Action::Reopen => vec![origin],
            _ => vec![0, 1],
        };
        if needed.iter().any(|cluster| !self.answers[*cluster]) {
            return vec![self.after_deadline(action)];
        }
        match action {
            Action::Close if self.answers[origin] => after.is_open[origin] = false,
            Action::CloseStandby => after.is_open[1 - origin] = false,
            Action::Open => after.is_open[1 - origin] = true,
            Action::Reopen => after.is_open[origin] = true,
            _ => {}
        }
        let failed = can_fail.then(|| Self { faults: self.faults + 1, ..after.after_deadline(action) });
        let crashed = Self { seen: BTreeSet::new(), ..after.clone() };
        after.pair.take(next);
        after.seen.insert(action);
        [after].into_iter().chain(failed).chain(can_fail.then_some(crashed)).collect()
    }

    fn after_deadline(&self, action: Action) -> Self {
        let mut after = self.clone();
        if self.placement().pending().is_some_and(Request::aborts_at_deadline) {
            after.pair.change(|placement| placement.abort("too late".to_owned(), false));
        } else {
            after.pair.change(|placement| placement.note(action, false));
            after.seen.insert(action);
        }
        after
    }

    fn after_chore(&self, chore: Chore<'_>) -> Self {
        let mut after = self.clone();
        match chore {
            Chore::Open(cluster) => {
                after.is_open[place(cluster)] = true;
                after.pair.change(|placement| placement.confirm_open(cluster));
            }
            Chore::Close(cluster) => {
                after.is_open[place(cluster)] = false;
                after.pair.change(|placement| placement.confirm_closed(cluster));
            }
            Chore::Follow(cluster) => after.begin(cluster, after.pair.operation(cluster, Reverse, "")),
            Chore::LeaveClosed(_) => unreachable!("there is no other pair"),
        }
        after
    }

    fn begin(&mut self, source: &str, operation: Operation) {
        self.pair.begin(source, operation);
        self.seen.clear();
    }

    /// The worlds that follow from anything but Strait's own work.
    fn disturbed(&self) -> Vec<Self> {
        let faulty = |change: &dyn Fn(&mut Self)| {
            let mut after = Self { faults: self.faults + 1, ..self.clone() };
            change(&mut after);
            after
        };
        let mut worlds = vec![Self { seen: BTreeSet::new(), ..self.clone() }];
        for (index, cluster) in CLUSTERS.into_iter().enumerate() {
            if !self.answers[index] {
                let mut returned = self.clone();
                returned.answers[index] = true;
                worlds.push(returned);
            } else if self.faults < FAULTS {
                worlds.push(faulty(&|world| world.answers[index] = false));
            }
            let failover = self.pair.operation(cluster, Failover, "");
            let may_begin =
                self.placement().pending().is_some_and(|running| failover.can_supersede(&running.operation));
            if may_begin && !self.answers[index] && self.answers[1 - index] {
                let mut replaced = self.clone();
                replaced.begin(cluster, failover);
                worlds.push(replaced);
            }
        }
        if self.faults < FAULTS && self.placement().pending().is_some() {
            worlds.push(faulty(&|world| {
                world.pair.change(|placement| placement.abort("by a person".to_owned(), false))
            }));
        }
        worlds
    }

    fn check(&self) {
        // A failover cannot close a cluster that is lost, so that one stays open until it returns.
        let is_open = CLUSTERS
            .map(|cluster| self.is_open[place(cluster)] && !self.placement().site(cluster).must_close);
        assert_ne!(is_open, [true, true], "both sides are open in {self:#?}");
        let copies = CLUSTERS.map(|source| {
            let wanted = self.pair.wanted(source);
            (source == "east" || wanted.is_derived) && !wanted.is_held && !wanted.left_out.contains("a")
        });
        assert_ne!(copies, [true, true], "both directions copy in {self:#?}");
    }

    /// Once both clusters answer and nothing fails any more, the request ends, and the clusters are as the placement says.
    fn check_settles(&self) {
        let mut world = self.clone();
        for _ in 0..100 {
            match world.reconciled(false).into_iter().next() {
                Some(after) => world = after,
                None => {
                    let active = world.placement().writes_at(Some("a")).expect("an active side");
                    assert_eq!(world.placement().pending(), None);
                    assert_eq!(
                        world.is_open,
                        CLUSTERS.map(|cluster| cluster == active),
                        "{self:#?} became {world:#?}"
                    );
                    assert!(
                        !world.placement().lacks_copy_at(world.placement().other(active)),
                        "{self:#?} became {world:#?}"
                    );
                    return;
                }
            }
        }
        panic!("the reconciler never ends after {self:#?}");
    }
}

#[test]
fn at_most_one_side_is_open_and_every_request_ends() {
    let (home, away, lost) = (Pair::new(), Pair::new().after(Promote, ""), Pair::new().after(Failover, ""));
    let mut phases = HashSet::new();
    for (pair, is_open, source, kind, topics, has_extras) in [
        (&home, [true, false], "east", Promote, "", true),
        (&home, [true, false], "east", Promote, "a", false),
        (&home, [true, false], "east", Failover, "", true),
        (&away, [false, true], "east", Failback, "", false),
        (&away, [false, true], "east", Failback, "a", false),
        (&away, [false, true], "west", Promote, "", false),
        (&away, [false, true], "west", Failover, "", false),
        (&lost, [true, true], "east", Reverse, "", false),
        (&lost, [true, true], "east", Failback, "", true),
    ] {
        let mut first =
            World { pair: pair.clone(), seen: BTreeSet::new(), is_open, answers: [true; 2], faults: 0 };
        let operation = first.pair.operation(source, kind, topics);
        first.begin(
            source,
            Operation { has_gateways: has_extras, is_drill: has_extras && kind == Promote, ..operation },
        );
        let (mut known, mut open) = (HashSet::from([first.key()]), vec![first]);
        while let Some(world) = open.pop() {
            world.check();
            if world.seen.is_empty() && world.answers == [true; 2] {
                world.check_settles();
            }
            phases.insert(format!("{:?} {:?}", world.placement().phase(), world.answers));
            let following = world.reconciled(world.faults < FAULTS).into_iter().chain(world.disturbed());
            open.extend(following.filter(|after| known.insert(after.key())));
        }
    }
    assert_eq!(phases.len(), 16, "each phase is reached with each set of clusters that answer");
}

#[test]
fn a_move_shows_the_same_steps_in_both_directions() {
    let shown = |kind, has_gateways| {
        let steps = planned_steps(&Operation {
            has_gateways,
            ..Operation::new("east--west", kind, Options::default(), 0)
        });
        Vec::from_iter(steps.into_iter().map(Step::as_str)).join(" ")
    };
    assert_eq!(
        shown(Promote, false),
        "check pause_reverse close_source await_quiet_source drain open_target sync_groups await_groups send_clients_away compare \
         pause_flow run_reverse"
    );
    assert_eq!(
        shown(Failback, false),
        "check pause_flow close_source count_unsent run_reverse settle_unsent catch_up_back close_target await_quiet_target drain_back \
         open_source sync_groups_back await_groups_back send_clients_away compare_back pause_reverse run_flow"
    );
    assert_eq!(
        shown(Promote, true),
        "check pause_reverse prepare_gateways prepare_sides seat_clients hold_gateways close_source await_quiet_source drain carry_clients \
         open_target switch_gateways open_registry sync_groups finish_closing await_groups send_clients_away compare pause_flow run_reverse"
    );
    assert_eq!(shown(Reverse, false), "pause_flow close_source count_unsent run_reverse");
    assert_eq!(
        shown(Failover, true),
        "check hold_gateways commit_groups close_source pause_flow carry_clients open_target switch_gateways"
    );
}

#[test]
fn an_abort_lets_held_clients_go_before_it_takes_back_what_was_prepared() {
    use Action::{
        Close, FinishClosing, OpenRegistry, PrepareGateways, PrepareSides, ReleaseGateways, Reopen,
    };
    for (aborted_in, expected) in [
        (PrepareGateways, &[ReleaseGateways][..]),
        (PrepareSides, &[ReleaseGateways, OpenRegistry, FinishClosing]),
        (Close, &[Reopen, ReleaseGateways, OpenRegistry, FinishClosing]),
    ] {
        let (mut pair, mut seen, mut afterwards) = (Pair::new(), BTreeSet::new(), Vec::new());
        pair.begin("east", Operation { has_gateways: true, ..pair.operation("east", Promote, "") });
        while let Some(due) = next(&pair.placement, &seen) {
            if due == Next::Do(aborted_in) {
                pair.change(|placement| placement.abort("by a person".to_owned(), false));
                continue;
            }
            if let Next::Do(action) = due {
                seen.insert(action);
                afterwards
                    .extend(pair.placement.pending().and_then(Request::aborted_because).map(|_| action));
            }
            pair.take(due);
        }
        assert_eq!(afterwards, expected, "{aborted_in:?}");
    }
}

#[test]
fn a_reverse_that_fails_is_repeated_a_few_times_unless_a_person_has_aborted_it() {
    let is_due = |pair: &Pair, wait_ms| {
        let answers = |_: &str| Seen { answers: true, ..Seen::default() };
        chores(&pair.placement, answers, pair.now_ms + wait_ms).contains(&Chore::Follow("east"))
    };
    let aborted = |mut pair: Pair, is_by_person| {
        pair.begin("east", pair.operation("east", Reverse, ""));
        let now_ms = pair.now_ms;
        pair.change(|placement| {
            placement.abort("no answer".to_owned(), false);
            placement.end(is_by_person, now_ms);
        });
        pair
    };
    let mut pair = Pair::new().after(Failover, "");
    assert!(is_due(&pair, 0));
    assert!(!is_due(&aborted(pair.clone(), true), RETRY_AFTER_MS));
    for attempt in 1..=MOST_ATTEMPTS {
        pair = aborted(pair, false);
        assert_eq!([is_due(&pair, 0), is_due(&pair, RETRY_AFTER_MS)], [false, attempt < MOST_ATTEMPTS]);
    }
}
