use strait_failover::gateways::{Arrival, Term, arrival_records};
use strait_failover::operation::{Operation, OperationKind, Options};
use strait_failover::placement::{self, Request};
use strait_failover::topic_set::TopicSet;

use super::*;
use crate::gate::Acknowledgement;

const EAST: usize = 0;
const WEST: usize = 1;

/// The gateway's records in both state topics, and the active side.
#[derive(Default)]
struct Clusters {
    records: [BTreeMap<String, String>; 2],
    active: [Option<Placement>; 2],
}

fn at(seconds: f64) -> Now {
    Now::new((seconds * 1_000.0) as u64, 1_000_000 + (seconds * 1_000.0) as i64)
}

fn instance(name: &str, assumed: Option<&str>) -> Agreement {
    Agreement::new(name.to_owned(), ["east", "west"].map(str::to_owned), assumed.map(str::to_owned), |_| {
        false
    })
}

impl Clusters {
    /// Renews at these sides once a second, as the followers do.
    fn renew(&mut self, instance: &mut Agreement, sides: &[usize], seconds: std::ops::RangeInclusive<u32>) {
        for (now, &side) in seconds.flat_map(|second| sides.iter().map(move |side| (at(second.into()), side)))
        {
            let Renewal { written, gone } = instance.renewal(side, now);
            let presence = Presence::record(&instance.presence(now), &instance.instance);
            self.records[side].extend(written.into_iter().chain([presence]));
            gone.iter()
                .flat_map(|name| instance.board.0[side].names_of(name))
                .for_each(|name| drop(self.records[side].remove(&name)));
            instance.on_read(
                side,
                Records::default().updated(&self.records[side]),
                self.active[side].clone(),
                Some(format!("id-{side}")),
            );
            instance.on_renewed(side, now, now);
        }
    }

    fn newest(&self) -> Directive {
        Board(self.records.each_ref().map(|records| Records::default().updated(records)))
            .directive()
            .expect("intact")
            .expect("a directive")
    }

    fn direct(&mut self, phase: Phase) -> Order {
        let directive = self.newest().followed_by(phase, 5_000);
        self.records.iter_mut().for_each(|records| records.extend([directive.record()]));
        directive.order
    }

    /// Only west learns of it.
    fn fail_over(&mut self, directs_gateway: bool) {
        let failover = Operation::new("east--west", OperationKind::Failover, Options::default(), 5_000);
        let record = Placement::new("east", "west").changed(|placement| {
            placement.begin(Request::new(&failover, "east", TopicSet::ALL));
            placement.enter(placement::Phase::Leaving, 5_000);
            placement.enter(placement::Phase::Opening, 5_000);
        });
        let (stored, arrival) = arrival_records(&failover.id, &Arrival::default());
        let switched = self.newest().switched_to("west", &record, stored).record();
        self.records[WEST].extend(arrival.into_iter().chain([switched]).filter(|_| directs_gateway));
        self.active[WEST] = Some(record);
    }
}

/// Where an instance forwards writes.
fn writes_at(instance: &Agreement, now: Now) -> Option<&str> {
    instance
        .route()
        .filter(|route| instance.gate(now).pass(route.term(), now).is_some())
        .map(|route| route.cluster())
}

fn serving() -> (Clusters, Agreement) {
    let (mut clusters, mut first) = (Clusters::default(), instance("a", None));
    clusters.renew(&mut first, &[EAST, WEST], 0..=1);
    assert_eq!(writes_at(&first, at(1.0)), Some("east"));
    (clusters, first)
}

#[test]
fn one_cluster_keeps_the_lease_and_it_ends_five_seconds_after_the_last_renewal() {
    let (mut clusters, mut gateway) = serving();
    clusters.renew(&mut gateway, &[EAST], 2..=600);
    let gate = gateway.gate(at(600.0));
    assert_eq!([604.9, 605.0].map(|second| gate.is_open(at(second))), [true, false]);
    // The machine was suspended, so only the time of day has advanced.
    assert!(!gate.is_open(Now { unix_ms: at(700.0).unix_ms, ..at(601.0) }));
}

#[test]
fn a_hold_is_confirmed_only_when_no_write_is_in_flight() {
    let (mut clusters, mut gateway) = serving();
    let pass = gateway.gate(at(1.0)).pass(Term::FIRST, at(1.0)).expect("it is open");
    let hold = clusters.direct(Phase::Holding);
    clusters.renew(&mut gateway, &[EAST], 2..=2);
    assert_eq!(writes_at(&gateway, at(2.0)), None);
    assert_eq!(gateway.gate(at(2.0)).acknowledgement(pass, at(2.0)), Acknowledgement::Now);
    assert_eq!([1, 0, 1].map(|writes| gateway.confirm(writes) == Some(hold)), [false, true, true]);
}

