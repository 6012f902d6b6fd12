//! Registers schemas under ids that the target chooses. Strait stores no pairs of ids: the target has a schema before the first record
//! that uses it, and gives the same id whenever it is asked for that schema.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::rewrite::SchemaIds;
use strait_schemas::{Conflict, Schema, Subject, Version, Wanted};

use super::client::Registered;
use super::compatibility::missing_level;
use super::{Pass, Registry, RegistryError};
use crate::configuration::Flow;

/// Where the target has the versions of the source.
#[derive(Debug, Default)]
pub struct Translation {
    /// By the subject of the target and the version of the source, with the id at the source.
    known: BTreeMap<(Subject, i32), (i32, Registered)>,
}

impl Translation {
    pub fn ids(&self) -> SchemaIds {
        self.known.values().map(|(id, registered)| (*id, registered.id)).collect()
    }

    /// Looks up the versions that are not known yet, and registers those that the target lacks. Shards may do this at the same time.
    pub async fn extend(
        &mut self,
        flow: &Flow,
        source: &Registry,
        target: &Registry,
    ) -> Result<Pass, RegistryError> {
        let rules = flow.subject_rules().map_err(|reason| source.failed(reason))?;
        // Once all versions are known, nothing else would show that the target does not answer.
        target.compatibility(&Subject::new("", "")).await?;
        let mut wanted = rules.wanted(&source.catalog().await?);
        wanted.retain(|one| one.original.context == flow.schema_contexts().0);
        let (mut pass, mut deletions) = (Pass::over(&wanted), Vec::new());
        let referenced: BTreeSet<_> = wanted.iter().flat_map(|one| one.copy.referenced()).collect();
        for one in &wanted {
            let copy = &one.copy;
            if self.known.get(&copy.place()).is_some_and(|(id, _)| *id == copy.id) {
                continue;
            }
            let Some(schema) = self.with_target_references(copy) else {
                pass.conflicts.push(Conflict::unreadable(
                    copy,
                    "a schema version that it references could not be copied".to_owned(),
                ));
                continue;
            };
            let found = match target.look_up(&copy.subject, &schema).await {
                Ok(None) => {
                    let registered = register(source, target, one, &schema).await;
                    if let Ok(Some(Registered { version, .. })) = registered {
                        pass.copied += 1;
                        // A deleted version must not take part in the compatibility check of the next one, but a registry accepts no reference to it.
                        if referenced.contains(&copy.place()) {
                            deletions.push((one, version));
                        } else {
                            repeat_deletion(source, target, one, version).await?;
                        }
                    }
                    registered
                }
                found => found,
            };
            match found {
                Ok(Some(registered)) => self.known.extend([(copy.place(), (copy.id, registered))]),
                Ok(None) => pass.conflicts.push(Conflict::unreadable(
                    copy,
                    "the target's Schema Registry does not find this schema".to_owned(),
                )),
                Err(error) if error.is_refusal() => {
                    pass.conflicts.push(Conflict::unreadable(copy, error.reason))
                }
                Err(error) => return Err(error),
            }
        }
        for (one, version) in deletions.into_iter().rev() {
            repeat_deletion(source, target, one, version).await?;
        }
        Ok(pass)
    }

    /// The target numbers versions too. `None` if it lacks a referenced one.
    fn with_target_references(&self, version: &Version) -> Option<Schema> {
        let mut schema = version.schema.clone();
        for (reference, place) in schema.references.iter_mut().flatten().zip(version.referenced()) {
            reference.version = self.known.get(&place)?.1.version;
        }
        // The target would replace this with its own number, and then never find the schema again.
        let properties =
            schema.metadata.as_mut().and_then(|metadata| metadata.get_mut("properties")?.as_object_mut());
        if let Some(properties) = properties {
            properties.remove("confluent:version");
        }
        Some(schema)
    }
}

/// A new subject first gets the compatibility level of the source.
async fn register(
    source: &Registry,
    target: &Registry,
    Wanted { original, copy }: &Wanted,
    schema: &Schema,
) -> Result<Option<Registered>, RegistryError> {
    if !target.has_subject(&copy.subject).await?
        && let Some(level) = missing_level(source, target, original, &copy.subject).await?
    {
        target.set_compatibility(&copy.subject, &level).await?;
    }
    target.register(&copy.subject, schema).await?;
    target.look_up(&copy.subject, schema).await
}

/// Soft-deletes the target's `version` if its original is deleted.
async fn repeat_deletion(
    source: &Registry,
    target: &Registry,
    Wanted { original, copy }: &Wanted,
    version: i32,
) -> Result<(), RegistryError> {
    if copy.is_deleted && source.is_deleted(original, copy.version).await? {
        target.soft_delete(&copy.subject, version).await?;
    }
    Ok(())
}
