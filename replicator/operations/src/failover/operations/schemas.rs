//! What steps do at the Schema Registries: the side that clients leave takes no new schemas, a last pass follows the last record, and
//! the other side opens with ids that the first cannot have used.

use std::time::Duration;

use strait_failover::operation::{Direction, Operation, OperationKind, Side};
use strait_failover::report::Findings;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::{Flow, SchemaIdMode};
use strait_replicator_flow::schema_registry::{
    self, RegistryError, RegistryPair, SchemaLeftovers, describe, find_leftovers,
};
use tokio::time::timeout;

use super::outcome::{Done, NotDone, Tried, counted};
use super::steps::Steps;
use crate::control::Document;

use crate::failover::way_back::with_moved_topics;

const LEFTOVERS: &Document<SchemaLeftovers> = &Document::new(SchemaLeftovers::DOCUMENT);
/// How long a failover waits for the source's registry, which may be lost too.
const SOURCE_LIMIT: Duration = Duration::from_secs(2);
/// How long the registry of the side that is opened can keep producers waiting.
const OPEN_LIMIT: Duration = Duration::from_secs(10);
/// Conflicts that a report names.
const NAMED_CONFLICTS: usize = 100;

/// The part of a step that is about schemas; `None` if the flow does not import any.
pub(super) type SchemasTried = Result<Option<Done>, NotDone>;

/// Joins both parts of a step.
pub(super) fn with_schemas(done: Done, schemas: SchemasTried) -> Tried {
    Ok(schemas?.into_iter().fold(done, Done::and))
}

/// A registry with thousands of subjects needs several attempts, each of which continues where the last one stopped.
async fn within<T>(
    limit: Duration,
    pair: &RegistryPair,
    work: impl Future<Output = Result<T, RegistryError>>,
) -> Result<T, NotDone> {
    let Ok(done) = timeout(limit, work).await else {
        let Flow { source, target, .. } = &pair.flow;
        // This part comes last in its step, so its progress must exceed that of all others.
        let progress = if pair.has_progressed() { i64::MAX / 2 + unix_ms() } else { 0 };
        return Err(NotDone::not_yet(format!(
            "the Schema Registries of {source} and {target} have not answered all requests yet"
        ))
        .at(progress));
    };
    done.map_err(NotDone::not_yet)
}

impl Steps {
    fn registries_of(&self, flow: &Flow) -> Result<Option<RegistryPair>, NotDone> {
        let control = &self.context.control;
        let pair = RegistryPair::of(flow, &control.configuration().clusters, &self.context.flows.schemas)
            .map_err(NotDone::not_yet)?;
        let Some(mut pair) = pair else { return Ok(None) };
        pair.leftovers = control
            .document_at(&flow.source, &flow.pair_id(), LEFTOVERS)
            .transpose()?
            .flatten()
            .unwrap_or_default();
        Ok(Some(pair))
    }

    /// Those of the flow that copies from a side. `None` also with translated ids: no record passes before its schema, and each registry
    /// keeps its own ids.
    async fn registries(&self, side: Side) -> Result<Option<RegistryPair>, NotDone> {
        let flow = self.flow()?;
        match self.registries_of(&flow)?.filter(|_| flow.schema_ids == SchemaIdMode::Same) {
            Some(_) if side == Side::Target => self
                .registries_of(&self.flow_of(Direction::Back).await?.returning_schemas_of(&flow, &[].into())),
            forward => Ok(forward),
        }
    }

    fn step_timeout(&self) -> Duration {
        Duration::from_millis(self.asked.options.step_timeout_ms)
    }

    /// Stores which versions the way back leaves out. Applications must not have begun to use the target's registry.
    pub(super) async fn mark_schema_leftovers(&self, findings: &mut Findings) {
        let limit = if self.asked.kind == OperationKind::Failover { SOURCE_LIMIT } else { OPEN_LIMIT };
        let marked = timeout(limit, self.store_schema_leftovers(findings))
            .await
            .map_err(|_| NotDone::not_yet(format!("they were not found within {limit:?}")));
        if let Err(error) = marked.flatten() {
            findings
                .note(format!("the copy back may restore schemas that were deleted permanently: {error}"));
        }
    }

    async fn store_schema_leftovers(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let flow = with_moved_topics(self.configured_flow()?);
        let Some(forward) = self.registries_of(&flow)? else { return Ok(()) };
        // A configured flow copies everything that its source has.
        if self.context.control.is_derived(&self.id) || self.was_two_way()? {
            return Ok(());
        }
        let Some(back) = self.registries_of(&self.reverse_for(&flow).await?.flow)? else { return Ok(()) };
        let is_failover = self.asked.kind == OperationKind::Failover;
        // A failover may not know the earlier reports, which the source stores.
        let may_have_been_lost = is_failover
            || self
                .context
                .reported_operations(&flow.reversed().id())
                .any(|earlier| earlier.kind == OperationKind::Failover);
        let leftovers = find_leftovers(&forward, &back, is_failover, may_have_been_lost)
            .await
            .map_err(NotDone::not_yet)?;
        if let versions @ 1.. = leftovers.ids().count() {
            findings.note(format!(
                "{} has {} that {} lacks. Strait copies such a version back only if a new record uses it",
                flow.target,
                counted(versions, "schema version"),
                flow.source
            ));
        }
        self.context
            .control
            .write_document_at(&flow.target, &flow.pair_id(), LEFTOVERS, &leftovers)
            .await
            .map_err(NotDone::not_yet)
    }

