//! Offsets of one side as offsets of the other.

// Looks offsets up in chunks.
mod chunk_cache;
// Stored chunks of offset maps.
pub(in crate::flow) mod chunk_topic;
// Partitions that other workers copy.
pub(in crate::flow) mod peers;
// Questions and answers.
pub(in crate::flow) mod question;
// Translation by a running flow.
pub(in crate::flow) mod translator;
// Translation by what the target stores.
pub(super) mod stored;
