//! The topics that the members of consumer groups read.

use std::collections::{BTreeMap, BTreeSet};

use strait_wire::consumer_protocol::{ConsumerProtocolSubscription, decode};
use strait_wire::message::consumer_group_describe::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribedGroup,
};

use super::coordinators::call_in_chunks;
use crate::cluster::Cluster;
use crate::error::{BrokerError, ClientError, check_code};

const STABLE: &str = "Stable";

impl Cluster {
    /// The topics that each group's members consume, with either group protocol. A group is left out if that is not known, for example
    /// because it is empty or rebalancing.
    pub async fn consumed_topics(
        &self,
        groups: &[String],
    ) -> Result<BTreeMap<String, BTreeSet<String>>, ClientError> {
        let classic = self.describe_groups(groups).await?.into_iter().filter_map(|(id, group)| {
            let group = group.ok().filter(|group| {
                group.state == STABLE && group.protocol_type == "consumer" && !group.members.is_empty()
            })?;
            let subscriptions = group
                .members
                .into_iter()
                .map(|member| decode::<ConsumerProtocolSubscription>(member.metadata).ok());
            let subscriptions: Vec<_> = subscriptions.collect::<Option<_>>()?;
            Some((id, subscriptions.into_iter().flat_map(|subscription| subscription.topics).collect()))
        });
        let mut topics = BTreeMap::from_iter(classic);
        let others = Vec::from_iter(groups.iter().filter(|id| !topics.contains_key(*id)).cloned());
        let described = self.call_coordinators(&others, async |connection, _, groups| {
            let Ok(version) = connection.version_of::<ConsumerGroupDescribeRequest>() else {
                return Ok(groups.iter().map(|id| (id.clone(), Ok(None))).collect());
            };
            let request = |group_ids| ConsumerGroupDescribeRequest { group_ids, ..Default::default() };
            let results =
                |response: ConsumerGroupDescribeResponse| response.groups.into_iter().map(assigned).collect();
            Ok(call_in_chunks(connection, version, groups, request, results).await?)
        });
        topics.extend(described.await?.into_iter().filter_map(|(id, assigned)| Some((id, assigned.ok()??))));
        Ok(topics)
    }
}

/// The broker resolves subscriptions by pattern, so only the assignment names their topics.
fn assigned(group: DescribedGroup) -> (String, Result<Option<BTreeSet<String>>, BrokerError>) {
    let topics = group.members.into_iter().flat_map(|member| {
        member
            .assignment
            .topic_partitions
            .into_iter()
            .map(|topic| topic.topic_name)
            .chain(member.subscribed_topic_names)
    });
    (
        group.group_id,
        check_code(group.error_code, None).map(|()| (group.group_state == STABLE).then(|| topics.collect())),
    )
}