    /// A failover also saves what it can from the source's registry, and continues without it.
    pub(super) async fn close_schemas(
        &self,
        side: Side,
        operation: &Operation,
        findings: &mut Findings,
    ) -> SchemasTried {
        if operation.kind != OperationKind::Failover {
            return self.make_read_only(side).await;
        }
        let both = async {
            // Closing takes a request for each subject, so the newest schemas are saved first.
            let saved = self.copy_schemas(side, true, findings).await;
            let closed = self.make_read_only(side).await;
            saved?;
            let copied = self.copy_schemas(side, true, findings).await?;
            Ok(closed?.zip(copied).map(|(closed, copied)| closed.and(copied)))
        };
        let reason = match timeout(SOURCE_LIMIT, both).await {
            Ok(Ok(done)) => return Ok(done),
            Ok(Err(NotDone { reason, .. })) => reason,
            Err(_) => format!("not done within {SOURCE_LIMIT:?}"),
        };
        let found = format!(
            "the newest schemas may be missing at the target, and the source may still accept new ones: {reason}"
        );
        findings.note(found.clone());
        Ok(Some(Done { found, has_changed: true }))
    }

    async fn make_read_only(&self, side: Side) -> SchemasTried {
        let Some(pair) = self.registries(side).await? else { return Ok(None) };
        let closed = within(
            self.step_timeout(),
            &pair,
            schema_registry::close(&pair, &self.asked.id, self.asked.is_partial()),
        )
        .await?;
        let found = match closed {
            Some(subjects) => {
                format!("made {} read-only at {}", counted(subjects, "subject"), pair.flow.source)
            }
            None => format!(
                "the Schema Registry of {} refuses to change its modes, so it still accepts new schemas",
                pair.flow.source
            ),
        };
        Ok(Some(Done { found, has_changed: closed > Some(0) }))
    }

    /// Copies the schemas of a side. Unless it `is_forced`, it fails if records would be unreadable at the other side.
    pub(super) async fn copy_schemas(
        &self,
        side: Side,
        is_forced: bool,
        findings: &mut Findings,
    ) -> SchemasTried {
        let Some(pair) = self.registries(side).await? else { return Ok(None) };
        let (pass, target) =
            (within(self.step_timeout(), &pair, schema_registry::import(&pair)).await?, &pair.flow.target);
        if let Some(conflict) = pass.conflicts.iter().find(|conflict| !conflict.is_readable && !is_forced) {
            return Err(NotDone::lasting(format!(
                "the Schema Registry of {target} cannot accept {}; resolve this, or use --force to move clients without that schema",
                describe(conflict)
            )));
        }
        for conflict in pass.conflicts.iter().take(NAMED_CONFLICTS) {
            match conflict.is_readable {
                true => findings.note(format!(
                    "a schema differs at {target}, but its records are readable: {}",
                    describe(conflict)
                )),
                false => {
                    findings.note_gap(format!("a schema is missing at {target}: {}", describe(conflict)))
                }
            }
        }
        for difference in pass.different_settings.iter().take(NAMED_CONFLICTS) {
            findings.note(format!("at {target}, the subject {difference}"));
        }
        let (versions, conflicts) =
            (counted(pass.versions, "schema version"), counted(pass.conflicts.len(), "conflict"));
        Ok(Some(Done {
            found: format!("compared {versions} with {target} and found {conflicts}"),
            has_changed: false,
        }))
    }

    pub(super) async fn open_schemas(
        &self,
        side: Side,
        operation: &Operation,
        findings: &mut Findings,
    ) -> SchemasTried {
        let Some(pair) = self.registries(side).await? else { return Ok(None) };
        let takes_over = side != operation.kind.leaves();
        let found = match within(OPEN_LIMIT, &pair, schema_registry::open(&pair, &operation.id, takes_over))
            .await?
        {
            Some(subjects) => format!("opened {} at {}", counted(subjects, "subject"), pair.flow.source),
            None => {
                let found = format!(
                    "the Schema Registry of {} refuses to change its modes; make sure that it accepts new schemas, under ids that the other one has not used",
                    pair.flow.source
                );
                findings.note(found.clone());
                found
            }
        };
        Ok(Some(Done { found, has_changed: true }))
    }
}
