//! The few ACLs that keep a side closed while the clients of a gateway move.
//!
//! A closed side has one DENY for each topic and writer, and a cluster can need a minute to create or delete them all. So while clients
//! wait, Strait only creates and deletes *wide denials*, each of which stands for all those of one principal whose topics share a prefix.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::acl_plan::{ByPattern, EVERYBODY, Operation, Permission, TopicAcl, TopicPattern};

use super::{ANY_HOST, close, denial, lets_write, matcher, writable_names};

type TopicsByPrincipal<'a> = BTreeMap<&'a str, BTreeSet<&'a str>>;

/// Whether one of Strait's own ACLs is a denial for several topics.
pub fn is_wide(acl: &TopicAcl) -> bool {
    acl.permission == Permission::Deny && acl.topics.prefix().is_some()
}

/// Few ACLs that have the effect of these literal `denials` at a cluster with these `acls` and `topics`. They match no other topic to
/// which their principal may write, and none without an ACL, because its first ACL may close it to everybody.
pub fn widened(
    denials: &BTreeSet<TopicAcl>,
    acls: &BTreeSet<TopicAcl>,
    topics: &[String],
) -> BTreeSet<TopicAcl> {
    let (mut denied, mut spared) = (TopicsByPrincipal::new(), TopicsByPrincipal::new());
    for acl in denials {
        denied.entry(&acl.principal).or_default().insert(&acl.topics.name);
    }
    let (writers, has_acl, absent) = (
        ByPattern::of_acls(acls.iter().filter(|acl| lets_write(acl))),
        matcher(acls.iter()),
        writable_names(acls),
    );
    for topic in topics.iter().chain(&absent).map(String::as_str) {
        let principals = writers.matching(topic).map(|acl| acl.principal.as_str());
        for principal in principals.chain((!has_acl(topic)).then_some(EVERYBODY)) {
            if denied.get(principal).is_none_or(|denied| !denied.contains(topic)) {
                spared.entry(principal).or_default().insert(topic);
            }
        }
    }
    let mut wide = BTreeSet::new();
    for (principal, topics) in denied {
        // The first and the last topic, by the shortest prefix that no spared topic has.
        let mut ranges = BTreeMap::<&str, (&str, &str)>::new();
        for topic in topics {
            let spared = [principal, EVERYBODY].into_iter().filter_map(|one| spared.get(one));
            let neighbours =
                spared.flat_map(|names| [names.range(..topic).next_back(), names.range(topic..).next()]);
            let shared = neighbours.flatten().map(|other| common_prefix(topic, other).len()).max();
            match topic.get(..=shared.unwrap_or(0)) {
                Some(prefix) => ranges.entry(prefix).or_insert((topic, topic)).1 = topic,
                None => _ = wide.insert(denial(TopicPattern::literal(topic), principal)),
            }
        }
        wide.extend(ranges.into_values().map(|(first, last)| match first == last {
            true => denial(TopicPattern::literal(first), principal),
            false => denial(TopicPattern::prefixed(common_prefix(first, last)), principal),
        }));
    }
    wide
}

/// Takes back those of the `wide` denials that may match a topic which was not listed, and to which their principal may write. The
/// cluster lists all topics that have one of the prefixes in `listed`.
pub fn narrowed(
    wide: BTreeSet<TopicAcl>,
    denials: &BTreeSet<TopicAcl>,
    acls: &BTreeSet<TopicAcl>,
    listed: &BTreeSet<&str>,
) -> BTreeSet<TopicAcl> {
    let writers = acls.iter().filter(|acl| lets_write(acl) && acl.topics.prefix().is_some());
    let by_prefix = BTreeSet::from_iter(writers.map(|acl| acl.principal.as_str()));
    let (mut kept, unsafe_ones): (BTreeSet<_>, BTreeSet<_>) = wide.into_iter().partition(|acl| {
        acl.topics.prefix().is_none_or(|prefix| listed.contains(prefix))
            || !by_prefix.contains(acl.principal.as_str()) && !by_prefix.contains(EVERYBODY)
    });
    let taken_back = ByPattern::of_acls(&unsafe_ones);
    let is_uncovered =
        |acl: &&TopicAcl| taken_back.matching(&acl.topics.name).any(|one| one.principal == acl.principal);
    kept.extend(denials.iter().filter(is_uncovered).cloned());
    kept
}

/// The literal denials with which a side can go from the ACLs that it has `now` to those for `afterwards`, and still let nobody else write.
pub fn keeping_closed(
    now: &BTreeSet<TopicAcl>,
    afterwards: &BTreeSet<TopicAcl>,
    topics: &[String],
    own: &[String],
) -> BTreeSet<TopicAcl> {
    let rules = ByPattern::of_acls(now.iter().filter(|acl| acl.operation.grants(Operation::WRITE)));
    let names = BTreeSet::from_iter(topics.iter().cloned().chain(writable_names(afterwards)));
    let mut denials = close(afterwards, &Vec::from_iter(names), own).deny;
    denials.retain(|wanted| {
        let has = |permission| {
            rules.matching(&wanted.topics.name).any(|acl| {
                acl.permission == permission
                    && (permission == Permission::Allow || acl.host == ANY_HOST)
                    && (acl.principal == wanted.principal || acl.principal == EVERYBODY)
            })
        };
        has(Permission::Deny) || !has(Permission::Allow)
    });
    denials
}

