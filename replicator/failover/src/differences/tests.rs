//! One thing differs, and the list names it with its state.

use std::collections::BTreeSet;

use strait_replicator_core::acl_plan::{Operation, Permission, TopicAcl, TopicPattern};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::group::GroupState;
use strait_replicator_core::principal_plan::{ClientQuota, QuotaEntity};
use strait_replicator_core::topic_plan::ConfigOrigin;

use super::State::*;
use super::*;
use crate::gateways::{Certificate, Login, Risk, Term, Trial};
use crate::permissions::{MissingAcl, Right};
use crate::readiness::facts::{GatewayFacts, LogStart, SchemaFacts, SyncState, WhyUncopied, WhyUnsynced};
use crate::readiness::tests::{
    Fault, gateway, group, missing_acl, outage, remote, set_config, shop, source, uncopied, unsynced, well,
};
use crate::readiness::{Readiness, WorkerReadiness};

/// Two clusters that hold the same.
fn equal() -> Facts {
    let mut facts = well();
    facts.copy.partitions[0].position = Some(100);
    let (compared_at_ms, ended_at_ms) = (Some(facts.now_ms), Some(facts.now_ms));
    facts.schemas = Some(SchemaFacts { compared_at_ms, ended_at_ms, ..SchemaFacts::default() });
    facts
}

fn with(fault: Fault) -> Facts {
    let mut facts = equal();
    fault(&mut facts);
    facts
}

fn configure(facts: &mut Facts, name: &str, [active, standby]: [&str; 2], origin: ConfigOrigin) {
    set_config(&mut source(facts).configs, name, active).origin = origin;
    set_config(&mut remote(facts).configs, name, standby);
}

fn start(facts: &mut Facts, of_active: Option<i64>, is_followed: bool) {
    facts.log_starts =
        Ok(vec![LogStart { topic: "orders".to_owned(), of_active, of_standby: Some(3), is_followed }]);
}

fn create() -> Right {
    Right { resource: None, principal: "User:app".to_owned(), operation: Operation(5) }
}

/// A client of the gateway has logged in as `shop`.
fn log_in<'a>(facts: &'a mut Facts, mechanism: &str, trial: Option<Trial>) -> &'a mut GatewayFacts {
    let (login, gateway) = (Login::new(mechanism, "shop"), gateway(facts));
    gateway.clients.on_accepted(login.clone(), Term::FIRST, 0);
    if let Some(trial) = trial {
        gateway.clients.on_trial(&login, ("west", trial), 0);
    }
    gateway
}

fn certify(facts: &mut Facts, days: i64, lacks_name: Option<&str>) {
    let (ends_at_ms, lacks_name) = (facts.now_ms + days * 86_400_000, lacks_name.map(str::to_owned));
    gateway(facts).certificates.insert(Certificate {
        key: "certificate_file".to_owned(),
        ends_at_ms,
        lacks_name,
    });
}

const MISSING_USER: Fault = |facts| facts.access.logins = Ok([shop(), BTreeSet::new()]);

