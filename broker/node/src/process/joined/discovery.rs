//! The first contact with the cluster: its controllers, its id and its metadata. Nothing in the cluster changes yet.

use std::sync::Arc;

use strait_broker_core::metadata::ClusterImage;
use strait_wire::message::api_versions::{ApiVersion, ApiVersionsRequest};
use strait_wire::metadata_record::address;
use tokio::time::Instant;

use super::error::{JoinError, Reason};
use crate::process::data_folder;
use crate::process::identity::{self, Identity};
use crate::quorum::{Observer, Quorum, QuorumError};
use crate::settings::Settings;
use crate::settings::cluster_keys::{INITIAL_BROKER_REGISTRATION_TIMEOUT_MS, REQUEST_TIMEOUT_MS};
use crate::state::cluster::Cluster;
use crate::system::random;

/// A cluster that the data folder belongs to from now on.
pub(crate) struct Discovered {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) identity: Identity,
    /// It has caught up.
    pub(super) observer: Observer,
}

/// Finds the cluster of `--join`, and formats a new data folder for it.
pub(crate) async fn discover(settings: &Arc<Settings>) -> Result<Discovered, JoinError> {
    Ok(Box::pin(find(settings)).await?)
}

async fn find(settings: &Arc<Settings>) -> Result<Discovered, Reason> {
    let (folder, node_id) = (&settings.data, settings.node_id());
    let stored = identity::read(folder, node_id)?;
    let mut controllers = settings.controller_client()?;
    controllers.bootstrap.extend(data_folder::stored_controllers(folder)?.unwrap_or_default());
    let quorum = Quorum::new(controllers).with_brokers(settings.broker_client()?);
    let versions = controller_versions(settings, &quorum).await?;
    let identity = match (stored.clone(), quorum.cluster_id().await) {
        (Some(stored), Ok(wanted)) if stored.cluster_id != wanted => {
            return Err(Reason::OtherCluster { path: folder.clone(), found: stored.cluster_id, wanted });
        }
        // Controllers tell their id only to administrators. The registration checks it too.
        (Some(stored), _) => stored,
        (None, cluster_id) => Identity { cluster_id: cluster_id?, directory_id: random::uuid()? },
    };
    let mut observer = Observer::new(&quorum, node_id, identity.directory_id);
    let image = observer.catch_up().await?;
    data_folder::store_controllers(folder, &controller_addresses(&image))?;
    if stored.is_none() {
        identity::write(folder, node_id, &identity)?;
    }
    Ok(Discovered {
        cluster: Arc::new(Cluster::new(Arc::clone(settings), quorum, versions)),
        identity,
        observer,
    })
}

/// Waits for an active controller.
async fn controller_versions(settings: &Settings, quorum: &Quorum) -> Result<Vec<ApiVersion>, QuorumError> {
    let request = ApiVersionsRequest {
        client_software_name: "strait".to_owned(),
        client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
    };
    let controller = quorum.connection("start", settings.millis(REQUEST_TIMEOUT_MS));
    let deadline = Instant::now() + settings.millis(INITIAL_BROKER_REGISTRATION_TIMEOUT_MS);
    if let Err(reason) = controller.open().await
        && !reason.is_permanent()
    {
        tracing::warn!(%reason, "waiting for the controller");
    }
    Ok(controller.call_until(&request, deadline).await?.api_keys)
}

fn controller_addresses(image: &ClusterImage) -> Vec<String> {
    let endpoints = image.controllers().values().flat_map(|controller| &controller.end_points);
    endpoints.map(|endpoint| address(&endpoint.host, endpoint.port.into())).collect()
}
