//! Copies schemas between two Schema Registries, and switches their modes. The rules are in `strait-schemas`.

// The calls of a registry's REST API.
mod client;
// The compatibility levels of subjects.
mod compatibility;
// Requests over HTTP.
mod http;
// Copies schemas with their ids.
mod import;
// Closes a registry for new schemas, and opens it.
mod modes;
// Registers schemas under ids that the target chooses.
mod translation;

use std::collections::BTreeSet;

use strait_schemas::Wanted;

pub use client::Registry;
pub use http::RegistryError;
pub use import::{Depth, import, preview};
pub use modes::{close, open};
pub use strait_schemas::Conflict;
pub use translation::Translation;

/// What a pass over both registries found and did.
#[derive(Debug, Default)]
pub struct Pass {
    pub subjects: usize,
    /// The versions that the target should have.
    pub versions: usize,
    /// Those that this pass has written.
    pub copied: usize,
    pub conflicts: Vec<Conflict>,
}

impl Pass {
    fn over(wanted: &[Wanted]) -> Self {
        let subjects: BTreeSet<_> = wanted.iter().map(|one| &one.copy.subject).collect();
        Self { subjects: subjects.len(), versions: wanted.len(), ..Self::default() }
    }
}

/// A conflict in one line. Names come from a registry, so control characters are escaped.
pub fn describe(conflict: &Conflict) -> String {
    let Conflict { subject, version, id, reason, .. } = conflict;
    http::printable(&format!("version {version} of {subject} with id {id}: {reason}"))
}
