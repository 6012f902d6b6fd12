//! What steps do at the Schema Registries: the side that clients leave takes no new schemas, a last pass follows the last record, and
//! the other side opens with ids that the first cannot have used.

use std::time::Duration;

use strait_failover::operation::{Direction, Operation, OperationKind, OperationState, Side};
use strait_failover::report::Findings;
use strait_replicator_flow::configuration::{Flow, SchemaIdMode};
use strait_replicator_flow::schema_registry::{self, Depth, Registry, describe};
use tokio::time::timeout;

use super::outcome::{Done, NotDone, Tried, counted};
use super::steps::Steps;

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

/// The registries of a pair, seen from one side.
struct Registries {
    /// The flow that copies from this side.
    outgoing: Flow,
    here: Registry,
    there: Registry,
}

impl Steps {
    /// `None` also with translated ids: no record passes before its schema, and each registry keeps its own ids.
    async fn registries(&self, side: Side) -> Result<Option<Registries>, NotDone> {
        let (flow, configuration) = (self.flow()?, self.context.control.configuration());
        let clusters = configuration.clusters.get(&flow.source).zip(configuration.clusters.get(&flow.target));
        let settings = clusters.and_then(|(source, target)| flow.registries(source, target));
        let Some([source, target]) = settings.filter(|_| flow.schema_ids == SchemaIdMode::Same) else {
            return Ok(None);
        };
        let source = Registry::new(&flow.source, source).map_err(NotDone::not_yet)?;
        let target = Registry::new(&flow.target, target).map_err(NotDone::not_yet)?;
        Ok(Some(match side {
            Side::Source => Registries { outgoing: flow, here: source, there: target },
            Side::Target => {
                let outgoing = self.flow_of(Direction::Back).await?.returning_schemas_of(&flow, &[].into());
                Registries { outgoing, here: target, there: source }
            }
        }))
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
            let closed = self.make_read_only(side).await;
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
        let Some(Registries { outgoing, here, .. }) = self.registries(side).await? else { return Ok(None) };
        let subjects =
            schema_registry::close(&here, &outgoing, self.is_partial()).await.map_err(NotDone::not_yet)?;
        let found = format!("made {} read-only at {}", counted(subjects, "subject"), outgoing.source);
        Ok(Some(Done { found, has_changed: subjects > 0 }))
    }

    /// Copies the schemas of a side. Unless it `is_forced`, it fails if records would be unreadable at the other side.
    pub(super) async fn copy_schemas(
        &self,
        side: Side,
        is_forced: bool,
        findings: &mut Findings,
    ) -> SchemasTried {
        let Some(Registries { outgoing, here, there }) = self.registries(side).await? else {
            return Ok(None);
        };
        let pass = schema_registry::import(&outgoing, &here, &there, Depth::AllSubjects)
            .await
            .map_err(NotDone::not_yet)?;
        let target = &outgoing.target;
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
        let (versions, conflicts) =
            (counted(pass.versions, "schema version"), counted(pass.conflicts.len(), "conflict"));
        Ok(Some(Done {
            found: format!("compared {versions} with {target} and found {conflicts}"),
            has_changed: false,
        }))
    }

    pub(super) async fn open_schemas(&self, side: Side, operation: &Operation) -> SchemasTried {
        let Some(Registries { outgoing, here, .. }) = self.registries(side).await? else { return Ok(None) };
        let takes_over = (operation.state != OperationState::Aborting
            && operation.state != OperationState::Aborted)
            .then_some(operation.id.as_str());
        let too_slow = |_| {
            NotDone::not_yet(format!(
                "the Schema Registry of {} was not opened within {OPEN_LIMIT:?}",
                outgoing.source
            ))
        };
        let opened = timeout(OPEN_LIMIT, schema_registry::open(&here, &outgoing, takes_over))
            .await
            .map_err(too_slow)?;
        let found = format!(
            "opened {} at {}",
            counted(opened.map_err(NotDone::not_yet)?, "subject"),
            outgoing.source
        );
        Ok(Some(Done { found, has_changed: true }))
    }
}
