//! Whether an address still leads to the source that a flow knows. In a disaster, people point names elsewhere.

use crate::operation::{Operation, Side};

/// What is known about the cluster at the source's address.
#[derive(Clone, Copy, Debug, Default)]
pub struct SourceIds<'a> {
    /// It is empty if the cluster reports none.
    pub found: &'a str,
    /// The id of the cluster from which the flow has last copied.
    pub expected: Option<&'a str>,
    pub target: Option<&'a str>,
    /// The id of the cluster whose repair has begun.
    pub being_repaired: Option<&'a str>,
}

/// Which cluster that is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Identity {
    /// An operation may use it as the source.
    Source,
    Target,
    /// Clients cannot leave a cluster from which nothing was copied.
    Other,
    /// It is the rebuilt source if the reverse flow already copies to it, or if it has no records in the flow's topics.
    RebuiltIfUnused,
}

impl SourceIds<'_> {
    pub fn identity(self, operation: &Operation) -> Identity {
        let found = Some(self.found);
        match operation.kind.leaves() {
            _ if self.found.is_empty() || self.expected.is_none() || self.expected == found => {
                Identity::Source
            }
            _ if self.target == found => Identity::Target,
            Side::Source => Identity::Other,
            Side::Target if operation.options.force || self.being_repaired == found => Identity::Source,
            Side::Target => Identity::RebuiltIfUnused,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::OperationKind::{Failback, Promote, Reverse};
    use crate::operation::Options;

    #[test]
    fn another_cluster_counts_as_the_source_only_when_clients_return_to_it() {
        let known =
            SourceIds { found: "old", expected: Some("old"), target: Some("west"), being_repaired: None };
        let new = SourceIds { found: "new", ..known };
        for (ids, kind, force, expected) in [
            (known, Promote, false, Identity::Source),
            (SourceIds { found: "", ..known }, Promote, false, Identity::Source),
            (SourceIds { expected: None, ..new }, Promote, false, Identity::Source),
            (SourceIds { found: "west", ..known }, Reverse, true, Identity::Target),
            (new, Promote, true, Identity::Other),
            (new, Reverse, false, Identity::RebuiltIfUnused),
            (new, Reverse, true, Identity::Source),
            (SourceIds { being_repaired: Some("new"), ..new }, Failback, false, Identity::Source),
            (SourceIds { being_repaired: Some("old"), ..new }, Failback, false, Identity::RebuiltIfUnused),
        ] {
            let operation = Operation::new("east--west", kind, Options { force, ..Options::default() }, 0);
            assert_eq!(ids.identity(&operation), expected, "{ids:?} in a {kind:?}");
        }
    }
}
