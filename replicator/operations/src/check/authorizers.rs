//! Whether a flow would copy a secured source to a target that lets everybody read.

use strait_client::Cluster;
use strait_replicator_core::acl_plan::Listed;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::listed_acls;

use super::connections::Connected;
use super::report::{Finding, Level};

pub(super) async fn check(flow: &Flow, [source, target]: [&Connected; 2]) -> Option<Finding> {
    if !flow.sync_topic_acls {
        return None;
    }
    let has_authorizer = async |connected: &Connected| {
        let cluster = Cluster::connect(connected.config.clone()).await?;
        listed_acls(&cluster).await.map(|listed| listed != Listed::NoAuthorizer)
    };
    match tokio::try_join!(has_authorizer(source), has_authorizer(target)) {
        Ok((true, false)) => {
            let Flow { source, target, .. } = flow;
            let found = format!(
                "{source} has an authorizer and {target} has none, so Strait copies no topic: every client of {target} could read the copies"
            );
            let fix = format!("Give {target} an authorizer, or accept this with `sync_topic_acls = false`.");
            Some(Finding::new(Level::Failure, &flow.id(), "topics", found).with_fix(fix))
        }
        Ok(_) => None,
        Err(error) => Some(Finding::untested(
            &flow.id(),
            "topics",
            "whether both clusters have an authorizer",
            &format!("a request failed: {error}"),
        )),
    }
}
