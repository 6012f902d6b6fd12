//! What a registry has answered about single subjects. Asking about thousands takes minutes, so each pass asks again about only a few, and
//! a pass that was interrupted continues where it stopped.

use std::collections::BTreeMap;

/// Twice the number of versions that Strait reads of one registry. Only answers that nobody uses any more can exceed it.
const MOST_ANSWERS: usize = 400_000;

#[derive(Clone, Debug)]
pub struct Answer<V> {
    pub value: V,
    pub asked_at_ms: i64,
    /// It has to be asked for again.
    pub is_outdated: bool,
}

#[derive(Debug)]
pub struct Answers<K, V> {
    known: BTreeMap<K, Answer<V>>,
    /// This also covers the questions that were in flight at that time.
    outdated_until_ms: i64,
}

impl<K, V> Default for Answers<K, V> {
    fn default() -> Self {
        Self { known: BTreeMap::new(), outdated_until_ms: i64::MIN }
    }
}

impl<K: Ord, V> Answers<K, V> {
    pub fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    pub fn get(&self, key: &K) -> Option<&Answer<V>> {
        self.known.get(key)
    }

    /// The value, unless it is outdated.
    pub fn current(&self, key: &K) -> Option<&V> {
        self.get(key).filter(|answer| !answer.is_outdated).map(|answer| &answer.value)
    }

    pub fn insert(&mut self, key: K, value: V, asked_at_ms: i64) {
        if self.known.len() >= MOST_ANSWERS {
            self.known.clear();
        }
        self.known
            .insert(key, Answer { value, asked_at_ms, is_outdated: asked_at_ms < self.outdated_until_ms });
    }

    /// Changes a value without making it any newer.
    pub fn replace(&mut self, key: &K, value: V) {
        if let Some(answer) = self.known.get_mut(key) {
            answer.value = value;
        }
    }

    pub fn retain(&mut self, keeps: impl Fn(&K) -> bool) {
        self.known.retain(|key, _| keeps(key));
    }

    pub fn expire(&mut self, key: &K) {
        if let Some(answer) = self.known.get_mut(key) {
            answer.is_outdated = true;
        }
    }

    pub fn expire_all(&mut self, now_ms: i64) {
        self.outdated_until_ms = now_ms;
        self.known.values_mut().for_each(|answer| answer.is_outdated = true);
    }

    /// Marks at most `count` more answers as outdated, and none that was asked for after `until_ms`.
    pub fn expire_oldest(&mut self, count: usize, until_ms: i64) {
        let mut due = Vec::from_iter(
            self.known.values_mut().filter(|answer| !answer.is_outdated && answer.asked_at_ms <= until_ms),
        );
        due.sort_by_key(|answer| answer.asked_at_ms);
        due.into_iter().take(count).for_each(|answer| answer.is_outdated = true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_expire_in_turn_and_a_late_one_stays_outdated() {
        let mut answers = Answers::default();
        let current = |answers: &Answers<char, ()>| {
            String::from_iter("abc".chars().filter(|key| answers.current(key).is_some()))
        };
        [('a', 30), ('b', 10), ('c', 20)].into_iter().for_each(|(key, at_ms)| answers.insert(key, (), at_ms));
        for expected in ["ac", "a", "a"] {
            answers.expire_oldest(1, 25);
            assert_eq!(current(&answers), expected);
        }
        answers.expire_all(50);
        answers.insert('b', (), 49);
        answers.insert('c', (), 50);
        assert_eq!(current(&answers), "c");
    }
}
