//! The gateway: a Kafka proxy for one flow's pair of clusters, which takes its clients along when they move.
//!
//! This crate has the sockets and the clocks. The rules are in `strait-gateway-core`. Both are internal, and may change in any version.

// The brokers of both clusters.
mod brokers;
// The logins, risks and refusals of this instance's clients.
mod clients;
// One client.
mod connection;
// Reads and writes the state topic of one cluster.
mod follower;
// What all connections and both followers share.
mod instance;
// Certificates with the subjects of clients.
mod issuer;
// Accepts connections.
mod listener;
// The logins file, as it is now.
mod logins;
// What the instance counts, and how Prometheus sees it.
mod metrics;
// Starts and stops everything.
mod process;
// Reads the last copies before a failover.
mod tails;
// TLS towards clients.
mod tls;
// Tries the logins of clients at the standby.
mod trials;
// What this instance's clients have used.
mod usage;

pub use process::{GatewayError, GatewayOptions, serve};