#[test]
fn the_hold_of_a_failover_is_confirmed_at_once_and_withholds_acknowledgements() {
    let (mut clusters, mut gateway) = serving();
    let pass = gateway.gate(at(1.0)).pass(Term::FIRST, at(1.0)).expect("it is open");
    let mut hold = clusters.newest().followed_by(Phase::Holding, 5_000);
    hold.abandons_writes = true;
    clusters.records[WEST].extend([hold.record()]);
    clusters.renew(&mut gateway, &[WEST], 2..=2);
    assert_eq!(gateway.confirm(1), Some(hold.order));
    assert_eq!(gateway.gate(at(2.0)).acknowledgement(pass, at(2.0)), Acknowledgement::Later);
}

#[test]
fn a_suspended_instance_acknowledges_a_write_only_if_no_switch_has_passed_it() {
    for (is_aborted, expected) in [(true, Acknowledgement::Now), (false, Acknowledgement::Never)] {
        let (mut clusters, mut gateway) = serving();
        let pass = gateway.gate(at(1.0)).pass(Term::FIRST, at(1.0)).expect("it is open");
        let verdict =
            |gateway: &Agreement, second| gateway.gate(at(second)).acknowledgement(pass, at(second));
        clusters.direct(Phase::Holding);
        assert_eq!(verdict(&gateway, 20.0), Acknowledgement::Later);
        clusters.renew(&mut gateway, &[EAST, WEST], 20..=21);
        assert_eq!(verdict(&gateway, 21.0), Acknowledgement::Later);
        if is_aborted {
            _ = clusters.direct(Phase::Serving)
        } else {
            clusters.fail_over(true)
        }
        clusters.renew(&mut gateway, &[EAST, WEST], 22..=22);
        assert_eq!(verdict(&gateway, 22.0), expected);
    }
}

#[test]
fn an_instance_that_was_cut_off_delivers_records_only_if_no_switch_has_passed_it() {
    for (is_aborted, expected) in [(true, Acknowledgement::Now), (false, Acknowledgement::Never)] {
        let (mut clusters, mut gateway) = serving();
        let verdict =
            |gateway: &Agreement, second| gateway.gate(at(second)).delivery(Term::FIRST, at(second));
        clusters.direct(Phase::Holding);
        clusters.renew(&mut gateway, &[EAST], 2..=2);
        assert_eq!(verdict(&gateway, 2.0), Acknowledgement::Now, "fetches continue during a hold");
        assert_eq!(verdict(&gateway, 20.0), Acknowledgement::Later);
        if is_aborted {
            _ = clusters.direct(Phase::Serving)
        } else {
            clusters.fail_over(true)
        }
        clusters.renew(&mut gateway, &[EAST, WEST], 20..=20);
        assert_eq!(verdict(&gateway, 20.0), expected);
    }
}

#[test]
fn an_instance_that_returns_hears_both_clusters_before_it_writes_and_tells_the_outdated_one() {
    let (mut clusters, mut gateway) = serving();
    clusters.fail_over(true);
    clusters.renew(&mut gateway, &[EAST], 30..=30);
    assert_eq!(writes_at(&gateway, at(30.0)), None);
    clusters.renew(&mut gateway, &[WEST, EAST], 31..=31);
    assert_eq!(writes_at(&gateway, at(31.0)), Some("west"));
    assert!(clusters.records[EAST].contains_key(&clusters.newest().record().0));
}

#[test]
fn a_start_with_one_cluster_needs_a_recent_instance_or_the_operators_word() {
    for (second, assumed, expected) in [
        (50, None, Some("east")),
        (70, None, None),
        (70, Some("east"), Some("east")),
        (70, Some("west"), None),
    ] {
        let ((mut clusters, _), mut second_instance) = (serving(), instance("b", assumed));
        clusters.renew(&mut second_instance, &[EAST], second..=second + 3);
        let now = at(f64::from(second + 3));
        assert_eq!(writes_at(&second_instance, now), expected, "{second} s, {assumed:?}");
        assert_eq!(
            second_instance.doubt(now).is_some_and(|doubt| doubt.contains("--assume")),
            expected.is_none()
        );
    }
}

#[test]
fn instances_that_do_not_know_cannot_vouch_for_each_other() {
    let ((mut clusters, mut returned), mut started) = (serving(), instance("b", None));
    for second in 100..110 {
        clusters.renew(&mut returned, &[EAST], second..=second);
        clusters.renew(&mut started, &[EAST], second..=second);
    }
    assert_eq!((writes_at(&returned, at(109.0)), writes_at(&started, at(109.0))), (None, None));
}

