//! Answers about operations, drills, readiness and the gateway.

use std::collections::BTreeMap;

use serde::Deserialize;
use strait_failover::gateways::Refusal;
use strait_failover::readiness::{GroupReplay, LossEstimate};
use strait_failover::report::DrillStep;

use super::WithJson;

#[derive(Debug, Deserialize)]
pub(crate) struct Operation {
    pub(crate) id: String,
    pub(crate) kind: String,
    pub(crate) flow: String,
    pub(crate) state: String,
    /// Empty if the operation moves all topics.
    #[serde(default)]
    pub(crate) topics: Vec<String>,
    pub(crate) steps: Vec<Step>,
    pub(crate) waits_for: String,
    pub(crate) ended_at_ms: Option<i64>,
    pub(crate) aborted_because: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Step {
    pub(crate) step: String,
    pub(crate) found: String,
    pub(crate) ended_at_ms: Option<i64>,
    #[serde(default)]
    pub(crate) is_incomplete: bool,
}

/// What an operation and a drill have in common. The answer to a dry run has neither field.
#[derive(Debug, Deserialize)]
pub(crate) struct Started {
    pub(crate) id: Option<String>,
    pub(crate) started_at_ms: Option<i64>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Plan {
    pub(crate) steps: Vec<String>,
    pub(crate) can_abort_before: Option<String>,
    pub(crate) refused: Option<String>,
    pub(crate) way_back: Option<String>,
    pub(crate) pause_ms: Option<u32>,
    #[serde(default)]
    pub(crate) split_groups: Vec<String>,
    #[serde(default)]
    pub(crate) warnings: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Report {
    #[serde(default)]
    pub(crate) result: String,
    #[serde(default)]
    pub(crate) streams_applications: Vec<String>,
    pub(crate) operation: WithJson<Operation>,
    pub(crate) findings: Findings,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Findings {
    #[serde(default)]
    pub(crate) gaps: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Drill {
    pub(crate) steps: Vec<DrillStep>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ActiveSide {
    /// `None` while neither side is open.
    pub(crate) side: Option<String>,
    pub(crate) cluster: Option<String>,
    pub(crate) bootstrap: Vec<String>,
    #[serde(default)]
    pub(crate) moved_topics: Vec<String>,
    pub(crate) split_brain_at_ms: Option<i64>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ReadinessList {
    pub(crate) flows: Vec<Readiness>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Readiness {
    pub(crate) flow: String,
    pub(crate) is_ready: bool,
    pub(crate) evaluated_at_ms: i64,
    pub(crate) checks: Vec<Check>,
    pub(crate) loss: LossEstimate,
    pub(crate) replay: Vec<GroupReplay>,
    pub(crate) replay_records: Option<i64>,
    pub(crate) drain_seconds: Option<f64>,
}

impl Readiness {
    pub(crate) fn failures(&self) -> impl Iterator<Item = &Check> {
        self.checks.iter().filter(|check| check.level == "failure")
    }
}

#[derive(Debug, Deserialize)]
pub(crate) struct Check {
    pub(crate) check: String,
    pub(crate) level: String,
    pub(crate) found: String,
    pub(crate) fix: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Gateway {
    pub(crate) cluster: String,
    pub(crate) phase: String,
    pub(crate) instances: Vec<GatewayInstance>,
    #[serde(default)]
    pub(crate) refusals: Vec<Refusal>,
    #[serde(default)]
    pub(crate) lockouts: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct GatewayInstance {
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) seen_at_ms: i64,
    pub(crate) is_silent: bool,
    pub(crate) cluster: Option<String>,
    pub(crate) reaches: Vec<String>,
    pub(crate) connections: usize,
    pub(crate) clients: BTreeMap<String, usize>,
}
