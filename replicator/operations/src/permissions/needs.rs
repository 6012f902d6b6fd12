//! Which permissions a flow and its failover need on each cluster. Pure; docs/security.md has the same as a table.

use std::collections::BTreeMap;

use strait_replicator_core::rename::{HEARTBEATS_TOPIC, ReplicationPolicy, canary_topic};
use strait_replicator_flow::configuration::{Flow, OffsetSyncs, OnRefused, Rename};
use strait_replicator_flow::topic_names::{CURRENT, TopicNames, has_only_name_characters};

use Operation::{Alter, AlterConfigs, Create, Delete, Describe, DescribeConfigs, Read, Write};

/// Ends the names that are made up to test a prefix. Nothing is ever created under them.
const SAMPLE: &str = "strait-check";
const FAILOVER: &str = "failover and failback";

/// An operation of an ACL, with its code in Kafka's protocol. The names are those that `kafka-acls.sh` takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Operation {
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    DescribeConfigs = 10,
    AlterConfigs = 11,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ResourceType {
    Cluster,
    Topic,
    Group,
}

/// A name to test, and the prefix for which an ACL is better granted, so that it covers later names too.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Name {
    pub(crate) text: String,
    pub(crate) prefix: Option<String>,
}

/// One permission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Need {
    pub(crate) cluster: String,
    pub(crate) resource_type: ResourceType,
    pub(crate) name: Name,
    pub(crate) operation: Operation,
    /// Completes "needed for".
    pub(crate) purpose: &'static str,
    /// Without it a configured feature or a failover does not work.
    pub(crate) is_required: bool,
}

/// The names that a flow deals with at its source.
#[derive(Clone, Debug, Default)]
pub(crate) struct Selected {
    pub(crate) topics: Vec<Name>,
    pub(crate) groups: Vec<Name>,
}

/// What all flows have in common.
pub(crate) struct Setup<'a> {
    pub(crate) worker_group: &'a str,
    pub(crate) flows: &'a [Flow],
    /// The names of Strait's own topics, by the alias of the cluster.
    pub(crate) own_topics: &'a BTreeMap<String, TopicNames>,
}

impl Need {
    /// What a restore or a recopy does with a topic.
    pub(crate) fn to_repair(cluster: &str, topic: &str, operation: Operation) -> Self {
        Self {
            cluster: cluster.to_owned(),
            resource_type: ResourceType::Topic,
            name: Name::literal(topic),
            operation,
            purpose: "a restore or a recopy",
            is_required: true,
        }
    }

    /// For a topic that Strait no longer needs.
    pub(crate) fn to_delete(cluster: &str, topic: &str) -> Self {
        Self { purpose: "removing it", ..Self::to_repair(cluster, topic, Operation::Delete) }
    }

    /// A failover creates ACLs on both clusters to stop producers.
    pub(crate) fn to_change_acls(cluster: &str) -> Self {
        Self {
            cluster: cluster.to_owned(),
            resource_type: ResourceType::Cluster,
            name: Name::default(),
            operation: Alter,
            purpose: FAILOVER,
            is_required: true,
        }
    }
}

impl Name {
    pub(crate) fn literal(text: &str) -> Self {
        Self { text: text.to_owned(), prefix: None }
    }

    /// The name of a copy. If the original's name is made up, it stands for a prefix here too.
    pub(crate) fn of_copy(text: String) -> Self {
        Self { prefix: text.strip_suffix(SAMPLE).map(str::to_owned), text }
    }

    fn below(prefix: &str) -> Self {
        Self { text: format!("{prefix}{SAMPLE}"), prefix: Some(prefix.to_owned()) }
    }

    /// A name that a pattern matches, if the pattern is a plain name or a prefix followed by `.*`.
    pub(crate) fn matching(pattern: &str) -> Option<Self> {
        let prefix = pattern.trim().strip_suffix(".*");
        let text = prefix.unwrap_or(pattern.trim()).replace(r"\.", ".");
        let is_plain = has_only_name_characters(&text);
        match prefix {
            Some(_) => is_plain.then(|| Self::below(&text)),
            None => (is_plain && !text.is_empty()).then(|| Self::literal(&text)),
        }
    }

    pub(crate) fn is_sample(&self) -> bool {
        self.text.ends_with(SAMPLE)
    }
}

/// Collects the needs at one cluster.
struct At<'a> {
    cluster: &'a str,
    needs: &'a mut Vec<Need>,
    is_required: bool,
}

