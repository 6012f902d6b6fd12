//! Errors of connections, brokers and operations on a cluster.

use std::io;
use std::time::Duration;

use strait_wire::api_key::ApiKey;
use strait_wire::codec::{DecodeError, EncodeError, Request};
use strait_wire::error_code::ErrorCode;

use crate::security::SecurityError;

/// Client and broker support no common version of an API.
#[derive(Clone, Debug, thiserror::Error)]
#[error(
    "broker {address} supports versions {broker_min} to {broker_max} of {api}, but this client needs one of {our_min} to {our_max}"
)]
pub struct UnsupportedApiError {
    pub address: String,
    pub api: ApiKey,
    pub broker_min: i16,
    pub broker_max: i16,
    pub our_min: i16,
    pub our_max: i16,
}

/// A failed connection, or a failed request on it.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    #[error("{address}: {source}")]
    Connect { address: String, source: io::Error },
    #[error("{address}: could not connect within {after:?}")]
    ConnectTimeout { address: String, after: Duration },
    #[error("{address}: TLS: {source}")]
    Tls { address: String, source: io::Error },
    /// The broker refused the client's credentials.
    #[error("{address}: not authorized: {reason}")]
    Unauthorized { address: String, reason: String },
    /// The client's own credentials or trusted certificates can't be used.
    #[error("{address}: {source}")]
    Security { address: String, source: SecurityError },
    #[error("{address}: no response to {api} within {after:?}")]
    Timeout { address: String, api: ApiKey, after: Duration },
    #[error("{address}: connection closed: {reason}")]
    Closed { address: String, reason: String },
    #[error("{address}: invalid response to {api}: {source}")]
    Decode { address: String, api: ApiKey, source: DecodeError },
    #[error("{address}: {api} can't be encoded: {source}")]
    Encode { address: String, api: ApiKey, source: EncodeError },
    #[error(transparent)]
    Unsupported(#[from] UnsupportedApiError),
    #[error("{address}: the broker rejected the ApiVersions request: {code}")]
    VersionsRefused { address: String, code: ErrorCode },
    #[error("{address}: too many requests in flight, the limit is {limit}")]
    TooManyInFlight { address: String, limit: usize },
}

impl ConnectionError {
    /// Whether the broker may have processed the request.
    pub fn is_ambiguous(&self) -> bool {
        match self {
            Self::Timeout { .. } | Self::Closed { .. } | Self::Decode { .. } | Self::Unauthorized { .. } => {
                true
            }
            Self::Connect { .. }
            | Self::ConnectTimeout { .. }
            | Self::Tls { .. }
            | Self::Security { .. }
            | Self::Encode { .. }
            | Self::Unsupported(_)
            | Self::VersionsRefused { .. }
            | Self::TooManyInFlight { .. } => false,
        }
    }

    /// Whether the credentials are the cause, so that a retry only helps after they have changed.
    pub fn is_unauthorized(&self) -> bool {
        matches!(self, Self::Unauthorized { .. } | Self::Security { .. })
    }

    /// Whether a retry would fail with the same error.
    pub(crate) fn is_permanent(&self) -> bool {
        match self {
            Self::Encode { .. }
            | Self::Unsupported(_)
            | Self::VersionsRefused { .. }
            | Self::Tls { .. }
            | Self::Unauthorized { .. }
            | Self::Security { .. } => true,
            Self::Connect { .. }
            | Self::ConnectTimeout { .. }
            | Self::Timeout { .. }
            | Self::Closed { .. }
            | Self::Decode { .. }
            | Self::TooManyInFlight { .. } => false,
        }
    }
}

/// An error in a response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{code}{}", .message.as_ref().map(|text| format!(": {text}")).unwrap_or_default())]
pub struct BrokerError {
    pub code: ErrorCode,
    pub message: Option<String>,
}

/// The error of a code in a response; `Ok` for the code 0.
pub(crate) fn check_code(code: i16, message: Option<String>) -> Result<(), BrokerError> {
    let code = ErrorCode(code);
    if code.is_ok() { Ok(()) } else { Err(BrokerError { code, message }) }
}

/// An operation on a cluster that failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error("could not connect to any bootstrap server: {}", joined(failures))]
    Bootstrap { failures: Vec<ConnectionError> },
    /// A bootstrap server responds, but no broker can be reached at its advertised address.
    #[error(
        "could not connect to any broker at its advertised address (advertised.listeners): {}",
        joined(failures)
    )]
    Advertised { failures: Vec<ConnectionError> },
    #[error(
        "the bootstrap servers now belong to cluster {found}, but previously belonged to cluster {expected}"
    )]
    OtherCluster { expected: String, found: String },
    #[error("broker {id} is not in the cluster's metadata")]
    UnknownBroker { id: i32 },
    #[error("the cluster's metadata lists no brokers")]
    NoBrokers,
    #[error("the cluster has no controller")]
    NoController,
    #[error("{api}: {error}")]
    Broker { api: ApiKey, error: BrokerError },
    #[error("timed out after {after:?}, last error: {last}")]
    Deadline { after: Duration, last: String },
}

impl ClientError {
    /// A broker refused a request.
    pub(crate) fn refused<R: Request>(error: BrokerError) -> Self {
        Self::Broker { api: R::KEY, error }
    }

    /// Whether a broker refused the credentials, or does not authorize the operation.
    pub fn is_unauthorized(&self) -> bool {
        match self {
            Self::Broker { error, .. } => error.code.is_authorization(),
            Self::Connection(error) => error.is_unauthorized(),
            Self::Bootstrap { failures } | Self::Advertised { failures } => {
                failures.iter().any(ConnectionError::is_unauthorized)
            }
            Self::OtherCluster { .. }
            | Self::UnknownBroker { .. }
            | Self::NoBrokers
            | Self::NoController
            | Self::Deadline { .. } => false,
        }
    }
}

fn joined(failures: &[ConnectionError]) -> String {
    let failures: Vec<String> = failures.iter().map(ToString::to_string).collect();
    failures.join("; ")
}