/// The only difference: its name, its state, whether it can be accepted by that name, and words of what was found.
#[rustfmt::skip]
const CASES: &[(&str, State, bool, &str, Fault)] = &[
    ("topic/orders", Blocking, false, "no topic east.orders", |facts| facts.target_topics.as_mut().expect("known").topics.clear()),
    ("topic/audit", Blocking, false, "is not copied", |facts| uncopied(facts, "audit", WhyUncopied::Refused)),
    ("topic/audit", Lag, false, "is not copied", |facts| uncopied(facts, "audit", WhyUncopied::Waiting)),
    ("topic/audit", LeftOut, false, "is not copied", |facts| uncopied(facts, "audit", WhyUncopied::LeftOut)),
    ("topic/audit", Warning, true, "west has east.audit, but east no longer", |facts| uncopied(facts, "audit", WhyUncopied::Deleted)),
    ("unknown/topic", Unknown, false, "not known: gone", |facts| facts.target_topics = Err("gone".to_owned())),
    ("partitions/orders", Lag, false, "1 partition at west, but orders has 3 at east", |facts| source(facts).partitions = 3),
    ("partitions/orders", Blocking, false, "1 partition at west", |facts| {
        (source(facts).partitions, facts.source.outage) = (3, Some(outage(false)));
    }),
    ("partitions/orders", Blocking, true, "another partition", |facts| source(facts).partitions = 0),
    ("replicas/orders", Warning, true, "3 replicas at west, but orders has 5 at east", |facts| source(facts).replicas = 5),
    ("config/orders/retention.ms", BlocksMove, false, "east.orders has retention.ms=9 at west, but orders has retention.ms=-1 at east", |facts| {
        configure(facts, "retention.ms", ["-1", "9"], ConfigOrigin::Default);
    }),
    ("config/orders/retention.ms", LeftOut, false, "deletes records sooner", |facts| {
        configure(facts, "retention.ms", ["-1", "9"], ConfigOrigin::Topic);
        facts.config_policy.excluded.insert("retention.ms");
    }),
    ("config/orders/retention.ms", Lag, false, "=-1 at west", |facts| configure(facts, "retention.ms", ["9", "-1"], ConfigOrigin::Topic)),
    ("config/orders/retention.ms", LeftOut, false, "=-1 at west", |facts| configure(facts, "retention.ms", ["9", "-1"], ConfigOrigin::Default)),
    ("config/orders/cleanup.policy", BlocksMove, false, "would delete", |facts| {
        configure(facts, "cleanup.policy", ["compact", "delete"], ConfigOrigin::Topic);
    }),
    ("config/orders/message.timestamp.type", LeftOut, false, "=LogAppendTime at east", |facts| {
        configure(facts, "message.timestamp.type", ["LogAppendTime", "CreateTime"], ConfigOrigin::Topic);
        facts.config_policy.excluded.insert("message.timestamp.type");
    }),
    ("config/orders/message.timestamp.before.max.ms", UntilMove, false, "=60000 at east", |facts| {
        configure(facts, "message.timestamp.before.max.ms", ["60000", "9223372036854775807"], ConfigOrigin::Topic);
    }),
    ("config/orders/max.message.bytes", Warning, true, "=999 at west", |facts| {
        configure(facts, "max.message.bytes", ["1000", "999"], ConfigOrigin::StaticBroker);
    }),
    ("unknown/config/west", Unknown, true, "denied", |facts| facts.unknown_configs.push(("west".to_owned(), "denied".to_owned()))),
    ("log_start/orders", LeftOut, false, "west still holds 7 offsets of orders", |facts| start(facts, Some(10), false)),
    ("log_start/orders", Lag, false, "7 offsets", |facts| start(facts, Some(10), true)),
    ("unknown/log_start/orders", Unknown, false, "not known", |facts| start(facts, None, true)),
    ("records/orders", Lag, false, "10 offsets behind", |facts| facts.copy.partitions[0].position = Some(90)),
    ("records/orders/0", Blocking, false, "which is refused", |facts| facts.copy.partitions[0].state = StateName::Refused),
    ("unknown/records/orders", Unknown, false, "not been measured", |facts| facts.copy.partitions[0].source_end = None),
    ("loss/orders", Blocking, false, "(missing)", |facts| _ = facts.open_losses.insert("orders".to_owned(), "missing".to_owned())),
    ("unknown/loss", Blocking, false, "still comparing", |facts| facts.uncompared_partitions = 1),
    ("strays/orders/0", Blocking, false, "offset 7", |facts| facts.stray_records.push(("orders".to_owned(), 0, 7))),
    ("group/billing", Lag, false, "ahead of the copy", |facts| facts.groups.groups = vec![group(GroupState::NotYetCopied)]),
    ("group/billing", Blocking, true, "has no offset", |facts| facts.groups.groups = vec![group(GroupState::NoMapping)]),
    ("group/billing", Blocking, false, "can't be synced", |facts| facts.groups.groups = vec![group(GroupState::Failed)]),
    ("group/billing/orders", LeftOut, false, "at west, but not at east", |facts| {
        facts.unsynced.groups = Ok([BTreeSet::new(), [("billing".to_owned(), "orders".to_owned())].into()]);
    }),
    ("unknown/group/standby", Unknown, true, "denied", |facts| facts.unsynced.groups = Err("denied".to_owned())),
    ("quota/user=shop/request_percentage", LeftOut, false, "west has the quota", |facts| {
        let entity = QuotaEntity::of_parts([("user", Some("shop"))]).expect("a user");
        let quota = ClientQuota { entity, key: "request_percentage".to_owned() };
        facts.unsynced.quotas = Some([[].into(), [(quota, 5.0)].into()]);
    }),
    ("acl/topic:east.orders/User:app/READ/DENY/*", Warning, true, "but east does not", |facts| {
        let (topics, principal, host) = (TopicPattern::literal("east.orders"), "User:app".to_owned(), "*".to_owned());
        let denial = TopicAcl { topics, principal, host, operation: Operation::READ, permission: Permission::Deny };
        facts.access.topic_acls_only_at_target.push(denial);
    }),
    ("group/*", LeftOut, false, "is off", |facts| facts.groups.is_synced = false),
    ("unknown/group", Blocking, false, "1 min 0 s ago", |facts| facts.groups.synced_at_ms = facts.now_ms - 60_000),
    ("acl/group:billing/User:app/READ", UntilMove, false, "not yet", |facts| facts.access.missing_acls = Some(Ok(vec![missing_acl()]))),
    ("acl/group:billing/User:app/READ", Blocking, true, "west denies", |facts| {
        facts.access.missing_acls = Some(Ok(vec![MissingAcl { is_denied: true, ..missing_acl() }]));
    }),
    ("acl/cluster/User:app/CREATE", Warning, true, "west lacks", |facts| facts.access.rights_left_behind.push(create())),
    ("acl/cluster/User:app/CREATE", Warning, true, "but east does not", |facts| facts.access.rights_only_at_target.push(create())),
    ("acl/one", Blocking, true, "west lacks one ACL", |facts| {
        facts.synced[0].state = SyncState::Failed("refused".to_owned());
        unsynced(facts, WhyUnsynced::Failed);
    }),
    ("acl/one", LeftOut, false, "is not copied to west", |facts| unsynced(facts, WhyUnsynced::LeftOut)),
    ("acl/one", UntilMove, false, "is not copied to west", |facts| unsynced(facts, WhyUnsynced::AllowsWrites)),
    ("acl/*", LeftOut, false, "sync_topic_acls is off", |facts| facts.synced[0].state = SyncState::Off),
    ("unknown/acl", Unknown, false, "denied", |facts| facts.synced[0].state = SyncState::Failed("denied".to_owned())),
    ("user/shop/SCRAM-SHA-512", Blocking, true, "cannot log in", MISSING_USER),
    ("user/shop/SCRAM-SHA-512", Warning, true, "but east does not", |facts| facts.access.logins = Ok([BTreeSet::new(), shop()])),
    ("unknown/user/applications", Unknown, true, "denied", |facts| facts.access.logins = Err("denied".to_owned())),
    ("schema/*", LeftOut, false, "not copied", |facts| facts.schemas = None),
    ("schema/versions", Blocking, false, "lacks 2 schema versions", |facts| {
        let schemas = facts.schemas.as_mut().expect("registries");
        (schemas.missing, schemas.first_conflict) = (2, Some("id 7".to_owned()));
    }),
    (GATEWAY_DOWN, Blocking, true, "stopped or silent", |facts| gateway(facts).instances = 0),
    (OPEN_TRANSACTIONS, LeftOut, true, "stays open", |facts| gateway(facts).has_transactional_ids = true),
    ("client/group/billing", Blocking, false, "does not sync", |facts| gateway(facts).unsynced_groups.push("billing".to_owned())),
    ("client/login/PLAIN/shop", Blocking, true, "west refuses the login of shop with PLAIN (no)", |facts| {
        log_in(facts, "PLAIN", Some(Trial::Refused("no".to_owned())));
    }),
    ("unknown/client/login/OAUTHBEARER/shop", Unknown, false, "tried it yet", |facts| _ = log_in(facts, "OAUTHBEARER", None)),
    ("user/shop/SCRAM-SHA-256", Blocking, true, "cannot log in", |facts| log_in(facts, "SCRAM-SHA-256", None).scram_users = Ok(shop())),
    ("unknown/client/passwords", Unknown, false, "passwords of shop", |facts| log_in(facts, "SCRAM-SHA-512", None).scram_users = Ok(shop())),
    ("unknown/client/login/SCRAM-SHA-512/shop", Unknown, false, "denied", |facts| {
        log_in(facts, "SCRAM-SHA-512", None).scram_users = Err("denied".to_owned());
    }),
    ("client/risk/acks=0", Warning, true, "(client ids: metrics)", |facts| _ = gateway(facts).clients.on_risk(Risk::NoAcks, "metrics", 0)),
    ("client/bypass/billing", Blocking, true, "1 member connected directly to east (old)", |facts| {
        gateway(facts).bypassing_members = Ok([("billing".to_owned(), vec!["old".to_owned()])].into());
    }),
    ("unknown/client/bypass", Unknown, false, "denied", |facts| gateway(facts).bypassing_members = Err("denied".to_owned())),
    ("client/registry", BlocksMove, false, "wrong schemas", |facts| gateway(facts).obstacle = Some("wrong schemas".to_owned())),
    ("client/registry", Warning, true, "read-only", |facts| {
        gateway(facts);
        facts.schemas.as_mut().expect("registries").synced = 1;
    }),
    ("client/certificate/certificate_file", Warning, false, "expires in 20 d", |facts| certify(facts, 20, None)),
    ("client/certificate/certificate_file", Blocking, true, "expires in 2 d", |facts| certify(facts, 2, None)),
    ("client/certificate/certificate_file", Blocking, false, "expired 1 d", |facts| certify(facts, -1, None)),
    ("client/certificate/name", Warning, true, "not valid for kafka.example", |facts| certify(facts, 90, Some("kafka.example"))),
];

