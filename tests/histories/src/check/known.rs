//! The list of failures that the product is known to have. Any other failure fails the tests.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result};

use super::{Circumstance, Symptom};

/// The histories to which a line applies.
enum Scope {
    /// The drawn ones that have all of these.
    Having(BTreeSet<Circumstance>),
    /// A seed, or the name of a saved file.
    Named(String),
}

pub(crate) struct KnownFailures(Vec<(Symptom, Scope)>);

impl KnownFailures {
    pub(crate) fn of_this_version() -> Result<Self> {
        Self::parse(include_str!("../../known-failures.txt"))
    }

    fn parse(text: &str) -> Result<Self> {
        let entries = text.lines().zip(1..).filter_map(|(line, number)| {
            let words = Vec::from_iter(line.split('#').next()?.split_whitespace());
            let (symptom, rest) = words.split_first()?;
            let scope = match rest {
                ["in", name] => Ok(Scope::Named((*name).to_owned())),
                _ => rest.iter().map(|word| word.parse()).collect::<Result<_, _>>().map(Scope::Having),
            };
            Some(symptom.parse().and_then(|symptom| Ok((symptom, scope?))).with_context(|| {
                format!("known-failures.txt:{number}: expected a symptom of check/failure.rs, and circumstances or `in HISTORY`")
            }))
        });
        entries.collect::<Result<_>>().map(Self)
    }

    /// A saved history guards against the return of a fault, so only a line with its name applies to it.
    pub(crate) fn has(
        &self,
        history: &str,
        symptom: Symptom,
        circumstances: &BTreeSet<Circumstance>,
    ) -> bool {
        let path = Path::new(history);
        self.0.iter().filter(|(known, _)| *known == symptom).any(|(_, scope)| match scope {
            Scope::Having(needed) => path.extension().is_none() && needed.is_subset(circumstances),
            Scope::Named(name) => path.file_stem().is_some_and(|stem| stem == name.as_str()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_known_only_in_all_its_circumstances() {
        let known = KnownFailures::parse("# A comment\n\nmissing_record move damage # why").expect("valid");
        let all = BTreeSet::from([Circumstance::Move, Circumstance::Damage, Circumstance::Days]);
        assert!(known.has("1", Symptom::MissingRecord, &all));
        assert!(!known.has("1", Symptom::DoubledRecord, &all));
        assert!(!known.has("1", Symptom::MissingRecord, &BTreeSet::from([Circumstance::Move])));
    }

    #[test]
    fn a_saved_history_needs_a_line_of_its_own() {
        let known = KnownFailures::parse("stuck move\nstuck in one\nstuck in 7").expect("valid");
        let has = |history| known.has(history, Symptom::Stuck, &[Circumstance::Move].into());
        assert_eq!(["saved/one.json", "saved/other.json"].map(has), [true, false]);
        assert_eq!(["7", "8"].map(|seed| known.has(seed, Symptom::Stuck, &[].into())), [true, false]);
    }

    #[test]
    fn a_misspelt_word_is_an_error() {
        let error = KnownFailures::parse("stuck move\nstuck mvoe").err().expect("an error");
        assert!(error.to_string().starts_with("known-failures.txt:2:"), "{error}");
    }

    #[test]
    fn no_line_hides_the_failures_of_unnamed_histories_without_a_move() {
        for (symptom, scope) in KnownFailures::of_this_version().expect("the list is valid").0 {
            if let Scope::Having(needed) = scope {
                // A move that is refused has not begun.
                assert!(
                    needed.contains(&Circumstance::Move) || symptom == Symptom::HealthyMoveFailed,
                    "{symptom}"
                );
            }
        }
    }
}
