//! Plans by table, and what holds for all of them.

use proptest::prelude::*;

use super::*;
use crate::rename::{ReplicationPolicy, TopicTemplate};
use crate::selection::{TopicFilter, full_match};

const ALTER: Operation = Operation(7);
const DESCRIBE: Operation = Operation(8);

fn acl(topics: TopicPattern, permission: Permission, operation: Operation) -> TopicAcl {
    TopicAcl { topics, principal: "User:bob".to_owned(), host: "*".to_owned(), operation, permission }
}

fn allow(topics: TopicPattern, operation: Operation) -> TopicAcl {
    acl(topics, Permission::Allow, operation)
}

fn deny(topics: TopicPattern, operation: Operation) -> TopicAcl {
    acl(topics, Permission::Deny, operation)
}

fn literal(name: &str) -> TopicPattern {
    TopicPattern::literal(name)
}

fn prefixed(name: &str) -> TopicPattern {
    TopicPattern::prefixed(name)
}

fn identity() -> ReplicationPolicy {
    identity_but_for(&[])
}

/// Some topics have remote names that they were given before.
fn identity_but_for(renamed: &[&str]) -> ReplicationPolicy {
    ReplicationPolicy::Identity {
        has_heartbeats: true,
        source_alias: "a".to_owned(),
        separator: ".".to_owned(),
        renamed: renamed.iter().map(|topic| (*topic).to_owned()).collect(),
        internal_separator: ".".to_owned(),
    }
}

fn template(text: &str) -> ReplicationPolicy {
    let template = TopicTemplate::parse_template(text).expect("a template");
    ReplicationPolicy::Template { template, source_alias: "a".to_owned() }
}

fn regex(pattern: &str, replacement: &str) -> ReplicationPolicy {
    let pattern = Box::new(full_match(pattern).expect("an expression"));
    ReplicationPolicy::Regex { pattern, replacement: replacement.to_owned() }
}

fn rules(policy: ReplicationPolicy) -> AclRules {
    let [include, exclude] = [".*", "secret.*"].map(|pattern| [pattern.to_owned()]);
    let filter = TopicFilter::new(&include, &exclude).expect("patterns");
    AclRules {
        selection: FlowSelection { filter, policy, target_alias: "b".to_owned(), heartbeats: true },
        source_alias: "a".to_owned(),
        source_cluster_id: "cluster a".to_owned(),
        target_cluster_id: "cluster b".to_owned(),
    }
}

/// Both clusters, and what is remembered.
#[derive(Clone, Debug, Default)]
struct World {
    source: BTreeSet<TopicAcl>,
    topics: Vec<String>,
    copied_to_source: BTreeMap<TopicAcl, String>,
    target: BTreeSet<TopicAcl>,
    made: BTreeMap<TopicAcl, AclOrigin>,
    subnets: SubnetSupport,
    copies: Copies,
    is_source_open: bool,
    is_target_closed: bool,
    /// The topic of the target to which clients have moved.
    has_clients_at: Option<&'static str>,
}

impl World {
    fn new(topics: &[&str], source: &[TopicAcl]) -> Self {
        let topics = topics.iter().map(|topic| (*topic).to_owned()).collect();
        Self { source: source.iter().cloned().collect(), topics, ..Self::default() }
    }

    fn plan(&self, rules: &AclRules) -> AclPlan {
        rules.plan(&AclSides {
            source: &self.source,
            topics: &self.topics,
            copied_to_source: &self.copied_to_source,
            target: &self.target,
            made: &self.made,
            subnets: self.subnets,
            copies: &self.copies,
            default: DefaultAccess {
                is_source_open: self.is_source_open,
                is_target_closed: self.is_target_closed,
            },
            is_outdated: &|acl, _| self.has_clients_at == Some(acl.topics.name.as_str()),
        })
    }

    fn apply(&mut self, plan: &AclPlan) {
        for (acl, origin) in &plan.create {
            self.target.insert(acl.clone());
            self.made.insert(acl.clone(), origin.clone());
        }
        self.target.retain(|acl| !plan.remove.contains(acl));
        self.made.retain(|acl, _| !plan.remove.contains(acl) && !plan.forget.contains(acl));
    }

