//! One client's connection to one broker: what becomes of each request, and of its response.

// The client's library and login.
mod observer;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use strait_failover::gateways::{self, Offer, Risk, SEQUENCES_MS, StaticMember, Used};
use strait_wire::api_key::ApiKey;
use strait_wire::ids::Uuid;

use crate::broker_ids::BrokerIds;
use crate::library::Library;
use crate::login::Login;
use crate::login_check::{LoginCheck, MappedLogin, Verified};
use crate::markers::Markers;
use crate::own_topics::OwnTopics;
use crate::request::{Incoming, LONGEST_TOPIC, Violation};
use crate::route::Route;
use crate::tails::Tail;
use crate::users::Users;
use crate::{held_change, refusal, translate};
use observer::Observer;
pub use observer::{FailedLogin, Observation, Token};

/// A connection remembers this many first batches, and this many bytes of names. Beyond that it forgets them, and does some work again.
const MOST_PROVEN: usize = 5_000;
const MOST_NOTED_BYTES: usize = 256 << 10;
/// What a name takes beside its own bytes.
const NOTE_BYTES: usize = 64;
/// A broker that refuses a Produce with `acks=0` closes the connection within this time.
const UNANSWERED_MS: i64 = 1_000;
/// By default, librdkafka forgets a coordinator that it has not used for 15 minutes.
const COORDINATOR_CACHE_MS: i64 = 16 * 60_000;

/// What a session needs to know when it begins.
#[derive(Clone, Debug)]
pub struct SessionSettings {
    pub brokers: Arc<BrokerIds>,
    pub own_topics: Arc<OwnTopics>,
    pub route: Arc<Route>,
    /// What both clusters support, as far as that is known.
    pub offer: Option<Arc<Offer>>,
    /// The brokers require SASL.
    pub has_sasl: bool,
    /// The gateway checks the client's password itself, and logs in at the broker with other credentials.
    pub maps_logins: bool,
}

/// Something that a broker has let this client use.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Noted {
    Name(Used),
    /// A topic that the request named only by its id at the cluster.
    TopicId(Uuid),
    Leader(StaticMember),
    Client(Observation),
}

/// What becomes of a request.
pub enum Action {
    /// The segments of the frame for the broker. No response is expected for a Produce with `acks=0`.
    Forward(Vec<Bytes>, Option<Expected>),
    /// The gateway refuses it with this frame.
    Refuse(Vec<Bytes>),
    /// It begins a login that must not reach the broker. Continue with [`Session::check_login`].
    CheckLogin,
}

type Translation = Box<dyn FnOnce(Bytes, &mut Session) -> Result<Reply, Violation> + Send>;

/// A response that the broker owes.
pub struct Expected {
    translation: Translation,
    is_awaited: bool,
}

/// A response for the client.
#[derive(Debug)]
pub struct Reply {
    pub segments: Vec<Bytes>,
    /// The requests behind this one must not reach the broker, so the connection ends here.
    pub is_last: bool,
    /// It lets a producer begin its next transaction.
    pub has_ended_transaction: bool,
}

/// A producer that is ahead of where it was at the switch. If the partition's leader does not know it yet, its batch has overtaken one
/// that is still on another connection.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EarlyBatch {
    pub topic: Arc<str>,
    pub partition: i32,
    /// As the cluster has it.
    pub producer_id: i64,
}

/// A producer's real id, with a topic by name or id, and a partition.
pub(crate) type ProducerPlace = (i64, Arc<str>, Uuid, i32);

/// The state of one connection.
pub struct Session {
    pub(crate) brokers: Arc<BrokerIds>,
    pub(crate) own_topics: Arc<OwnTopics>,
    pub(crate) markers: Markers,
    pub(crate) library: Library,
    /// The client has added a group to its transaction, and has yet to end that.
    pub(crate) has_added_offsets: bool,
    pub(crate) route: Arc<Route>,
    pub(crate) offer: Option<Arc<Offer>>,
    pub(crate) login: Login,
    /// `None` if logins pass through.
    pub(crate) mapped_login: Option<MappedLogin>,
    /// The client has named a leader epoch of an earlier term.
    pub(crate) has_earlier_epochs: bool,
    /// Where the broker has accepted a batch from a producer of an earlier term.
    proven: BTreeSet<ProducerPlace>,
    /// The batches of the next request that the gateway refuses. `None` once the sequences of the last switch no longer count.
    pub(crate) overtaking: Option<BTreeSet<EarlyBatch>>,
    pub(crate) unread_tails: Vec<Tail>,
    noted: BTreeSet<Noted>,
    noted_bytes: usize,
    news: Vec<Noted>,
    observer: Observer,
    /// The topics of Produce requests with `acks=0` that the broker may yet refuse, and when the last of them was added.
    unanswered: (BTreeSet<Noted>, i64),
    pub(crate) now_ms: i64,
}

