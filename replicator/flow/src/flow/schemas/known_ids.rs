//! The translated schema ids of a shard, which its schema task passes to its copy task.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use strait_replicator_core::rewrite::SchemaIds;
use strait_schemas::Counterparts;
use tokio::sync::Notify;

/// The missed ids that one pass asks about.
const MOST_MISSED: usize = 100;

#[derive(Debug, Default)]
pub(in crate::flow) struct KnownSchemaIds {
    /// No pass removes a pair, since records can outlive a schema that was deleted at the source for good.
    pub(in crate::flow) ids: RefCell<Arc<SchemaIds>>,
    /// The ids that partitions have met since the last pass, and that are not among them.
    pub(super) missed: RefCell<BTreeSet<i32>>,
    pub(super) wants_pass: Notify,
}

impl KnownSchemaIds {
    /// A partition reports its id again with each attempt, but only the first one starts a pass.
    pub(in crate::flow) fn on_missed(&self, id: i32, is_first_attempt: bool) {
        let mut missed = self.missed.borrow_mut();
        if missed.len() < MOST_MISSED {
            missed.insert(id);
        }
        if is_first_attempt {
            self.wants_pass.notify_one();
        }
    }

    pub(super) fn add(&self, at_source: i32, at_target: i32) {
        let mut ids = self.ids.borrow_mut();
        if !ids.contains_key(&at_source) {
            Arc::make_mut(&mut ids).insert(at_source, at_target);
        }
    }

    /// Replaces the pairs that no longer hold, and describes the harm of the first one.
    pub(super) fn correct(&self, found: &Counterparts) -> Option<String> {
        let mut ids = self.ids.borrow_mut();
        let wrong = ids.iter().filter(|(id, before)| !found.contains(**id, **before));
        let changed = Vec::from_iter(wrong.filter_map(|(id, before)| Some((*id, *before, found.of(*id)?))));
        let &(id, before, after) = changed.first()?;
        Arc::make_mut(&mut ids).extend(changed.into_iter().map(|(id, _, after)| (id, after)));
        Some(format!(
            "records with the schema id {id} were copied with the id {before}, but a registry has lost data, and that schema now has the id {after} at the target"
        ))
    }
}
