//! Records that both sides do not hold in the same way.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantArray};
use utoipa::ToSchema;

/// Differences of a partition that are named; others are counted.
const MOST_NAMED: usize = 100;

/// What is wrong with a record.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    IntoStaticStr,
    VariantArray,
    ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum DifferenceKind {
    /// The target does not have it.
    Lost,
    /// The target has it more often than the source.
    Doubled,
    /// Its key, value, headers or timestamp are others at the target.
    Altered,
    /// It is at another place among the others.
    Reordered,
    /// The source does not have it.
    Extra,
    /// It has another offset at the target, although its topic has `offsets = "same"`.
    Shifted,
}

impl DifferenceKind {
    /// The name in REST, CLI and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A record with a difference, or several one after the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Difference {
    pub kind: DifferenceKind,
    /// Of the first record; of one that the source does not have, that of the record which follows.
    pub source_offset: i64,
    /// Of the first record; of one that the target does not have, that of the record which follows.
    pub target_offset: i64,
    /// How many records it is.
    pub records: u64,
}

impl Difference {
    /// Whether `next` continues it.
    fn is_followed_by(&self, next: &Self) -> bool {
        let records = i64::try_from(self.records).unwrap_or(i64::MAX);
        let has_moved = |from: i64, to: i64| match to.wrapping_sub(from) {
            0 => Some(false),
            moved if moved == records => Some(true),
            _ => None,
        };
        let source = has_moved(self.source_offset, next.source_offset);
        let target = has_moved(self.target_offset, next.target_offset);
        self.kind == next.kind && source.is_some() && target.is_some() && source.max(target) == Some(true)
    }
}

/// All differences of a partition: how many records of each kind, and where the first of them are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Differences {
    /// Records by kind.
    pub counts: BTreeMap<DifferenceKind, u64>,
    /// The first 100.
    pub named: Vec<Difference>,
}

impl Differences {
    pub fn add(&mut self, difference: Difference) {
        *self.counts.entry(difference.kind).or_default() += difference.records;
        let has_room = self.named.len() < MOST_NAMED;
        match self.named.last_mut() {
            Some(last) if last.is_followed_by(&difference) => last.records += difference.records,
            _ if has_room => self.named.push(difference),
            _ => {}
        }
    }

    /// Records with a difference.
    pub fn records(&self) -> u64 {
        self.counts.values().sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lost(source_offset: i64, target_offset: i64, records: u64) -> Difference {
        Difference { kind: DifferenceKind::Lost, source_offset, target_offset, records }
    }

    #[test]
    fn neighbours_are_one() {
        let mut differences = Differences::default();
        for offset in [5, 6, 7, 9] {
            differences.add(lost(offset, 5, 1));
        }
        differences.add(Difference { kind: DifferenceKind::Extra, ..lost(10, 5, 1) });
        assert_eq!(differences.named[..2], [lost(5, 5, 3), lost(9, 5, 1)]);
        assert_eq!((differences.named.len(), differences.records()), (3, 5));
    }

    #[test]
    fn many_are_counted() {
        let mut differences = Differences::default();
        for offset in 0..1_000 {
            differences.add(lost(offset * 2, offset, 1));
        }
        assert_eq!((differences.named.len(), differences.records()), (MOST_NAMED, 1_000));
    }
}