    fn settle(&mut self, rules: &AclRules) {
        let plan = self.plan(rules);
        self.apply(&plan);
    }
}

/// The one rule that comes out of the one rule of the source; why there is none; or that it is not the flow's.
fn outcome(
    policy: ReplicationPolicy,
    topics: &[&str],
    source: TopicAcl,
) -> Option<Result<TopicAcl, LeftOut>> {
    let plan = World::new(topics, std::slice::from_ref(&source)).plan(&rules(policy));
    let created: Vec<TopicAcl> = plan.create.into_keys().collect();
    let left_out: Vec<LeftOut> = plan.left_out.into_values().collect();
    assert_eq!(created.len() + left_out.len(), usize::from(!created.is_empty() || !left_out.is_empty()));
    created.into_iter().next().map(Ok).or_else(|| left_out.into_iter().next().map(Err))
}

#[test]
fn straits_own_acl_comes_with_the_first_acl_of_a_topic_and_goes_after_the_last() {
    let (rules, read) = (rules(identity()), allow(literal("orders"), Operation::READ));
    let own = TopicAcl { principal: "User:strait".to_owned(), ..allow(literal("orders"), Operation::ALL) };
    let mut world = World::new(&["orders"], std::slice::from_ref(&read));
    let planned = |world: &World, access: OwnAccess| {
        let mut plan = world.plan(&rules);
        rules.keep_access(&mut plan, &world.target, &world.made, &access);
        plan
    };
    assert_eq!(
        Vec::from_iter(planned(&world, OwnAccess::Unaffected).create.into_keys()),
        std::slice::from_ref(&read)
    );
    let withheld = planned(&world, OwnAccess::NeedsUnknownPrincipal);
    assert_eq!(
        (withheld.create.len(), withheld.restricted.get(&read)),
        (0, Some(&Restriction::WouldLockOut))
    );

    world.apply(&planned(&world, OwnAccess::NeedsAclFor(own.principal.clone())));
    assert_eq!(world.target, BTreeSet::from([read, own.clone()]));
    assert!(world.plan(&rules).is_settled());
    world.target.remove(&own);
    world.settle(&rules);
    assert!(world.target.contains(&own), "it is created again");
    world.source.clear();
    for left in [BTreeSet::from([own]), BTreeSet::new()] {
        world.settle(&rules);
        assert_eq!(world.target, left);
    }
}

#[test]
fn strait_gives_itself_no_prefix_that_covers_somebody_elses_acl() {
    let (rules, mut world) =
        (rules(identity()), World::new(&["orders"], &[allow(prefixed("or"), Operation::READ)]));
    world.target.insert(allow(literal("organs"), Operation::READ));
    let mut plan = world.plan(&rules);
    rules.keep_access(
        &mut plan,
        &world.target,
        &world.made,
        &OwnAccess::NeedsAclFor("User:strait".to_owned()),
    );
    assert_eq!(
        (plan.create.len(), Vec::from_iter(plan.restricted.into_values())),
        (0, vec![Restriction::WouldLockOut])
    );
}

#[test]
fn an_acl_is_the_first_only_if_none_covers_all_its_topics() {
    let world = World::new(
        &["orders"],
        &[allow(literal("orders"), Operation::READ), allow(prefixed("or"), Operation::READ)],
    );
    let first =
        |present| world.plan(&rules(identity())).first_acls(&BTreeSet::from([allow(present, DESCRIBE)]));
    assert_eq!(first(literal("*")), BTreeSet::new());
    assert_eq!(first(prefixed("ord")), BTreeSet::from([prefixed("or")]));
    assert_eq!(first(literal("audit")).len(), 2);
}

