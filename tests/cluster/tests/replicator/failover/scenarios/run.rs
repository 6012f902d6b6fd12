//! Runs one scenario: clients move to the target, work there, and move back.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{OURS, Release};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{groups, topic};

use super::draw::{Disaster, Interruption, Records, Scenario};
use super::group::{GROUP, Group};
use crate::failover::site::{Authorizer, PARTITIONS, Site};

const ORDERS: &str = "orders";
/// It stays at the source if only some topics move.
const OTHER: &str = "other";
const REVERSE: &str = "west--east";
const SETTINGS: &str = "shards = 3\nrefresh_interval_ms = 500\nposition_interval_ms = 300\nsync_group_offsets_interval_ms = 500\n\
                        sync_topic_acls_interval_ms = 500\nheartbeat_interval_ms = 0";

type Values = BTreeSet<String>;

/// The fields are dropped in this order, so no client waits for a cluster that is gone.
struct Run<'a> {
    scenario: &'a Scenario,
    group: Group,
    daemons: Vec<Strait>,
    east: Site,
    west: Site,
    remote: String,
    moves_all_topics: bool,
    /// Every value of `orders` that a cluster has acknowledged.
    acknowledged: Values,
    /// Those that the source had not handed over when it failed.
    unsent: Values,
    world: World,
}

pub(super) fn run(scenario: &Scenario, release: Release) -> Result<()> {
    let [east, west] = [(); 2].map(|()| Site::start(release, scenario.authorizer));
    let mut run = Run {
        scenario,
        group: Group::new(scenario.group),
        daemons: Vec::new(),
        east: east?,
        west: west?,
        remote: scenario.remote(ORDERS),
        moves_all_topics: scenario.moves_all_topics,
        acknowledged: Values::new(),
        unsent: Values::new(),
        world: World::enter(),
    };
    let result = run.cycle();
    result.with_context(|| run.daemons.iter().map(Strait::log_tail).collect::<Vec<_>>().join("\n"))
}