#[test]
fn equal_clusters_have_no_difference() {
    assert_eq!(list(&equal()), []);
    assert_eq!(list(&with(|facts| _ = log_in(facts, "PLAIN", Some(Trial::Accepted)))), []);
}

#[test]
fn a_mapped_user_needs_no_login_of_its_own_at_the_standby() {
    let mut facts = with(MISSING_USER);
    log_in(&mut facts, "mapped", Some(Trial::Accepted)).mapped_users.insert("shop".to_owned());
    assert_eq!(list(&facts), []);
}

#[test]
fn each_difference_has_its_name_and_state() {
    for (name, state, is_acceptable, words, fault) in CASES {
        let readiness = Readiness::of(&with(*fault));
        let [found] = &readiness.differences[..] else { panic!("{name}: {:?}", readiness.differences) };
        assert_eq!((found.name.as_str(), found.state), (*name, *state), "{found:?}");
        assert_eq!(found.obstacle_to_acceptance().is_none(), *is_acceptable, "{found:?}");
        assert!(found.found.contains(words), "`{words}` in {found:?}");
        assert_eq!(readiness.is_ready, *state > BlocksMove, "{found:?}");
        assert!(*state > Warning || !found.fix.is_empty(), "{found:?}");
    }
}

fn accept(facts: &mut Facts, Difference { name, active, standby, .. }: Difference) {
    let acceptance =
        Acceptance { active, standby, by: "alice".to_owned(), reason: "retired".to_owned(), at_ms: 1 };
    facts.acceptances.insert(name, acceptance);
}

