//! Removes Strait from all clusters of a configuration. A running daemon would write its state again, so this works without one.

use futures_util::future::try_join_all;
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt, Metadata};
use strait_replicator_core::lease::LeaseTerms;
use strait_replicator_flow::configuration::{Configuration, Flow};
use strait_replicator_flow::topic_names::{KNOWN, is_own_topic};

use super::{Scope, Trace, TraceError, Traces};
use crate::wait::Wait;

/// A daemon or a gateway that has not renewed its lease for this long no longer writes.
const LEASE: LeaseTerms = LeaseTerms::FLOW;

/// What is to be removed.
pub struct Uninstallation(Vec<Traces>);

impl Uninstallation {
    /// Fails if a cluster does not answer, or a daemon or gateway still writes to one.
    pub async fn plan(configuration: &Configuration) -> Result<Self, TraceError> {
        let planned = configuration.clusters.iter().map(async |(alias, cluster)| {
            let cluster = Cluster::connect(cluster.client_config())
                .await
                .map_err(|error| TraceError::at(alias, error))?;
            let metadata = cluster.refresh(None).await.map_err(|error| TraceError::at(alias, error))?;
            check_silence(alias, &cluster, &metadata).await?;
            // Flows that were created by a command are not in the file.
            let pairs = configuration
                .clusters
                .keys()
                .filter(|other| *other != alias)
                .map(|other| Flow::new(alias, other));
            let of_file =
                configuration.flows.iter().filter(|flow| [&flow.source, &flow.target].contains(&alias));
            let is_own = &|name: &str| {
                is_own_topic(name)
                    || KNOWN.iter().any(|known| [known.state, known.offset_map].contains(&name))
                    || name == configuration.worker_group && !metadata.topics.contains_key(name)
            };
            let flows = pairs.chain(of_file.cloned()).collect();
            let scope = Scope { flows, has_all_acls: true, is_own, spares_heartbeats: false, opens: true };
            Traces::find((alias, cluster), &scope).await
        });
        try_join_all(planned).await.map(Self)
    }

    pub fn list(&self) -> Vec<Trace> {
        self.0.iter().flat_map(Traces::list).collect()
    }

    /// Names what stays.
    pub fn notes(&self) -> Vec<String> {
        self.0.iter().filter_map(Traces::note).collect()
    }

    pub async fn perform(&self) -> Result<(), TraceError> {
        try_join_all(self.0.iter().map(Traces::remove)).await.map(drop)
    }
}

async fn check_silence(alias: &str, cluster: &Cluster, metadata: &Metadata) -> Result<(), TraceError> {
    let Some(topic) =
        KNOWN.iter().map(|known| known.state).find(|topic| metadata.topics.contains_key(*topic))
    else {
        return Ok(());
    };
    let end = async || {
        let listed = cluster
            .list_offsets(&[(topic.to_owned(), 0)], ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted)
            .await;
        let ends = listed.map_err(|error| TraceError::at(alias, error))?.into_iter();
        ends.map(|(_, end)| end.map(|end| end.offset).map_err(|error| TraceError::at(alias, error)))
            .sum::<Result<i64, _>>()
    };
    let (before, wait) = (end().await?, Wait::every(LEASE.renewal_interval).at_most(LEASE.valid_for));
    while end().await? == before {
        if !wait.pause().await {
            return Ok(());
        }
    }
    Err(TraceError::at(
        alias,
        format!("a daemon or a gateway still writes to {topic}; stop all of them first"),
    ))
}
