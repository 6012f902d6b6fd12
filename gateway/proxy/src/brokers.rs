//! The brokers of one cluster, and what they support. Connections are routed by this list and never by what a client says.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use strait_client::{ClientConfig, ClientError, Cluster};
use strait_failover::gateways::Offer;
use strait_wire::codec::Message;
use strait_wire::message::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use tokio::sync::watch;

/// One cluster of the pair.
pub(crate) struct Brokers {
    pub(crate) alias: String,
    pub(crate) config: ClientConfig,
    /// By id. Empty until the cluster has answered.
    addresses: watch::Sender<BTreeMap<i32, String>>,
}

impl Brokers {
    pub(crate) fn new(alias: String, config: ClientConfig) -> Self {
        Self { alias, config, addresses: watch::Sender::default() }
    }

    pub(crate) fn ids(&self) -> Vec<i32> {
        self.addresses.borrow().keys().copied().collect()
    }

    /// The address of the `wanted` broker. For a bootstrap connection, or for an id that the cluster lacks, each `turn` gives another
    /// broker. Also returns whether that is a stand-in for the wanted one.
    pub(crate) fn choose(&self, wanted: Option<i32>, turn: usize) -> Option<(String, bool)> {
        let addresses = self.addresses.borrow();
        match wanted.and_then(|id| addresses.get(&id)) {
            Some(address) => Some((address.clone(), false)),
            None => {
                Some((addresses.values().nth(turn.checked_rem(addresses.len())?)?.clone(), wanted.is_some()))
            }
        }
    }

    /// Completes when the cluster has this broker.
    pub(crate) async fn appeared(&self, id: i32) {
        drop(self.addresses.subscribe().wait_for(|addresses| addresses.contains_key(&id)).await);
    }

    /// Lists the brokers again. Returns whether they have changed.
    pub(crate) async fn refresh(&self, cluster: &Cluster) -> Result<bool, ClientError> {
        let metadata = cluster.refresh(Some(&[])).await?;
        let found =
            BTreeMap::from_iter(metadata.brokers.values().map(|broker| (broker.id, broker.address())));
        Ok(self
            .addresses
            .send_if_modified(|known| !found.is_empty() && std::mem::replace(known, found.clone()) != found))
    }

    /// What all brokers that answer support.
    pub(crate) async fn offer(&self, cluster: &Cluster) -> Option<Offer> {
        let offers = self.ids().into_iter().map(async |id| {
            let connection = cluster.connection_to(id).await.ok()?;
            let request = ApiVersionsRequest {
                client_software_name: "strait".to_owned(),
                client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
            };
            let version =
                connection.version_of::<ApiVersionsRequest>().unwrap_or(ApiVersionsRequest::MIN_VERSION);
            connection
                .call_at(&request, version)
                .await
                .ok()
                .filter(|response| response.error_code == 0)
                .map(offer_in)
        });
        join_all(offers).await.into_iter().flatten().reduce(|one, other| one.shared_with(&other))
    }
}

fn offer_in(response: ApiVersionsResponse) -> Offer {
    let mut offer = Offer::default();
    offer
        .versions
        .extend(response.api_keys.into_iter().map(|api| (api.api_key, (api.min_version, api.max_version))));
    offer.features.extend(
        response.finalized_features.into_iter().map(|feature| (feature.name, feature.max_version_level)),
    );
    offer
}
