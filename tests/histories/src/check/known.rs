//! The list of failures that the product is known to have. Any other failure fails the tests.

use std::collections::BTreeSet;

use anyhow::{Context, Result};

use super::{Circumstance, Symptom};

pub(crate) struct KnownFailures(Vec<(Symptom, BTreeSet<Circumstance>)>);

impl KnownFailures {
    pub(crate) fn of_this_version() -> Result<Self> {
        Self::parse(include_str!("../../known-failures.txt"))
    }

    fn parse(text: &str) -> Result<Self> {
        let entries = text.lines().zip(1..).filter_map(|(line, number)| {
            let mut words = line.split('#').next()?.split_whitespace();
            let symptom = words.next()?.parse();
            let entry =
                symptom.and_then(|symptom| Ok((symptom, words.map(str::parse).collect::<Result<_, _>>()?)));
            Some(entry.with_context(|| {
                format!(
                    "known-failures.txt:{number}: expected a symptom and circumstances of check/failure.rs"
                )
            }))
        });
        entries.collect::<Result<_>>().map(Self)
    }

    pub(crate) fn has(&self, symptom: Symptom, circumstances: &BTreeSet<Circumstance>) -> bool {
        self.0.iter().any(|(known, needed)| *known == symptom && needed.is_subset(circumstances))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_known_only_in_all_its_circumstances() {
        let known = KnownFailures::parse("# A comment\n\nmissing_record move damage # why").expect("valid");
        let all = BTreeSet::from([Circumstance::Move, Circumstance::Damage, Circumstance::Days]);
        assert!(known.has(Symptom::MissingRecord, &all));
        assert!(!known.has(Symptom::DoubledRecord, &all));
        assert!(!known.has(Symptom::MissingRecord, &BTreeSet::from([Circumstance::Move])));
    }

    #[test]
    fn a_misspelt_word_is_an_error() {
        let error = KnownFailures::parse("stuck move\nstuck mvoe").err().expect("an error");
        assert!(error.to_string().starts_with("known-failures.txt:2:"), "{error}");
        KnownFailures::of_this_version().expect("the list is valid");
    }
}
