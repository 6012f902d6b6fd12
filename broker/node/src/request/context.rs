//! The context of a request: the broker, the client, and its connection.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use super::thread_time::ThreadTime;
use crate::settings::Endpoint;
use crate::state::cluster::Sender;
use crate::state::node::Node;

/// What a handler needs besides the request.
#[derive(Clone, Debug)]
pub(crate) struct RequestContext {
    pub(crate) node: Arc<Node>,
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
    pub(crate) client_id: String,
    pub(crate) session: Arc<Session>,
    /// Of the whole request, without its length.
    pub(crate) request_bytes: usize,
    /// What is in files can be sent out of them.
    pub(crate) sends_files: bool,
    pub(crate) thread_time: ThreadTime,
    /// Set where client quotas do not apply.
    pub(crate) exemption: OnceLock<()>,
}

impl RequestContext {
    /// The client, for a request that is forwarded to the controller.
    pub(crate) fn sender(&self) -> Sender {
        Sender {
            principal: self.session.principal.clone(),
            address: self.session.peer.ip(),
            client_id: self.client_id.clone(),
            correlation_id: self.correlation_id,
        }
    }
}

/// The client of a connection: shared by its requests, replaced when it authenticates again.
#[derive(Clone, Debug)]
pub(crate) struct Session {
    /// Type and name, e.g. `User:alice`.
    pub(crate) principal: String,
    pub(crate) peer: SocketAddr,
    /// The address of the broker for this client.
    pub(crate) endpoint: Arc<Endpoint>,
    /// The name of the listener that it connected to.
    pub(crate) listener: String,
    /// Whether the client is Strait's, as it said first (KIP-511).
    pub(crate) is_strait: Arc<OnceLock<bool>>,
}
