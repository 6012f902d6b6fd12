//! Versions that a standby's registry had, and the active one lacked, when clients moved. They were deleted for good or never belonged to
//! these clients, so the way back leaves them out until a record or another schema uses them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::Wanted;

/// The leftovers of one registry. Its cluster stores them under the id of the pair.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SchemaLeftovers {
    /// When they were listed, in milliseconds since 1970.
    pub at_ms: i64,
    /// Id, subject and version.
    versions: BTreeSet<(i32, String, i32)>,
}

impl SchemaLeftovers {
    /// The name of the document in the state topic.
    pub const DOCUMENT: &str = "schema-leftovers";

    pub fn new<'a>(versions: impl IntoIterator<Item = &'a Wanted>, at_ms: i64) -> Self {
        Self { at_ms, versions: versions.into_iter().map(key).collect() }
    }

    pub fn contains(&self, version: &Wanted) -> bool {
        self.versions.contains(&key(version))
    }

    /// One for each version.
    pub fn ids(&self) -> impl Iterator<Item = i32> {
        self.versions.iter().map(|(id, ..)| *id)
    }

    /// New records have these ids.
    pub fn release(&mut self, used: &BTreeSet<i32>) {
        self.versions.retain(|(id, ..)| !used.contains(id));
    }

    /// Removes them from versions that are in their order of use, and returns how many it has removed.
    pub fn hold_back(&self, wanted: &mut Vec<Wanted>) -> usize {
        let mut referenced = BTreeSet::new();
        for one in wanted.iter().rev() {
            if !self.contains(one) || referenced.contains(&one.copy.place()) {
                referenced.extend(one.copy.referenced());
            }
        }
        wanted.extract_if(.., |one| self.contains(one) && !referenced.contains(&one.copy.place())).count()
    }
}

fn key(version: &Wanted) -> (i32, String, i32) {
    (version.copy.id, version.original.to_string(), version.copy.version)
}
