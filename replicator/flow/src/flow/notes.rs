//! What planners keep in the target's state topic between runs, apart from positions and remote topics.
//!
//! A note has the form of a flow's document.

use serde::de::DeserializeOwned;
use strait_failover::placement::Placement;
use strait_failover::placement::earlier::Stored;
use strait_replicator_core::state_record::{Key, Setting, State, Value};

use crate::clock::unix_ms;
use crate::configuration::Flow;
use crate::state_topic::{DamagedDocument, Isolation, StateError, StateTopic, StateView, parse_document};

const PREFIX: &str = "document/";
/// A document consists of numbered parts, and a note always fits into the first.
const SUFFIX: &str = "#0";
/// A flow has this note if it has ever run without a producer id. Its copies stay in the log after `delivery` has changed.
pub const ANONYMOUS_COPIES: &str = "pair-anonymous-copies";

/// The settings and documents of all flows at the target, as they were when the planner started.
#[derive(Default)]
pub(super) struct Notes(State);

impl Notes {
    pub(super) async fn read(state: &StateTopic) -> Result<Self, StateError> {
        let mut view = StateView::of_settings();
        state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
        Ok(Self(view.state))
    }

    /// Whether clients were ever moved by an operation of this flow. Its reverse flow has no such document.
    pub(super) fn has_operation(&self, flow: &str) -> bool {
        self.0.get(&key(flow, "operation")).is_some()
    }

    /// Whether somebody deleted a flow by REST or by the command line.
    pub(super) fn is_deleted(&self, flow: &str) -> bool {
        let existence = self.0.get(&Key::Setting { flow: flow.to_owned(), name: "flow".to_owned() });
        matches!(existence, Some(Value::Setting(setting)) if setting.value == "\"deleted\"")
    }

    /// The notes of a flow whose names begin with `prefix`.
    pub(super) fn starting_with<T: DeserializeOwned>(
        &self,
        flow: &str,
        prefix: &str,
    ) -> Result<Vec<T>, DamagedDocument> {
        Ok(parse_all(&self.0, Some(flow), prefix)?.into_iter().map(|(_, note)| note).collect())
    }

    /// The same for all flows, each note with its flow.
    pub(super) fn of_all_flows<T: DeserializeOwned>(
        &self,
        prefix: &str,
    ) -> Result<Vec<(&str, T)>, DamagedDocument> {
        parse_all(&self.0, None, prefix)
    }
}

/// The notes whose names begin with `prefix`, each with its flow.
fn parse_all<'a, T: DeserializeOwned>(
    state: &'a State,
    only_flow: Option<&str>,
    prefix: &str,
) -> Result<Vec<(&'a str, T)>, DamagedDocument> {
    parse_each(state, only_flow, prefix).collect()
}

pub(super) fn parse_each<'a, T: DeserializeOwned>(
    state: &'a State,
    only_flow: Option<&str>,
    prefix: &str,
) -> impl Iterator<Item = Result<(&'a str, T), DamagedDocument>> {
    state.iter().filter_map(move |record| {
        let (Key::Setting { flow, name }, Value::Setting(setting)) = record else { return None };
        let is_wanted =
            only_flow.is_none_or(|only| only == flow) && name.strip_prefix(PREFIX)?.starts_with(prefix);
        is_wanted.then(|| Ok((flow.as_str(), parse_document(flow, name, &setting.value)?)))
    })
}

/// Whether an operation has ever moved clients between the clusters of a flow, by the state topic of either cluster.
pub(super) fn has_operation_between(state: &State, flow: &Flow) -> bool {
    let documents = [
        key(&flow.pair_id(), Placement::DOCUMENT),
        key(&flow.id(), "operation"),
        key(&flow.reversed().id(), "operation"),
    ];
    documents.iter().any(|document| state.get(document).is_some())
}

pub(super) fn key(flow: &str, name: &str) -> Key {
    Key::Setting { flow: flow.to_owned(), name: format!("{PREFIX}{name}{SUFFIX}") }
}

pub(super) fn record(flow: &str, name: &str, note: &serde_json::Value) -> (Key, Value) {
    (
        key(flow, name),
        Value::Setting(Setting { value: note.to_string(), at_ms: unix_ms(), ..Setting::default() }),
    )
}

/// A document that an operation has stored, which can have several parts.
pub(super) fn document<T: DeserializeOwned>(
    state: &State,
    owner: &str,
    name: &str,
) -> Result<Option<T>, DamagedDocument> {
    let part = |number: usize| match state
        .get(&Key::Setting { flow: owner.to_owned(), name: format!("{PREFIX}{name}#{number}") })?
    {
        Value::Setting(setting) => Some(setting.value.as_str()),
        _ => None,
    };
    part(0).map(|_| parse_document(owner, name, &String::from_iter((0..).map_while(part)))).transpose()
}

/// The flows and pairs that have a document of this name.
pub(super) fn owners<'a>(state: &'a State, name: &str) -> impl Iterator<Item = &'a str> {
    let first_part = format!("{PREFIX}{name}{SUFFIX}");
    state
        .iter()
        .filter(move |(key, _)| matches!(key, Key::Setting { name, .. } if *name == first_part))
        .map(|(key, _)| key.flow())
}

/// The placement of a pair.
pub(super) fn placement(state: &State, pair: &str) -> Result<Option<Placement>, DamagedDocument> {
    Ok(document(state, pair, Placement::DOCUMENT)?.and_then(Stored::into_placement))
}

/// The placement of a flow's pair. One that is damaged is left out, because the flow's settings then hold the flow.
pub(super) fn placement_of(state: &State, flow: &str) -> Option<Placement> {
    let (source, target) = flow.split_once("--")?;
    placement(state, &Flow::new(source, target).pair_id()).ok()?
}

/// The placement of a flow's pair, if that flow is a derived way back and is running.
pub(super) fn running_way_back(state: &State, flow: &str) -> Option<Placement> {
    placement_of(state, flow).filter(|placement| {
        let wanted = placement.wanted(placement.away(), false, String::clone);
        placement.flow_from(placement.away()) == flow && wanted.is_derived && !wanted.is_held
    })
}
