//! Closes a registry for new schemas, and opens it. Modes are set for single subjects, because a registry may serve applications that
//! do not move. In both functions, `outgoing` is the flow that copies from this registry.

use std::collections::BTreeSet;

use futures_util::{StreamExt, TryStreamExt, stream};
use strait_schemas::{Catalog, Subject, SubjectRules, id_gap};

use super::client::{AT_ONCE, IMPORT, READ_ONLY, READ_WRITE};
use super::{Registry, RegistryError};
use crate::configuration::Flow;

/// The subjects that the flow copies, and those that they reference.
fn subjects(rules: &SubjectRules, catalog: &Catalog) -> BTreeSet<Subject> {
    let wanted = rules.wanted(catalog).into_iter();
    let originals = wanted.filter_map(|one| catalog.get(&(one.original, one.copy.version)));
    originals.flat_map(|one| one.referenced().chain([one.place()])).map(|(subject, _)| subject).collect()
}

async fn set_modes(
    registry: &Registry,
    subjects: &BTreeSet<Subject>,
    mode: &str,
) -> Result<usize, RegistryError> {
    let changes = stream::iter(subjects).map(|subject| registry.set_mode(subject, mode));
    changes.buffer_unordered(AT_ONCE).try_collect::<()>().await?;
    Ok(subjects.len())
}

/// Makes the flow's subjects read-only, and returns their number. If other topics stay, so do the subjects that they may share.
pub async fn close(
    registry: &Registry,
    outgoing: &Flow,
    do_topics_stay: bool,
) -> Result<usize, RegistryError> {
    let rules = outgoing.subject_rules().map_err(|reason| registry.failed(reason))?;
    let mut subjects = subjects(&rules, &registry.catalog().await?);
    subjects.retain(|subject| !do_topics_stay || rules.is_of_copied_topic(subject));
    set_modes(registry, &subjects, READ_ONLY).await
}

/// Opens the flow's subjects, and returns their number. If the registry takes over from another one in an `operation`, it first skips
/// the ids that the other may have given out, and is opened for new subjects too.
pub async fn open(
    registry: &Registry,
    outgoing: &Flow,
    operation: Option<&str>,
) -> Result<usize, RegistryError> {
    let rules = outgoing.subject_rules().map_err(|reason| registry.failed(reason))?;
    let catalog = registry.catalog().await?;
    let subjects = subjects(&rules, &catalog);
    if let Some(operation) = operation {
        let contexts = subjects.iter().map(|subject| subject.context.as_str());
        for context in BTreeSet::from_iter(contexts.chain([outgoing.schema_contexts().0])) {
            if let Some(gap) = id_gap(&catalog, context, operation) {
                registry.set_mode(&gap.subject, IMPORT).await?;
                registry.import(&gap).await?;
            }
            let whole = Subject::new(context, "");
            let mode = match registry.mode(&whole).await? {
                None => registry.mode(&Subject::new("", "")).await?,
                own => own,
            };
            if mode.is_some_and(|mode| mode != READ_WRITE) {
                registry.set_mode(&whole, READ_WRITE).await?;
            }
        }
    }
    set_modes(registry, &subjects, READ_WRITE).await
}
