//! Remembers compiled patterns. The rules of a flow are derived from its configuration whenever they are needed, and compiling a
//! pattern takes a thousand times as long as matching it. They are shared, because a clone would build its automaton again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use fancy_regex::Regex;

use super::{MAX_TOTAL_PATTERN_COST, PatternError, pattern_cost};

/// Even a short pattern has an automaton of some kilobytes, so their number is limited too.
const MOST_PATTERNS: usize = 1_000;

static COMPILED: Mutex<Compiled> = Mutex::new(Compiled { patterns: BTreeMap::new(), cost: 0 });

/// Holds about as much as one configuration may, and is emptied when it is full.
struct Compiled {
    patterns: BTreeMap<String, Arc<Regex>>,
    cost: u64,
}

impl Compiled {
    fn insert(&mut self, pattern: &str, regex: Arc<Regex>) {
        let cost = pattern_cost(pattern);
        if self.patterns.len() >= MOST_PATTERNS || self.cost + cost > MAX_TOTAL_PATTERN_COST {
            (self.patterns, self.cost) = (BTreeMap::new(), 0);
        }
        if self.patterns.insert(pattern.to_owned(), regex).is_none() {
            self.cost += cost;
        }
    }
}

/// What `compile` returns for this pattern, or has returned before.
pub(super) fn remembered(
    pattern: &str,
    compile: impl FnOnce(&str) -> Result<Regex, PatternError>,
) -> Result<Arc<Regex>, PatternError> {
    let compiled = || COMPILED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(regex) = compiled().patterns.get(pattern) {
        return Ok(regex.clone());
    }
    compile(pattern).map(Arc::new).inspect(|regex| compiled().insert(pattern, regex.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_and_the_cost_of_the_patterns_are_bounded() {
        let regex = Arc::new(Regex::new("a").expect("a pattern"));
        let mut compiled = Compiled { patterns: BTreeMap::new(), cost: 0 };
        for repetitions in (1..=2 * MOST_PATTERNS).chain(200_000..200_100) {
            let pattern = format!("a{{{repetitions}}}");
            compiled.insert(&pattern, regex.clone());
            assert!(compiled.patterns.contains_key(&pattern));
            assert!(compiled.patterns.len() <= MOST_PATTERNS && compiled.cost <= MAX_TOTAL_PATTERN_COST);
        }
    }
}
