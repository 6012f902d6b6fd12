//! Makes the target of an existing flow a standby, and says what that costs. It compares the flow's positions with what a standby needs,
//! so it can be repeated at any time.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::{Map, json};
use strait_client::IsolationLevel;
use strait_replicator_core::selection::exactly;
use strait_replicator_core::state_record::StoredPosition;
use strait_replicator_flow::configuration::{Flow, TopicSettings};
use utoipa::ToSchema;

use super::FailoverOperations;
use super::outcome::NotDone;
use super::progress::{Leg, listed, starts_at};
use crate::control::{Change, ControlError, Edit, How};
use crate::permissions::needs::{Name, Need, Selected, Setup, of_flow};
use crate::permissions::require;

/// A flow that becomes a standby.
#[derive(Debug, Serialize, ToSchema)]
pub struct Conversion {
    change: Change,
    topics: Vec<ConvertedTopic>,
}

/// What becomes of a topic's copy.
#[derive(Debug, Serialize, ToSchema)]
struct ConvertedTopic {
    topic: String,
    action: ConversionAction,
    /// The remote topic that has its copy so far; null if there is none.
    earlier_copy: Option<String>,
    /// The offsets of the source that are copied, which is at least the number of records.
    offsets_to_copy: i64,
    /// The offsets before the start of the source's log, which the new copy has to pad.
    offsets_to_pad: i64,
}

/// From the cheapest to the dearest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum ConversionAction {
    /// The copy already has the topic's name and offsets.
    Keep,
    /// The flow makes a new copy. An earlier one stays until it is pruned.
    Copy,
    /// The copy has the topic's name but other offsets, so it stops until a recopy replaces it.
    Recopy,
}

impl ConversionAction {
    fn of(topic: &str, position: Option<&StoredPosition>, copy: &str) -> Self {
        match position.filter(|_| copy == topic) {
            None => Self::Copy,
            Some(at)
                if at.alignment.is_some()
                    || at.source_offset == at.target_offset
                    || at.target_offset == 0 =>
            {
                Self::Keep
            }
            Some(_) => Self::Recopy,
        }
    }
}

impl FailoverOperations {
    /// Changes the flow's settings. The recopies and prunes that the answer calls for are left to the caller.
    pub async fn convert(&self, id: &str, how: &How) -> Result<Conversion, ControlError> {
        let control = &self.context.control;
        let sides = control.sides(id).await?;
        let flow = sides.flow;
        let (source, target) = (&flow.source, &flow.target);
        if control.is_derived(id) {
            let configured = flow.reversed().id();
            return Err(ControlError::Conflict(format!(
                "{id} is the reverse flow of {configured}, so convert that flow"
            )));
        }
        if control.flow(&flow.reversed().id()).is_some_and(|back| !back.is_way_back()) {
            return Err(ControlError::Conflict(format!(
                "{target} cannot be a standby while the flow {} copies its topics to {source}; delete that flow first",
                flow.reversed().id()
            )));
        }
        self.check_deletable(&flow, None).await?;
        let settings = settings_of_standby(&flow);
        let standby = flow.with_settings(settings.clone()).map_err(ControlError::Settings)?;
        let leg = Leg::new(&self.context, flow, sides.source, sides.target.clone());
        let topics =
            async { plan(&leg?).await }.await.map_err(|error| ControlError::Conflict(error.reason))?;
        // The earlier copies end with the change, so the new ones must be possible.
        require(&sides.target, &standby.target, &needs(&standby, &topics))
            .await
            .map_err(ControlError::Conflict)?;
        Ok(Conversion { change: control.edit(id, Edit::Change(settings), how).await?, topics })
    }
}

/// `standby` only changes defaults, so the names and offsets that a user has chosen are replaced too.
fn settings_of_standby(flow: &Flow) -> Map<String, serde_json::Value> {
    let mut settings = Map::from_iter([
        (Flow::STANDBY.to_owned(), json!(true)),
        ("rename".to_owned(), json!("identity")),
        ("remote_topic_names".to_owned(), json!({})),
        ("offsets".to_owned(), json!("same")),
    ]);
    // A standby would take the heartbeats that the pair has written so far for the records of an application.
    if !flow.standby && flow.heartbeat_interval_ms > 0 {
        let copies = [flow.name_of_source(), flow.name_of_target()]
            .map(|alias| format!("{alias}{}heartbeats", flow.separator));
        let written = copies.iter().map(|topic| exactly(topic)).chain(["heartbeats".to_owned()]);
        settings.insert(
            "topics_exclude".to_owned(),
            flow.topics_exclude.iter().cloned().chain(written).collect(),
        );
    }
    if flow.topic_settings.iter().any(|table| table.offsets.is_some()) {
        let tables = flow.topic_settings.iter().map(|table| TopicSettings { offsets: None, ..table.clone() });
        settings.insert("topic_settings".to_owned(), json!(Vec::from_iter(tables)));
    }
    settings
}

