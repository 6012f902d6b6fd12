//! The controllers of an Apache Kafka cluster: finding the active one, requests to it, and its metadata log.

mod error;
// Fetch and FetchSnapshot for the metadata log.
mod fetch;
// Asks one node for the active controller.
mod discovery;
// What is known about the controllers, and connections to the active one.
mod controllers;
// Follows the metadata log.
mod observer;

pub(crate) use controllers::{ControllerConnection, Quorum};
pub use error::{ObserverError, QuorumError};
pub(crate) use observer::{Observer, Progress};
