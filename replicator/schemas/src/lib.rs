//! The rules for copying a Schema Registry. Pure: no clock, sockets, files or randomness.

// What a registry holds.
mod catalog;
// Ids that are left unused when a registry takes over.
mod id_gap;
// What is imported with the same ids, and what collides.
mod plan;
// Which subjects a flow copies, and their names at the target.
mod selection;
// The name of a subject.
mod subject;

pub use catalog::{Catalog, Reference, Schema, Version};
pub use id_gap::id_gap;
pub use plan::{Conflict, Plan};
pub use selection::{SubjectRules, Wanted};
pub use subject::Subject;

#[cfg(test)]
mod tests;
