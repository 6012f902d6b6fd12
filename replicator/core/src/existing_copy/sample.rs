//! Whether a few records of one partition have counterparts in another partition.

use std::collections::BTreeSet;
use std::fmt;

use strait_wire::batch::Record;

use crate::matching::{Fingerprint, Likeness, Timestamps, Window};

/// Unrelated records can agree in some of their parts by chance, but not this many different ones of a small sample.
const PARTIAL_MATCHES: usize = 8;

/// The reason why one partition may be a copy of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resemblance {
    Equal,
    ExceptSchemaIds,
    ExceptValues,
    ExceptTimestamps,
}

impl fmt::Display for Resemblance {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Equal => "the remote partition contains records of the source",
            Self::ExceptSchemaIds => {
                "the remote partition contains records of the source with other schema ids"
            }
            Self::ExceptValues => {
                "the remote partition contains records with the keys and timestamps of the source's"
            }
            Self::ExceptTimestamps => {
                "the remote partition contains records of the source with other timestamps"
            }
        })
    }
}

/// A few records, compared with the records of the other partition one at a time.
#[derive(Clone, Debug)]
pub struct Sample(Vec<Trial>);

/// The search for one resemblance.
#[derive(Clone, Debug)]
struct Trial {
    resemblance: Resemblance,
    likeness: Likeness,
    window: Window,
    matched: BTreeSet<Fingerprint>,
}

impl Sample {
    /// `is_shared` says that applications write to both topics. Equal keys and values at other times are normal there.
    pub fn new(records: &[Record], timestamps: Timestamps, is_shared: bool) -> Self {
        let mut kinds = vec![
            (Resemblance::Equal, Likeness::KeyAndValue(timestamps)),
            (Resemblance::ExceptSchemaIds, Likeness::ExceptSchemaIds),
            (Resemblance::ExceptValues, Likeness::Key(Timestamps::Kept)),
        ];
        kinds.extend(
            (!is_shared)
                .then_some((Resemblance::ExceptTimestamps, Likeness::KeyAndValue(Timestamps::Replaced))),
        );
        let trials = kinds.into_iter().map(|(resemblance, likeness)| {
            let window = records.iter().map(|record| likeness.fingerprint(record)).collect();
            Trial { resemblance, likeness, window, matched: BTreeSet::new() }
        });
        Self(trials.collect())
    }

    /// Compares the next record of the other partition. Returns a resemblance as soon as one is established.
    pub fn compare(&mut self, record: &Record) -> Option<Resemblance> {
        self.0.iter_mut().find_map(|Trial { resemblance, likeness, window, matched }| {
            let print = likeness.fingerprint(record);
            window.find(print, 0)?;
            matched.insert(match resemblance {
                Resemblance::Equal | Resemblance::ExceptSchemaIds => return Some(*resemblance),
                Resemblance::ExceptValues => Likeness::Key(Timestamps::Replaced).fingerprint(record),
                Resemblance::ExceptTimestamps => print,
            });
            (matched.len() >= PARTIAL_MATCHES).then_some(*resemblance)
        })
    }
}
