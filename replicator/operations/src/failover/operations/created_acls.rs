//! The ACLs with which Strait has closed or opened the topics of an operation.

use std::collections::BTreeSet;

use strait_failover::operation::{OperationKind, Side};
use strait_failover::permissions::is_wide;
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::denials::CreatedAcls;
use strait_replicator_flow::state_topic::StateTopic;

use super::outcome::NotDone;
use super::steps::Steps;

impl Steps {
    /// The denials that other pairs have created for the `arriving` topics count too.
    pub(super) async fn created_acls(&self, side: Side, arriving: &[String]) -> Result<CreatedAcls, NotDone> {
        let (here, there, cluster) =
            (&self.alias(side)?, &self.alias(side.other())?, self.cluster(side).await?);
        let factor = self.context.control.configuration().replication_factor_at(here);
        let failed = |error| NotDone::at_cluster(here, &error);
        let topic = StateTopic::open(cluster.clone(), factor, None).await.map_err(failed)?;
        let other = self.context.status.cluster_statuses().into_iter().find(|status| status.alias == *there);
        let other_id = other.and_then(|status| status.cluster_id).unwrap_or_default();
        let (mut made, known) =
            (CreatedAcls::new((here, cluster), topic.clone(), (there, other_id)), self.state(here));
        let state = known.read_open(&topic).await.map_err(failed)?;
        made.load(&state);
        made.adopt_denials(&state, arriving);
        drop(state);
        // An abort opens the side that clients were leaving, but not for the topics that work at the other one.
        let asked = &self.asked;
        let leaves_some = match (asked.kind, side) {
            (OperationKind::Promote, Side::Source) => !asked.already_moved.is_empty(),
            (OperationKind::Failback, Side::Target) => asked.moving() != TopicSet::ALL,
            _ => false,
        };
        if asked.is_partial() || leaves_some {
            let names = made.all().iter().map(|acl| acl.topics.name.clone()).collect();
            let topics = BTreeSet::from_iter(self.topics_with_absent(side, &names).await?);
            made.retain(|acl| {
                is_wide(acl) || acl.topics.prefix().is_none() && topics.contains(&acl.topics.name)
            });
        }
        Ok(made)
    }
}
