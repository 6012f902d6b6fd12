//! How operations and the instances of a gateway agree on where clients work.
//!
//! They never call each other. Operations write *directives* to the state topics of both clusters, and each instance answers in its
//! *presence* there. So the instances keep serving without a daemon, and any daemon can continue a switch.

// What gateways must know to continue at the other cluster.
mod arrival;
// Which instances an operation has to wait for.
mod attendance;
// The logins, libraries and settings of clients.
mod clients;
// Which batches of idempotent producers were copied.
mod copied_batches;
// What operations tell the instances.
mod directive;
// The static members that lead groups.
mod leaders;
// How long clients wait in a planned move.
mod pause;
// Where rejoining members continue without a committed offset.
mod restarts;
// What each instance says about itself.
mod presence;
// The names of all these records, and reading them.
mod records;
// The clients that an instance has turned away.
mod refusals;
// The libraries and settings that a move harms.
mod risks;
// What the clients of a gateway use.
mod usage;
// How one instance stores that.
mod used_names;

pub use arrival::{Arrival, CarriedTransaction, Cuts, LastBatch, Producer, Seats, TopicIds};
pub use attendance::Attendance;
pub use clients::{Clients, Login, LoginUse, Trial};
pub use copied_batches::{CopiedBatches, MOST_SEQUENCES, SEQUENCES_MS};
pub use directive::{Directive, LAST_TERM, Order, Phase, StoredArrival, Term};
pub use leaders::{Leaders, StaticMember};
pub use pause::PauseFacts;
pub use presence::{Certificate, Presence};
pub use records::{Board, DamagedRecord, Records, arrival_records, is_owner, mapped_users_record, owner_of};
pub use refusals::{Refusal, Refusals};
pub use restarts::Restarts;
pub use risks::Risk;
pub use usage::{Offer, REWRITE_INTERVAL_MS, Usage, Use, Used};
pub use used_names::UsedNames;
