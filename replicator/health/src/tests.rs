//! Each test changes the facts of a healthy pair, and expects the whole answer.

use super::facts::{Clients, Facts, Finding, FlowFacts, GatewayFacts, TopicFacts};
use super::*;

type Change = fn(&mut Facts);

fn clients_at(cluster: &str) -> Clients {
    Clients { producers_at: Some(cluster.into()), consumers_at: cluster.into(), ..Clients::default() }
}

fn flow(source: &str, target: &str, (topic, remote): (&str, &str)) -> FlowFacts {
    let level = TopicFacts {
        remote_topic: remote.into(),
        uncopied_records: Some(0),
        rpo_seconds: Some(0.0),
        ..TopicFacts::default()
    };
    FlowFacts {
        id: format!("{source}--{target}"),
        source: source.into(),
        target: target.into(),
        state: "running".into(),
        rpo_target_seconds: 60.0,
        topics: [(topic.into(), level)].into(),
        failed_checks: Some(Vec::new()),
        clients: clients_at(source),
        ..FlowFacts::default()
    }
}

fn after(changes: &[Change]) -> Vec<Protection> {
    let mut facts = Facts {
        now_ms: 600_000,
        flows: vec![flow("east", "west", ("orders", "east.orders"))],
        ..Facts::default()
    };
    changes.iter().for_each(|change| change(&mut facts));
    Health::of(&facts).topic_sets
}

fn orders(facts: &mut Facts) -> &mut TopicFacts {
    facts.flows[0].topics.get_mut("orders").expect("the topic")
}

fn lose_east(facts: &mut Facts) {
    facts.outages.insert("east".into(), "connection refused".into());
}

fn pause(facts: &mut Facts) {
    facts.flows[0].state = "paused".into();
}

fn fail_task(facts: &mut Facts) {
    facts.flows[0].failing_task = Some("failed to deny writes".into());
}

fn fall_behind(facts: &mut Facts) {
    (orders(facts).uncopied_records, orders(facts).rpo_seconds) = (Some(7), Some(90.0));
}

fn copy_first(facts: &mut Facts) {
    fall_behind(facts);
    (orders(facts).is_first_copy, facts.flows[0].records_per_second) = (true, 2.0);
}

fn limit_rate(facts: &mut Facts) {
    (facts.flows[0].rate_limit_bytes, facts.flows[0].bytes_per_second) = (Some(5_000), 4_900.0);
}

fn drill(facts: &mut Facts) {
    pause(facts);
    facts.flows[0].drill_until_ms = Some(720_000);
}

fn gateway(facts: &mut Facts) -> &mut GatewayFacts {
    let serving = GatewayFacts { cluster: "east".into(), served_at_ms: 595_000, ..GatewayFacts::default() };
    facts.flows[0].gateway.get_or_insert(serving)
}

fn silence_gateway(facts: &mut Facts) {
    gateway(facts).served_at_ms = 530_000;
}

fn lose_records(facts: &mut Facts) {
    facts.flows[0].open_losses.insert("retention_gap".into(), (1, "orders".into()));
}

fn delete_topic(facts: &mut Facts) {
    facts.flows[0].deleted_topics.push("refunds".into());
}

fn fail_check(facts: &mut Facts, check: &str) {
    facts.flows.last_mut().expect("a flow").failed_checks = Some(vec![Finding::new(check, "it is so", "")]);
}

fn fail_over(facts: &mut Facts) {
    pause(facts);
    facts.flows[0].clients = Clients { lacks_copy: true, moved_at_ms: Some(300_000), ..clients_at("west") };
}

fn copy_back(facts: &mut Facts) {
    facts.flows[0].clients.lacks_copy = false;
    facts.flows.push(FlowFacts { is_way_back: true, ..flow("west", "east", ("east.orders", "orders")) });
}

fn promote(facts: &mut Facts) {
    let (flow, kind, state) = ("east--west".into(), "promote".into(), "running".into());
    facts.flows[0].operation =
        Some(RunningOperation { flow, kind, state, to: "west".into(), ..RunningOperation::default() });
}

