//! The registries of a flow, and what a pass over them finds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_client::Metadata;
use strait_schemas::{Catalog, Conflict, Counterparts, SchemaLeftovers, SubjectRules, Wanted};

use super::client::Registry;
use super::http::{RegistryError, printable};
use super::listing::list;
use super::memory::KnownRegistries;
use crate::clock::unix_ms;
use crate::configuration::{Cluster, Flow, SchemaRegistry};

/// Make one for each pass, so that replaced certificates are read.
#[derive(Debug)]
pub struct RegistryPair {
    pub flow: Flow,
    /// Those of the source's registry.
    pub leftovers: SchemaLeftovers,
    /// The source's topics and the ids of its records, if only their subjects are to be copied.
    pub(crate) in_use: Option<(Arc<Metadata>, BTreeSet<i32>)>,
    pub(super) source: Registry,
    pub(super) target: Registry,
    pub(super) rules: SubjectRules,
}

/// What a pass over both registries found and did.
#[derive(Debug, Default)]
pub struct Pass {
    pub subjects: usize,
    /// The versions that the target should have.
    pub versions: usize,
    /// Those that this pass has written.
    pub copied: usize,
    /// Leftovers that it has left out.
    pub held_back: usize,
    pub conflicts: Vec<Conflict>,
    /// One line for each subject whose settings still differ.
    pub different_settings: Vec<String>,
    /// It covers all versions that the source had at this time.
    pub(crate) listed_at_ms: i64,
    pub(crate) at_source: Arc<Catalog>,
    pub(crate) counterparts: Counterparts,
}

impl RegistryPair {
    /// `None` if the flow copies no schemas. Nothing is sent yet.
    pub fn of(
        flow: &Flow,
        clusters: &BTreeMap<String, Cluster>,
        known: &KnownRegistries,
    ) -> Result<Option<Self>, RegistryError> {
        let ends = clusters.get(&flow.source).zip(clusters.get(&flow.target));
        ends.and_then(|(source, target)| flow.registries(source, target))
            .map(|settings| Self::new(flow, settings, known))
            .transpose()
    }

    pub(crate) fn new(
        flow: &Flow,
        [source, target]: [&SchemaRegistry; 2],
        known: &KnownRegistries,
    ) -> Result<Self, RegistryError> {
        let (source, target) =
            (Registry::new(&flow.source, source, known)?, Registry::new(&flow.target, target, known)?);
        let rules = flow.subject_rules().map_err(|reason| source.failed(reason))?;
        Ok(Self {
            flow: flow.clone(),
            leftovers: SchemaLeftovers::default(),
            in_use: None,
            source,
            target,
            rules,
        })
    }

    /// Lets the next pass ask again for the oldest of the remembered answers.
    pub(crate) fn expire_oldest(&self, interval_ms: u64) {
        for registry in [&self.source, &self.target] {
            registry.memory().expire_oldest(interval_ms.cast_signed(), unix_ms());
        }
    }

    /// Lets the next pass ask again for all ids at the target. If another daemon has refilled that registry, it has the same subjects
    /// as before, and any of its ids may be the same by chance.
    pub(crate) fn expire_target_ids(&self) {
        self.target.memory().registered.expire_all(unix_ms());
    }

    /// Lets the next pass read the subjects that have these ids at the source.
    pub(crate) async fn expire_subjects_of(&self, ids: &BTreeSet<i32>) -> Result<(), RegistryError> {
        if !self.source.memory().versions.is_empty() {
            for id in ids {
                self.source.expire_subjects_of(*id).await?;
            }
        }
        Ok(())
    }

    /// Whether it has done work that another attempt need not repeat.
    pub fn has_progressed(&self) -> bool {
        self.source.has_progressed() || self.target.has_progressed()
    }

    /// The alias of a registry that has been listed, and that cannot import into a subject once that was open.
    pub fn without_second_import(&self) -> Option<&str> {
        let sides = [(&self.source, &self.flow.source), (&self.target, &self.flow.target)];
        sides
            .into_iter()
            .find(|(registry, _)| registry.memory().imports_only_new_subjects)
            .map(|(_, alias)| alias.as_str())
    }

    /// A subject of a copied topic's keys or values, whose ids the flow does not translate.
    pub fn untranslated_subject(&self, pass: &Pass) -> Option<String> {
        let subjects =
            BTreeSet::from_iter(pass.at_source.iter().filter(|one| !one.is_deleted).map(|one| &one.subject));
        let mut copied = subjects
            .into_iter()
            .filter(|one| one.context == self.flow.schema_contexts().0 && self.rules.is_of_copied_topic(one));
        let found = copied.find(|subject| match subject.topic() {
            Some((topic, "key")) => !self.flow.record_rules(topic).schema_parts.key,
            Some((topic, "value")) => !self.flow.record_rules(topic).schema_parts.value,
            _ => false,
        });
        found.map(|subject| printable(&subject.name))
    }

    /// Whether the source's registry, and the target's, may be able to import ids. Only an attempt can prove that.
    pub async fn have_modes(&self) -> Result<(bool, bool), RegistryError> {
        tokio::try_join!(self.source.has_modes(), self.target.has_modes())
    }

    /// Lists the source, and returns what the target should have.
    pub(super) async fn begin_pass(&self) -> Result<(Vec<Wanted>, Pass), RegistryError> {
        let (at_source, listed_at_ms) = list(&self.source).await?;
        let narrowed = self.in_use.as_ref().map(|(metadata, ids)| {
            self.rules.without_absent_topics(
                &at_source,
                |topic| metadata.topics.contains_key(topic),
                |id| ids.contains(&id),
            )
        });
        let mut wanted = narrowed.as_ref().unwrap_or(&self.rules).wanted(&at_source);
        let held_back = self.leftovers.hold_back(&mut wanted);
        let subjects = BTreeSet::from_iter(wanted.iter().map(|one| &one.copy.subject)).len();
        let pass =
            Pass { subjects, versions: wanted.len(), held_back, listed_at_ms, at_source, ..Pass::default() };
        Ok((wanted, pass))
    }
}

/// A conflict in one line. Names come from a registry, so control characters are escaped.
pub fn describe(conflict: &Conflict) -> String {
    let Conflict { subject, version, id, reason, .. } = conflict;
    printable(&format!("version {version} of {subject} with id {id}: {reason}"))
}
