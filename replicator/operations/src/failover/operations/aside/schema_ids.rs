//! Gives a record the schema ids of the other side, in a topic whose ids the flow translates.

use std::collections::BTreeMap;

use strait_failover::operation::Direction;
use strait_replicator_core::rewrite::SchemaParts;
use strait_replicator_flow::schema_registry::{RegistryPair, counterparts};
use strait_wire::batch::Record;

use super::super::outcome::NotDone;
use super::super::progress::Leg;
use super::super::steps::Steps;

#[derive(Default)]
pub(super) struct SchemaIds {
    parts: SchemaParts,
    ids: BTreeMap<i32, i32>,
}

impl SchemaIds {
    /// For the records of a topic that go in the leg's own direction, or back.
    pub(super) async fn read(
        steps: &Steps,
        leg: &Leg,
        topic: &str,
        direction: Direction,
    ) -> Result<Self, NotDone> {
        let (context, parts) = (&steps.context, leg.flow.record_rules(topic).schema_parts);
        let pair =
            RegistryPair::of(&leg.flow, &context.control.configuration().clusters, &context.flows.schemas);
        let Some(pair) = pair.map_err(NotDone::not_yet)?.filter(|_| parts != SchemaParts::default()) else {
            return Ok(Self::default());
        };
        let mut in_common = counterparts(&pair).await.map_err(NotDone::not_yet)?.in_common();
        if direction == Direction::Back {
            in_common.reverse();
        }
        let [from, to] = in_common;
        let by_common = BTreeMap::from_iter(to.into_iter().rev().map(|(id, common)| (common, id)));
        let ids = from.into_iter().filter_map(|(id, common)| Some((id, *by_common.get(&common)?)));
        Ok(Self { parts, ids: ids.collect() })
    }

    pub(super) fn translate(&self, record: &mut Record) -> Result<(), NotDone> {
        self.parts.translate(record, |id| self.ids.get(&id).copied()).map_err(|id| {
            NotDone::lasting(format!(
                "the other Schema Registry lacks the schema with the id {id}; register it there"
            ))
        })
    }
}