#[test]
fn mirror_maker_2_rules() {
    let default = ReplicationPolicy::mirror_maker_default;
    let remote = || literal("a.orders");
    let table = [
        (allow(literal("orders"), Operation::READ), Some(Ok(allow(remote(), Operation::READ)))),
        (allow(literal("orders"), DESCRIBE), Some(Ok(allow(remote(), DESCRIBE)))),
        (allow(literal("orders"), ALTER), Some(Ok(allow(remote(), ALTER)))),
        (allow(literal("orders"), Operation(99)), Some(Ok(allow(remote(), Operation(99))))),
        (allow(literal("orders"), Operation::WRITE), Some(Err(LeftOut::Write))),
        (allow(literal("orders"), Operation::ALL), Some(Ok(allow(remote(), Operation::READ)))),
        (deny(literal("orders"), Operation::ALL), Some(Ok(deny(remote(), Operation::ALL)))),
        (deny(literal("orders"), Operation::WRITE), Some(Ok(deny(remote(), Operation::WRITE)))),
        (deny(literal("orders"), Operation::READ), Some(Ok(deny(remote(), Operation::READ)))),
        // Topics that are not copied: excluded, internal, come from the target.
        (allow(literal("secrets"), Operation::READ), None),
        (allow(literal("__consumer_offsets"), Operation::READ), None),
        (allow(literal("b.orders"), Operation::READ), None),
        // A rule may be there before its topic.
        (allow(literal("later"), Operation::READ), Some(Ok(allow(literal("a.later"), Operation::READ)))),
    ];
    for (source, expected) in table {
        assert_eq!(outcome(default(), &["orders"], source.clone()), expected, "{source:?}");
    }
}

#[test]
fn principal_and_host_are_kept() {
    let source = TopicAcl {
        principal: "User:CN=writer,O=Example".to_owned(),
        host: "10.1.2.3".to_owned(),
        ..allow(literal("orders"), Operation::READ)
    };
    let expected = TopicAcl { topics: literal("orders"), ..source.clone() };
    assert_eq!(outcome(identity(), &[], source), Some(Ok(expected)));
}

#[test]
fn prefixes_are_renamed_where_all_of_their_topics_are() {
    let default = ReplicationPolicy::mirror_maker_default;
    let not_one = |topic: &str, remote_topic: &str| {
        Some(Err(LeftOut::NotOnePrefix { topic: topic.to_owned(), remote_topic: remote_topic.to_owned() }))
    };
    let read = |topics| Some(Ok(allow(topics, Operation::READ)));
    let every = || literal(EVERY_TOPIC);
    let table = [
        (default(), &["orders-1", "orders-2"][..], prefixed("orders"), read(prefixed("a.orders"))),
        (default(), &["orders-1", "other"], prefixed("orders"), read(prefixed("a.orders"))),
        (default(), &["other"], prefixed("orders"), None),
        (default(), &[], prefixed("orders"), None),
        (default(), &["orders"], every(), read(prefixed("a."))),
        (default(), &[], every(), None),
        (identity(), &["orders-1"], prefixed("orders"), read(prefixed("orders"))),
        (identity(), &["orders-1", "heartbeats", "c.heartbeats"], every(), read(every())),
        (identity(), &["orders", "orders.heartbeats"], prefixed("orders"), read(prefixed("orders"))),
        (identity(), &["orders", "orders-heartbeats"], prefixed("orders"), read(prefixed("orders"))),
        (
            identity_but_for(&["orders-heartbeats"]),
            &["orders", "orders-heartbeats"],
            prefixed("orders"),
            not_one("orders-heartbeats", "a.orders-heartbeats"),
        ),
        (template("copy-{topic}"), &["orders"], prefixed("or"), read(prefixed("copy-or"))),
        (template("copy-{topic}"), &["orders"], every(), read(prefixed("copy-"))),
        (template("{topic}-copy"), &["orders"], prefixed("or"), not_one("orders", "orders-copy")),
        (template("{topic}-{source}"), &["orders"], every(), not_one("orders", "orders-a")),
        (regex("x-(.*)", "y-$1"), &["orders", "other"], prefixed("o"), read(prefixed("o"))),
        (regex("x-(.*)", "y-$1"), &["x-orders"], prefixed("x-"), not_one("x-orders", "y-orders")),
        (regex("o(.*)", "east.o$1"), &["orders", "other"], prefixed("o"), read(prefixed("east.o"))),
        (regex("orders", "east.orders"), &["orders", "other"], prefixed("o"), not_one("other", "other")),
    ];
    for (policy, topics, pattern, expected) in table {
        let source = allow(pattern, Operation::ALL);
        assert_eq!(outcome(policy.clone(), topics, source.clone()), expected, "{policy:?} {source:?}");
    }
}

