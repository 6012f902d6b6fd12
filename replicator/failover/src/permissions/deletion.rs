//! Kafka's controller scans all ACLs for each filter of a deletion, so one filter for each of 24,000 ACLs takes it a minute. A filter
//! without a topic name deletes all denials of one principal at once.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::acl_plan::TopicAcl;

/// Kafka's controller refuses a request that changes more than 10,000 records.
const MOST_ALIKE: usize = 5_000;
const MOST_FILTERS: usize = 500;

/// One request.
#[derive(Debug, PartialEq, Eq)]
pub enum Deletion {
    /// They differ only in the name of their pattern, and no other ACL is like them.
    AllAlike(BTreeSet<TopicAcl>),
    OneByOne(BTreeSet<TopicAcl>),
}

/// The requests that delete the `unwanted` ACLs, and none of those that are `staying`. The quick ones come first.
pub fn deletions<'a>(
    unwanted: &BTreeSet<TopicAcl>,
    staying: impl Iterator<Item = &'a TopicAcl>,
) -> Vec<Deletion> {
    let nameless = |acl: &TopicAcl| {
        let mut acl = acl.clone();
        acl.topics.name.clear();
        acl
    };
    let (staying, mut alike) =
        (BTreeSet::from_iter(staying.map(nameless)), BTreeMap::<_, BTreeSet<_>>::new());
    for acl in unwanted {
        alike.entry(nameless(acl)).or_default().insert(acl.clone());
    }
    let (whole, others): (Vec<_>, Vec<_>) = alike
        .into_iter()
        .partition(|(filter, acls)| (2..=MOST_ALIKE).contains(&acls.len()) && !staying.contains(filter));
    let others = Vec::from_iter(others.into_iter().flat_map(|(_, acls)| acls));
    let others = others.chunks(MOST_FILTERS).map(|some| Deletion::OneByOne(some.iter().cloned().collect()));
    whole.into_iter().map(|(_, acls)| Deletion::AllAlike(acls)).chain(others).collect()
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::acl_plan::TopicPattern;

    use super::*;
    use crate::permissions::denial;

    #[test]
    fn one_filter_deletes_the_denials_of_a_principal_unless_a_user_has_made_one_like_them() {
        let of = |principal| {
            BTreeSet::from(["a", "b"].map(|topic| denial(TopicPattern::literal(topic), principal)))
        };
        let staying =
            [denial(TopicPattern::literal("c"), "User:x"), denial(TopicPattern::prefixed("a"), "User:y")];
        assert_eq!(
            deletions(&(&of("User:x") | &of("User:y")), staying.iter()),
            [Deletion::AllAlike(of("User:y")), Deletion::OneByOne(of("User:x"))]
        );
    }
}
