//! The replicator daemon: it runs the flows of a configuration and serves REST, metrics and the console.
//!
//! The copy is in `strait-replicator-flow`, changes at run time and failover are in `strait-replicator-operations`, and the
//! rules of both are in `strait-replicator-core` and `strait-failover`.

// Starts the flows on their threads, and the HTTP server beside them.
mod daemon;
// The configuration and the functions of version 0.2.0.
pub mod configuration;
mod entry_points;
// Keeps changes from undoing a failover.
mod failover_guard;
// The log of the process, as far as REST controls it.
mod log;
// Resumes flows whose pauses have ended.
mod pause_ends;
// The status as metrics, as REST and as pages for people.
mod console;
mod metrics;
mod rest;

pub use daemon::{DaemonError, RunOptions, run_with_options};
pub use entry_points::{Reload, run, run_with};
pub use log::ProcessLog;
pub use strait_replicator_operations::failover::{Hook, HookEvent};

/// Tests whether a configuration can run on its clusters, as `strait check` does.
pub mod check {
    pub use strait_replicator_operations::check::{
        CheckOptions, Finding, Level, MatchingTopic, Report, check,
    };
}

/// The changes by REST that override the configuration file, as REST serves them.
pub mod drift {
    pub use strait_replicator_operations::control::{Drift, Override, OverrideKind};
}

/// The configuration with every key of this version, as [`run_with_options`] takes it.
///
/// Its structs and enums gain fields and variants in any version. Read them from a file, or start from `new` and set fields.
pub mod current {
    pub use strait_replicator_flow::configuration;
    pub use strait_replicator_flow::flow::mm2::take_over::plan as plan_take_over;
    pub use strait_replicator_operations::control::Reload;
}

/// The status of the daemon and its flows, as REST serves it.
pub mod status {
    pub use strait_replicator_flow::status::{
        AclRuleState, AclStatus, AclsState, AclsStatus, BrokerStatus, ClusterStatus, ConfigState,
        ConfigStatus, ConfigsStatus, DaemonStatus, ErrorStatus, FlowState, FlowStatus, GroupPartitionStatus,
        GroupState, GroupStatus, GroupSync, GroupTranslation, Inactive, LedgerEntry, PartitionStatus,
        PrincipalRow, PrincipalState, PrincipalStatus, PrincipalsState, PrincipalsStatus, SameOffsetsStatus,
        SchemasState, SchemasStatus, ShiftedRange, Subject, TargetLimit, TopicNotCopied, TopicState,
        TopicStatus,
    };
}

/// Resuming where MirrorMaker 2 stopped.
pub mod take_over {
    pub use strait_replicator_flow::flow::mm2::take_over::{TakeOverError, TakeOverRow};

    pub use crate::entry_points::plan;
}