#[test]
fn two_rules_of_the_source_may_be_one_at_the_target() {
    let source = [Operation::ALL, Operation::READ].map(|operation| allow(literal("orders"), operation));
    let mut world = World::new(&["orders"], &source);
    let rules = rules(ReplicationPolicy::mirror_maker_default());
    let plan = world.plan(&rules);
    assert_eq!((plan.create.len(), plan.wanted.len()), (1, 2));
    world.apply(&plan);
    for gone in source {
        assert!(world.plan(&rules).is_settled());
        world.source.remove(&gone);
    }
    let plan = world.plan(&rules);
    assert_eq!(plan.remove, BTreeSet::from([allow(literal("a.orders"), Operation::READ)]));
}

#[test]
fn what_vanishes_at_the_source_is_removed() {
    let source = [deny(prefixed("orders"), Operation::ALL), allow(literal("orders"), Operation::READ)];
    let mut world = World::new(&["orders"], &source);
    let rules = rules(ReplicationPolicy::mirror_maker_default());
    world.settle(&rules);
    assert_eq!(world.target.len(), 2);
    world.source.clear();
    let plan = world.plan(&rules);
    assert_eq!(plan.remove, world.target);
    world.apply(&plan);
    assert_eq!((world.target.len(), world.made.len()), (0, 0));
    assert!(world.plan(&rules).is_settled());
}

#[test]
fn an_acl_about_which_the_target_decides_is_shown_as_left_out() {
    let [orders, prices] = ["orders", "prices"].map(|topic| allow(literal(topic), Operation::READ));
    let world = World::new(&["orders", "prices"], &[orders.clone(), prices.clone()]);
    let plan = World { has_clients_at: Some("orders"), ..world }.plan(&rules(identity()));
    assert_eq!(Vec::from_iter(plan.create.keys().chain(plan.wanted.keys())), [&prices; 2]);
    assert_eq!(plan.left_out, [(orders, LeftOut::ClientsAtTarget)].into());
}

#[test]
fn what_others_made_at_the_target_stays() {
    let of_operator = allow(literal("a.orders"), Operation::READ);
    let foreign = allow(literal("local"), Operation::WRITE);
    let mut world = World::new(&["orders"], &[allow(literal("orders"), Operation::READ)]);
    world.target = BTreeSet::from([of_operator, foreign]);
    let rules = rules(ReplicationPolicy::mirror_maker_default());
    assert!(world.plan(&rules).is_settled(), "what is there already is not made");
    world.source.clear();
    assert!(world.plan(&rules).is_settled());
}

#[test]
fn what_was_made_is_made_again_or_forgotten() {
    let source = allow(literal("orders"), Operation::READ);
    let mut world = World::new(&["orders"], std::slice::from_ref(&source));
    let rules = rules(ReplicationPolicy::mirror_maker_default());
    world.settle(&rules);
    world.target.clear();
    assert_eq!(world.plan(&rules).create.len(), 1, "an operator removed it at the target");
    world.source.clear();
    let plan = world.plan(&rules);
    assert!(plan.remove.is_empty());
    assert_eq!(plan.forget, BTreeSet::from([allow(literal("a.orders"), Operation::READ)]));
}

#[test]
fn a_rule_stays_while_its_source_has_it() {
    let source = [deny(literal("orders"), Operation::READ), deny(prefixed("or"), Operation::READ)];
    let mut world = World::new(&["orders"], &source);
    world.settle(&rules(ReplicationPolicy::mirror_maker_default()));
    let made = world.made.clone();
    // Other names from now on, and topics that are gone: what was copied is still there.
    for policy in [template("copy-{topic}"), ReplicationPolicy::mirror_maker_default()] {
        world.topics.clear();
        let rules = rules(policy);
        let plan = world.plan(&rules);
        assert!(plan.remove.is_empty() && plan.forget.is_empty(), "{plan:?}");
        world.apply(&plan);
    }
    world.source.clear();
    let plan = world.plan(&rules(template("copy-{topic}")));
    assert!(made.keys().all(|acl| plan.remove.contains(acl)), "{plan:?}");
}

