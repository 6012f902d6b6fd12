//! Offsets of one side as offsets of the other.

// Stored chunks of offset maps.
pub(in crate::flow) mod chunk_topic;
// Partitions that other workers copy.
pub(in crate::flow) mod peers;
// Questions and answers.
pub(in crate::flow) mod question;
// Asks whoever has the offset map.
pub(in crate::flow) mod translator;
// Translation by what the target stores, without the source.
pub(super) mod stored;
