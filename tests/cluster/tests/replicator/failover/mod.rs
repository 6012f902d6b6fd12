//! Operations and drills between two clusters. Each file names its variables.

// With Java's client and librdkafka.
mod applications;
// Moves that wait for a second person.
mod approvals;
// Records that a failover has left unsent.
mod aside;
// Copies that refuse the writes of applications.
mod closed_copies;
// Loss and replay of reports, counted again.
mod counts;
// Records and groups that were deleted at the active side.
mod deletions;
// Each kind of drill, by its command.
mod drills;
// Flows along which a gateway cannot move its clients.
mod gateway;
// What the clients of a gateway depend on.
mod gateway_clients;
// A copied topic whose ACL is revoked at the source.
mod hidden_topics;
// Records that only their leader has.
mod lagging_follower;
// Thousands of partitions, far apart.
mod large_move;
// From a flow with default names to a retired cluster.
mod life_cycle;
mod lock_out;
// The gateway's logins file, and the PROXY protocol.
mod mapped_logins;
// Producers that keep their ids.
mod moving_producers;
// `strait move`.
mod losses;
mod moves;
// Single topics that return.
mod returned_topics;
// The active side and the history of a pair.
mod pair;
// Moves and changes that could not be exact.
mod refusals;
// Retentions that differ between the sides.
mod retention;
// The runbooks, from their own text.
mod runbooks;
// Whole cycles, drawn by seed.
mod scenarios;
// A cluster with its application.
mod site;
mod third_cluster;
// Opposite flows of users, and long stays.
mod way_back;