impl At<'_> {
    fn add(
        &mut self,
        resource_type: ResourceType,
        name: &Name,
        operations: &[Operation],
        purpose: &'static str,
    ) {
        // A made-up topic or group only suggests that real ones are hidden.
        let is_guess = name.is_sample();
        self.needs.extend(operations.iter().map(|operation| Need {
            cluster: self.cluster.to_owned(),
            resource_type,
            name: name.clone(),
            operation: *operation,
            purpose,
            is_required: self.is_required && !is_guess,
        }));
    }

    fn cluster(&mut self, operations: &[Operation], purpose: &'static str) {
        self.add(ResourceType::Cluster, &Name::default(), operations, purpose);
    }

    fn own_topic(&mut self, topic: &str, purpose: &'static str) {
        self.add(ResourceType::Topic, &Name::literal(topic), &[Read, Write, Create], purpose);
    }
}

/// The permissions for a flow's configured features.
pub(crate) fn of_flow(flow: &Flow, selected: &Selected, setup: &Setup<'_>) -> Vec<Need> {
    let mut needs = Vec::new();
    let Ok(policy) = flow.policy() else { return needs };
    let writes_to_source = |other: &Flow| other.target == flow.source && other.heartbeat_interval_ms > 0;
    let gets_heartbeats = flow.source_heartbeat_interval_ms > 0 || setup.flows.iter().any(writes_to_source);
    let mut selected = selected.clone();
    // The source's topic of heartbeats may not exist yet, but the flow will copy it.
    selected
        .topics
        .extend((gets_heartbeats && flow.copies_heartbeats()).then(|| Name::literal(HEARTBEATS_TOPIC)));
    let selected = &selected;
    at_source(
        flow,
        &policy,
        selected,
        &mut At { cluster: &flow.source, needs: &mut needs, is_required: true },
    );
    let mut target = At { cluster: &flow.target, needs: &mut needs, is_required: true };
    for_records(flow, &policy, selected, &mut target);
    for_own_topics(flow, &policy, setup, &mut target);
    for_clients(flow, selected, &mut target);
    target.is_required = false;
    target.cluster(&[DescribeConfigs], "reading the target's producer id expiration");
    target.cluster(&[Describe], "the readiness checks of disks and clocks");
    target.cluster = &flow.source;
    target.cluster(&[Describe], "the readiness checks of disks and clocks");
    needs
}

/// A failover needs what the `reverse` flow needs for the `returning` names, and changes ACLs on both clusters.
pub(crate) fn of_failover(flow: &Flow, reverse: Flow, returning: &Selected, setup: &Setup<'_>) -> Vec<Need> {
    let both = [reverse, flow.clone()];
    let setup = Setup { flows: &both, ..*setup };
    let mut needs = of_flow(&both[0], returning, &setup);
    // The heartbeats of the opposite flow are one more topic for this one.
    let heartbeats = flow
        .policy()
        .map(|policy| policy.remote_topic(flow.name_of_source(), HEARTBEATS_TOPIC))
        .unwrap_or_default();
    let is_about_heartbeats = |need: &Need| {
        need.name.text == if need.cluster == flow.source { HEARTBEATS_TOPIC } else { heartbeats.as_str() }
    };
    needs.extend(of_flow(flow, &Selected::default(), &setup).into_iter().filter(is_about_heartbeats));
    needs.extend([&flow.source, &flow.target].map(|cluster| Need::to_change_acls(cluster)));
    for need in &mut needs {
        need.purpose = FAILOVER;
    }
    if let Ok(policy) = flow.policy() {
        let canary = canary_topic(flow.name_of_target());
        let remote = policy.remote_topic(flow.name_of_source(), &canary);
        for (cluster, topic) in [(&flow.source, canary), (&flow.target, remote)] {
            At { cluster, needs: &mut needs, is_required: flow.rehearse_interval_ms > 0 }
                .own_topic(&topic, "the canary records of drills");
        }
    }
    needs
}

