//! ACLs (KIP-11, KIP-290, `StandardAuthorizer`).

// Resources, operations, and their numbers in requests.
mod kinds;
// ACL bindings and their filters.
mod binding;
// Addresses and subnets.
mod host;
// All rules.
mod store;
// The decision.
mod authorize;

pub use authorize::{Authorizer, Subject};
pub use binding::{AclBinding, AclError, AclFilter, CLUSTER, PatternFilter};
pub use kinds::{Operation, PatternType, Permission, ResourceType};
pub use store::Acls;

#[cfg(test)]
mod tests;