impl Noted {
    fn topic(name: &str, real_id: Uuid) -> Self {
        if real_id.is_zero() { Self::Name(Used::Topic(name.to_owned())) } else { Self::TopicId(real_id) }
    }

    fn name_bytes(&self) -> usize {
        match self {
            Self::Name(used) => used.name().len(),
            _ => 0,
        }
    }
}

impl SessionSettings {
    pub fn new(brokers: Arc<BrokerIds>, own_topics: Arc<OwnTopics>, route: Arc<Route>) -> Self {
        Self { brokers, own_topics, route, offer: None, has_sasl: false, maps_logins: false }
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
    pub fn new(
        SessionSettings { brokers, own_topics, route, offer, has_sasl, maps_logins }: SessionSettings,
    ) -> Self {
        Self {
            brokers,
            own_topics,
            markers: Markers::default(),
            library: Library::default(),
            has_added_offsets: false,
            route,
            offer,
            login: Login::new(has_sasl || maps_logins),
            mapped_login: maps_logins.then(MappedLogin::default),
            has_earlier_epochs: false,
            proven: BTreeSet::new(),
            noted: BTreeSet::new(),
            noted_bytes: 0,
            news: Vec::new(),
            observer: Observer::default(),
            unanswered: Default::default(),
            overtaking: None,
            unread_tails: Vec::new(),
            now_ms: 0,
        }
    }

    pub fn is_logged_in(&self) -> bool {
        self.login.is_accepted()
    }

    /// Whether the next frame is a token of SASL, which can be shorter than any request.
    pub fn expects_bare_token(&self) -> bool {
        self.login.expects_bare_token()
    }

    /// Begins the exchange that [`Action::CheckLogin`] has asked for. `nonce` must be printable, random and new.
    pub fn check_login<'a>(&mut self, users: &'a Users, nonce: &'a str) -> Result<LoginCheck<'a>, Violation> {
        self.mapped_login.as_mut().ok_or(Violation::NeedlessLogin)?.begin(users, nonce, self.now_ms)
    }

    /// The broker has accepted the mapped credentials for `lifetime`, which is zero if it has no limit. Returns the last frame of the
    /// client's exchange.
    pub fn on_mapped_login(
        &mut self,
        verified: Verified,
        lifetime: Duration,
    ) -> Result<Vec<Bytes>, Violation> {
        self.note_login(gateways::Login::mapped(verified.user()), None);
        let answer = self.mapped_login.as_mut().ok_or(Violation::NeedlessLogin)?.end(
            verified,
            lifetime,
            self.now_ms,
        )?;
        self.login.on_mapped();
        Ok(answer)
    }

    /// Reads the header of the client's next frame.
    pub fn read(&self, frame: Bytes) -> Result<Incoming, Violation> {
        if self.login.expects_bare_token() {
            return Ok(Incoming::token(frame));
        }
        let incoming = Incoming::parse(frame, self.offer.as_deref())?;
        if self.login.allows(incoming.key()) {
            Ok(incoming)
        } else {
            Err(Violation::NotLoggedIn(incoming.key()))
        }
    }

    /// Takes the time at which a request has arrived. The caller must ask the cluster about the batches that this returns, and tell
    /// [`Self::on_overtaking`] which of their producers it does not know.
    pub fn on_arrival(&mut self, incoming: &Incoming, now_ms: i64) -> Result<Vec<EarlyBatch>, Violation> {
        self.now_ms = now_ms;
        self.has_added_offsets &= ![ApiKey::END_TXN, ApiKey::INIT_PRODUCER_ID].contains(&incoming.key());
        if !self.unanswered.0.is_empty() && now_ms.saturating_sub(self.unanswered.1) >= UNANSWERED_MS {
            std::mem::take(&mut self.unanswered.0).into_iter().for_each(|noted| self.note(noted));
            self.note_risk(Risk::NoAcks);
        }
        let is_recent = incoming.key() == ApiKey::PRODUCE && self.since_switch_ms() < SEQUENCES_MS;
        self.overtaking = is_recent.then(BTreeSet::new);
        if is_recent { translate::early_batches(incoming, self) } else { Ok(Vec::new()) }
    }

    fn since_switch_ms(&self) -> i64 {
        self.now_ms.saturating_sub(self.route.arrival.sequences_at_ms)
    }

    /// The tails that the caller must read before it passes on the request that has arrived.
    pub fn take_unread_tails(&mut self) -> Vec<Tail> {
        std::mem::take(&mut self.unread_tails)
    }

    pub fn on_overtaking(&mut self, batches: impl IntoIterator<Item = EarlyBatch>) {
        self.overtaking = Some(batches.into_iter().collect());
    }

    pub fn on_request(&mut self, incoming: &Incoming) -> Result<Action, Violation> {
        self.note_client_id(incoming);
        translate::request(incoming, self)
    }

    /// Takes the broker's next frame, without its length.
    pub fn on_response(&mut self, expected: Expected, frame: Bytes) -> Result<Reply, Violation> {
        (expected.translation)(frame, self)
    }

    /// The response to a request that was never forwarded, because the term has ended. Without one, the connection must be closed.
    pub fn on_switch(&self, incoming: &Incoming) -> Option<Vec<Bytes>> {
        // Java retries some administrative requests after a closed connection, but after no error.
        refusal::moved(incoming)
            .or_else(|| held_change::answer(incoming).filter(|_| self.library != Library::Resending))
    }

    /// Whether a request must wait at the start of a term, so that its client first learns that it has to rejoin its group.
    pub fn is_too_early(&self, incoming: &Incoming) -> bool {
        incoming.key() == ApiKey::FETCH && self.route.is_rejoining(incoming.client_id())
    }

    /// Whether the connection is to be closed if the client stays silent. After a switch has closed all its connections, librdkafka waits
    /// for ever to send a transaction's offsets on one that it has given up (its issue 5511). It looks for the group's coordinator again
    /// only when another connection opens or closes. If it was merely slow, it reconnects.
    pub fn may_be_stuck(&self) -> bool {
        self.library == Library::Librdkafka
            && self.has_added_offsets
            && self.since_switch_ms() < COORDINATOR_CACHE_MS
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
        if self.noted_bytes >= MOST_NOTED_BYTES {
            (self.noted, self.noted_bytes) = Default::default();
        }
        self.noted_bytes += NOTE_BYTES + noted.name_bytes();
        self.noted.insert(noted.clone());
        let risk = self.risk_with(&noted);
        self.news.push(noted);
        risk.into_iter().for_each(|risk| self.note_risk(risk));
    }

    /// The later response counts, so this is never repeated.
    pub(crate) fn note_leader(&mut self, member: StaticMember) {
        self.news.push(Noted::Leader(member));
    }

    /// Notes a topic of a message that has either its name or its real id.
    pub(crate) fn note_topic(&mut self, name: &str, real_id: Uuid) {
        self.note(Noted::topic(name, real_id));
    }

    /// The same for a request that gets no response. It counts if the connection is still open a moment later.
    pub(crate) fn note_topic_later(&mut self, name: &str, real_id: Uuid) {
        let (noted, (topics, since_ms)) = (Noted::topic(name, real_id), &mut self.unanswered);
        if !self.noted.contains(&noted)
            && name.len() <= LONGEST_TOPIC
            && topics.len() < MOST_NOTED_BYTES / (NOTE_BYTES + LONGEST_TOPIC)
            && topics.insert(noted)
        {
            *since_ms = self.now_ms;
        }
    }

    pub(crate) fn is_proven(&self, place: &ProducerPlace) -> bool {
        self.proven.contains(place)
    }

    pub(crate) fn prove(&mut self, place: ProducerPlace) {
        if self.proven.len() >= MOST_PROVEN {
            self.proven.clear();
        }
        self.proven.insert(place);
    }
}

#[cfg(test)]
mod tests;
