//! The documents that several tasks look at many times a second. They are parsed once after each change.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use strait_replicator_flow::state_topic::DamagedDocument;

use super::desired::SettingsOfFlows;
use super::documents::Document;

/// One kind of document, by the alias of the cluster that stores it and by its owner.
pub(super) struct Parsed<T: 'static> {
    document: &'static Document<T>,
    clusters: BTreeMap<String, BTreeMap<String, Result<T, DamagedDocument>>>,
}

impl<T: Clone + DeserializeOwned> Parsed<T> {
    pub(super) fn new(document: &'static Document<T>) -> Self {
        Self { document, clusters: BTreeMap::new() }
    }

    pub(super) fn take_in(&mut self, alias: &str, owners: &SettingsOfFlows) {
        let found = owners.iter().filter_map(|(owner, settings)| {
            Some((owner.clone(), self.document.find(owner, [settings].into_iter()).transpose()?))
        });
        self.clusters.insert(alias.to_owned(), found.collect());
    }

    /// `None` means that the cluster was never read.
    pub(super) fn at(&self, alias: &str, owner: &str) -> Option<Result<Option<T>, DamagedDocument>> {
        Some(self.clusters.get(alias)?.get(owner).cloned().transpose())
    }

    /// The documents of all clusters, each with its owner.
    pub(super) fn all(&self) -> impl DoubleEndedIterator<Item = (&String, &Result<T, DamagedDocument>)> {
        self.clusters.values().flatten()
    }
}
