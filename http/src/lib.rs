//! The HTTP server with its access control, health, problem details and metrics, and the settings of outgoing requests.

// Files that are read again when they change.
mod reload;
// Errors that programs can read.
mod problem;
// Certificates of the server and its clients.
mod tls;
// Who may call what.
mod access;
// Listens and stops.
mod server;
// Alive and ready.
mod health;
// Series read at each scrape.
mod metrics;
// The commit that the program was built from.
mod commit;
// Version, CPU and memory.
mod process;
// The settings of outgoing requests.
mod client;
// Metrics pushed to an OpenTelemetry receiver.
mod otlp;

pub use access::{
    Access, AccessError, AccessSettings, AdminTokenFile, Audit, AuditEntry, AuditedChange, AuditedChanges,
    Caller, Role,
};
pub use client::{client_config, is_https, system_authorities};
pub use commit::{commit, set_commit};
pub use health::health;
pub use metrics::{Families, Kind, Registry, metrics};
pub use otlp::{OtlpError, OtlpExporter, OtlpSettings};
pub use problem::Problem;
pub use process::register;
pub use reload::{Reloaded, Source};
pub use server::Server;
pub use tls::Certificates;
