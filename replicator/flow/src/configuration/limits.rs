//! Bounds of memory and requests.

use strait_replicator_core::distance::{Bounds, Limit};

use super::key::keys;

keys! {
    /// Bounds of memory and requests, for each flow.
    pub struct Limits in "limits." {
        "Limits" {
            /// Memory that each flow, or each of its shards, may use for batches that are fetched but not yet acknowledged. If
            /// you do not set it, Strait raises it as the rate and the round-trip time require, up to 256 MiB for a flow or 48
            /// MiB for a shard.
            memory_bytes: usize = 24 << 20, range: 4 << 20..=64 << 30, example: "67108864";
            /// Maximum size of a fetch response. If you do not set it, Strait raises it up to 8 MiB for large batches from a
            /// distant source.
            fetch_bytes: usize = 4 << 20, range: 64 << 10..=1 << 30, example: "8388608";
            /// Maximum bytes of one partition in a fetch response. If you do not set it, Strait raises it up to 8 MiB for a
            /// distant source.
            partition_fetch_bytes: usize = 1 << 20, range: 16 << 10..=1 << 30, example: "2097152";
            /// Maximum number of produce requests in flight on one connection. If you do not set it, Strait raises it up to 1024
            /// for a distant target.
            requests_in_flight: usize = 5, range: 1..=5, example: "3";
            /// Maximum number of extra connections that a flow opens to a distant broker. The flow's shards share this number,
            /// but each shard may open at least 4.
            extra_connections: usize = 64, range: 0..=1_024, example: "128";
        }

        given in set_keys;
    }
}

impl Limits {
    /// For each of so many shards of a flow.
    pub fn bounds(&self, shards: usize) -> Bounds {
        let changed = self.changed_keys(&Self::default());
        let limit = |name: &str, value| Limit {
            value,
            is_set: self.set_keys.contains(&name) || changed.iter().any(|key| key.name() == name),
        };
        Bounds {
            memory_bytes: limit("memory_bytes", self.memory_bytes),
            fetch_bytes: limit("fetch_bytes", self.fetch_bytes),
            partition_fetch_bytes: limit("partition_fetch_bytes", self.partition_fetch_bytes),
            requests_in_flight: limit("requests_in_flight", self.requests_in_flight),
            extra_connections: self.extra_connections,
            shards,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_limit_is_set_even_if_it_has_the_value_of_the_default() {
        let are_set = |limits: Limits| {
            let of = limits.bounds(1);
            [of.memory_bytes, of.fetch_bytes, of.partition_fetch_bytes, of.requests_in_flight]
                .map(|limit| limit.is_set)
        };
        let all = json!({
            "memory_bytes": 24 << 20, "fetch_bytes": 4 << 20, "partition_fetch_bytes": 1 << 20, "requests_in_flight": 5
        });
        assert_eq!(are_set(serde_json::from_value(all).expect("limits")), [true; 4]);
        assert_eq!(are_set(serde_json::from_value(json!({})).expect("limits")), [false; 4]);
        assert_eq!(
            are_set(Limits { fetch_bytes: 1 << 20, ..Limits::default() }),
            [false, true, false, false]
        );
    }
}
