//! The commands of the program.

pub(crate) mod audit;
pub(crate) mod bench;
pub(crate) mod bootstrap;
pub(crate) mod broker;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod config;
pub(crate) mod consume;
pub(crate) mod context;
// What commands about a running replicator share.
mod daemon;
pub(crate) mod demo;
pub(crate) mod events;
pub(crate) mod flow;
pub(crate) mod gateway;
pub(crate) mod group;
pub(crate) mod health;
pub(crate) mod init;
// What commands on any Kafka cluster share.
mod hooks;
mod kafka;
// The table that `replicate` shows on a terminal.
mod live;
pub(crate) mod log_level;
pub(crate) mod metadata;
pub(crate) mod migrate;
pub(crate) mod offsets;
pub(crate) mod produce;
pub(crate) mod replicate;
// How systemd learns that a daemon is ready, stops or hangs.
mod systemd;
// Completions and manual pages.
pub(crate) mod shell;
pub(crate) mod status;
pub(crate) mod support_bundle;
pub(crate) mod tools;
pub(crate) mod topic;
pub(crate) mod uninstall;
pub(crate) mod worker;