/// What the standby's flow needs on the topics of the target, and for deleting their earlier copies.
fn needs(standby: &Flow, topics: &[ConvertedTopic]) -> Vec<Need> {
    let selected =
        Selected { topics: topics.iter().map(|one| Name::literal(&one.topic)).collect(), groups: Vec::new() };
    let setup = Setup { worker_group: "", flows: &[], own_topics: &BTreeMap::new() };
    let names = BTreeSet::from_iter(topics.iter().map(|one| &one.topic));
    let mut needs = of_flow(standby, &selected, &setup);
    needs.retain(|need| need.cluster == standby.target && names.contains(&need.name.text));
    let earlier =
        topics.iter().filter(|one| one.action == ConversionAction::Copy).flat_map(|one| &one.earlier_copy);
    needs.extend(earlier.map(|copy| Need::to_delete(&standby.target, copy)));
    needs
}

async fn plan(leg: &Leg) -> Result<Vec<ConvertedTopic>, NotDone> {
    let Flow { source, target, .. } = &leg.flow;
    let (ends, stored) =
        (leg.ends(&leg.topics().await?, IsolationLevel::ReadUncommitted).await?, leg.stored().await?);
    let starts = starts_at(&leg.source, source, &Vec::from_iter(ends.keys().cloned())).await?;
    let at_target = leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(target, &error))?;
    let mut topics = BTreeMap::new();
    for (place, end) in &ends {
        let (topic, position, start) = (&place.0, stored.get(place), starts.get(place).copied().unwrap_or(0));
        let copy = position
            .and_then(|at| at.remote_topic.as_deref())
            .map_or_else(|| leg.remote_topic(topic), str::to_owned);
        let action = ConversionAction::of(topic, position, &copy);
        let planned = topics.entry(topic).or_insert_with(|| ConvertedTopic {
            topic: topic.clone(),
            action,
            earlier_copy: at_target.topics.contains_key(&copy).then_some(copy),
            offsets_to_copy: 0,
            offsets_to_pad: 0,
        });
        planned.action = action.max(planned.action);
        planned.offsets_to_copy += end - start;
        planned.offsets_to_pad += start;
    }
    let taken = topics
        .keys()
        .filter(|topic| leg.remote_topic(topic) != ***topic && at_target.topics.contains_key(**topic));
    let taken = Vec::from_iter(taken.map(|topic| (*topic).clone()));
    if !taken.is_empty() {
        return Err(NotDone::lasting(format!(
            "{target} already has topics of these names, which are no copies of this flow: {}. Delete them there, or take them out of \
             the flow",
            listed(&taken)
        )));
    }
    let costs = topics.into_values().map(|one| match one.action {
        ConversionAction::Keep => ConvertedTopic { offsets_to_copy: 0, offsets_to_pad: 0, ..one },
        _ => one,
    });
    Ok(costs.collect())
}

#[cfg(test)]
mod tests {
    use super::super::progress::equal_offsets;
    use super::*;

    #[test]
    fn only_a_copy_with_the_same_name_and_other_offsets_is_replaced() {
        let at = |source_offset, target_offset| StoredPosition {
            source_offset,
            target_offset,
            ..StoredPosition::default()
        };
        let padding = StoredPosition { alignment: Some(equal_offsets()), ..at(1_000, 20) };
        for (position, copy, expected) in [
            (None, "orders", ConversionAction::Copy),
            (Some(at(7, 7)), "east.orders", ConversionAction::Copy),
            (Some(at(7, 7)), "orders", ConversionAction::Keep),
            (Some(at(1_000, 0)), "orders", ConversionAction::Keep),
            (Some(padding), "orders", ConversionAction::Keep),
            (Some(at(9, 7)), "orders", ConversionAction::Recopy),
        ] {
            assert_eq!(ConversionAction::of("orders", position.as_ref(), copy), expected, "{position:?}");
        }
    }
}