fn fan_out(facts: &mut Facts) {
    let mut north = flow("east", "north", ("orders", "east.orders"));
    let left_by = facts.flows[0].is_paused().then(|| facts.flows[0].id.clone());
    north.topics.values_mut().for_each(|topic| topic.left_by.clone_from(&left_by));
    facts.flows.push(north);
}

fn copies(set: &Protection) -> Vec<(&str, CopyState)> {
    set.copies.iter().map(|copy| (copy.cluster.as_str(), copy.state)).collect()
}

#[test]
fn each_situation_has_its_verdict_its_problems_and_one_step() {
    use Code::*;
    use Verdict::*;
    let cases: &[(&[Change], Verdict, &[Code], &str)] = &[
        (&[], Protected, &[], ""),
        (&[fail_over, copy_back], Protected, &[], ""),
        (
            &[fail_over, copy_back, |facts| facts.flows[0].clients.unsent_records = Some(3)],
            Protected,
            &[],
            "",
        ),
        (&[|facts| facts.flows[0].failed_checks = None], Unknown, &[], ""),
        (&[|facts| orders(facts).uncopied_records = None], Unknown, &[], ""),
        (&[|facts| facts.flows[0].audit.comparing = 1], Unknown, &[], ""),
        (&[|facts| facts.flows[0].pending_comparison = Some("ACLs".into())], Unknown, &[], ""),
        (
            &[|facts| {
                facts.flows[0].open_losses.insert("retention_gap".into(), (1, "orders".into()));
                facts.flows[0].failed_checks = Some(vec![Finding::new("losses", "", "")]);
            }],
            AtRisk,
            &[RecordsLost],
            "strait repair accept east--west orders",
        ),
        (
            &[|facts| {
                _ = facts.flows[0].open_differences.insert("missing_at_target".into(), (1, "orders".into()))
            }],
            AtRisk,
            &[CopyDiffers],
            "strait repair accept east--west orders",
        ),
        (
            &[|facts| {
                orders(facts).troubled_partitions.push((0, "diverged".into(), String::new()));
                orders(facts).acceptable_stops.push((0, "diverged".into()));
            }],
            Unprotected,
            &[PartitionStopped],
            "strait repair accept east--west orders",
        ),
        (&[|facts| facts.flows[0].topics.clear()], Unknown, &[], ""),
        (
            &[|facts| (facts.flows[0].state, facts.flows[0].runs_elsewhere) = ("standby".into(), true)],
            Unknown,
            &[],
            "",
        ),
        (&[pause, fall_behind, |facts| facts.flows[0].paused_until_ms = Some(900_000)], Paused, &[], ""),
        (
            &[promote, fail_over, |facts| facts.now_ms = 330_000],
            Moving,
            &[],
            "strait status east--west operation",
        ),
        (&[pause, fall_behind], Unprotected, &[FlowPaused, RpoBreached], "strait flow resume east--west"),
        (&[fall_behind], Unprotected, &[RpoBreached], "strait status east--west partitions"),
        (
            &[|facts| orders(facts).troubled_partitions.push((0, "refused".into(), String::new()))],
            Unprotected,
            &[PartitionStopped],
            "strait status east--west partitions",
        ),
        (
            &[|facts| facts.flows[0].idle_patterns.push(Finding::new("payment*", "", ""))],
            AtRisk,
            &[IdlePattern],
            "strait status east--west topics",
        ),
        (
            &[|facts| _ = facts.flows[0].failed_syncs.insert("schemas".into(), String::new())],
            AtRisk,
            &[SyncFailed],
            "strait status east--west readiness",
        ),
        (
            &[fall_behind, |facts| fail_check(facts, "lag")],
            Unprotected,
            &[RpoBreached],
            "strait status east--west partitions",
        ),
        (&[|facts| fail_check(facts, "lag")], AtRisk, &[NotReady], "strait status east--west readiness"),
        (&[fall_behind, limit_rate], Unprotected, &[RpoBreached], "strait flow update east--west --limit 0"),
        (
            &[fall_behind, limit_rate, |facts| facts.flows[0].bytes_per_second = 100.0],
            Unprotected,
            &[RpoBreached],
            "strait status east--west partitions",
        ),
        (
            &[copy_first, |facts| fail_check(facts, "lag")],
            Unprotected,
            &[FirstCopy],
            "strait status east--west topics",
        ),
        (&[copy_first, pause], Unprotected, &[FlowPaused, RpoBreached], "strait flow resume east--west"),
        (
            &[copy_first, |facts| {
                let late = TopicFacts { is_first_copy: false, ..orders(facts).clone() };
                facts.flows[0].topics.insert("payments".into(), late);
            }],
            Unprotected,
            &[RpoBreached],
            "strait status east--west partitions",
        ),
        (&[drill], Paused, &[], ""),
        (&[drill, fall_behind], Unprotected, &[RpoBreached], "strait status east--west partitions"),
        (
            &[drill, |facts| facts.now_ms = 900_000],
            Unprotected,
            &[FlowPaused],
            "strait flow resume east--west",
        ),
        (&[|facts| gateway(facts).past_refusals.push("a scanner".into())], Protected, &[], ""),
        (
            &[|facts| gateway(facts).lasting_refusals.push("shop".into())],
            AtRisk,
            &[ClientsRefused],
            "strait status east--west gateway",
        ),
        (
            &[|facts| gateway(facts).lockouts.push("shop".into())],
            AtRisk,
            &[ClientsLockedOut],
            "strait status east--west gateway",
        ),
        (
            &[silence_gateway, |facts| gateway(facts).holds_because = Some("it is in doubt".into())],
            AtRisk,
            &[GatewayDown],
            "strait status east--west gateway",
        ),
        (
            &[silence_gateway, |facts| fail_check(facts, "gateways")],
            AtRisk,
            &[GatewayDown],
            "strait status east--west summary",
        ),
        (&[silence_gateway], AtRisk, &[GatewayDown], "strait status east--west summary"),
        (
            &[silence_gateway, lose_east],
            Unprotected,
            &[ClusterDown],
            "strait move east--west --to west --accept-loss",
        ),
        (
            &[lose_records, delete_topic],
            AtRisk,
            &[TopicDeleted, RecordsLost],
            "strait repair restore east--west refunds",
        ),
        (
            &[lose_records, |facts| {
                facts.flows[0].uncopied_topics.push(("refunds".into(), "conflict".into(), String::new()))
            }],
            Unprotected,
            &[TopicNotCopied, RecordsLost],
            "strait status east--west topics",
        ),
        (&[fail_task], AtRisk, &[FlowError], "strait status east--west readiness"),
        (&[fail_over, copy_back, fail_task], AtRisk, &[FlowError], "strait status east--west readiness"),
        (
            &[fail_task, lose_east],
            Unprotected,
            &[ClusterDown],
            "strait move east--west --to west --accept-loss",
        ),
        (&[lose_east], Unprotected, &[ClusterDown], "strait move east--west --to west --accept-loss"),
        (
            &[promote, lose_east],
            Unprotected,
            &[ClusterDown],
            "strait move east--west --to west --accept-loss",
        ),
        (&[lose_east, fail_over], Unprotected, &[ClusterDown, NoCopy], "strait status east--west summary"),
        (
            &[lose_east, |facts| facts.flows[0].state = "standby".into()],
            Unprotected,
            &[ClusterDown],
            "strait status east--west summary",
        ),
        (
            &[lose_east, |facts| {
                orders(facts).troubled_partitions.push((0, "shifted".into(), String::new()))
            }],
            Unprotected,
            &[ClusterDown, OffsetsShifted],
            "strait move east--west --to west --accept-loss",
        ),
        (
            &[pause, |facts| facts.flows[0].paused_until_ms = Some(1)],
            Unprotected,
            &[FlowPaused],
            "strait flow resume east--west",
        ),
        (
            &[lose_east, |facts| _ = facts.refused_logins.insert("east".into())],
            Unprotected,
            &[ClusterDown],
            "strait status east--west summary",
        ),
        (
            &[copy_back, fail_over, |facts| {
                (facts.flows[1].state, facts.flows[1].is_started_way_back) = ("paused".into(), true)
            }],
            Unprotected,
            &[FlowPaused],
            "strait flow resume west--east",
        ),
        (
            &[|facts| orders(facts).troubled_partitions.push((0, "unreachable".into(), String::new()))],
            Unprotected,
            &[PartitionStopped],
            "strait status east--west partitions",
        ),
        (&[fail_over], Unprotected, &[NoCopy], "strait move east--west --to west"),
        (
            &[fail_over, copy_back, |facts| _ = facts.outages.insert("west".into(), String::new())],
            Unprotected,
            &[ClusterDown],
            "strait move east--west --to east --accept-loss",
        ),
        (
            &[fail_over, copy_back, |facts| facts.flows[0].clients.split_brain_at_ms = Some(599_000)],
            AtRisk,
            &[SplitBrain],
            "strait status east--west summary",
        ),
    ];
    for (number, (changes, verdict, codes, command)) in cases.iter().enumerate() {
        let [set] = &after(changes)[..] else { panic!("case {number} should have one set of topics") };
        let found = Vec::from_iter(set.problems.iter().map(|problem| problem.code));
        let step = set.next_step.as_ref().map_or("", |step| &step.command);
        assert_eq!((set.verdict, &found[..], step), (*verdict, *codes, *command), "case {number}");
    }
}

