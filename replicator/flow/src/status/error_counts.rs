//! Errors of clusters, counted by their kind. Kinds are a fixed list: Kafka's names of errors, and our names for what is none.

use std::collections::BTreeMap;
use std::sync::PoisonError;

use strait_client::{ClientError, ConnectionError};
use strait_wire::error_code::ErrorCode;

use super::DaemonStatus;

/// By alias and kind.
pub(super) type ErrorCounts = BTreeMap<(String, &'static str), u64>;

/// An error of a kind.
pub(crate) trait ErrorKind {
    fn kind(&self) -> &'static str;
}

impl ErrorKind for ErrorCode {
    fn kind(&self) -> &'static str {
        self.name()
    }
}

impl ErrorKind for ConnectionError {
    fn kind(&self) -> &'static str {
        match self {
            Self::Connect { .. } | Self::ConnectTimeout { .. } => "connect",
            Self::Tls { .. } => "tls",
            Self::Unauthorized { .. } | Self::Security { .. } => "unauthorized",
            Self::Timeout { .. } => "timeout",
            Self::Closed { .. } => "closed",
            Self::Decode { .. } | Self::Encode { .. } => "malformed",
            Self::Unsupported(_) => "unsupported",
            Self::VersionsRefused { code, .. } => code.name(),
            Self::TooManyInFlight { .. } => "too_many_in_flight",
        }
    }
}

impl ErrorKind for ClientError {
    fn kind(&self) -> &'static str {
        match self {
            Self::Connection(error) => error.kind(),
            Self::Bootstrap { failures } | Self::Advertised { failures } => {
                failures.first().map_or("connect", ErrorKind::kind)
            }
            Self::OtherCluster { .. } => "other_cluster",
            Self::UnknownBroker { .. } | Self::NoBrokers | Self::NoController => "no_broker",
            Self::Broker { error, .. } => error.code.name(),
            Self::Deadline { .. } => "timeout",
        }
    }
}

impl DaemonStatus {
    /// A cluster did not do what it was asked for.
    pub(crate) fn count_error(&self, cluster: &str, kind: &'static str) {
        let mut counts = self.error_counts.lock().unwrap_or_else(PoisonError::into_inner);
        *counts.entry((cluster.to_owned(), kind)).or_default() += 1;
    }

    /// Since the start, by alias and kind.
    pub fn error_counts(&self) -> ErrorCounts {
        self.error_counts.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