impl Run<'_> {
    fn cycle(&mut self) -> Result<()> {
        self.prepare()?;
        match self.scenario.disaster {
            Disaster::None | Disaster::LostTarget => {
                let report = self.move_clients("promote", "target")?;
                ensure!(report["findings"]["unsent"] == json!([]), "{report:#}");
                self.work_at_west(Some(&report))?;
            }
            _ => {
                self.fail_source()?;
                self.work_at_west(None)?;
                self.return_source()?;
            }
        }
        if self.scenario.disaster == Disaster::LostTarget {
            return self.lose_target();
        }
        let report = self.move_clients("failback", "source")?;
        self.work_at_east_again(&report)
    }

    fn prepare(&mut self) -> Result<()> {
        let scenario = self.scenario;
        if scenario.disaster == Disaster::Rebuilt && self.east.kafka.release() != OURS {
            self.save_source()?;
        }
        let configs: &[&str] =
            if scenario.records == Records::Compacted { &["cleanup.policy=compact"] } else { &[] };
        topic::create(&self.east.kafka, ORDERS, PARTITIONS, configs)?;
        topic::create(&self.east.kafka, OTHER, PARTITIONS, &[])?;
        if scenario.authorizer != Authorizer::None {
            self.east.admit_application(&[ORDERS, OTHER], GROUP)?;
        }
        self.write_at_east("a", 20)?;
        self.east.write(OTHER, "x", 4, false)?;
        if scenario.disaster == Disaster::LostTail {
            self.save_source()?;
            self.write_at_east("tail", 6)?;
        }
        self.group.read(&self.east, ORDERS, false)?;
        for worker in 0..scenario.workers {
            let folder = self.world.folder().join(format!("daemon-{worker}"));
            fs::create_dir(&folder)?;
            let plan =
                Plan::one_flow(&self.east.kafka.open_address(), &self.west.kafka.open_address(), "o.*");
            let worker_group = if scenario.workers > 1 { "mirrors" } else { "" }.to_owned();
            let plan =
                Plan { instance: format!("worker-{worker}"), worker_group, has_no_folder: true, ..plan };
            self.daemons.push(Strait::start(&folder, &plan.with(SETTINGS).with(scenario.naming.0))?);
        }
        await_values(&self.west, &self.remote, &self.acknowledged)?;
        let places: Vec<(&str, i32)> = (0..PARTITIONS).map(|partition| (&*self.remote, partition)).collect();
        until("the group is synced", || {
            Ok(groups::committed(&self.west.kafka, GROUP, &places)?.len() == places.len())
        })?;
        // The flow stores what a failover needs every few seconds.
        if scenario.authorizer != Authorizer::None {
            until("the permissions are stored", || {
                let state = self.west.read("__strait_state")?;
                Ok(state.iter().any(|record| {
                    record.key.contains("pair-needs-at-target") && record.value.contains(GROUP)
                }))
            })?;
        }
        Ok(())
    }

    fn save_source(&self) -> Result<()> {
        self.east.kafka.stop()?;
        self.east.kafka.save_data(&self.world.folder().join("saved"))?;
        self.east.kafka.restart()
    }

    fn write_at_east(&mut self, label: &str, count: i32) -> Result<Values> {
        let values =
            self.east.write(ORDERS, label, count, self.scenario.records == Records::Transactional)?;
        self.acknowledged.extend(values.clone());
        Ok(values)
    }

    fn options(&self, verb: &str) -> Value {
        let mut options = json!({ "quiet_ms": 300, "step_timeout_ms": 120_000, "force": verb == "promote" });
        if verb == "failback" {
            options["unsent"] = json!(self.scenario.unsent);
        }
        if !self.moves_all_topics && verb != "reverse" {
            options["topics"] = json!([ORDERS]);
        }
        options
    }

    fn operate(&mut self, flow: &str, verb: &str) -> Result<Value> {
        let options = self.options(verb);
        let report = self.daemons[0].operate(flow, verb, &options)?;
        ensure!(report["result"] == "passed", "{report:#}");
        Ok(report)
    }

    fn active(&self) -> Result<Value> {
        self.daemons[0].get(&format!("/v1/flows/{FLOW}/active?topic={ORDERS}"))
    }

    /// Runs a planned operation with the scenario's interruption. An aborted one is run again.
    fn move_clients(&mut self, verb: &str, to: &str) -> Result<Value> {
        let mut interruption = self.scenario.interruption;
        loop {
            let id = self.daemons[0].begin_operation(FLOW, verb, &self.options(verb))?;
            let ended = wait::until(&format!("the end of the {verb}"), HANG * 2, || {
                let operation = self.daemons[0].get(&format!("/v1/flows/{FLOW}/operation"))?;
                let steps = operation["steps"].as_array().context("steps")?;
                // The member follows its offsets.
                if steps
                    .iter()
                    .any(|step| step["step"].as_str().is_some_and(|name| name.starts_with("await_groups")))
                {
                    self.group.leave();
                }
                // The member does not poll, so it has to leave if a replay has appended records that it is expected to read.
                if operation["waits_for"]
                    .as_str()
                    .is_some_and(|what| what.contains("groups are still reading"))
                {
                    self.group.leave();
                }
                if !operation["ended_at_ms"].is_null() {
                    return Ok(Attempt::Done(operation));
                }
                if steps.len() >= self.scenario.after_steps {
                    self.interrupt(std::mem::replace(&mut interruption, Interruption::None))?;
                }
                Ok(Attempt::NotYet(operation.to_string()))
            })?;
            let active = self.active()?;
            if ended["state"] == "aborted" {
                ensure!(
                    ended["aborted_because"].as_str().is_some_and(|reason| reason.starts_with("by ")),
                    "{ended:#}"
                );
                ensure!(active["side"].is_string() && active["side"] != to, "an abort has left {active}");
                continue;
            }
            let report = self.daemons[0].get(&format!("/v1/flows/{FLOW}/reports/{id}"))?;
            ensure!(report["result"] == "passed" && active["side"] == to, "{active} after {report:#}");
            return Ok(report);
        }
    }

    fn interrupt(&mut self, interruption: Interruption) -> Result<()> {
        match interruption {
            Interruption::None => {}
            // It is refused once clients may have moved.
            Interruption::Abort => {
                drop(self.daemons[0].change("POST", &format!("/v1/flows/{FLOW}/operation/abort"), &json!({})))
            }
            Interruption::Kill => {
                self.daemons[0].kill()?;
                self.daemons[0].restart()?;
            }
        }
        Ok(())
    }

    /// The source accepts records that are not copied, and fails. Clients fail over.
    fn fail_source(&mut self) -> Result<()> {
        self.group.leave();
        self.daemons.iter_mut().try_for_each(Strait::kill)?;
        self.unsent = self.write_at_east("u", 6)?;
        match self.scenario.disaster {
            Disaster::Hang => self.east.kafka.signal("STOP")?,
            _ => self.east.kafka.kill()?,
        }
        self.daemons.iter_mut().try_for_each(Strait::restart)?;
        self.daemons[0].wait_up()?;
        let report = self.operate(FLOW, "failover")?;
        ensure!(report["findings"]["unsent"].is_null(), "nobody can know the loss yet: {report:#}");
        ensure!(self.active()?["side"] == "target");
        Ok(())
    }

    fn work_at_west(&mut self, promote: Option<&Value>) -> Result<()> {
        let repeated = self.group.read(&self.west, &self.remote, false)?;
        if let Some(report) = promote {
            ensure!(
                repeated == 0 && report["findings"]["groups"][0]["replayed"] == 0,
                "{repeated} repeated: {report:#}"
            );
            ensure!(
                self.scenario.authorizer == Authorizer::None || self.east.is_closed(ORDERS)?,
                "both sides are open"
            );
        }
        let values =
            self.west.write(&self.remote, "b", 10, self.scenario.records == Records::Transactional)?;
        self.acknowledged.extend(values);
        self.group.leave();
        self.group.read(&self.west, &self.remote, false)?;
        if promote.is_some() && !self.moves_all_topics {
            let values = &self.east.values(OTHER)? | &self.east.write(OTHER, "y", 4, false)?;
            await_values(&self.west, &self.scenario.remote(OTHER), &values)
                .context("the rest of the flow has stopped")?;
        }
        Ok(())
    }

    fn has_source_lost_records(&self) -> bool {
        matches!(self.scenario.disaster, Disaster::LostTail | Disaster::Rebuilt)
    }

    fn return_source(&mut self) -> Result<()> {
        let (kafka, saved) = (&self.east.kafka, self.world.folder().join("saved"));
        match self.scenario.disaster {
            Disaster::Hang => kafka.signal("CONT")?,
            _ if saved.exists() => kafka.load_data(&saved).and_then(|()| kafka.restart())?,
            Disaster::Rebuilt => fs::remove_dir_all(kafka.folder()?.join("data"))
                .map_err(Into::into)
                .and_then(|()| kafka.restart())?,
            _ => kafka.restart()?,
        }
        match (self.scenario.disaster, self.scenario.authorizer) {
            (Disaster::Rebuilt, _) if self.moves_all_topics => {}
            (Disaster::Rebuilt, _) => self.fail_over_other_topics()?,
            (_, Authorizer::None) => {
                // Nothing keeps a stray producer out, so there has to be an alert. After a lost tail it reuses offsets.
                let stray = self.write_at_east("stray", 4)?;
                self.unsent.extend(stray);
                until("the split brain is reported", || {
                    Ok(self.daemons[0].metric("strait_failover_split_brain", &[FLOW])? == 1.0)
                })?;
            }
            _ => until("the source is closed without a command", || self.east.is_closed(ORDERS))?,
        }
        let report = self.operate(FLOW, "reverse")?;
        ensure!(
            report["findings"]["has_source_lost_records"] == self.has_source_lost_records(),
            "{report:#}"
        );
        let kept = &self.unsent & &self.east.values(ORDERS)?;
        ensure!(unsent_in(&report) == kept.len() as u64, "the source has kept {kept:?}: {report:#}");
        Ok(())
    }

    /// A rebuilt source has also lost the topics that stayed. Strait refills nothing until they have failed over too.
    fn fail_over_other_topics(&mut self) -> Result<()> {
        let refusal =
            self.operate(FLOW, "reverse").err().context("the reverse has left a lost topic behind")?;
        ensure!(
            format!("{refusal:#}").contains("has also lost the topics whose clients have not moved"),
            refusal
        );
        self.moves_all_topics = true;
        self.operate(FLOW, "failover").map(drop)
    }

    /// The target dies once everything has returned. Clients fail over to the source, and the target is repaired.
    fn lose_target(&mut self) -> Result<()> {
        await_values(&self.east, ORDERS, &self.acknowledged)?;
        self.group.leave();
        self.west.kafka.kill()?;
        self.operate(REVERSE, "failover")?;
        ensure!(self.active()?["cluster"] == "east", "both flows have to name the same cluster");
        self.write_at_east("c", 6)?;
        self.group.read(&self.east, ORDERS, true)?;
        ensure!(
            self.group.seen == self.acknowledged,
            "the group skipped {:?}",
            &self.acknowledged - &self.group.seen
        );
        self.west.kafka.restart()?;
        self.operate(REVERSE, "reverse")?;
        await_values(&self.west, &self.remote, &self.acknowledged)
    }

    fn work_at_east_again(&mut self, failback: &Value) -> Result<()> {
        let scenario = self.scenario;
        let kept = &self.unsent & &self.east.values_and_doubles(ORDERS)?.0;
        let lost = &self.unsent - &kept;
        ensure!(
            lost.is_empty() || failback["findings"]["has_source_lost_records"] == true,
            "{lost:?} are lost in silence"
        );
        ensure!(unsent_in(failback) == kept.len() as u64, "the source has kept {kept:?}: {failback:#}");
        ensure!(
            scenario.authorizer == Authorizer::None || self.west.is_closed(&self.remote)?,
            "both sides are open"
        );

        self.write_at_east("c", 6)?;
        let at_east = &self.acknowledged - &lost;
        let repeated = self.group.read(&self.east, ORDERS, true)?;
        let moved = &failback["findings"]["groups"][0];
        ensure!(
            moved["skipped"] == 0 && (moved["replayed"].is_null() || moved["replayed"] == repeated),
            "{repeated} repeated: {moved}"
        );
        let (found, twice) = self.east.values_and_doubles(ORDERS)?;
        ensure!(
            found == at_east,
            "the source lacks {:?} and has {:?} too many",
            &at_east - &found,
            &found - &at_east
        );

        let mut left_out = kept.clone();
        if scenario.unsent == "replay" {
            // The first record of each write has the same key, and the target has a newer value for it.
            left_out.retain(|value| {
                scenario.records == Records::Compacted && ["u0", "stray0"].contains(&value.as_str())
            });
        }
        ensure!(twice == Vec::from_iter(&kept - &left_out), "the source has {twice:?} twice");
        let at_west = &at_east - &left_out;
        await_values(&self.west, &self.remote, &at_west)?;
        ensure!(self.group.seen.is_superset(&at_west), "the group skipped {:?}", &at_west - &self.group.seen);
        if scenario.unsent != "drop" {
            let exported = self.west.read(&format!("{}.unsent", self.remote))?;
            ensure!(
                exported.into_iter().map(|record| record.value).collect::<Values>() == kept,
                "not all of {kept:?} are exported"
            );
        }
        if scenario.records == Records::Compacted {
            ensure!(
                self.east.last_values(ORDERS)? == self.west.last_values(&self.remote)?,
                "a key has different values"
            );
        }
        Ok(())
    }
}

fn unsent_in(report: &Value) -> u64 {
    report["findings"]["unsent"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|one| one["records"].as_u64())
        .sum()
}

fn until(what: &str, mut is_so: impl FnMut() -> Result<bool>) -> Result<()> {
    wait::until(what, HANG, || {
        Ok(if is_so()? { Attempt::Done(()) } else { Attempt::NotYet("not yet".to_owned()) })
    })
}

/// Waits until a topic has these values, and checks that it has no others and none twice.
fn await_values(site: &Site, topic: &str, expected: &Values) -> Result<()> {
    wait::until(&format!("the records of {topic}"), HANG, || {
        let found: Values = site.read(topic)?.into_iter().map(|record| record.value).collect();
        Ok(if found.is_superset(expected) {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{:?} are missing", expected - &found))
        })
    })?;
    match &site.values(topic)? - expected {
        unexpected if unexpected.is_empty() => Ok(()),
        unexpected => bail!("{topic} should not have {unexpected:?}"),
    }
}