#[test]
fn a_message_names_the_cause_and_its_figures() {
    let cases: &[(&[Change], &str)] = &[
        (
            &[fall_behind, limit_rate],
            "east--west is up to 90 s behind, and rpo_target_ms allows 60 s. Its rate limit of 5000 bytes per second holds it back.",
        ),
        (
            &[copy_first],
            "east--west is making its first copy of 1 topic, with 7 records left, or about 4 s at the present rate.",
        ),
        (&[drill], "A drill runs until 1970-01-01T00:12:00Z, and has paused the copy to west."),
        (
            &[pause, |facts| facts.flows[0].paused_until_ms = Some(i64::MAX)],
            "east--west is paused until 9999-12-31T23:59:59Z.",
        ),
        (
            &[delete_topic],
            "east no longer has the topic refunds, but west still has its copy. An unknown number of the last records may have no copy.",
        ),
        (
            &[fail_over, copy_back, |facts| fail_check(facts, "groups")],
            "east is not ready for the clients of west, because the check groups fails: it is so.",
        ),
        (
            &[fail_over, copy_back, |facts| {
                _ = facts.flows[1].failed_syncs.insert("acls".into(), "denied".into())
            }],
            "The copy from west to east fails to sync ACLs: denied.",
        ),
    ];
    for (changes, expected) in cases {
        let set = after(changes).remove(0);
        let said = Vec::from_iter(set.problems.into_iter().map(|problem| problem.message).chain(set.notes));
        assert_eq!(said, [*expected]);
    }
}

