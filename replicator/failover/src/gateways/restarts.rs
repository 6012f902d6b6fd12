//! Where the members that rejoin their group after a planned move continue in the partitions without a committed offset.
//!
//! Such a member forgets its position, and with `auto.offset.reset=latest` it would skip everything up to its return. Strait cannot
//! commit an offset for it, because a member with `earliest` may not have begun to read. So the gateway shows it an earlier end instead.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::Offsets;

/// Members have rejoined by then. Others may share their client id, and see the earlier ends too.
const VALID_MS: i64 = 60_000;

/// The ends that some clients are shown after a switch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restarts {
    client_ids: BTreeSet<String>,
    /// By topic and partition.
    offsets: BTreeMap<String, BTreeMap<i32, i64>>,
    at_ms: i64,
}

impl Restarts {
    /// A member may have fetched the records of this time, and not processed them. It is the default of `max.poll.interval.ms`.
    pub const REREAD_MS: i64 = 300_000;

    pub fn new(client_ids: BTreeSet<String>, offsets: Offsets, at_ms: i64) -> Self {
        let mut restarts = Self { client_ids, offsets: BTreeMap::new(), at_ms };
        for ((topic, partition), offset) in offsets {
            restarts.offsets.entry(topic).or_default().insert(partition, offset);
        }
        restarts
    }

    /// The offset that a client gets if it asks for the end of a partition, unless that is the real end.
    pub fn end_for(&self, client_id: &str, (topic, partition): (&str, i32), now_ms: i64) -> Option<i64> {
        let applies = now_ms.saturating_sub(self.at_ms) < VALID_MS && self.client_ids.contains(client_id);
        self.offsets.get(topic).filter(|_| applies)?.get(&partition).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rejoining_clients_see_an_earlier_end_and_only_for_a_while() {
        let restarts =
            Restarts::new(["billing".to_owned()].into(), [(("orders".to_owned(), 1), 40)].into(), 1_000);
        for (client_id, partition, now_ms, expected) in [
            ("billing", 1, 6_000, Some(40)),
            ("billing", 0, 6_000, None),
            ("monitor", 1, 6_000, None),
            ("billing", 1, 1_000 + VALID_MS, None),
        ] {
            assert_eq!(restarts.end_for(client_id, ("orders", partition), now_ms), expected);
        }
    }
}
