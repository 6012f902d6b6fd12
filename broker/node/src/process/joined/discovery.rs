//! The first contact with the cluster: its controllers, its id and its metadata. Nothing in the cluster changes yet.

use std::pin::Pin;
use std::sync::Arc;

use strait_broker_core::metadata::{Applicant, ClusterImage, Finding, FolderOrigin};
use strait_broker_log::DiskStore;
use strait_wire::message::api_versions::{ApiVersion, ApiVersionsRequest};
use strait_wire::metadata_record::address;
use tokio::time::Instant;

use super::check;
use super::error::{JoinError, Reason};
use crate::process::data_folder;
use crate::process::identity::{self, Identity};
use crate::quorum::{Observer, Quorum, QuorumError};
use crate::settings::Settings;
use crate::settings::cluster_keys::{INITIAL_BROKER_REGISTRATION_TIMEOUT_MS, REQUEST_TIMEOUT_MS};
use crate::state::cluster::Cluster;
use crate::system::random;
use crate::system::tasks::TaskWatch;

/// A cluster that the data folder belongs to from now on.
pub(crate) struct Discovered {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) identity: Identity,
    /// It has caught up.
    pub(super) observer: Observer,
}

/// Finds the cluster of `--join`, and formats a new data folder for it.
pub(crate) async fn discover(
    settings: &Arc<Settings>,
    origin: FolderOrigin,
    tasks: &TaskWatch,
) -> Result<Discovered, JoinError> {
    Ok(Box::pin(find(settings, origin, tasks)).await?)
}

async fn find(
    settings: &Arc<Settings>,
    origin: FolderOrigin,
    tasks: &TaskWatch,
) -> Result<Discovered, Reason> {
    let (folder, node_id) = (&settings.data, settings.node_id());
    let stored = identity::read(folder, node_id)?;
    let quorum = quorum(settings)?;
    let versions = controller_versions(settings, &quorum).await?;
    let identity = match (stored.clone(), quorum.cluster_id().await) {
        (Some(stored), Ok(wanted)) if stored.cluster_id != wanted => {
            return Err(Reason::OtherCluster { path: folder.clone(), found: stored.cluster_id, wanted });
        }
        // Controllers tell their id only to administrators. The registration checks it too.
        (Some(stored), _) => stored,
        (None, cluster_id) => Identity { cluster_id: cluster_id?, directory_id: random::uuid()? },
    };
    let mut observer = Observer::new(&quorum);
    let image = observer.catch_up().await?;
    refuse_obstacles(settings, &check::applicant(settings, stored.as_ref(), origin)?, &image).await?;
    data_folder::store_controllers(folder, &controller_addresses(&image))?;
    if stored.is_none() {
        identity::write(folder, node_id, &identity)?;
    }
    Ok(Discovered {
        cluster: Arc::new(Cluster::new(Arc::clone(settings), quorum, versions, tasks.clone())),
        identity,
        observer,
    })
}

fn quorum(settings: &Settings) -> Result<Quorum, Reason> {
    let mut controllers = settings.controller_client()?;
    controllers.bootstrap.extend(data_folder::stored_controllers(&settings.data)?.unwrap_or_default());
    Ok(Quorum::new(controllers).with_brokers(settings.broker_client()?))
}

/// A member that restarts does not wait for the other brokers.
async fn refuse_obstacles(
    settings: &Settings,
    applicant: &Applicant,
    image: &ClusterImage,
) -> Result<(), Reason> {
    let mut findings = applicant.check(image);
    if !applicant.is_member(image) {
        findings.extend(check::ask_brokers(settings, applicant, image).await?);
    }
    findings.extract_if(.., |finding| !finding.is_blocking).for_each(|warning| tracing::warn!("{warning}"));
    if findings.is_empty() { Ok(()) } else { Err(Reason::Obstacles(findings)) }
}

/// What would keep a broker with these settings from working in the cluster that it is to join, errors first. Neither
/// the cluster nor the data folder is changed.
pub fn check_join(
    settings: &Settings,
) -> Pin<Box<dyn Future<Output = Result<Vec<Finding>, JoinError>> + '_>> {
    Box::pin(async { Ok(all_findings(settings).await?) })
}

async fn all_findings(settings: &Settings) -> Result<Vec<Finding>, Reason> {
    let (folder, quorum) = (&settings.data, quorum(settings)?);
    let origin = data_folder::check_joined(&DiskStore, folder)?;
    let stored = identity::read(folder, settings.node_id())?;
    let (cluster_id, applicant) =
        (quorum.cluster_id().await?, check::applicant(settings, stored.as_ref(), origin)?);
    // A start waits for controllers; a check does not.
    quorum.connection("check", settings.millis(REQUEST_TIMEOUT_MS)).open().await?;
    let image = Observer::new(&quorum).catch_up().await?;
    let mut findings = applicant.check(&image);
    findings.extend(Applicant::check_restrictions(&image));
    if let Some(stored) = stored.filter(|stored| stored.cluster_id != cluster_id) {
        let problem =
            format!("{} belongs to cluster {}, not to {cluster_id}", folder.display(), stored.cluster_id);
        findings.push(Finding::error(problem, "use an empty data folder"));
    }
    findings.extend(check::ask_brokers(settings, &applicant, &image).await?);
    findings.sort_by_key(|finding| !finding.is_blocking);
    Ok(findings)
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
