//! The topics that Strait keeps for itself at one cluster. They differ between the sides, so a subscription by pattern would get other
//! records after a move. Only a client that asks for such a topic by name learns of it.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{PoisonError, RwLock};

use strait_wire::ids::Uuid;

/// Those topics, by name and by id.
pub struct OwnTopics {
    is_own: Box<dyn Fn(&str) -> bool + Send + Sync>,
    /// As of the last listing. A coordinator of KIP-848 matches patterns itself, and assigns topics by their ids.
    ids: RwLock<BTreeSet<Uuid>>,
}

impl fmt::Debug for OwnTopics {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("OwnTopics").field("ids", &self.ids).finish_non_exhaustive()
    }
}

impl OwnTopics {
    pub fn new(is_own: impl Fn(&str) -> bool + Send + Sync + 'static) -> Self {
        Self { is_own: Box::new(is_own), ids: RwLock::default() }
    }

    /// Takes the names and ids of all topics of the cluster.
    pub fn on_listed<'a>(&self, topics: impl IntoIterator<Item = (&'a String, Uuid)>) {
        let ids = topics.into_iter().filter(|(name, _)| (self.is_own)(name)).map(|(_, id)| id).collect();
        *self.ids.write().unwrap_or_else(PoisonError::into_inner) = ids;
    }

    pub(crate) fn has(&self, name: Option<&str>) -> bool {
        name.is_some_and(&self.is_own)
    }

    pub(crate) fn has_id(&self, real_id: Uuid) -> bool {
        self.ids.read().unwrap_or_else(PoisonError::into_inner).contains(&real_id)
    }
}
