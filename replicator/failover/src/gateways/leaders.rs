//! Which static member leads a classic group. Coordinators tell that only to the members.
//!
//! Only the leader watches for new partitions, and a static member restarts without a rebalance (KIP-814). So its seat must lead at the
//! new cluster, or nobody leads after its next restart.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strait_wire::batch::crc32c;

/// No more members are carried across. Each takes about 40 bytes.
const MOST_GROUPS: usize = 2_000;

/// A static member of a group, as the checksums of both ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StaticMember {
    group: u32,
    instance: u32,
}

/// By group: the static member that was last told that it leads, behind the time of that response.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leaders(BTreeMap<u32, (i64, u32)>);

impl StaticMember {
    pub fn new(group_id: &str, instance_id: &str) -> Self {
        Self { group: crc32c(group_id.as_bytes()), instance: crc32c(instance_id.as_bytes()) }
    }
}

impl Leaders {
    pub fn note(&mut self, StaticMember { group, instance }: StaticMember, at_ms: i64) {
        let known = self.0.entry(group).or_default();
        *known = (at_ms, instance).max(*known);
        if self.0.len() > MOST_GROUPS {
            let oldest = self.0.iter().min_by_key(|(_, leader)| **leader).map(|(group, _)| *group);
            self.0.retain(|group, _| Some(*group) != oldest);
        }
    }

    /// Adds what another instance has seen.
    pub fn merge(&mut self, other: Self) {
        for (group, (at_ms, instance)) in other.0 {
            self.note(StaticMember { group, instance }, at_ms);
        }
    }

    pub fn contains(&self, member: StaticMember) -> bool {
        self.0.get(&member.group).is_some_and(|(_, instance)| *instance == member.instance)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_leader_that_any_instance_has_seen_counts() {
        let [first, second] = ["web-1", "web-2"].map(|instance| StaticMember::new("billing", instance));
        let (mut one, mut other) = (Leaders::default(), Leaders::default());
        one.note(second, 20);
        other.note(first, 10);
        one.merge(other);
        assert_eq!([first, second].map(|member| one.contains(member)), [false, true]);
    }

    #[test]
    fn the_oldest_leader_gives_way() {
        let (mut leaders, member) =
            (Leaders::default(), |group: i64| StaticMember::new(&group.to_string(), "web"));
        (0..=2_000).for_each(|group| leaders.note(member(group), group));
        assert_eq!([0, 1, 2_000].map(|group| leaders.contains(member(group))), [false, true, true]);
    }
}