#[test]
fn an_acceptance_holds_only_for_what_can_be_accepted() {
    for (name, state, is_acceptable, _, fault) in CASES {
        let mut facts = with(*fault);
        let found = list(&facts).remove(0);
        accept(&mut facts, found);
        let readiness = Readiness::of(&facts);
        let expected = if *is_acceptable { Accepted } else { *state };
        assert_eq!(
            (readiness.differences[0].state, readiness.is_ready),
            (expected, expected > BlocksMove),
            "{name}"
        );
    }
}

#[test]
fn an_acceptance_ends_when_a_value_changes() {
    let mut facts = with(|facts| source(facts).replicas = 4);
    let found = list(&facts).remove(0);
    accept(&mut facts, found);
    assert!(remaining(list(&facts))[0].ends_with("has 4 at east (accepted by alice: retired)"));
    source(&mut facts).replicas = 5;
    assert_eq!(list(&facts)[0].state, Warning);
}

#[test]
fn a_refusal_advises_force_only_if_acceptances_would_not_do() {
    let mut facts = with(MISSING_USER);
    let refusal = Readiness::of(&facts).refusal(false).expect("a refusal");
    assert!(refusal.contains("`strait repair accept east--west user/shop/SCRAM-SHA-512`"), "{refusal}");
    assert!(!refusal.contains("--force"), "{refusal}");
    facts.access.cannot_alter_acls.push("east".to_owned());
    assert!(Readiness::of(&facts).refusal(false).is_some_and(|refusal| refusal.contains("--force")));
}