#[test]
fn rules_go_round_no_ring() {
    let source = allow(literal("orders"), Operation::READ);
    let mut world = World::new(&["orders"], std::slice::from_ref(&source));
    let rules = rules(identity());
    world.copied_to_source = BTreeMap::from([(source.clone(), "cluster b".to_owned())]);
    let plan = world.plan(&rules);
    assert_eq!(plan.left_out, BTreeMap::from([(source.clone(), LeftOut::FromTarget)]));
    assert!(plan.is_settled());
    // One hop on, the cluster where it began is kept.
    world.copied_to_source = BTreeMap::from([(source.clone(), "cluster c".to_owned())]);
    let plan = world.plan(&rules);
    let origin = AclOrigin { cluster_id: "cluster c".to_owned(), topics: literal("orders") };
    assert_eq!(plan.create, BTreeMap::from([(source, origin)]));
}

fn from(host: &str, acl: TopicAcl) -> TopicAcl {
    TopicAcl { host: host.to_owned(), ..acl }
}

#[test]
fn an_allow_is_withheld_while_the_target_cannot_enforce_a_deny_that_limits_it() {
    let (rules, read) = (rules(identity()), allow(literal("orders"), Operation::READ));
    let mut world = World::new(&["orders"], std::slice::from_ref(&read));
    world.settle(&rules);
    let subnet = from("10.0.0.0/8", deny(literal("orders"), Operation::READ));
    world.source.insert(subnet.clone());
    assert_eq!(
        world.plan(&rules).restricted.get(&read),
        Some(&Restriction::Withheld { deny: subnet.clone() })
    );
    world.settle(&rules);
    assert_eq!(world.target, [from("0.0.0.0", subnet.clone()), from("10.0.0.0", subnet)].into());
    world.subnets.at_target = true;
    world.settle(&rules);
    assert_eq!((&world.target, world.plan(&rules).restricted.len()), (&world.source, 0));
}

#[test]
fn only_allows_that_a_deny_limits_are_withheld() {
    let subnet = |topics, operation| from("10.0.0.0/8", deny(topics, operation));
    let (read, orders) = (Operation::READ, || literal("orders"));
    let of = |principal: &str, acl| TopicAcl { principal: principal.to_owned(), ..acl };
    for (allow, deny, is_withheld) in [
        (allow(prefixed("or"), read), subnet(orders(), read), true),
        (allow(orders(), read), subnet(literal("*"), Operation::ALL), true),
        (allow(orders(), read), subnet(orders(), DESCRIBE), true),
        (allow(orders(), read), of("User:*", subnet(orders(), read)), true),
        (of("User:*", allow(orders(), read)), subnet(orders(), read), true),
        (from("10.1.1.1", allow(orders(), read)), subnet(orders(), read), true),
        (from("192.0.2.1", allow(orders(), read)), subnet(orders(), read), false),
        (of("User:eve", allow(orders(), read)), subnet(orders(), read), false),
        (allow(orders(), read), subnet(literal("other"), read), false),
        (allow(literal("*"), read), subnet(literal("secret"), read), false),
        (allow(orders(), Operation::ALL), subnet(orders(), Operation::WRITE), false),
        (allow(orders(), read), from("10.0.0.1/32", deny(orders(), read)), false),
    ] {
        let plan = World::new(&["orders"], &[allow.clone(), deny.clone()]).plan(&rules(identity()));
        assert_eq!(
            plan.wanted[&allow].permission == Permission::Deny,
            is_withheld,
            "{allow:?} with {deny:?}"
        );
    }
}

#[test]
fn a_deny_without_a_prefix_at_the_target_withholds_its_allows_too() {
    let source = [allow(literal("orders"), Operation::READ), deny(prefixed("or"), Operation::READ)];
    let (mut world, rules) = (World::new(&["orders"], &source), rules(template("{topic}-copy")));
    assert!(world.plan(&rules).restricted.contains_key(&source[0]));
    world.settle(&rules);
    assert_eq!(world.target, [from("0.0.0.0", deny(literal("orders-copy"), Operation::READ))].into());
}