#[test]
fn a_first_copy_at_one_worker_does_not_excuse_the_lag_at_another() {
    for (seconds, code) in [(1.0, Code::FirstCopy), (90.0, Code::RpoBreached)] {
        let mut facts = Facts { flows: vec![flow("east", "west", ("orders", "orders"))], ..Facts::default() };
        let mut reported = facts.clone();
        copy_first(&mut reported);
        orders(&mut facts).rpo_seconds = Some(seconds);
        facts.flows[0].add_shards("worker-2", reported.flows.remove(0).into(), 0.0);
        assert_eq!(Health::of(&facts).problems()[0].code, code);
    }
}

#[test]
fn a_loss_is_nothing_only_if_that_was_measured() {
    let cases: &[(&[Change], &str)] = &[
        (&[], "nothing"),
        (
            &[|facts| orders(facts).troubled_partitions.push((0, "truncated".into(), String::new()))],
            "an unknown number of records",
        ),
        (
            &[|facts| orders(facts).troubled_partitions.push((0, "unreachable".into(), String::new()))],
            "any records that this daemon has not seen",
        ),
        (&[fall_behind], "7 records of the last 90 s"),
        (&[fall_behind, lose_east], "about 7 records of the last 90 s, and possibly more"),
        (&[|facts| orders(facts).rpo_seconds = Some(20.0)], "any records of the last 20 s"),
        (&[|facts| facts.flows[0].runs_elsewhere = true], "any records that this daemon has not seen"),
        (&[|facts| facts.flows[0].topics.clear()], "an unknown number of records"),
        (&[fail_over], "any records of the last 5 min"),
    ];
    for (changes, expected) in cases {
        assert_eq!(after(changes)[0].loss.describe(), *expected);
    }
}

