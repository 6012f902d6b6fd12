//! Registers schemas under ids that the target chooses. Strait stores no pairs of ids: the target has a schema before the first record
//! that uses it, and gives the same id whenever it is asked for that schema.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::{join_all, try_join_all};
use strait_schemas::{Conflict, Counterparts, Schema, Subject, Version, Wanted, in_rounds};

use super::client::AT_ONCE;
use super::http::{RegistryError, none_if};
use super::listing::subjects;
use super::memory::Registered;
use super::pair::{Pass, RegistryPair};
use super::settings;

/// Where the target has the versions of the source: by the subject of the target and the version of the source, with the id at the source.
pub(super) type Found = BTreeMap<(Subject, i32), (i32, Registered)>;

enum Outcome {
    Present(Registered),
    New(Registered),
    Refused(String),
}

/// Registers the versions that the target lacks. `publish` gets each pair of ids at once, so that records need not wait for the end of a
/// long pass. Shards may do this at the same time.
pub(crate) async fn translate(
    pair: &RegistryPair,
    publish: impl Fn(i32, i32),
) -> Result<Pass, RegistryError> {
    // Apicurio would delete for good. This request also shows that the target answers.
    let deletes_softly = pair.target.has_modes().await?;
    let (wanted, mut pass) = begin_pass(pair).await?;
    present_subjects(pair).await?;
    let referenced = BTreeSet::from_iter(wanted.iter().flat_map(|one| one.copy.referenced()));
    let (mut found, mut deletions) = (Found::new(), Vec::new());
    for some in in_rounds(&wanted, |one| &one.copy).iter().flat_map(|round| round.chunks(AT_ONCE)) {
        let outcomes = join_all(
            some.iter().map(|one| register(pair, one, &found, referenced.contains(&one.copy.place()))),
        )
        .await;
        for (one, outcome) in some.iter().zip(outcomes) {
            let registered = match outcome.or_else(|error| {
                if error.is_refusal() || error.is_internal() {
                    Ok(Outcome::Refused(error.reason))
                } else {
                    Err(error)
                }
            })? {
                Outcome::Refused(reason) => {
                    pass.conflicts.push(Conflict::unreadable(&one.copy, reason));
                    continue;
                }
                Outcome::Present(registered) => registered,
                Outcome::New(registered) => {
                    pass.copied += 1;
                    deletions.extend(
                        (deletes_softly && one.copy.is_deleted).then_some((*one, registered.version)),
                    );
                    registered
                }
            };
            publish(one.copy.id, registered.id);
            found.insert(one.copy.place(), (one.copy.id, registered));
        }
        // A deleted version must not take part in the compatibility check of the next one, but a registry accepts no reference to it.
        repeat_deletions(
            pair,
            deletions.extract_if(.., |(one, _)| !referenced.contains(&one.copy.place())).collect(),
        )
        .await?;
    }
    repeat_deletions(pair, deletions).await?;
    pass.counterparts = ids(&found);
    settings::copy_all(pair, &wanted, &mut pass).await?;
    Ok(pass)
}

/// The ids under which the target has the flow's schemas. It changes nothing.
pub async fn counterparts(pair: &RegistryPair) -> Result<Counterparts, RegistryError> {
    pair.expire_oldest(0);
    let (wanted, _) = begin_pass(pair).await?;
    Ok(ids(&look_up_all(pair, &wanted).await?))
}

pub(super) async fn look_up_all(pair: &RegistryPair, wanted: &[Wanted]) -> Result<Found, RegistryError> {
    // Only what was found is remembered, so the list saves a request for each version of a missing subject.
    let (present, mut found) = (present_subjects(pair).await?, Found::new());
    for mut round in in_rounds(wanted, |one| &one.copy) {
        round.retain(|one| present.as_ref().is_none_or(|present| present.contains(&one.copy.subject)));
        for some in round.chunks(AT_ONCE) {
            let answers = try_join_all(some.iter().map(|one| look_up(pair, &one.copy, &found))).await?;
            found.extend(
                some.iter()
                    .zip(answers)
                    .filter_map(|(one, answer)| Some((one.copy.place(), (one.copy.id, answer?)))),
            );
        }
    }
    Ok(found)
}

/// The subjects of the target, if it lists them. The remembered ids of any that it has lost are forgotten.
async fn present_subjects(pair: &RegistryPair) -> Result<Option<BTreeSet<Subject>>, RegistryError> {
    pair.target.forget_if_emptied().await?;
    let present = subjects(&pair.target).await.ok();
    if let Some(present) = &present {
        pair.target.memory().registered.retain(|(subject, _)| present.contains(subject));
    }
    Ok(present)
}

async fn look_up(
    pair: &RegistryPair,
    version: &Version,
    found: &Found,
) -> Result<Option<Registered>, RegistryError> {
    let Some(schema) = with_target_references(version, found) else { return Ok(None) };
    let answer = pair.target.look_up(&version.subject, &schema, true).await;
    Ok(none_if(answer, RegistryError::is_refusal)?.flatten())
}

/// An id in a record does not say which context it belongs to, so references into other contexts are not followed.
async fn begin_pass(pair: &RegistryPair) -> Result<(Vec<Wanted>, Pass), RegistryError> {
    let (mut wanted, pass) = pair.begin_pass().await?;
    wanted.retain(|one| one.original.context == pair.flow.schema_contexts().0);
    let versions = wanted.len();
    Ok((wanted, Pass { versions, ..pass }))
}

fn ids(found: &Found) -> Counterparts {
    found.values().map(|(id, registered)| (*id, registered.id)).collect()
}

/// The target numbers versions too. `None` if it lacks a referenced one.
fn with_target_references(version: &Version, found: &Found) -> Option<Schema> {
    let mut schema = version.schema.clone();
    for (reference, place) in schema.references.iter_mut().flatten().zip(version.referenced()) {
        reference.version = found.get(&place)?.1.version;
    }
    // The target would replace this with its own number, and then never find the schema again.
    if let Some(properties) =
        schema.metadata.as_mut().and_then(|metadata| metadata.get_mut("properties")?.as_object_mut())
    {
        properties.remove("confluent:version");
    }
    Some(schema)
}

/// A new subject first gets the settings of the source, under which its versions were accepted.
async fn register(
    pair: &RegistryPair,
    Wanted { original, copy }: &Wanted,
    found: &Found,
    is_referenced: bool,
) -> Result<Outcome, RegistryError> {
    // A soft-deleted copy serves records, but no references.
    let with_deleted = copy.is_deleted || !is_referenced;
    let Some(schema) = with_target_references(copy, found) else {
        return Ok(Outcome::Refused("a schema version that it references could not be copied".to_owned()));
    };
    if let Some(registered) = pair.target.look_up(&copy.subject, &schema, with_deleted).await? {
        return Ok(Outcome::Present(registered));
    }
    settings::copy(pair, original, &copy.subject, false).await?;
    pair.target.register(&copy.subject, &schema).await?;
    let lost = || Outcome::Refused("the target's Schema Registry does not find this schema".to_owned());
    Ok(pair.target.look_up(&copy.subject, &schema, with_deleted).await?.map_or_else(lost, Outcome::New))
}

/// Soft-deletes these versions of the target, the last one first, if their originals are really deleted.
async fn repeat_deletions(pair: &RegistryPair, deletions: Vec<(&Wanted, i32)>) -> Result<(), RegistryError> {
    for (Wanted { original, copy }, version) in deletions.into_iter().rev() {
        if pair.source.is_deleted(original, copy.version).await? {
            pair.target.soft_delete(&copy.subject, version).await?;
        }
    }
    Ok(())
}