#[test]
fn every_topic_of_a_withheld_allow_keeps_an_acl() {
    let source = [
        allow(prefixed("or"), Operation::READ),
        from("10.0.0.0/8", deny(literal("orders"), Operation::READ)),
    ];
    let (mut world, rules) = (World::new(&["orders", "origins"], &source), rules(identity()));
    let is_guarded = |world: &World| world.target.iter().any(|acl| acl.topics.matches("origins"));
    world.settle(&rules);
    assert!(
        is_guarded(&world) && world.target.iter().all(|acl| acl.permission == Permission::Deny),
        "{world:?}"
    );
    // The copies stay at the target when the source's topics are deleted.
    world.topics.clear();
    world.settle(&rules);
    assert!(is_guarded(&world), "{world:?}");
    world.source.clear();
    world.settle(&rules);
    assert_eq!(world.target, BTreeSet::new());
}

#[test]
fn an_allow_keeps_its_subnet_only_if_both_clusters_support_subnets() {
    let source = from("10.0.0.0/8", allow(literal("orders"), Operation::READ));
    for (at_source, at_target, host) in [
        (true, true, "10.0.0.0/8"),
        (false, true, "10.0.0.0"),
        (true, false, "10.0.0.0"),
        (false, false, "10.0.0.0"),
    ] {
        let mut world = World::new(&["orders"], std::slice::from_ref(&source));
        world.subnets = SubnetSupport { at_source, at_target };
        world.settle(&rules(identity()));
        assert_eq!(world.target, [from(host, source.clone())].into());
    }
}

#[test]
fn a_failover_grants_no_write_that_an_unenforced_deny_limits() {
    let write = allow(literal("orders"), Operation::WRITE);
    let source = [write.clone(), from("10.0.0.0/8", deny(literal("orders"), Operation::WRITE))].into();
    let granted = |subnets| rules(identity()).write_permissions(&source, &["orders".to_owned()], subnets);
    assert_eq!(granted(SubnetSupport::default()), BTreeSet::new());
    assert_eq!(granted(SubnetSupport { at_source: true, at_target: true }), [write].into());
}

#[test]
fn a_failover_grants_all_operations_unless_an_unenforced_deny_limits_one() {
    let all = allow(literal("orders"), Operation::ALL);
    let source = [all.clone(), from("10.0.0.0/8", deny(literal("orders"), Operation::READ))].into();
    let granted = |subnets| rules(identity()).write_permissions(&source, &["orders".to_owned()], subnets);
    assert_eq!(granted(SubnetSupport::default()), [allow(literal("orders"), Operation::WRITE)].into());
    assert_eq!(granted(SubnetSupport { at_source: true, at_target: true }), [all].into());
}

fn copy_of(topic: &str) -> CopyOf {
    CopyOf { topic: topic.to_owned(), leads_back: false }
}

#[test]
fn a_target_that_is_closed_by_default_needs_no_placeholder() {
    assert!(World { is_target_closed: true, ..guarding(&[]) }.plan(&rules(identity())).is_settled());
}

#[test]
fn the_copy_of_a_deleted_topic_keeps_its_denials() {
    let (read, denial) = (allow(prefixed("or"), Operation::READ), deny(literal("orders"), Operation::READ));
    let (rules, mut world) = (rules(identity()), guarding(&[read.clone(), denial.clone()]));
    world.settle(&rules);
    (world.source, world.topics) = ([read.clone()].into(), vec!["orbits".to_owned()]);
    world.settle(&rules);
    assert_eq!(world.target, [read, denial].into());
}

#[test]
fn an_original_that_gets_records_back_is_closed_once_their_source_topic_has_had_an_acl() {
    let (rules, mut world) = (rules(identity()), guarding(&[]));
    world.copies.values_mut().for_each(|of| of.leads_back = true);
    world.settle(&rules);
    assert_eq!(world.target, BTreeSet::new(), "its clients may rely on the default");
    let placeholder = TopicAcl::placeholder(literal("orders"));
    let mut from_target = world.clone();
    from_target.source.insert(placeholder.clone());
    from_target.copied_to_source.insert(placeholder.clone(), rules.target_cluster_id.clone());
    from_target.settle(&rules);
    assert_eq!(from_target.target, [placeholder.clone()].into());
    for source in [vec![allow(literal("orders"), Operation::READ)], vec![], vec![]] {
        world.source = source.into_iter().collect();
        world.settle(&rules);
    }
    assert_eq!(world.target, [placeholder].into());
}