fn common_prefix<'a>(one: &'a str, other: &str) -> &'a str {
    let length = one.bytes().zip(other.bytes()).take_while(|(one, other)| one == other).count();
    one.split_at(one.floor_char_boundary(length)).0
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_set, vec};
    use proptest::prelude::*;

    use super::*;

    fn allowed(topics: TopicPattern, principal: &str) -> TopicAcl {
        TopicAcl { permission: Permission::Allow, ..denial(topics, principal) }
    }

    fn may_write(acls: &BTreeSet<TopicAcl>, principal: &str, topic: &str) -> bool {
        let own = acls
            .iter()
            .filter(|acl| acl.topics.matches(topic) && [principal, EVERYBODY].contains(&&*acl.principal));
        BTreeSet::from_iter(own.map(|acl| acl.permission)) == [Permission::Allow].into()
    }

    fn any_acls() -> impl Strategy<Value = BTreeSet<TopicAcl>> {
        let pattern = prop_oneof![
            "[ab]{1,3}".prop_map(TopicPattern::literal),
            "[ab]{1,2}".prop_map(TopicPattern::prefixed)
        ];
        btree_set((pattern, "User:[xy]").prop_map(|(topics, principal)| allowed(topics, &principal)), 0..6)
    }

    proptest! {
        #[test]
        fn wide_denials_change_nothing_but_what_the_literal_ones_would(
            acls in any_acls(), moving in vec("[ab]{1,3}", 0..8), staying in vec("[ab]{1,3}", 0..4),
        ) {
            let (topics, literal) = ([moving.clone(), staying].concat(), close(&acls, &moving, &[]).deny);
            let wide = widened(&literal, &acls, &topics);
            for topic in &topics {
                for principal in ["User:x", "User:y"] {
                    prop_assert_eq!(may_write(&(&acls | &wide), principal, topic), may_write(&(&acls | &literal), principal, topic));
                }
                prop_assert!(matcher(acls.iter())(topic) || !matcher(wide.iter())(topic));
            }
        }

        #[test]
        fn a_prepared_side_has_the_same_writers_as_before(
            present in any_acls(), grants in any_acls(), closed in vec("[ab]{1,3}", 0..4), others in vec("[ab]{1,3}", 0..6),
        ) {
            let (now, afterwards) = (&present | &close(&present, &closed, &[]).deny, &present | &grants);
            let topics = [closed, others].concat();
            let prepared = &afterwards | &widened(&keeping_closed(&now, &afterwards, &topics, &[]), &afterwards, &topics);
            for topic in &topics {
                for principal in ["User:x", "User:y"] {
                    prop_assert_eq!(may_write(&prepared, principal, topic), may_write(&now, principal, topic));
                }
            }
        }
    }

    #[test]
    fn a_prefix_is_denied_only_if_no_unlisted_topic_can_be_hit() {
        let topics = ["shop.orders", "shop.payments"].map(str::to_owned);
        let by_prefix = BTreeSet::from([allowed(TopicPattern::prefixed("shop."), "User:shop")]);
        let by_name =
            BTreeSet::from(topics.each_ref().map(|topic| allowed(TopicPattern::literal(topic), "User:shop")));
        for (acls, listed, is_widened) in
            [(&by_prefix, "shop.", true), (&by_prefix, "other", false), (&by_name, "other", true)]
        {
            let (literal, listed) = (close(acls, &topics, &[]).deny, BTreeSet::from([listed]));
            let wide = widened(&literal, acls, &topics);
            assert_eq!(
                narrowed(wide.clone(), &literal, acls, &listed),
                if is_widened { wide } else { literal }
            );
        }
    }

    #[test]
    fn a_denial_for_one_host_closes_nothing_to_the_others() {
        let orders = || TopicPattern::literal("orders");
        let of_host = TopicAcl { host: "10.0.0.9".to_owned(), ..denial(orders(), EVERYBODY) };
        let acls = BTreeSet::from([allowed(orders(), "User:shop"), of_host]);
        assert_eq!(keeping_closed(&acls, &acls, &["orders".to_owned()], &[]), BTreeSet::new());
    }

    #[test]
    fn their_number_does_not_grow_with_the_topics() {
        let topics = Vec::from_iter((0..400).map(|number| format!("shop.{number}")));
        let acls = BTreeSet::from_iter(
            topics.iter().map(|topic| allowed(TopicPattern::literal(topic), "User:shop")),
        );
        assert_eq!(
            widened(&close(&acls, &topics, &[]).deny, &acls, &topics),
            [denial(TopicPattern::prefixed("shop."), "User:shop")].into()
        );
    }
}
