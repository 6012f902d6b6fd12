//! Copies schemas with their ids. A subject stays in the mode IMPORT afterwards, so that nobody registers another schema in it,
//! unless it was explicitly open.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use strait_schemas::{Conflict, Plan, Subject, Wanted};

use super::client::{AT_ONCE, IMPORT, READ_WRITE};
use super::compatibility::missing_level;
use super::{Pass, Registry, RegistryError};
use crate::configuration::Flow;

/// Whose compatibility levels a pass compares, which takes two requests for each subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    ChangedSubjects,
    AllSubjects,
}

async fn plan(
    flow: &Flow,
    source: &Registry,
    target: &Registry,
) -> Result<(Vec<Wanted>, Plan), RegistryError> {
    let rules = flow.subject_rules().map_err(|reason| source.failed(reason))?;
    // If both fail, the target's error is the one that stands in the way of a failover.
    let (at_source, at_target) = tokio::join!(source.catalog(), target.catalog());
    let at_target = at_target?;
    let wanted = rules.wanted(&at_source?);
    let plan = Plan::new(&wanted, at_target);
    Ok((wanted, plan))
}

/// What [`import`] would find and copy. It changes nothing.
pub async fn preview(flow: &Flow, source: &Registry, target: &Registry) -> Result<Pass, RegistryError> {
    let (wanted, plan) = plan(flow, source, target).await?;
    Ok(Pass { copied: plan.imports.len(), conflicts: plan.conflicts, ..Pass::over(&wanted) })
}

/// Gives the target the versions, soft deletions and compatibility levels of the flow's subjects. Every step can be repeated.
pub async fn import(
    flow: &Flow,
    source: &Registry,
    target: &Registry,
    depth: Depth,
) -> Result<Pass, RegistryError> {
    let (wanted, plan) = plan(flow, source, target).await?;
    let mut pass = Pass { conflicts: plan.conflicts, ..Pass::over(&wanted) };
    let mut failed = BTreeSet::new();
    for version in &plan.imports {
        let reason = if version.referenced().any(|used| failed.contains(&used)) {
            "a schema version that it references could not be copied".to_owned()
        } else {
            match in_import_mode(target, &version.subject, target.import(version)).await {
                Ok(id) if id == version.id => {
                    pass.copied += 1;
                    continue;
                }
                Ok(id) => format!("at the target, this version of the subject has the schema id {id}"),
                Err(error) if error.is_refusal() => error.reason,
                Err(error) => return Err(error),
            }
        };
        failed.insert(version.place());
        pass.conflicts.push(Conflict::unreadable(version, reason));
    }
    for Wanted { original, copy } in plan.deletions.iter().filter(|one| !failed.contains(&one.copy.place())) {
        if source.is_deleted(original, copy.version).await? {
            match in_import_mode(target, &copy.subject, target.soft_delete(&copy.subject, copy.version)).await
            {
                Err(error) if error.is_refusal() => {
                    let reason = format!(
                        "the version is deleted at the source, but the target refused to delete it: {}",
                        error.reason
                    );
                    pass.conflicts.push(Conflict { is_readable: true, ..Conflict::unreadable(copy, reason) });
                }
                deleted => deleted?,
            }
        }
    }
    let changed: BTreeSet<&Subject> = plan.imports.iter().map(|version| &version.subject).collect();
    let mut subjects: BTreeMap<&Subject, &Subject> =
        wanted.iter().map(|one| (&one.copy.subject, &one.original)).collect();
    subjects.retain(|subject, _| depth == Depth::AllSubjects || changed.contains(subject));
    // A subject with a conflict may belong to somebody else.
    for conflict in &pass.conflicts {
        subjects.remove(&conflict.subject);
    }
    copy_levels(source, target, subjects).await?;
    Ok(pass)
}

/// `subjects` has the original of each subject of the target.
async fn copy_levels(
    source: &Registry,
    target: &Registry,
    subjects: BTreeMap<&Subject, &Subject>,
) -> Result<(), RegistryError> {
    let copies = stream::iter(subjects).map(|(copy, original)| async move {
        let Some(level) = missing_level(source, target, original, copy).await? else { return Ok(()) };
        in_import_mode(target, copy, target.set_compatibility(copy, &level)).await
    });
    copies.buffer_unordered(AT_ONCE).try_collect().await
}

/// Makes a change with the subject in the mode IMPORT.
async fn in_import_mode<T>(
    target: &Registry,
    subject: &Subject,
    change: impl Future<Output = Result<T, RegistryError>>,
) -> Result<T, RegistryError> {
    let before = target.mode(subject).await?;
    if before.as_deref() != Some(IMPORT) {
        target.set_mode(subject, IMPORT).await.map_err(|error| match error.is_refusal() {
            true => target.failed(format!(
                "{}; if this registry does not support IMPORT mode, set `schema_ids = \"translated\"`",
                error.reason
            )),
            false => error,
        })?;
    }
    let changed = change.await;
    if before.as_deref() == Some(READ_WRITE) {
        target.set_mode(subject, READ_WRITE).await?;
    }
    changed
}