fn guarding(source: &[TopicAcl]) -> World {
    World { copies: [("orders".to_owned(), copy_of("orders"))].into(), ..World::new(&["orders"], source) }
}

#[test]
fn a_copy_gets_a_placeholder_if_no_other_acl_closes_it() {
    let (read, write) =
        (allow(literal("orders"), Operation::READ), allow(literal("orders"), Operation::WRITE));
    let placeholder = TopicAcl::placeholder(literal("orders"));
    for (case, source, is_source_open, of_operator, expected) in [
        ("nobody may read the original", vec![], false, None, vec![&placeholder]),
        ("everybody may", vec![], true, None, vec![]),
        ("its only ACL is not copied", vec![write], true, None, vec![&placeholder]),
        ("its ACL is copied", vec![read.clone()], false, None, vec![&read]),
        ("somebody has closed the copy", vec![], false, Some(&read), vec![&read]),
    ] {
        let mut world =
            World { is_source_open, target: of_operator.into_iter().cloned().collect(), ..guarding(&source) };
        world.settle(&rules(identity()));
        assert_eq!(Vec::from_iter(&world.target), expected, "{case}");
        assert!(world.plan(&rules(identity())).is_settled(), "{case}");
    }
}

#[test]
fn a_copy_has_an_acl_at_every_moment_while_those_of_its_original_come_and_go() {
    let (rules, mut world) = (rules(identity()), guarding(&[]));
    let (read, placeholder) =
        (allow(literal("orders"), Operation::READ), TopicAcl::placeholder(literal("orders")));
    world.settle(&rules);
    world.source.insert(read.clone());
    assert_eq!(world.plan(&rules).remove, BTreeSet::new(), "the target may refuse the new ACL");
    (0..2).for_each(|_| world.settle(&rules));
    assert_eq!(world.target, [read].into());
    // The original is deleted together with its ACL, and the copy remains.
    (world.source, world.topics) = Default::default();
    for is_source_open in [true, true, false] {
        world.is_source_open = is_source_open;
        world.settle(&rules);
        assert_eq!(world.target, [placeholder.clone()].into());
    }
    world.copies.clear();
    world.has_clients_at = Some("orders");
    world.settle(&rules);
    assert_eq!(world.target, [placeholder].into());
    world.has_clients_at = None;
    world.settle(&rules);
    assert_eq!(world.target, BTreeSet::new());
}

#[test]
fn a_copy_is_exposed_if_somebody_whom_the_source_refuses_could_read_it() {
    use Exposure::{HiddenAcls, MissingDeny, NoAcl};
    use Listed::{Hidden, NoAuthorizer};
    let acls = |acls: &[&TopicAcl]| Listed::Acls(acls.iter().copied().cloned().collect());
    let (read, denial) = (allow(prefixed("or"), Operation::READ), deny(literal("orders"), Operation::ALL));
    let for_all = TopicAcl { principal: EVERYBODY.to_owned(), ..read.clone() };
    let unknown = DefaultAccess::default();
    let (open, closed) = (
        DefaultAccess { is_source_open: true, ..unknown },
        DefaultAccess { is_target_closed: true, ..unknown },
    );
    for (source, target, default, expected) in [
        (NoAuthorizer, NoAuthorizer, unknown, None),
        (NoAuthorizer, acls(&[]), unknown, None),
        (acls(&[]), NoAuthorizer, open, Some(Exposure::NoAuthorizer)),
        (Hidden, NoAuthorizer, unknown, Some(Exposure::NoAuthorizer)),
        (acls(&[]), acls(&[]), unknown, Some(NoAcl)),
        (acls(&[]), acls(&[]), open, None),
        (acls(&[]), acls(&[]), closed, None),
        (acls(&[&read]), acls(&[]), open, Some(NoAcl)),
        (acls(&[&read]), acls(&[&read]), unknown, None),
        (Hidden, acls(&[]), open, Some(NoAcl)),
        (Hidden, acls(&[&read]), unknown, None),
        (acls(&[&read]), Hidden, unknown, Some(HiddenAcls)),
        (acls(&[&read]), Hidden, closed, None),
        (
            acls(&[&for_all, &denial]),
            acls(&[&for_all]),
            closed,
            Some(MissingDeny { principal: denial.principal.clone() }),
        ),
        (acls(&[&for_all, &denial]), acls(&[&for_all, &denial]), unknown, None),
    ] {
        let found = exposures(&guarding(&[]).copies, &source, &target, default).remove("orders");
        assert_eq!(found, expected, "{source:?}, {target:?}, {default:?}");
    }
}

