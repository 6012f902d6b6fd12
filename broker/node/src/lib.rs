//! One broker: listeners, connections, one file for each API key. The rules are in `strait_broker_core`, the files in
//! `strait_broker_log`.
//!
//! Each module uses those below it only.

// Backups of the metadata of an Apache Kafka cluster.
pub mod backup;
// Start, stop, periodic work, metrics.
mod process;
// Listeners, connections, authentication.
mod server;
// One file for each API key.
mod api;
// The context of a request, and what its client may do.
mod request;
// Topics, partitions, groups, transactions, metadata.
mod state;
// Certificates, and streams with and without TLS.
mod tls;
// Kafka's keys.
mod settings;
// The controllers of an Apache Kafka cluster, and their metadata.
mod quorum;
// Time, randomness, threads.
mod system;

pub use process::broker::{BrokerError, run, run_on};
pub use process::data_folder::DataFolderError;
pub use process::identity::IdentityError;
pub use process::joined::JoinError;
pub use process::joined::check_join;
pub use process::lock::LockError;
pub use process::open_files::raise_limit as raise_open_file_limit;
pub use quorum::{ObserverError, QuorumError};
pub use server::listener::ListenError;
pub use server::sasl::{SaslSetupError, TokenKeysError};
pub use settings::{MetricsDetail, SettingError, Settings};
pub use state::controller::{LoadError, StrayError};
pub use state::metadata::{BootstrapError, MetadataError, MetadataRecordError, RepairError};
pub use strait_broker_core::metadata::Finding;
pub use system::random::NoRandomnessError;
pub use tls::TlsError;
