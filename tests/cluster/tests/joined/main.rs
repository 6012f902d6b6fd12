//! Strait in a cluster whose controllers are Apache Kafka's. `STRAIT_JOINED_KAFKA` names another version of Kafka 4.

// Applications with checks of their histories.
mod load;
// Restarts, reassignments and coordinators that move.
mod operations;
// Leaders and followers.
mod replication;
// Backup and restore of the metadata, and the check before a join.
mod metadata;
