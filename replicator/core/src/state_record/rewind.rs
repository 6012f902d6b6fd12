//! A state topic that loses its end shows earlier settings again: a pause that has ended, or a reset that was carried out.

use super::{Key, State, Value};

/// What must be written so that settings are no older than a reader has known them.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Corrections {
    pub written: Vec<(Key, Value)>,
    pub removed: Vec<Key>,
}

impl Corrections {
    /// Compares the settings of `now` with what the reader had `known` at `read_at_ms`, before the loss. Settings that were changed
    /// since stay. Those that the topic lacks altogether are left to the instance that runs their flow.
    pub fn after_rewind(known: &State, read_at_ms: i64, now: &State) -> Self {
        let mut corrections = Self::default();
        for (key, value) in now.iter() {
            let Value::Setting(found) = value else { continue };
            match known.get(key) {
                None if found.at_ms < read_at_ms => corrections.removed.push(key.clone()),
                Some(newer @ Value::Setting(setting)) if found.at_ms < setting.at_ms => {
                    corrections.written.push((key.clone(), newer.clone()));
                }
                _ => {}
            }
        }
        corrections
    }

    pub fn is_empty(&self) -> bool {
        self.written.is_empty() && self.removed.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state_record::Setting;

    fn key(name: &str) -> Key {
        Key::Setting { flow: "east--west".to_owned(), name: name.to_owned() }
    }

    fn setting(name: &str, at_ms: i64) -> (Key, Value) {
        (key(name), Value::Setting(Setting { at_ms, ..Setting::default() }))
    }

    #[test]
    fn settings_that_came_back_are_corrected_and_later_changes_stay() {
        let state = |settings: &[(&str, i64)]| {
            State::restored(settings.iter().map(|(name, at_ms)| setting(name, *at_ms)).collect())
        };
        let known = state(&[("same", 10), ("older", 50), ("newer", 50), ("lost", 60)]);
        let now = state(&[("same", 10), ("older", 20), ("newer", 120), ("ended", 30), ("new", 110)]);
        let expected = Corrections { written: vec![setting("older", 50)], removed: vec![key("ended")] };
        assert_eq!(Corrections::after_rewind(&known, 100, &now), expected);
        assert!(Corrections::after_rewind(&known, 100, &known).is_empty());
    }
}
