//! Backups of the metadata of an Apache Kafka cluster: `strait tools metadata`.
//!
//! A backup folder has generations. Each is a folder with a snapshot, the committed log after it, and a manifest.

mod error;
// The files.
mod encryption;
mod folder;
mod manifest;
mod reader;
mod writer;
// The metadata folder of one of Kafka's nodes.
mod log_dir;
// A running cluster.
mod live;
// Feature levels of a newer Kafka.
mod levels;
// The commands.
mod drill;
mod export;
mod follow;
mod metrics;
mod restore;
mod show;
mod verify;

use std::pin::Pin;

pub use error::{BackupError, Damage, Level};
pub use export::export;
pub use folder::Backup;
pub use follow::{Schedule, back_up, back_up_log_dir};
pub use live::LiveCluster;
pub use reader::Until;
pub use restore::{Restore, restore};
pub use show::{Section, Table, show, show_live};
pub use verify::{Outcome, Verdict, verify};

/// Boxed, so that it is compiled in this crate.
pub type Running<'a, T> = Pin<Box<dyn Future<Output = Result<T, BackupError>> + 'a>>;
