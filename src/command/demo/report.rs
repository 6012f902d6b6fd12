//! What the replicator and the clusters say of the demo.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use comfy_table::{Table, presets};
use serde::de::DeserializeOwned;
use strait_client::ClientConfig;
use tokio::time::{Instant, sleep};

use super::orders::{GROUP, Run, TOPIC, end_offsets};
use super::processes::Processes;
use crate::command::daemon::agent;
use crate::command::daemon::answers::failover::Gateway;
use crate::command::daemon::answers::flows::{Flow, Group, GroupPartition};

const FLOW: &str = "east--west";
const REMOTE_TOPIC: &str = "east.orders";
const COLUMNS: [&str; 6] = ["flow", "state", "records/s", "copied", "lag", "group billing"];
const LOOK_AGAIN: Duration = Duration::from_millis(200);
const ANSWER_LIMIT: Duration = Duration::from_secs(2);

/// What was seen last.
pub(super) struct Report {
    http: String,
    clusters: [ClientConfig; 2],
    flow: Option<Flow>,
    group: Option<Group>,
    /// The clients, if they use the gateway. Their counts are then shown instead of the flow's.
    clients: Option<Arc<Run>>,
    /// The gateway's active cluster, if the replicator has named it at the last look.
    active: Option<String>,
}

/// How it ended.
pub(super) struct Summary {
    /// `None` if the cluster did not say how many orders it has.
    at_east: Option<i64>,
    at_west: Option<i64>,
    group: Vec<GroupPartition>,
    group_state: String,
}

impl Report {
    pub(super) fn new(processes: &Processes, clients: Option<Arc<Run>>) -> Self {
        let cluster = |address: &str| ClientConfig {
            bootstrap: vec![address.to_owned()],
            operation_timeout: Duration::from_secs(5),
            ..ClientConfig::default()
        };
        let clusters = [cluster(processes.east()), cluster(processes.west())];
        Self { http: processes.http(), clusters, flow: None, group: None, clients, active: None }
    }

    /// Asks the replicator; what it does not answer about the flow stays as it was.
    pub(super) async fn look(&mut self) {
        if self.clients.is_some() {
            let gateway = self.get::<Gateway>(&format!("/v1/flows/{FLOW}/gateway")).await;
            self.active = gateway.map(|gateway| gateway.cluster);
            return;
        }
        if let Some(flow) = self.get(&format!("/v1/flows/{FLOW}")).await {
            self.flow = Some(flow);
        }
        if let Some(group) = self.get(&format!("/v1/flows/{FLOW}/groups/{GROUP}")).await {
            self.group = Some(group);
        }
    }

    async fn get<T: DeserializeOwned + Send + 'static>(&self, path: &str) -> Option<T> {
        let (agent, url) = (agent(&self.http, ANSWER_LIMIT), format!("{}{path}", self.http));
        let asked = tokio::task::spawn_blocking(move || {
            let mut response = agent.get(&url).call().ok()?;
            response.status().is_success().then(|| response.body_mut().read_json().ok())?
        });
        asked.await.ok()?
    }

    /// What is copied, and below it which processes run.
    pub(super) fn table(&self, processes: &Processes) -> String {
        if self.clients.is_some() {
            return format!(" {}\n\n {}", self.line(), processes.states());
        }
        let mut table = Table::new();
        table.load_style(presets::NOTHING).set_header(COLUMNS);
        table.add_row(self.cells());
        format!("{table}\n\n {}", processes.states())
    }

    pub(super) fn line(&self) -> String {
        if let Some(clients) = &self.clients {
            let active = self.active.as_deref().unwrap_or("an unknown cluster");
            return format!("clients at {active}: {}", clients.tally().progress());
        }
        let [_, state, rate, copied, lag, group] = self.cells();
        format!("{state}, {rate} records/s, {copied} copied, {lag} behind; billing: {group}")
    }

    fn cells(&self) -> [String; 6] {
        let flow = self.flow.as_ref();
        let state = flow.map_or("starting", |flow| &flow.state).to_owned();
        let rate = known(flow.and_then(|flow| flow.records_per_second).map(|rate| format!("{rate:.0}")));
        let copied = known(flow.and_then(|flow| flow.records_total));
        let lag = known(flow.and_then(|flow| flow.lag_records));
        let places = self.places();
        let east = known(places.iter().map(|place| place.source_offset).reduce(i64::saturating_add));
        let west = known(places.iter().filter_map(|place| place.target_offset).reduce(i64::saturating_add));
        let group = format!("{east} at east, {west} at west ({})", self.group_state());
        [FLOW.to_owned(), state, rate, copied, lag, group]
    }

    fn group_state(&self) -> &str {
        self.group.as_ref().map_or("unknown", |answer| &answer.group.state)
    }

    fn places(&self) -> Vec<GroupPartition> {
        let partitions = self.group.iter().flat_map(|answer| &answer.partitions);
        partitions.filter(|place| place.topic == TOPIC).cloned().collect()
    }

    /// Waits until everything is copied and the group is synced, for at most `limit`. Killed processes start again meanwhile.
    pub(super) async fn settle(
        &mut self,
        processes: &mut Processes,
        limit: Duration,
    ) -> anyhow::Result<Summary> {
        let begun = Instant::now();
        loop {
            processes.keep_running()?;
            self.look().await;
            let summary = self.summary().await;
            if summary.is_complete() || begun.elapsed() > limit {
                return Ok(summary);
            }
            sleep(LOOK_AGAIN).await;
        }
    }

    async fn summary(&self) -> Summary {
        Summary {
            at_east: end_offsets(&self.clusters[0], TOPIC).await,
            at_west: end_offsets(&self.clusters[1], REMOTE_TOPIC).await,
            group: self.places(),
            group_state: self.group_state().to_owned(),
        }
    }
}

fn known(number: Option<impl ToString>) -> String {
    number.map_or_else(|| "?".to_owned(), |number| number.to_string())
}

impl Summary {
    fn is_complete(&self) -> bool {
        self.verdict().is_ok()
    }

    fn is_group_there(&self) -> bool {
        let translated = self.group.iter().filter_map(|place| place.target_offset).sum::<i64>();
        let is_whole = self.group.iter().all(|place| place.target_offset.is_some());
        self.group_state == "synced" && is_whole && translated > 0
    }

    /// An error where something is missing at west.
    pub(super) fn verdict(&self) -> anyhow::Result<()> {
        let at_east = self.at_east.context(
            "the cluster east did not report how many sample orders it has, so the copy was not compared",
        )?;
        let at_west = self.at_west.context(
            "the cluster west did not report how many sample orders it has, so the copy was not compared",
        )?;
        ensure!(at_east > 0, "the demo produced no sample orders");
        ensure!(at_west == at_east, "{at_west} of {at_east} orders are at west");
        ensure!(self.is_group_there(), "group {GROUP} is not at west: {}", self.group_state);
        Ok(())
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [at_east, at_west] = [self.at_east, self.at_west].map(known);
        writeln!(out, "{at_east} orders in {TOPIC} at east, {at_west} in {REMOTE_TOPIC} at west")?;
        write!(out, "group {GROUP} is {}", self.group_state)?;
        if self.is_group_there() {
            write!(out, ": it would resume at west with its very next order")?;
        }
        for place in &self.group {
            let west = place.target_offset.map_or_else(|| "nowhere".to_owned(), |west| west.to_string());
            write!(
                out,
                "\n  partition {}: offset {} at east is {west} at west",
                place.partition, place.source_offset
            )?;
        }
        Ok(())
    }
}