#[test]
fn writes_wait_if_a_move_has_not_directed_the_gateway_and_a_new_gateway_starts_at_the_active_side() {
    let (mut clusters, mut gateway) = serving();
    clusters.fail_over(false);
    clusters.renew(&mut gateway, &[EAST, WEST], 2..=3);
    assert_eq!(writes_at(&gateway, at(3.0)), None);
    let (mut without_gateway, mut first) =
        (Clusters { active: clusters.active, ..Clusters::default() }, instance("b", None));
    without_gateway.renew(&mut first, &[EAST, WEST], 0..=1);
    assert_eq!(
        (writes_at(&first, at(1.0)), without_gateway.newest().shown_cluster_id.as_deref()),
        (Some("west"), Some("id-1"))
    );
}

#[test]
fn the_presence_of_a_dead_instance_is_removed_after_two_minutes() {
    let ((mut clusters, _), mut survivor) = (serving(), instance("b", None));
    for (until, expected) in [(2..=120, true), (121..=125, false)] {
        clusters.renew(&mut survivor, &[EAST, WEST], until);
        assert_eq!(clusters.records[WEST].contains_key("presence/a"), expected);
    }
}

/// What the gateway of another pair has left at a cluster, after a move at 5 s took its clients to `cluster`.
fn other_pair(cluster: &str, term: u64, served_at_ms: i64) -> Records {
    let (stored, mut records) = arrival_records("1005000-promote", &Arrival::default());
    let mut directive = Directive::first(cluster.to_owned(), Some("first".to_owned()))
        .followed_by(Phase::Serving, at(5.0).unix_ms);
    (directive.term, directive.arrival) = (Term::new(term), Some(stored));
    let presence = Presence { cluster: Some(cluster.to_owned()), at_ms: served_at_ms, ..Presence::default() };
    records.extend([directive.record(), presence.record("old")]);
    Records::default().updated(records.iter().map(|(name, text)| (name, text)))
}

#[test]
fn a_gateway_with_a_new_standby_continues_the_last_term_of_its_cluster() {
    for (left, term, cluster_id) in [
        (vec![("east", 3), ("east", 1)], 3, "first"),
        // That gateway's clients have gone elsewhere.
        (vec![("south", 4)], 0, "id-0"),
    ] {
        let (mut clusters, mut gateway) = (Clusters::default(), instance("a", None));
        gateway.on_other_pairs(EAST, left.iter().map(|(at, term)| other_pair(at, *term, 0)).collect());
        clusters.renew(&mut gateway, &[EAST, WEST], 10..=11);
        let stored = clusters.newest();
        assert_eq!((stored.term, stored.shown_cluster_id.as_deref()), (Term::new(term), Some(cluster_id)));
        assert_eq!(
            (writes_at(&gateway, at(11.0)), gateway.gate(at(11.0)).term()),
            (Some("east"), stored.term)
        );
    }
}

#[test]
fn a_pair_that_is_used_again_continues_a_later_term_unless_it_has_served_meanwhile() {
    for (served_until, term) in [(2, 2), (8, 0)] {
        let ((mut clusters, mut earlier), mut gateway) = (serving(), instance("b", None));
        clusters.renew(&mut earlier, &[EAST, WEST], 2..=served_until);
        gateway.on_other_pairs(EAST, vec![other_pair("east", 2, 0)]);
        clusters.renew(&mut gateway, &[EAST, WEST], 10..=11);
        assert_eq!(gateway.route().map(|route| route.term()), Some(Term::new(term)));
    }
}

#[test]
fn a_move_before_the_restart_holds_the_clients_of_the_earlier_pair_until_they_are_directed() {
    let failover = Operation::new("east--west", OperationKind::Failover, Options::default(), at(9.0).unix_ms);
    let placement = Placement::new("east", "west").changed(|placement| {
        placement.begin(Request::new(&failover, "east", TopicSet::ALL));
        placement.enter(placement::Phase::Leaving, failover.started_at_ms);
        placement.enter(placement::Phase::Opening, failover.started_at_ms);
    });
    for (served_at_ms, term, expected) in [(at(8.0).unix_ms, 3, None), (0, 0, Some("west"))] {
        let mut clusters = Clusters { active: [None, Some(placement.clone())], ..Clusters::default() };
        let mut gateway = instance("a", None);
        gateway.on_other_pairs(EAST, vec![other_pair("east", 3, served_at_ms)]);
        clusters.renew(&mut gateway, &[EAST, WEST], 10..=11);
        assert_eq!((clusters.newest().term, writes_at(&gateway, at(11.0))), (Term::new(term), expected));
    }
}
