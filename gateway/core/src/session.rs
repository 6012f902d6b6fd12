//! One client's connection to one broker: what becomes of each request, and of its response.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use strait_failover::gateways::{Offer, Used};
use strait_wire::api_key::ApiKey;
use strait_wire::ids::Uuid;

use crate::addresses::Addresses;
use crate::login::Login;
use crate::request::{Incoming, Violation};
use crate::route::Route;
use crate::{refusal, translate};

/// A connection remembers this many names, and as many first batches. Beyond that it forgets them, and does some work again.
const MOST_REMEMBERED: usize = 10_000;

/// What a session needs to know when it begins.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SessionSettings {
    pub addresses: Arc<Addresses>,
    pub route: Arc<Route>,
    /// What both clusters support, as far as that is known.
    pub offer: Option<Arc<Offer>>,
    /// The brokers require SASL.
    pub has_sasl: bool,
}

/// Something that a broker has let this client use.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Noted {
    Name(Used),
    /// A topic that the request named only by its id at the cluster.
    TopicId(Uuid),
}

/// What becomes of a request.
pub enum Action {
    /// The segments of the frame for the broker. No response is expected for a Produce with `acks=0`.
    Forward(Vec<Bytes>, Option<Expected>),
    /// The gateway refuses it with this frame.
    Refuse(Vec<Bytes>),
}

type Translation = Box<dyn FnOnce(Bytes, &mut Session) -> Result<Reply, Violation> + Send>;

/// A response that the broker owes.
pub struct Expected {
    translation: Translation,
    is_awaited: bool,
}

/// A response for the client.
#[derive(Debug)]
#[non_exhaustive]
pub struct Reply {
    pub segments: Vec<Bytes>,
    /// The requests behind this one must not reach the broker, so the connection ends here.
    pub is_last: bool,
}

/// A producer's real id, with a topic by name or id, and a partition.
pub(crate) type ProducerPlace = (i64, String, Uuid, i32);

/// The state of one connection.
pub struct Session {
    pub(crate) addresses: Arc<Addresses>,
    pub(crate) route: Arc<Route>,
    pub(crate) offer: Option<Arc<Offer>>,
    pub(crate) login: Login,
    /// The client has named a leader epoch of an earlier term.
    pub(crate) has_earlier_epochs: bool,
    /// Where the broker has accepted a batch from a producer of an earlier term.
    proven: BTreeSet<ProducerPlace>,
    noted: BTreeSet<Noted>,
    news: Vec<Noted>,
}

impl SessionSettings {
    pub fn new(addresses: Arc<Addresses>, route: Arc<Route>) -> Self {
        Self { addresses, route, offer: None, has_sasl: false }
    }
}

impl Expected {
    pub(crate) fn new(
        translation: impl FnOnce(Bytes, &mut Session) -> Result<Reply, Violation> + Send + 'static,
    ) -> Self {
        Self { translation: Box::new(translation), is_awaited: false }
    }

    pub(crate) fn awaited_if(self, is_awaited: bool) -> Self {
        Self { is_awaited, ..self }
    }

    /// Whether the next request depends on this response, and must not be looked at before it.
    pub fn is_awaited(&self) -> bool {
        self.is_awaited
    }
}

impl Session {
    pub fn new(SessionSettings { addresses, route, offer, has_sasl }: SessionSettings) -> Self {
        Self {
            addresses,
            route,
            offer,
            login: Login::new(has_sasl),
            has_earlier_epochs: false,
            proven: BTreeSet::new(),
            noted: BTreeSet::new(),
            news: Vec::new(),
        }
    }

    pub fn is_logged_in(&self) -> bool {
        self.login.is_accepted()
    }

    /// Whether the next frame is a token of SASL, which can be shorter than any request.
    pub fn expects_bare_token(&self) -> bool {
        self.login.expects_bare_token()
    }

    /// Reads the header of the client's next frame.
    pub fn read(&self, frame: Bytes) -> Result<Incoming, Violation> {
        if self.login.expects_bare_token() {
            return Ok(Incoming::token(frame));
        }
        let incoming = Incoming::parse(frame)?;
        if self.login.allows(incoming.key()) {
            Ok(incoming)
        } else {
            Err(Violation::NotLoggedIn(incoming.key()))
        }
    }

    pub fn on_request(&mut self, incoming: &Incoming) -> Result<Action, Violation> {
        translate::request(incoming, self)
    }

    /// Takes the broker's next frame, without its length.
    pub fn on_response(&mut self, expected: Expected, frame: Bytes) -> Result<Reply, Violation> {
        (expected.translation)(frame, self)
    }

    /// The response to a request that was never forwarded, because the term has ended. Without one, the connection must be closed.
    pub fn on_switch(&self, incoming: &Incoming) -> Option<Vec<Bytes>> {
        refusal::moved(incoming)
    }

    /// Whether a request must wait at the start of a term, so that its client first learns that it has to rejoin its group.
    pub fn is_too_early(&self, incoming: &Incoming) -> bool {
        incoming.key() == ApiKey::FETCH && self.route.is_rejoining(incoming.client_id())
    }

    /// What the client has used for the first time since the last call.
    pub fn take_news(&mut self) -> Vec<Noted> {
        std::mem::take(&mut self.news)
    }

    /// Lets everything count as news again. A fetch session names a topic only while it has new records.
    pub fn repeat_news(&mut self) {
        self.news = self.noted.iter().cloned().collect();
    }

    pub(crate) fn note(&mut self, noted: Noted) {
        if self.noted.contains(&noted) {
            return;
        }
        if self.noted.len() >= MOST_REMEMBERED {
            self.noted.clear();
        }
        self.noted.insert(noted.clone());
        self.news.push(noted);
    }

    /// Notes a topic of a message that has either its name or its real id.
    pub(crate) fn note_topic(&mut self, name: &str, real_id: Uuid) {
        self.note(if real_id.is_zero() {
            Noted::Name(Used::Topic(name.to_owned()))
        } else {
            Noted::TopicId(real_id)
        });
    }

    pub(crate) fn is_proven(&self, place: &ProducerPlace) -> bool {
        self.proven.contains(place)
    }

    pub(crate) fn prove(&mut self, place: ProducerPlace) {
        if self.proven.len() >= MOST_REMEMBERED {
            self.proven.clear();
        }
        self.proven.insert(place);
    }
}

#[cfg(test)]
mod tests;
