//! The rules of the gateway. Pure: no clock, sockets, files or randomness.
//!
//! A [`Session`] turns the frames of one client into those for one broker and back, so that two clusters look like one. An
//! [`Agreement`] decides which cluster that is, and when writes must wait.

// The addresses that clients get for brokers.
mod addresses;
// Where clients work, and whether this instance may forward their writes.
mod agreement;
// The APIs that the gateway offers.
mod apis;
// The ids that clients see for brokers.
mod broker_ids;
// What may pass at one moment.
mod gate;
// Tells a client that a held administrative request has changed nothing.
mod held_change;
// The request versions that Kafka 4 has dropped.
mod kafka_3;
// The libraries that need a treatment of their own.
mod library;
// Follows a client's SASL exchange.
mod login;
// Checks a client's password, if logins are mapped.
mod login_check;
// Hides Strait's markers from libraries that would take them for records.
mod markers;
// The topics that clients do not see.
mod own_topics;
// The header that a load balancer puts before a client's bytes.
mod proxy_protocol;
// Tells a client that a held request must go elsewhere.
mod refusal;
// A request whose header has been read.
mod request;
// The cluster of one term, as clients see it.
mod route;
// One connection.
mod session;
// What a gateway takes over from that of another pair.
mod succession;
// Recognizes a resent batch by its records.
mod tails;
// One file for each family of requests.
mod translate;
// The users that may log in, if logins are mapped.
mod users;

pub use addresses::Addresses;
pub use agreement::{Agreement, Renewal};
pub use apis::Need;
pub use broker_ids::{BrokerIds, Numbering};
pub use gate::{Acknowledgement, Gate, Now, Pass};
pub use login_check::{Denial, LoginCheck, LoginStep, Verified};
pub use own_topics::OwnTopics;
pub use proxy_protocol::ProxyHeader;
pub use request::{Incoming, Violation};
pub use route::Route;
pub use session::{
    Action, EarlyBatch, Expected, FailedLogin, Noted, Observation, Reply, Session, SessionSettings, Token,
};
pub use tails::{Tail, TailRecords, Tails};
pub use users::Users;
