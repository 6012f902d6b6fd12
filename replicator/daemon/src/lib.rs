//! The replicator daemon: it runs the flows of a configuration and serves REST, metrics and the console.
//!
//! The copy is in `strait-replicator-flow`, changes at run time and failover are in `strait-replicator-operations`, and the
//! rules of both are in `strait-replicator-core` and `strait-failover`.
//!
//! To run the daemon in a program, pass a [`config::Configuration`] to [`replicate`]. The modules [`configuration`] and
//! [`current`], and the functions that take their types, serve programs that were written for earlier versions.

// Starts the flows on their threads, and the HTTP server beside them.
mod daemon;
// Keeps large responses off the async thread.
mod blocking;
// The configuration types and functions of earlier versions.
mod compat;
// The facts from which the model of health is computed.
mod health;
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

pub use compat::entry_points::{Reload, RunOptions, run, run_with, run_with_options};
pub use daemon::{DaemonError, DaemonOptions, replicate};
pub use log::ProcessLog;
pub use strait_replicator_operations::failover::{Hook, HookEvent};

/// Tests whether a configuration can run on its clusters, as `strait check` does.
pub mod check {
    pub use strait_replicator_operations::check::{
        CheckOptions, Finding, Level, MatchingTopic, Report, check as check_configuration,
    };

    pub use crate::compat::entry_points::check;
}

/// The changes by REST that override the configuration file, as REST serves them.
pub mod drift {
    pub use strait_replicator_operations::control::{Drift, Override, OverrideKind};
}

/// The configuration with every key, as [`replicate`] takes it. The caller reads files and the environment.
///
/// Its tables and choices are non-exhaustive, and gain fields and variants in any version. Deserialize a table, or start from
/// `new` and set its fields.
pub mod config {
    pub use strait_replicator_flow::configuration::{
        AddedHeader, Addresses, ClientAuth, Cluster, Compression, Configuration, DefaultsOf, Delivery,
        Detail, Flow, GapPadding, Gateway, GatewayTls, GrantType, Http, HttpTls, Isolation, KEYS, Key, Kind,
        Limits, Mechanism, Metrics, OffsetSyncs, Offsets, OnLoss, OnRefused, Problem, RateLimitHours,
        RecordCondition, Rename, Sasl, SchemaIdMode, SchemaRegistry, Secret, Start, Timestamps, Tls,
        TokenProvider, TopicPatterns, TopicSettings, TranslatedParts, USABLE,
    };
    pub use strait_replicator_operations::control::Reload;
}

/// The configuration with the keys of version 0.2.0, as [`run`] takes it. Each type converts into that of [`config`] with `From`.
pub mod configuration {
    pub use strait_replicator_flow::configuration::{
        Key, Kind, Problem, RateLimitHours, Secret, Start, TopicPatterns, USABLE,
    };

    pub use crate::compat::v0_2::{Cluster, Configuration, Flow, KEYS, Mechanism, Sasl, Tls, TopicSettings};
    pub use crate::compat::v0_3::{
        ClientAuth, Compression, DefaultsOf, Delivery, Detail, Http, HttpTls, Isolation, Limits, Metrics,
        OffsetSyncs, OnLoss, OnRefused, Rename, Timestamps,
    };
}

/// The names that were current in version 0.3.0. Keys that were added since are only in [`config`].
pub mod current {
    pub use crate::compat::entry_points::{ReloadOf03 as Reload, plan_take_over};

    /// The configuration with the keys of version 0.3.0, as [`run_with_options`](crate::run_with_options) takes it. Each type
    /// converts into that of [`config`](crate::config) with `From`.
    pub mod configuration {
        pub use strait_replicator_flow::configuration::{
            Addresses, Key, Kind, Problem, RateLimitHours, Secret, Start, TopicPatterns, USABLE, problem,
        };

        pub use crate::compat::v0_3::{
            AddedHeader, ClientAuth, Cluster, Compression, Configuration, DefaultsOf, Delivery, Detail, Flow,
            GapPadding, GrantType, Http, HttpTls, Isolation, KEYS, Limits, Mechanism, Metrics, OffsetSyncs,
            Offsets, OnLoss, OnRefused, RecordCondition, Rename, Sasl, SchemaIdMode, SchemaRegistry,
            Timestamps, Tls, TokenProvider, TopicSettings, TranslatedParts,
        };
    }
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
    pub use strait_replicator_flow::flow::mm2::take_over::{TakeOverError, TakeOverRow, plan as plan_flow};

    pub use crate::compat::entry_points::plan;
}
