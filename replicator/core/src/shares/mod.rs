//! A flow split into shares, so that several workers run it: which partition is in which share, and which worker runs
//! which shares.

mod assignment;
mod load;
mod member;

use std::fmt;
use std::str::FromStr;

pub use assignment::{FIRST_SHARD_COUNT, assign};
pub use load::{LoadWatch, Traffic};
pub use member::{Loads, Member, PROTOCOL, decode_assignment, encode_assignment};

/// Into how many shares a flow may be split.
pub const MOST_SHARES: u16 = 1_000;

/// What one instance runs: all of a flow, or one of its shares.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Shard {
    pub flow: String,
    /// Nothing where the flow is not split.
    pub share: Option<Share>,
}

/// The name by which the configuration knows a shard.
pub type Part = Shard;

/// One of the shares of a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Share {
    /// From 0.
    pub index: u16,
    /// How many there are, at least 1.
    pub of: u16,
}

/// The text names no part of a flow.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid shard id `{text}`: expected FLOW#INDEX/COUNT")]
pub struct ShardError {
    text: String,
}

impl Shard {
    /// All of a flow that is not split.
    pub fn whole(flow: &str) -> Self {
        Self { flow: flow.to_owned(), share: None }
    }

    /// All shares of a flow that is split into `count`.
    pub fn shares(flow: &str, count: u16) -> impl Iterator<Item = Self> {
        (0..count).map(move |index| Self { flow: flow.to_owned(), share: Some(Share { index, of: count }) })
    }

    /// Whether a partition of a source topic belongs to it.
    pub fn has(&self, topic: &str, partition: i32) -> bool {
        self.share.is_none_or(|share| share.index_of(topic, partition) == share.index)
    }

    /// Whether it does what is to be done once for a flow.
    pub fn is_first(&self) -> bool {
        self.share.is_none_or(|share| share.index == 0)
    }

    /// Both must not be run at the same time: they split one flow in different ways.
    pub fn excludes(&self, other: &Self) -> bool {
        let count = |shard: &Self| shard.share.map(|share| share.of);
        self.flow == other.flow && count(self) != count(other)
    }
}

impl Share {
    /// The share that has a partition. Neighbours among a topic's partitions are in different shares; topics begin at different ones.
    pub fn index_of(self, topic: &str, partition: i32) -> u16 {
        let first = topic.bytes().fold(0x811c_9dc5_u32, |hash, byte| {
            (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193) // FNV-1a
        });
        let place = u64::from(first) + u64::from(partition.unsigned_abs());
        (place % u64::from(self.of.max(1))) as u16
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.share {
            None => formatter.write_str(&self.flow),
            Some(Share { index, of }) => write!(formatter, "{}#{index}/{of}", self.flow),
        }
    }
}

impl FromStr for Shard {
    type Err = ShardError;

    fn from_str(text: &str) -> Result<Self, ShardError> {
        let wrong = || ShardError { text: text.to_owned() };
        let Some((flow, share)) = text.split_once('#') else { return Ok(Self::whole(text)) };
        let (index, of) = share.split_once('/').ok_or_else(wrong)?;
        let (index, of) = (index.parse().map_err(|_| wrong())?, of.parse().map_err(|_| wrong())?);
        let shard = Self { flow: flow.to_owned(), share: Some(Share { index, of }) };
        if index < of && shard.to_string() == text { Ok(shard) } else { Err(wrong()) }
    }
}

#[cfg(test)]
mod tests;