fn at_source(flow: &Flow, policy: &ReplicationPolicy, selected: &Selected, source: &mut At<'_>) {
    for topic in &selected.topics {
        source.add(ResourceType::Topic, topic, &[Read], "copying records");
        if flow.sync_topic_configs {
            source.add(ResourceType::Topic, topic, &[DescribeConfigs], "sync_topic_configs");
        }
    }
    for group in selected.groups.iter().filter(|_| flow.sync_groups || flow.checkpoints) {
        source.add(ResourceType::Group, group, &[Describe], "translating group offsets");
    }
    if !flow.import_offsets_from_group.is_empty() {
        let group = Name::literal(&flow.import_offsets_from_group);
        source.add(ResourceType::Group, &group, &[Describe], "import_offsets_from_group");
    }
    for (is_on, operation, purpose) in [
        (flow.sync_topic_acls, Describe, "sync_topic_acls"),
        (flow.sync_scram_users, Describe, "sync_scram_users"),
        (flow.sync_client_quotas, DescribeConfigs, "sync_client_quotas"),
    ] {
        if is_on {
            source.cluster(&[operation], purpose);
        }
    }
    if flow.offset_syncs == OffsetSyncs::Source {
        source.own_topic(&policy.offset_syncs_topic(flow.name_of_target()), "offset_syncs");
    }
    if flow.source_heartbeat_interval_ms > 0 {
        source.own_topic(HEARTBEATS_TOPIC, "source_heartbeat_interval_ms");
    }
}

fn for_records(flow: &Flow, policy: &ReplicationPolicy, selected: &Selected, target: &mut At<'_>) {
    let common_prefix = format!("{}{}", flow.name_of_source(), flow.separator);
    for topic in &selected.topics {
        let text = policy.remote_topic(flow.name_of_source(), &topic.text);
        let prefix = match flow.rename {
            Rename::Default if text.starts_with(&common_prefix) && !common_prefix.is_empty() => {
                Some(common_prefix.clone())
            }
            _ if text == topic.text => topic.prefix.clone(),
            _ if topic.is_sample() => continue,
            _ => None,
        };
        let remote = Name { text, prefix };
        target.add(ResourceType::Topic, &remote, &[Read, Write, Create], "copying records");
        // The topic of heartbeats keeps its one partition and its configs.
        let may_change = topic.text != HEARTBEATS_TOPIC;
        if may_change {
            target.add(ResourceType::Topic, &remote, &[Alter], "adding partitions");
        }
        if flow.keeps_offsets(&topic.text) {
            target.add(
                ResourceType::Topic,
                &remote,
                &[Delete],
                "deleting the filler records that preserve offsets",
            );
        }
        if flow.deletion_delay_ms(&topic.text).is_some() {
            target.add(ResourceType::Topic, &remote, &[Delete], "follow_deletions_after_ms");
        }
        if !flow.import_offsets_from_group.is_empty() {
            target.add(ResourceType::Topic, &remote, &[DescribeConfigs], "import_offsets_from_group");
        }
        if flow.sync_topic_configs {
            let operations: &[_] =
                if may_change { &[DescribeConfigs, AlterConfigs] } else { &[DescribeConfigs] };
            target.add(ResourceType::Topic, &remote, operations, "sync_topic_configs");
        }
    }
    if flow.may_keep_offsets() {
        let scratch = Name::below("__strait_scratch_");
        target.add(
            ResourceType::Topic,
            &scratch,
            &[Write, Create, Delete],
            "testing whether the target can preserve offsets",
        );
    }
    let of_topics = flow.topic_settings.iter().filter_map(|table| table.on_refused);
    if of_topics.chain([flow.on_refused]).any(|policy| policy == OnRefused::DeadLetter) {
        target.add(
            ResourceType::Topic,
            &Name::literal(&flow.dead_letter_topic()),
            &[Write, Create],
            "dead letters",
        );
    }
}

fn for_own_topics(flow: &Flow, policy: &ReplicationPolicy, setup: &Setup<'_>, target: &mut At<'_>) {
    let own = setup.own_topics.get(&flow.target).unwrap_or(&CURRENT);
    for (is_on, topic, purpose) in [
        (true, own.state, "storing positions"),
        (true, own.offset_map, "storing the offset map"),
        (flow.checkpoints, policy.checkpoints_topic(flow.name_of_source()).as_str(), "checkpoints"),
        (
            flow.offset_syncs == OffsetSyncs::Target,
            policy.offset_syncs_topic(flow.name_of_source()).as_str(),
            "offset_syncs",
        ),
        (flow.heartbeat_interval_ms > 0, HEARTBEATS_TOPIC, "heartbeat_interval_ms"),
        (!flow.hand_over.is_empty(), flow.hand_over.as_str(), "export_mm2_offsets_to"),
    ] {
        if is_on {
            target.own_topic(topic, purpose);
        }
    }
    if !flow.take_over.is_empty() {
        target.add(ResourceType::Topic, &Name::literal(&flow.take_over), &[Read], "import_mm2_offsets_from");
    }
    if !setup.worker_group.is_empty() {
        target.add(ResourceType::Group, &Name::literal(setup.worker_group), &[Read], "worker_group");
    }
}

