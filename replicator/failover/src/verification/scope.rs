//! What a verification compares, and how fast.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use strait_replicator_core::selection::TopicFilter;
use utoipa::ToSchema;

/// Offsets of the source that are chosen together.
const RANGE: i64 = 20_000;

/// What is compared.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Scope {
    /// Names or patterns of topics of the source; without any, all that the flow copies.
    pub topics: Vec<String>,
    /// Only records from this time on, milliseconds since 1970.
    pub from_ms: Option<i64>,
    /// Only records before this time, milliseconds since 1970.
    pub to_ms: Option<i64>,
    /// Share of the records that are compared: 1 is all.
    pub sample: f64,
    /// Which records are chosen for a sample.
    pub seed: u32,
    /// Most bytes a second that are read from each side; 0 is no limit.
    pub max_bytes_per_second: u64,
}

/// A value of a scope that is not allowed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key} is `{value}`: expected {allowed}")]
pub struct ScopeError {
    pub key: &'static str,
    pub value: String,
    pub allowed: &'static str,
}

impl Default for Scope {
    fn default() -> Self {
        Self { topics: Vec::new(), from_ms: None, to_ms: None, sample: 1.0, seed: 0, max_bytes_per_second: 0 }
    }
}

impl Scope {
    /// Checks all values.
    pub fn check(&self) -> Result<(), ScopeError> {
        let wrong = |key, value: String, allowed| Err(ScopeError { key, value, allowed });
        if !(self.sample > 0.0 && self.sample <= 1.0) {
            return wrong("sample", self.sample.to_string(), "a share above 0, and at most 1");
        }
        if let Some(from_ms) = self.from_ms.filter(|from_ms| *from_ms < 0) {
            return wrong("from_ms", from_ms.to_string(), "milliseconds since 1970");
        }
        if let Some(to_ms) = self.to_ms.filter(|to_ms| *to_ms <= self.from_ms.unwrap_or(0)) {
            return wrong("to_ms", to_ms.to_string(), "milliseconds since 1970, later than from_ms");
        }
        for topic in &self.topics {
            if topic.is_empty() || TopicFilter::new(std::slice::from_ref(topic), &[]).is_err() {
                return wrong("topics", topic.clone(), "names of topics, or regular expressions for them");
            }
        }
        Ok(())
    }

    /// Whether every record is compared.
    pub fn is_full(&self) -> bool {
        self.topics.is_empty() && self.has_whole_topics()
    }

    /// Whether every record of the chosen topics is compared.
    pub fn has_whole_topics(&self) -> bool {
        self.sample >= 1.0 && self.from_ms.is_none() && self.to_ms.is_none()
    }

    /// The names and patterns in `topics` that match none of these topics.
    pub fn unmatched_topics(&self, topics: &[&str]) -> Vec<String> {
        let matches = |pattern: &&String| {
            TopicFilter::new(std::slice::from_ref(pattern), &[])
                .is_ok_and(|filter| topics.iter().any(|topic| filter.includes(topic)))
        };
        self.topics.iter().filter(|pattern| !matches(pattern)).cloned().collect()
    }

    /// The next offsets of a partition to compare from an offset on.
    pub fn next_range(&self, topic: &str, partition: i32, from: i64, end: i64) -> Option<Range<i64>> {
        if from >= end {
            return None;
        }
        if self.sample >= 1.0 {
            return Some(from..end);
        }
        let place = place_of(topic, partition);
        let chosen = (from / RANGE..=(end - 1) / RANGE).find(|index| {
            let number = scattered(place ^ scattered(index.unsigned_abs() ^ u64::from(self.seed) << 32));
            // The upper 53 bits are exact as a share.
            ((number >> 11) as f64 / (1_u64 << 53) as f64) < self.sample
        })?;
        Some(from.max(chosen * RANGE)..end.min((chosen + 1).saturating_mul(RANGE)))
    }
}

/// FNV-1a, the same in every version.
fn place_of(topic: &str, partition: i32) -> u64 {
    let bytes = topic.bytes().chain(partition.to_be_bytes());
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

/// The last step of SplitMix64.
fn scattered(number: u64) -> u64 {
    let number = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ranges(scope: &Scope, from: i64, end: i64) -> Vec<Range<i64>> {
        let mut at = from;
        let next = std::iter::from_fn(|| {
            let range = scope.next_range("orders", 3, at, end)?;
            at = range.end;
            Some(range)
        });
        next.collect()
    }

    #[test]
    fn a_sample_is_a_share_and_the_same_for_a_seed() {
        let (from, end) = (12_345, 20_000_000);
        assert_eq!(Scope::default().next_range("orders", 3, from, end), Some(from..end));
        assert_eq!(ranges(&Scope::default(), end, end), []);
        let scope = Scope { sample: 0.1, seed: 7, ..Scope::default() };
        let chosen = ranges(&scope, from, end);
        let records: i64 = chosen.iter().map(|range| range.end - range.start).sum();
        assert!((1_300_000..2_700_000).contains(&records), "{records}");
        assert_eq!(chosen, ranges(&scope, from, end));
        assert_ne!(chosen, ranges(&Scope { seed: 8, ..scope.clone() }, from, end));
        // Who continues in the middle chooses the same.
        let middle = &chosen[chosen.len() / 2];
        assert_eq!(ranges(&scope, middle.start + 1, end)[0], middle.start + 1..middle.end);
    }

    #[test]
    fn wrong_values_are_named() {
        let scope = Scope::default();
        let topics = |topic: &str| vec!["orders.*".to_owned(), topic.to_owned()];
        for (scope, wrong) in [
            (scope.clone(), None),
            (Scope { sample: 0.0, ..scope.clone() }, Some("sample")),
            (Scope { sample: f64::NAN, ..scope.clone() }, Some("sample")),
            (Scope { sample: 1.5, ..scope.clone() }, Some("sample")),
            (Scope { from_ms: Some(-1), ..scope.clone() }, Some("from_ms")),
            (Scope { from_ms: Some(5), to_ms: Some(5), ..scope.clone() }, Some("to_ms")),
            (Scope { topics: topics("("), ..scope.clone() }, Some("topics")),
            (Scope { topics: topics(""), ..scope.clone() }, Some("topics")),
            (Scope { topics: topics("payments"), ..scope }, None),
        ] {
            assert_eq!(scope.check().err().map(|error| error.key), wrong, "{scope:?}");
        }
    }
}