fn any_acl() -> impl Strategy<Value = TopicAcl> {
    let names = ["orders", "or", "a.orders", "a.or", "secret", "x-orders", "*", "b.t"];
    let name = proptest::sample::select(names.to_vec());
    let operation = proptest::sample::select(vec![2_i8, 3, 4, 8]);
    let host = proptest::sample::select(vec!["*", "*", "10.0.0.0", "10.0.0.0/8"]);
    (name, any::<bool>(), any::<bool>(), operation, host).prop_map(
        |(name, is_literal, is_allow, operation, host)| {
            let topics = if is_literal { literal(name) } else { prefixed(name) };
            let permission = if is_allow { Permission::Allow } else { Permission::Deny };
            from(host, acl(topics, permission, Operation(operation)))
        },
    )
}

fn any_policy() -> impl Strategy<Value = ReplicationPolicy> {
    proptest::sample::select(vec![
        ReplicationPolicy::mirror_maker_default(),
        identity(),
        template("{topic}-copy"),
        template("copy-{topic}"),
        regex("x-(.*)", "$1"),
    ])
}

fn acls() -> impl Strategy<Value = BTreeSet<TopicAcl>> {
    proptest::collection::btree_set(any_acl(), 0..12)
}

proptest! {
    /// The planner and the ACL sync agree: one pass is enough for every topic to be copied.
    #[test]
    fn no_copy_is_exposed_after_a_pass(
        policy in any_policy(),
        history in proptest::collection::vec((acls(), any::<bool>()), 1..6),
    ) {
        let (rules, mut world) = (rules(policy), World::new(&["or", "x-orders"], &[]));
        let remote = |topic: &String| rules.selection.policy.remote_topic(&rules.source_alias, topic);
        world.copies = world.topics.iter().map(|topic| (remote(topic), copy_of(topic))).collect();
        for (source, is_source_open) in history {
            (world.source, world.is_source_open) = (source, is_source_open);
            world.settle(&rules);
            let [source, target] = [&world.source, &world.target].map(|acls| Listed::Acls(acls.clone()));
            let default = DefaultAccess { is_source_open, is_target_closed: false };
            prop_assert_eq!(exposures(&world.copies, &source, &target, default), BTreeMap::new());
        }
    }

    /// Through any history: a plan that was applied leaves nothing to do, and what others made stays.
    #[test]
    fn an_applied_plan_leaves_nothing_to_do(
        of_operator in acls(),
        history in proptest::collection::vec((acls(), any_policy(), any::<bool>()), 1..6),
    ) {
        let mut world = World { target: of_operator.clone(), ..World::default() };
        for (source, policy, has_topics) in history {
            world.source = source;
            let topics = if has_topics { &["orders", "x-orders"][..] } else { &[] };
            world.topics = topics.iter().map(|topic| (*topic).to_owned()).collect();
            let rules = rules(policy);
            world.settle(&rules);
            let plan = world.plan(&rules);
            prop_assert!(plan.is_settled(), "{plan:?}");
            prop_assert!(of_operator.is_subset(&world.target));
            let wanted: BTreeSet<TopicAcl> = plan.wanted.into_values().collect();
            prop_assert!(wanted.is_subset(&world.target));
        }
        world.source.clear();
        world.settle(&rules(identity()));
        prop_assert_eq!(world.target, of_operator);
    }
}

#[test]
fn the_topics_of_strait_do_not_hide_that_a_source_was_emptied() {
    let own = ["__consumer_offsets", "__strait_state", "heartbeats", "mm2-offset-syncs.b.internal"];
    let selection = rules(identity()).selection;
    assert!(own.iter().all(|topic| selection.is_housekeeping(topic)));
    assert!(!selection.is_housekeeping("secret"));
}
