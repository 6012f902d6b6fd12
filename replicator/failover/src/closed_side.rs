//! Decides whether the source of a flow is kept closed between operations, and which ACLs that needs.

use std::collections::BTreeSet;

use strait_replicator_core::acl_plan::{Permission, TopicAcl};

use crate::active_side::{ActiveRecord, UnknownSide};

/// The pair's `record` in the terms of a flow that a move has stopped, if it says that the source is closed for some topics. `inbound`
/// has the records of the other pairs whose flows lead to that source.
pub fn closing_record(
    record: ActiveRecord,
    flow: &str,
    has_derived_flow: bool,
    mut inbound: impl Iterator<Item = Result<Option<ActiveRecord>, UnknownSide>>,
) -> Option<ActiveRecord> {
    let record = if record.flow() == flow {
        record
    } else {
        record.as_of_opposite_flow().filter(|_| has_derived_flow)?
    };
    // A later move of another pair may have brought clients to the source.
    let is_undisputed = inbound.all(|other| {
        other.is_ok_and(|other| other.is_none_or(|other| other.operation_started_at_ms < record.since_ms))
    });
    (record.denies_writes && record.is_away() && is_undisputed).then_some(record)
}

/// Whether the cluster with this id is the source of the record. In a disaster, people point the address of the lost cluster at another one.
pub fn is_source(record: &ActiveRecord, cluster_id: Option<&String>) -> bool {
    cluster_id == record.cluster_ids.get(&record.source)
        && cluster_id != record.cluster_ids.get(&record.target)
}

/// Leaves out the topics for which Strait has `created` a DENY before. Whoever has opened such a topic has done so on purpose.
pub fn retain_never_closed(missing: &mut BTreeSet<TopicAcl>, created: &BTreeSet<TopicAcl>) {
    let denials = created.iter().filter(|acl| acl.permission == Permission::Deny);
    let closed = BTreeSet::from_iter(denials.map(|acl| &acl.topics.name));
    missing.retain(|acl| !closed.contains(&acl.topics.name));
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::acl_plan::{Operation as AclOperation, TopicPattern};

    use super::*;
    use crate::operation::OperationKind::{self, Failback, Promote};
    use crate::operation::{Next, Operation, Options};

    fn after(kind: OperationKind, ends: (&str, &str), at_ms: i64) -> ActiveRecord {
        let mut operation = Operation::new("", kind, Options::default(), at_ms);
        while let Next::Do(step) = operation.next() {
            operation.begin(step, at_ms);
            operation.finish(String::new(), true, at_ms);
        }
        ActiveRecord::of(&operation, ends, None)
    }

    #[test]
    fn a_source_stays_closed_unless_clients_may_have_come_back() {
        let (left, returned) = (after(Promote, ("east", "west"), 5), after(Failback, ("east", "west"), 5));
        let by_way_back = after(Failback, ("west", "east"), 5);
        let from_north = |at_ms| Ok(Some(after(Promote, ("north", "east"), at_ms)));
        for (record, has_derived_flow, inbound, is_closed) in [
            (left.clone(), true, Ok(None), true),
            (left.clone(), true, from_north(4), true),
            (left.clone(), true, from_north(6), false),
            (left.clone(), true, Err(UnknownSide::Unread("north".to_owned())), false),
            (ActiveRecord { denies_writes: false, ..left }, true, Ok(None), false),
            (returned, true, Ok(None), false),
            (by_way_back.clone(), true, Ok(None), true),
            (by_way_back, false, Ok(None), false),
        ] {
            let case = format!("{record:?} and {inbound:?}");
            assert_eq!(
                closing_record(record, "east--west", has_derived_flow, [inbound].into_iter()).is_some(),
                is_closed,
                "{case}"
            );
        }
    }

    #[test]
    fn an_address_that_leads_to_another_cluster_closes_nothing() {
        let mut record = after(Promote, ("east", "west"), 5);
        record.cluster_ids =
            [("east", "e"), ("west", "w")].map(|(alias, id)| (alias.to_owned(), id.to_owned())).into();
        assert_eq!(
            ["e", "w", "new"].map(|id| is_source(&record, Some(&id.to_owned()))),
            [true, false, false]
        );
    }

    #[test]
    fn a_topic_that_somebody_has_opened_again_stays_open() {
        let deny = |topic: &str, principal: &str| TopicAcl {
            topics: TopicPattern::literal(topic),
            principal: principal.to_owned(),
            host: "*".to_owned(),
            operation: AclOperation::WRITE,
            permission: Permission::Deny,
        };
        let mut missing = [deny("orders", "User:new"), deny("returns", "User:app")].into();
        retain_never_closed(&mut missing, &[deny("orders", "User:app")].into());
        assert_eq!(missing, [deny("returns", "User:app")].into());
    }
}
