//! The feature levels that a cluster has finalized (KIP-584).

use strait_wire::message::api_versions::ApiVersionsRequest;

use crate::cluster::Cluster;
use crate::error::{ClientError, check_code};

impl Cluster {
    /// The finalized level of a feature, such as `metadata.version`; `None` if the cluster reports none.
    pub async fn feature_level(&self, feature: &str) -> Result<Option<i16>, ClientError> {
        let request = ApiVersionsRequest {
            client_software_name: "strait".to_owned(),
            client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
        };
        let response = self.call_any(&request).await?;
        check_code(response.error_code, None).map_err(ClientError::refused::<ApiVersionsRequest>)?;
        let finalized = response.finalized_features.into_iter().find(|finalized| finalized.name == feature);
        Ok(finalized.map(|finalized| finalized.max_version_level))
    }
}
