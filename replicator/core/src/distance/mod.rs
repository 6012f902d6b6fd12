//! Clusters that are far away: how many bytes must be in flight to fill the line, and which requests put them there.

// Memory and sizes of requests, derived from round trips and rates.
mod budget;
// Produce requests in flight on one connection.
mod produce_window;
// Several fetches of one partition at once.
mod read_ahead;
// The measured rate to one cluster.
mod throughput;
// The fetch sessions with one leader.
mod leader_sessions;
// How many of them there are.
mod session_count;

pub use budget::{Bounds, Budget, FetchKind, Limit, Usage};
pub use leader_sessions::{LeaderSessions, SessionResponse, Turn};
pub use produce_window::{MOST_IN_FLIGHT, ProduceWindow};
pub use read_ahead::{Extent, Range, ReadAhead};
pub use throughput::{Sent, Throughput};

/// A cluster is far from this round trip on. Below it, one connection with requests of fixed sizes is as fast.
pub const FAR_MS: u64 = 5;