#[test]
fn an_unknown_side_is_not_shown_as_the_source() {
    let sets =
        after(&[|facts| facts.flows[0].clients.unknown_because = Some("west has not answered".into())]);
    assert_eq!(
        (sets[0].describe_clients().as_str(), sets[0].problems[0].code),
        ("unknown", Code::ActiveSideUnknown)
    );
}

#[test]
fn topics_that_have_moved_alone_are_judged_alone() {
    let sets = after(&[|facts| {
        (facts.flows[0].clients.single_topics, facts.flows[0].clients.lacks_copy) =
            (["prices".into()].into(), true)
    }]);
    let found =
        Vec::from_iter(sets.iter().map(|set| (set.topics.clone(), set.describe_clients(), set.verdict)));
    assert_eq!(
        found,
        [
            (None, "east".into(), Verdict::Protected),
            (Some(["prices".into()].into()), "west".into(), Verdict::Unprotected)
        ]
    );
    assert_eq!(sets[1].problems[0].step.command, "strait failover reverse east--west");
}

#[test]
fn a_third_cluster_is_current_only_if_records_reach_it_from_the_active_one() {
    use CopyState::*;
    assert_eq!(copies(&after(&[fan_out])[1]), [("north", Current), ("west", Current)]);
    let sets = after(&[fail_over, fan_out]);
    assert_eq!(
        (sets[1].describe_clients().as_str(), copies(&sets[1])),
        ("west", vec![("north", Missing), ("east", Missing)])
    );
    assert_eq!(Health { topic_sets: sets, ..Health::default() }.problems().len(), 1);
    assert_eq!(copies(&after(&[fail_over, copy_back, fan_out])[1]), [("north", Current), ("east", Current)]);
    let chain = after(&[fall_behind, |facts| {
        facts.flows.push(flow("west", "north", ("east.orders", "west.east.orders")))
    }]);
    assert_eq!(
        (chain[1].loss.records, copies(&chain[1])),
        (Some(7), vec![("north", Behind), ("west", Behind)])
    );
}

#[test]
fn a_two_way_pair_has_a_set_for_each_cluster_with_clients() {
    let two_way: Change = |facts| facts.flows.push(flow("west", "east", ("orders", "west.orders")));
    let sides = |changes: &[Change]| Vec::from_iter(after(changes).iter().map(Protection::describe_clients));
    assert_eq!(sides(&[two_way]), ["east", "west"]);
    assert_eq!(sides(&[two_way, fail_over]), ["west"]);
}

#[test]
fn a_disaster_loses_what_the_audit_has_found_missing() {
    let differs: Change =
        |facts| _ = facts.flows[0].open_differences.insert("missing_at_target".into(), (1, "orders".into()));
    assert_eq!(after(&[differs])[0].loss.describe(), "an unknown number of records");
    assert_eq!(after(&[differs, fall_behind])[0].verdict, Verdict::Unprotected);
}

#[test]
fn a_recopy_is_advised_only_where_it_is_allowed() {
    let differs: Change =
        |facts| _ = facts.flows[0].open_differences.insert("missing_at_target".into(), (1, "orders".into()));
    let allow: Change = |facts| facts.flows[0].recopyable_topics.push("orders".into());
    let advises = |changes: &[Change]| after(changes)[0].problems[0].step.text.contains("repair recopy");
    assert_eq!((advises(&[differs]), advises(&[differs, allow])), (false, true));
    let stops: Change = |facts| {
        orders(facts).troubled_partitions.push((0, "recreated".into(), String::new()));
        orders(facts).acceptable_stops.push((0, "recreated".into()));
    };
    assert_eq!((advises(&[stops]), advises(&[stops, allow])), (false, true));
}

