//! Second opinions: random messages by the schema, and the crate kafka-protocol, which is used in tests only.

// Requests and responses.
mod messages;
// Headers of requests and responses.
mod frames;
// Batches in all codecs.
mod batches;
// Framings of other clients.
mod codecs;
// Checksums after a change of the producer.
mod restamp;
// Formats 0 and 1.
mod legacy;
// Commit and abort.
mod control;
