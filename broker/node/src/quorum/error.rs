//! Why the controllers can't be asked, or their log can't be followed.

use strait_broker_core::metadata::LoadError;
use strait_client::ConnectionError;
use strait_wire::api_key::ApiKey;
use strait_wire::error_code::ErrorCode;

/// A request that did not reach the active controller, or that it refused.
#[derive(Debug, thiserror::Error)]
pub enum QuorumError {
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error("no active controller was found: {}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    NotFound(Vec<QuorumError>),
    #[error("{address} does not know of an active controller")]
    NoLeader { address: String },
    #[error("{address} is not an Apache Kafka 4 controller")]
    NoController { address: String },
    #[error("{address} refused {api}: {code}")]
    Refused { address: String, api: ApiKey, code: ErrorCode },
    #[error(
        "{address} did not authorize the {api} request: grant access with `kafka-acls --add --cluster \
         --operation {operation} --allow-principal User:NAME`"
    )]
    NotAllowed { address: String, api: ApiKey, operation: &'static str },
    #[error("{address}: invalid response to {api}: {reason}")]
    InvalidResponse { address: String, api: ApiKey, reason: String },
    #[error("the active controller did not answer in time")]
    TimedOut,
}

impl QuorumError {
    /// The error for the code in a response, if it is one.
    pub(super) fn check(address: &str, api: ApiKey, code: i16) -> Result<(), Self> {
        let operation = match api {
            ApiKey::DESCRIBE_QUORUM => "Describe",
            // At a controller. Brokers tell everybody.
            ApiKey::DESCRIBE_CLUSTER => "Alter",
            _ => "ClusterAction",
        };
        match ErrorCode(code) {
            ErrorCode::NONE => Ok(()),
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED => {
                Err(Self::NotAllowed { address: address.to_owned(), api, operation })
            }
            code => Err(Self::Refused { address: address.to_owned(), api, code }),
        }
    }

    pub(super) fn invalid(address: &str, api: ApiKey, reason: impl ToString) -> Self {
        Self::InvalidResponse { address: address.to_owned(), api, reason: reason.to_string() }
    }

    /// Whether a retry only helps after settings or permissions have changed.
    pub(crate) fn is_permanent(&self) -> bool {
        match self {
            Self::Connection(ConnectionError::Unsupported(_) | ConnectionError::Encode { .. })
            | Self::NotAllowed { .. }
            | Self::NoController { .. } => true,
            Self::Connection(error) => error.is_unauthorized(),
            Self::NotFound(errors) => errors.iter().all(Self::is_permanent),
            _ => false,
        }
    }
}

/// The metadata log can't be followed. Only after `Quorum` may another attempt succeed.
#[derive(Debug, thiserror::Error)]
pub enum ObserverError {
    #[error(transparent)]
    Quorum(QuorumError),
    #[error("the cluster's metadata can't be loaded: {0}")]
    Load(#[from] LoadError),
    #[error("the controller {address} belongs to another cluster")]
    OtherCluster { address: String },
    #[error(
        "the controllers have lost metadata that was committed up to offset {offset}; the controllers were reformatted or restored from a backup"
    )]
    Diverged { offset: i64 },
}

impl From<QuorumError> for ObserverError {
    fn from(error: QuorumError) -> Self {
        match error {
            QuorumError::Refused { address, code: ErrorCode::INCONSISTENT_CLUSTER_ID, .. } => {
                Self::OtherCluster { address }
            }
            error => Self::Quorum(error),
        }
    }
}