#[test]
fn a_recreated_topic_with_equal_offsets_is_one_problem_that_a_restore_ends() {
    let sets = after(&[|facts| {
        orders(facts).keeps_offsets = true;
        orders(facts).troubled_partitions.push((0, "recreated".into(), String::new()));
        orders(facts).acceptable_stops.push((0, "recreated".into()));
        fail_check(facts, "same_offsets");
    }]);
    let steps = Vec::from_iter(sets[0].problems.iter().map(|one| one.step.command.as_str()));
    assert_eq!(steps, ["strait repair restore east--west orders"]);
}

#[test]
fn a_truncated_partition_does_not_hide_the_lag() {
    let sets = after(&[fall_behind, |facts| {
        orders(facts).troubled_partitions.push((0, "truncated".into(), String::new()))
    }]);
    assert_eq!(
        Vec::from_iter(sets[0].problems.iter().map(|one| one.code)),
        [Code::PartitionStopped, Code::RpoBreached]
    );
}

#[test]
fn a_move_must_not_leave_the_new_side_without_a_copy_for_long() {
    let wait: Change =
        |facts| facts.flows[0].operation.iter_mut().for_each(|one| one.waits_for = "stop billing".into());
    let problem = after(&[promote, fail_over, wait]).remove(0).problems.remove(0);
    assert_eq!(
        (problem.code, problem.step.text.as_str()),
        (Code::NoCopy, "The promote is waiting: stop billing.")
    );
}

#[test]
fn a_worker_judges_the_shards_that_others_report() {
    let stop: Change =
        |facts| orders(facts).troubled_partitions.push((3, "refused".into(), "too large".into()));
    let cases: [(Change, f64, Verdict, &str); 4] = [
        (|_| {}, 4.0, Verdict::Protected, "any records of the last 4 s"),
        (
            |facts| orders(facts).rpo_seconds = Some(58.0),
            4.0,
            Verdict::Unknown,
            "any records that this daemon has not seen",
        ),
        (fall_behind, 0.0, Verdict::Unprotected, "7 records of the last"),
        (stop, 4.0, Verdict::Unprotected, "any records of the last 4 s"),
    ];
    for (change, age_seconds, verdict, loss) in cases {
        for state in ["running", "standby"] {
            let mut facts =
                Facts { flows: vec![flow("east", "west", ("orders", "east.orders"))], ..Facts::default() };
            let mut reported = facts.clone();
            change(&mut reported);
            facts.flows[0].state = state.into();
            facts.flows[0].add_shards("worker-2", reported.flows.remove(0).into(), age_seconds);
            let set = Health::of(&facts).topic_sets.remove(0);
            assert!(set.verdict == verdict && set.loss.describe().starts_with(loss), "{state}: {set:#?}");
        }
    }
}

#[test]
fn the_report_of_a_worker_that_is_handing_over_is_kept() {
    let [mut asked, mut first, second] =
        ["own", "orders", "payments"].map(|topic| flow("east", "west", (topic, topic)));
    (asked.state, first.state) = ("standby".into(), "standby".into());
    asked.add_shards("worker-2", first.into(), 0.0);
    asked.add_shards("worker-3", second.into(), 0.0);
    assert_eq!(Vec::from_iter(asked.topics.keys()), ["orders", "payments"]);
    assert_eq!(asked.state, "running");
}

#[test]
fn a_move_that_loses_its_destination_is_given_up_only_if_it_has_closed_writes() {
    let lose_west: Change = |facts| _ = facts.outages.insert("west".into(), "connection refused".into());
    let command = |changes: &[Change]| after(changes).remove(0).next_step.expect("a step").command;
    assert_eq!(command(&[promote, lose_west]), "strait status east--west summary");
    assert_eq!(
        command(&[promote, lose_west, |facts| facts.flows[0].clients.producers_at = None]),
        "strait move east--west --to east --accept-loss"
    );
}
