//! How much memory a copy task may use and how large its fetches are.

use super::Throughput;

/// For batches that wait in the copier, besides those that are on the line.
const QUEUE_BYTES: usize = 24 << 20;
/// Most memory of a flow where no limit is set: enough for 10 Gbit/s at 100 ms.
const MOST_BYTES: usize = 256 << 20;
/// The least part of that, and of the connections, that a shard gets.
const LEAST_OF_SHARD: (usize, usize) = (48 << 20, 4);
/// What fetch sessions may use beyond the budget, so that they never wait for partitions that catch up.
const SESSION_RESERVE: usize = 8 << 20;
/// Least and most bytes of a far session's response: a large one would delay all of its partitions.
const FAR_SESSION_BYTES: (usize, usize) = (16 << 10, 256 << 10);
const LARGEST_RANGE: usize = 8 << 20;
/// Neighbouring ranges overlap by about one batch, so a range has this many.
const BATCHES_OF_RANGE: usize = 16;

/// A limit of the configuration.
#[derive(Clone, Copy, Debug)]
pub struct Limit {
    pub value: usize,
    /// The user set it. A default only applies to near clusters.
    pub is_set: bool,
}

impl Limit {
    pub fn raised_to(self, derived: usize) -> usize {
        if self.is_set { self.value } else { derived }
    }

    fn bound(self, derived: usize) -> usize {
        self.raised_to(derived).min(derived)
    }
}

/// What the configuration allows one shard of a flow.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    pub memory_bytes: Limit,
    pub fetch_bytes: Limit,
    pub partition_fetch_bytes: Limit,
    pub requests_in_flight: Limit,
    /// Of the whole flow to one broker, besides the first one of each shard.
    pub extra_connections: usize,
    pub shards: usize,
}

/// Bytes that count against the budget.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// What responses to the fetches of sessions may bring.
    pub session_fetches: usize,
    /// The same for fetches of ranges.
    pub range_fetches: usize,
    /// Ranges that wait for earlier ones.
    pub out_of_order: usize,
    /// Batches that are queued or on their way to the target.
    pub held: usize,
}

/// Each kind leaves memory to those before it, which it depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchKind {
    Session,
    /// The range at a partition's fetch offset.
    Next,
    /// A later range.
    Ahead,
}

/// The limits of a copy task, and the measurements that they follow.
#[derive(Clone, Debug)]
pub struct Budget {
    pub bounds: Bounds,
    pub source: Throughput,
    pub target: Throughput,
    /// The fewest extra connections to which a source broker has limited us, by refusing more.
    pub granted_connections: Option<usize>,
}

impl Budget {
    pub fn new(bounds: Bounds) -> Self {
        Self {
            bounds,
            source: Throughput::default(),
            target: Throughput::default(),
            granted_connections: None,
        }
    }

    /// Of this shard to one broker, besides the first one.
    pub fn extra_connections(&self) -> usize {
        let Bounds { extra_connections, shards, .. } = self.bounds;
        (extra_connections / shards.max(1)).max(LEAST_OF_SHARD.1).min(extra_connections)
    }

    /// What batches may take now.
    pub fn memory_bytes(&self) -> usize {
        let reserve = if self.source.is_far() { SESSION_RESERVE } else { 0 };
        self.bounds.memory_bytes.raised_to(self.needed_bytes() + reserve).min(self.most_bytes())
    }

    fn needed_bytes(&self) -> usize {
        (QUEUE_BYTES + self.source.transfer_bytes() + self.target.round_trip_bytes()).min(self.most_bytes())
    }

    fn most_bytes(&self) -> usize {
        self.bounds.memory_bytes.raised_to((MOST_BYTES / self.bounds.shards.max(1)).max(LEAST_OF_SHARD.0))
    }

    /// Whether there is room for a response of `bytes`.
    pub fn allows(&self, kind: FetchKind, usage: Usage, bytes: usize) -> bool {
        let Usage { session_fetches, range_fetches, out_of_order, held } = usage;
        let moving = range_fetches + held + bytes;
        let (all, most) = (moving + session_fetches + out_of_order, self.most_bytes());
        let fits_line = range_fetches + bytes <= self.source.most_in_flight();
        match kind {
            FetchKind::Session if moving + session_fetches == bytes => true,
            FetchKind::Session => moving + session_fetches <= self.memory_bytes() && all <= most,
            // Nothing else would free memory.
            FetchKind::Next if moving == bytes => true,
            FetchKind::Next => fits_line && moving <= self.needed_bytes() && all <= most / 8 * 7,
            FetchKind::Ahead => {
                fits_line && moving + out_of_order <= self.needed_bytes() && all <= most / 4 * 3
            }
        }
    }

    /// No further range is fetched of a partition that has this much queued.
    pub fn partition_queue_bytes(&self) -> usize {
        self.needed_bytes() / 2
    }

    /// Size of a response for each of so many sessions, where large amounts are fetched in ranges.
    pub fn far_session_bytes(&self, sessions: usize) -> usize {
        let part = SESSION_RESERVE.min(self.most_bytes() / 8) / sessions.max(1);
        part.clamp(FAR_SESSION_BYTES.0, FAR_SESSION_BYTES.1).min(self.bounds.fetch_bytes.value)
    }

    /// What one connection must carry in a round trip. Ranges share a request up to this size.
    pub fn connection_bytes(&self) -> usize {
        let connections = self.granted_connections.unwrap_or_else(|| self.extra_connections());
        let part = (QUEUE_BYTES + self.source.round_trip_bytes()) / connections.max(1);
        self.bounded_response(part)
    }

    /// Size of a range of a partition with batches of `batch_bytes`.
    pub fn range_bytes(&self, batch_bytes: usize) -> usize {
        let wanted = self.connection_bytes().max(batch_bytes.saturating_mul(BATCHES_OF_RANGE));
        self.bounds.partition_fetch_bytes.bound(self.bounded_response(wanted))
    }

    fn bounded_response(&self, bytes: usize) -> usize {
        self.bounds.fetch_bytes.bound(bytes.min(LARGEST_RANGE).min(self.most_bytes() / 8))
    }
}

#[cfg(test)]
mod tests;
