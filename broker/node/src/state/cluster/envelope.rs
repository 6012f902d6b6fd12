//! A client's request goes to the active controller in an Envelope, and is authorized there as the client's (KIP-590).

use std::net::IpAddr;

use bytes::Bytes;
use strait_wire::codec::{DecodeError, EncodeError, Request, request_frame, response_body};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::envelope::EnvelopeRequest;
use strait_wire::principal::DefaultPrincipalData;
use tokio::time::Instant;

use super::Cluster;
use crate::quorum::QuorumError;
use crate::settings::cluster_keys;

/// The client of a forwarded request.
#[derive(Clone, Debug)]
pub(crate) struct Sender {
    /// Type and name, e.g. `User:alice`.
    pub(crate) principal: String,
    pub(crate) address: IpAddr,
    pub(crate) client_id: String,
    pub(crate) correlation_id: i32,
}

/// The controller did not answer the request inside.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ForwardError {
    #[error(transparent)]
    Quorum(#[from] QuorumError),
    #[error("the controller refused the forwarded request with {0}")]
    Refused(ErrorCode),
    #[error(transparent)]
    Encode(#[from] EncodeError),
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

impl Cluster {
    /// The controller's response to a client's request.
    pub(crate) async fn forward<R: Request>(
        &self,
        sender: &Sender,
        request: &R,
        version: i16,
    ) -> Result<R::Response, ForwardError> {
        let frame = request_frame(request, version, sender.correlation_id, &sender.client_id)?;
        let without_length = Bytes::from(frame.concat()).slice(size_of::<i32>()..);
        Ok(response_body::<R>(self.send_envelope(sender, without_length).await?, version)?.1)
    }

    async fn send_envelope(&self, sender: &Sender, request_data: Bytes) -> Result<Bytes, ForwardError> {
        let (kind, name) = sender.principal.split_once(':').unwrap_or(("User", &sender.principal));
        let (principal_type, name) = (kind.to_owned(), name.to_owned());
        let principal = DefaultPrincipalData { principal_type, name, token_authenticated: false };
        let client_host_address = match sender.address {
            IpAddr::V4(address) => Bytes::copy_from_slice(&address.octets()),
            IpAddr::V6(address) => Bytes::copy_from_slice(&address.octets()),
        };
        let envelope = EnvelopeRequest {
            request_data,
            request_principal: Some(principal.to_bytes()?),
            client_host_address,
        };
        let deadline = Instant::now() + self.settings.millis(cluster_keys::REQUEST_TIMEOUT_MS);
        let response = self.forwarding.call_until(&envelope, deadline).await?;
        match ErrorCode(response.error_code) {
            ErrorCode::NONE => Ok(response.response_data.unwrap_or_default()),
            code => Err(ForwardError::Refused(code)),
        }
    }
}
