//! The replicator daemon: it runs the flows of a configuration and serves REST, metrics and the console.
//!
//! The copy is in `strait-replicator-flow`, changes at run time and failover are in `strait-replicator-operations`, and the
//! rules of both are in `strait-replicator-core` and `strait-failover`.

// Starts the flows on their threads, and the HTTP server beside them.
mod daemon;
// Keeps large responses off the async thread.
mod blocking;
// The facts from which the model of health is computed.
mod health;
// The history of a period, for an auditor.
mod export;
// The log of the process, as far as REST controls it.
mod log;
// Resumes flows whose pauses have ended.
mod pause_ends;
// Tells the other workers about this worker's shards.
mod reporting;
// The values of the configuration with their origins.
mod settings;
// The list of the workers that share flows.
mod workers;
// The status as metrics, as REST and as pages for people.
mod console;
mod metrics;
mod rest;

pub use daemon::{DaemonError, DaemonOptions, replicate};
pub use log::ProcessLog;
pub use strait_replicator_operations::failover::{Hook, HookEvent};

/// Tests whether a configuration can run on its clusters, as `strait check` does.
pub mod check {
    pub use strait_replicator_operations::check::{
        CheckOptions, Level, Report, check as check_configuration,
    };
}

/// The changes by REST that override the configuration file, as REST serves them.
pub mod drift {
    pub use strait_replicator_operations::control::{Drift, Override, OverrideKind};
}

/// The configuration with every key, as [`replicate`] takes it. The caller reads files and the environment.
pub mod config {
    pub use strait_replicator_flow::configuration::{
        Cluster, Configuration, Flow, Gateway, KEYS, Key, Kind, Metrics, Problem, Start, TopicPatterns,
        TopicSettings, USABLE,
    };
    pub use strait_replicator_flow::topic_names::has_only_name_characters;
    pub use strait_replicator_operations::control::Reload;
}

/// The status of the daemon and its flows, as REST serves it.
pub mod status {
    pub use strait_replicator_flow::status::{DaemonStatus, FlowStatus};
}

/// Removing Strait from its clusters.
pub mod uninstall {
    pub use strait_replicator_operations::traces::Uninstallation;
}

/// Resuming where MirrorMaker 2 stopped.
pub mod take_over {
    pub use strait_replicator_flow::flow::mm2::take_over::{TakeOverRow, plan as plan_flow};
}
