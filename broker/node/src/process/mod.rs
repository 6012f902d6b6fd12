//! The broker as a process: from its start on a data folder to its stop.

// Start and stop.
pub(crate) mod broker;
// As a member of an Apache Kafka cluster.
pub(crate) mod joined;
// The data folder: its owner, its ids, its lock.
pub(crate) mod data_folder;
pub(crate) mod identity;
pub(crate) mod lock;
// How many files it may open.
pub(crate) mod open_files;
// Periodic work.
mod housekeeping;
// `/livez` and `/readyz`.
mod health;
// `/metrics`.
mod metrics;
