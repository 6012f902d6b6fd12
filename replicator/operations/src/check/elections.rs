//! Whether a cluster of Amazon MSK still allows unclean leader elections, as it does by default, unlike Apache Kafka.

use strait_client::{ClientError, Cluster};

use super::connections::Connected;
use super::report::{Finding, Level};
use super::services::Service;

const UNCLEAN: &str = "unclean.leader.election.enable";

pub(super) async fn check(alias: &str, cluster: &Connected) -> Option<Finding> {
    if cluster.service != Some(Service::Msk) {
        return None;
    }
    let untested = |reason: &str| {
        Finding::untested(
            alias,
            "service",
            "whether the brokers allow unclean leader elections, as Amazon MSK does by default",
            reason,
        )
    };
    let finding = match value(cluster).await {
        Ok(Some(value)) if value == "false" => return None,
        Ok(Some(_)) => {
            let found = "the brokers allow unclean leader elections, which can lose records that Strait has copied, and so stop their partitions";
            Finding::new(Level::Warning, alias, "service", found.to_owned())
        }
        Ok(None) => untested(&format!("the broker does not report {UNCLEAN}")),
        Err(error) => untested(&format!("a request failed: {error}")),
    };
    Some(finding.with_fix(format!("Set {UNCLEAN}=false in the cluster's MSK configuration.")))
}

async fn value(connected: &Connected) -> Result<Option<String>, ClientError> {
    Cluster::connect(connected.config.clone()).await?.describe_shared_config(UNCLEAN).await
}