#[test]
fn only_what_this_daemon_will_compare_keeps_the_verdict_unknown() {
    let cases: [(Fault, bool); 6] = [
        (|_| {}, false),
        (|facts| _ = log_in(facts, "PLAIN", None), true),
        (|facts| log_in(facts, "SCRAM-SHA-512", None).scram_users = Ok(shop()), false),
        (|facts| facts.groups.awaits_sync = true, true),
        (|facts| facts.is_synced_elsewhere = true, false),
        (|facts| facts.log_starts = Err("refused".to_owned()), false),
    ];
    for (fault, is_pending) in cases {
        let found = list(&with(fault));
        assert_eq!(found.iter().any(Difference::awaits_comparison), is_pending, "{found:?}");
    }
}

#[test]
fn a_name_is_safe_in_a_shell_and_a_terminal() {
    let mut facts = with(|facts| facts.groups.groups = vec![group(GroupState::NoMapping)]);
    facts.groups.groups[0].id = "a/b *'$\u{1b}#%".to_owned();
    let command = list(&facts).remove(0).accept_with.expect("a command");
    assert_eq!(command, "strait repair accept east--west 'group/a%2Fb%20*%27%24%1B%23%25'");
}

#[test]
fn a_long_list_keeps_some_of_each_state() {
    let mut facts = with(MISSING_USER);
    (0..300).for_each(|number| uncopied(&mut facts, &format!("other-{number}"), WhyUncopied::LeftOut));
    let Readiness { differences, unlisted_differences, .. } = Readiness::of(&facts);
    assert_eq!((differences[0].state, differences.len(), unlisted_differences), (Blocking, 201, 100));
}

#[test]
fn the_lists_of_workers_become_one() {
    let worker = |has_first_shard, fault| WorkerReadiness {
        has_first_shard,
        ..WorkerReadiness::new("worker".to_owned(), Readiness::of(&with(fault)))
    };
    let (first, other) =
        (worker(true, MISSING_USER), worker(false, |facts| facts.is_synced_elsewhere = true));
    let names = |whole: Readiness| Vec::from_iter(whole.differences.into_iter().map(|one| one.name));
    assert_eq!(names(other.with_others(&[first.clone(), first], true)), ["user/shop/SCRAM-SHA-512"]);
    let alone = ["acl/elsewhere", "group/elsewhere", "records/workers", "schema/elsewhere"];
    assert_eq!(names(other.with_others(&[], false)), alone.map(|name| format!("unknown/{name}")));
}
