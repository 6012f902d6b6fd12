//! Closes a registry for new schemas, and opens it. Modes are set for single subjects, because a registry may serve applications that
//! do not move. Both functions act on the source of a pair, and return the number of subjects, or `None` if it refuses the change.

use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use strait_schemas::{Catalog, Subject, SubjectRules, id_gap};

use super::client::{AT_ONCE, IMPORT, READ_ONLY, READ_WRITE, Registry};
use super::http::{RegistryError, none_if};
use super::listing::list;
use super::pair::RegistryPair;
use crate::clock::unix_ms;

/// The subjects that the flow copies, and those that they reference.
fn subjects(rules: &SubjectRules, catalog: &Catalog) -> BTreeSet<Subject> {
    let wanted = rules.wanted(catalog).into_iter();
    let originals = wanted.filter_map(|one| catalog.get(&(one.original, one.copy.version)));
    originals.flat_map(|one| one.referenced().chain([one.place()])).map(|(subject, _)| subject).collect()
}

/// Confluent's registry refuses every change of a mode if `mode.mutability` is false.
fn if_accepted<T>(changed: Result<T, RegistryError>) -> Result<Option<T>, RegistryError> {
    none_if(changed, |error| error.is_unsupported() || error.is_refusal())
}

/// Leaves out the subjects that an earlier attempt of the operation has set.
async fn set_modes(
    registry: &Registry,
    subjects: BTreeSet<Subject>,
    mode: &'static str,
    operation: &str,
) -> Result<usize, RegistryError> {
    let done = (mode, operation.to_owned());
    let remaining = Vec::from_iter(
        subjects.iter().filter(|subject| registry.memory().modes.get(*subject) != Some(&done)),
    );
    for some in remaining.chunks(AT_ONCE) {
        try_join_all(some.iter().map(|subject| registry.set_mode(subject, mode))).await?;
        registry.remember(|memory| {
            memory.modes.extend(some.iter().map(|subject| ((*subject).clone(), done.clone())))
        });
    }
    Ok(subjects.len())
}

/// Makes the flow's subjects read-only. If other topics stay, so do the subjects that they may share.
pub async fn close(
    pair: &RegistryPair,
    operation: &str,
    do_topics_stay: bool,
) -> Result<Option<usize>, RegistryError> {
    let mut subjects = subjects(&pair.rules, &list(&pair.source).await?.0);
    subjects.retain(|subject| !do_topics_stay || pair.rules.is_of_copied_topic(subject));
    let closed = if_accepted(set_modes(&pair.source, subjects, READ_ONLY, operation).await);
    // The last pass must see everything that has changed until now.
    let mut memory = pair.source.memory();
    memory.versions.expire_all(unix_ms());
    memory.settings.expire_all(unix_ms());
    closed
}

/// Opens the flow's subjects. A registry that `takes_over` from another one first skips the ids that the other may have given out, and is
/// opened for new subjects too.
pub async fn open(
    pair: &RegistryPair,
    operation: &str,
    takes_over: bool,
) -> Result<Option<usize>, RegistryError> {
    let (catalog, _) = list(&pair.source).await?;
    let subjects = subjects(&pair.rules, &catalog);
    let contexts = BTreeSet::from_iter(
        subjects.iter().map(|subject| subject.context.as_str()).chain([pair.flow.schema_contexts().0]),
    );
    let mut has_taken_over = true;
    if takes_over {
        for context in contexts {
            has_taken_over &=
                if_accepted(take_over(&pair.source, &catalog, context, operation).await)?.is_some();
        }
    }
    Ok(if_accepted(set_modes(&pair.source, subjects, READ_WRITE, operation).await)?
        .filter(|_| has_taken_over))
}

async fn take_over(
    registry: &Registry,
    catalog: &Catalog,
    context: &str,
    operation: &str,
) -> Result<(), RegistryError> {
    if let Some(gap) = id_gap(catalog, context, operation) {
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
    Ok(())
}
