//! The names that the clients of one instance have used. They are spread over many records, so that each fits into a batch, and a new
//! name rewrites only one.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use super::usage::REWRITE_INTERVAL_MS;
use super::{Usage, Used};

/// Together they have room for 20,000 names of each kind, even of the greatest length that Kafka allows for a topic.
const PARTS: u64 = 64;

#[derive(Default)]
struct Part {
    usage: Usage,
    /// Its name and text, until it must be stored again.
    record: Option<Arc<(String, String)>>,
    expired_at_ms: i64,
}

/// The parts that have had a name, by their numbers.
#[derive(Default)]
pub struct UsedNames(BTreeMap<u64, Part>);

impl UsedNames {
    fn change(&mut self, number: u64, now_ms: i64, is_news: impl FnOnce(&mut Usage) -> bool) {
        let part = self.0.entry(number).or_insert_with(|| Part { expired_at_ms: now_ms, ..Part::default() });
        if is_news(&mut part.usage) {
            part.record = None;
        }
    }

    pub fn note(&mut self, used: Used, now_ms: i64) {
        self.change(part_of(used.name()), now_ms, |usage| usage.note(used, now_ms));
    }

    /// Takes the names out of what other instances have noted.
    pub fn take_over(&mut self, others: &mut Usage, now_ms: i64) {
        for (kind, name, used) in others.take_names() {
            self.change(part_of(&name), now_ms, |usage| usage.add(kind, name, used));
        }
    }

    /// Whether no name has ever been noted.
    pub fn is_unused(&self) -> bool {
        self.0.is_empty()
    }

    /// The names and texts of all records. Each call brings the times of at most one up to date, so that they are not all written at once.
    pub fn records(&mut self, instance: &str, now_ms: i64) -> Vec<Arc<(String, String)>> {
        let is_due =
            |part: &&mut Part| now_ms.abs_diff(part.expired_at_ms) >= REWRITE_INTERVAL_MS.unsigned_abs();
        if let Some(part) = self.0.values_mut().find(is_due) {
            part.usage.expire(now_ms);
            (part.record, part.expired_at_ms) = (None, now_ms);
        }
        let records = self.0.iter_mut().map(|(number, Part { usage, record, .. })| {
            Arc::clone(record.get_or_insert_with(|| Arc::new(usage.record(&format!("{instance}/{number}")))))
        });
        records.collect()
    }
}

fn part_of(name: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(name) % PARTS
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gateways::{Board, Records};

    const NOW: i64 = 1_800_000_000_000;

    fn stored(names: &mut UsedNames, now_ms: i64) -> Records {
        let records = names.records("a", now_ms);
        assert!(records.iter().all(|record| record.1.len() < 900_000));
        Records::default().updated(records.iter().map(|record| (&record.0, &record.1)))
    }

    #[test]
    fn twenty_thousand_long_names_of_each_kind_reach_the_daemon_and_the_next_instance() {
        let (mut names, mut next) = (UsedNames::default(), UsedNames::default());
        for name in (0..20_000).map(|number| format!("{number:0249}")) {
            names.note(Used::Group(name.clone(), Some((45_000, 300_000))), NOW);
            names.note(Used::TransactionalId(name.clone(), Some(60_000)), NOW);
            names.note(Used::Topic(name), NOW);
        }
        next.take_over(&mut Board([stored(&mut names, NOW), Records::default()]).usage(NOW), NOW);
        let records = stored(&mut next, NOW);
        assert_eq!(records.names_of("a").len(), PARTS as usize);
        let Usage { topics, groups, transactional_ids, overflowed_at_ms, .. } =
            Board([records, Records::default()]).usage(NOW);
        assert_eq!(
            ([topics.len(), groups.len(), transactional_ids.len()], overflowed_at_ms),
            ([20_000; 3], None)
        );
    }

    #[test]
    fn a_renewal_rewrites_the_records_with_new_names_and_at_most_one_other() {
        let (mut names, topic) = (UsedNames::default(), |number| Used::Topic(format!("topic-{number}")));
        let mut rewritten = |numbers: std::ops::Range<u32>, now_ms| {
            let before = stored(&mut names, NOW);
            numbers.for_each(|number| names.note(topic(number), now_ms));
            names.records("a", now_ms).iter().filter(|record| !before.has(record)).count()
        };
        let steps = [(0..2_000, NOW), (0..2_001, NOW + 1), (0..2_001, NOW + REWRITE_INTERVAL_MS)];
        assert_eq!(steps.map(|(numbers, now_ms)| rewritten(numbers, now_ms)), [PARTS as usize, 1, 1]);
    }
}
