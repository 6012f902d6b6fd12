//! What a produce request needs besides its batches.

/// The bytes of a request besides its partitions, at most: mostly the header and the client id.
pub(super) const REQUEST_OVERHEAD: usize = 1_024;
/// The bytes of a partition in a request besides its batch and the name of its topic, at most.
pub(super) const PARTITION_OVERHEAD: usize = 32;

/// The largest batch of a topic that fits into a request of `request_bytes` that has nothing else.
pub(super) fn largest_batch(request_bytes: usize, topic: &str) -> usize {
    request_bytes.saturating_sub(REQUEST_OVERHEAD + PARTITION_OVERHEAD + topic.len())
}