fn for_clients(flow: &Flow, selected: &Selected, target: &mut At<'_>) {
    for group in selected.groups.iter().filter(|_| flow.sync_groups) {
        target.add(ResourceType::Group, group, &[Read], "sync_group_offsets");
    }
    for (is_on, operations, purpose) in [
        (flow.sync_topic_acls, [Describe, Alter], "sync_topic_acls"),
        (flow.sync_scram_users, [Describe, Alter], "sync_scram_users"),
        (flow.sync_client_quotas, [DescribeConfigs, AlterConfigs], "sync_client_quotas"),
    ] {
        if is_on {
            target.cluster(&operations, purpose);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::way_back::derive;

    fn selected(topic: &str) -> Selected {
        Selected { topics: vec![Name::literal(topic)], groups: vec![Name::literal("billing")] }
    }

    /// `flow` copies `orders` to `remote`.
    fn failover_lines(flow: &Flow, remote: &str) -> Vec<String> {
        let reverse = derive(flow, &[("orders".to_owned(), remote.to_owned())].into()).expect("derived");
        lines(|setup| of_failover(flow, reverse, &selected(remote), setup))
    }

    fn lines(needs: impl FnOnce(&Setup<'_>) -> Vec<Need>) -> Vec<String> {
        let needs = needs(&Setup { worker_group: "", flows: &[], own_topics: &BTreeMap::new() });
        let required = needs.iter().filter(|need| need.is_required);
        required.map(|need| format!("{} {:?} {}", need.cluster, need.operation, need.name.text)).collect()
    }

    #[test]
    fn a_feature_that_is_off_needs_nothing() {
        let mut flow = Flow::new("east", "west");
        flow.sync_topic_configs = false;
        flow.sync_topic_acls = false;
        flow.sync_groups = false;
        flow.checkpoints = false;
        flow.offset_syncs = OffsetSyncs::Off;
        flow.heartbeat_interval_ms = 0;
        let mut needs = lines(|setup| of_flow(&flow, &selected("orders"), setup));
        needs.retain(|line| !line.contains("__strait_"));
        let expected = [
            "east Read orders",
            "west Read east.orders",
            "west Write east.orders",
            "west Create east.orders",
            "west Alter east.orders",
        ];
        assert_eq!(needs, expected);
    }

    #[test]
    fn a_failover_needs_the_opposite_direction_and_acls() {
        let mut flow = Flow::new("east", "west");
        (flow.rename, flow.sync_topic_acls) = (Rename::Identity, false);
        let needs = failover_lines(&flow, "orders");
        for line in [
            "east Write orders",
            "east Write __strait_state",
            "east Read billing",
            "east Write west.heartbeats",
            "west Write east.heartbeats",
            "east Alter ",
            "west Alter ",
        ] {
            assert!(needs.iter().any(|need| need == line), "{line} is not in {needs:?}");
        }
    }

    #[test]
    fn a_failover_copies_remote_topics_back_into_their_originals() {
        let needs = failover_lines(&Flow::new("east", "west"), "east.orders");
        for line in ["west Read east.orders", "east Write orders"] {
            assert!(needs.iter().any(|need| need == line), "{line} is not in {needs:?}");
        }
        for line in [
            "west Read orders",
            "east Write west.orders",
            "west DescribeConfigs heartbeats",
            "west Alter east.heartbeats",
            "west AlterConfigs east.heartbeats",
        ] {
            assert!(needs.iter().all(|need| need != line), "{line} is in {needs:?}");
        }
    }

    #[test]
    fn only_names_and_prefixes_have_a_sample() {
        assert_eq!(Name::matching(r"shop\.eu"), Some(Name::literal("shop.eu")));
        assert_eq!(Name::matching(r"shop\..*"), Some(Name::below("shop.")));
        assert_eq!(Name::matching(".*"), Some(Name::below("")));
        assert_eq!(Name::matching("(a|b).*"), None);
    }
}
