//! Follows the next steps that Strait prints, and those of the runbooks.

use std::collections::BTreeMap;

use anyhow::Result;
use serde_json::{Value, json};
use strait_client::TopicConfigChange;
use strait_client::{Cluster, NewPartitions, TopicPartition};
use strait_wire::message::describe_producers::{DescribeProducersRequest, TopicRequest};
use strait_wire::message::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use ureq::http::Method;

use super::applications::Applications;
use super::losses::{accept, accept_open_losses};
use super::operations::run_move;
use super::stage::Stage;
use super::topic_commands::change_topic;
use crate::check::{Circumstance, Failure, FlowStatus, Symptom, check_stop, is_second_path, third_cluster};
use crate::history::{
    Command, Disk, Flow, Move, Offsets, Operation, Pair, Process, Signal, Site, Topic, TopicCommand, Unsent,
};

/// The states in which a partition waits for a person.
const STOPPED: [&str; 6] = ["retention_gap", "recreated", "truncated", "diverged", "refused", "shifted"];

const MOST_ACCEPTANCES: u32 = 8;

/// The words of the first command in `text` that begins with `start`, after that beginning.
fn quoted_command<'a>(text: &'a str, start: &str) -> Option<Vec<&'a str>> {
    text.split('`').find_map(|part| part.strip_prefix(start)).map(|rest| rest.split(' ').collect())
}

/// The move back that a refusal names.
pub(super) fn advised_move(problem: &str) -> Option<Move> {
    let flow = Pair::parse(quoted_command(problem, "strait move ")?.first()?)?;
    Some(Move {
        unsent: Some(Unsent::Export),
        names_cluster: true,
        force: true,
        ..Move::plain(Operation::Failback, flow)
    })
}

/// Tries each remedy at most twice, the second time with more force.
#[derive(Default)]
pub(super) struct Remedies {
    attempts: BTreeMap<String, u32>,
    acceptances: u32,
    /// A recopy was refused with the advice to fail back first.
    needs_failback: bool,
    /// The move that the refusal of a recopy has named.
    advised_move: Option<Move>,
    /// That refusal, which may also say what to do if the move fails.
    refusal: String,
}

impl Remedies {
    /// Counts an attempt, and returns whether it is the second one. Returns `None` for any later one.
    fn attempt(&mut self, remedy: String) -> Option<bool> {
        let attempts = self.attempts.entry(remedy).or_default();
        *attempts += 1;
        (*attempts <= 2).then_some(*attempts == 2)
    }

    /// Returns whether there was anything to try.
    pub(super) async fn try_next(
        &mut self,
        stage: &mut Stage,
        applications: &mut Applications,
    ) -> Result<bool> {
        let has_tried = self.restart_flow(stage).await
            || self.restart_fenced_daemon(stage).await?
            || !applications.are_at_work() && self.abort_hanging_transaction(stage).await?
            || self.follow_advice(stage).await
            || self.add_partitions(stage).await?
            || self.lengthen_retention(stage).await?
            || self.fail_over_stranded_topics(stage, applications).await?
            || self.run_operation(stage, applications).await?
            || self.fail_back(stage, applications).await?
            || self.restart_partition(stage).await?;
        if has_tried {
            stage.facts().disturb();
        }
        Ok(has_tried || self.accept_losses(stage).await?)
    }

    /// A report has warned that a third cluster's records do not arrive while clients are away. They must arrive after the failback.
    pub(super) async fn end_interruption(
        &mut self,
        stage: &mut Stage,
        applications: &mut Applications,
    ) -> Result<bool> {
        let was_warned =
            stage.facts().notes.iter().any(|note| note.contains("they do not get the records that"));
        self.needs_failback = was_warned
            && stage.facts().refused_paths.is_empty()
            && self.attempt("end the interruption".to_owned()).is_some();
        self.fail_back(stage, applications).await
    }

    /// A loss that keeps coming back must not keep the history from ending.
    async fn accept_losses(&mut self, stage: &mut Stage) -> Result<bool> {
        let has_accepted = self.acceptances < MOST_ACCEPTANCES && accept_open_losses(stage).await?;
        self.acceptances += u32::from(has_accepted);
        Ok(has_accepted)
    }

    /// Accepts a cluster that was rebuilt with a new id.
    async fn restart_flow(&mut self, stage: &mut Stage) -> bool {
        let is_advised = |flow: &FlowStatus| {
            flow.last_error.as_ref().is_some_and(|error| error.contains("`strait flow restart "))
        };
        let mut flows = Vec::from_iter(
            stage
                .facts()
                .status
                .flows
                .iter()
                .filter(|(_, flow)| is_advised(flow))
                .map(|(_, flow)| flow.pair()),
        );
        flows.retain(|_| stage.facts().has(Circumstance::Damage));
        let Some(flow) = flows.into_iter().find(|flow| self.attempt(format!("restart {flow}")).is_some())
        else {
            return false;
        };
        stage.tell(Command::Restart(flow));
        drop(stage.post(&format!("flows/{flow}/restart"), Value::Null).await);
        true
    }

    /// A daemon that has lost a flow to another one becomes its standby only after a restart.
    async fn restart_fenced_daemon(&mut self, stage: &mut Stage) -> Result<bool> {
        let flows = stage.facts().status.flows.clone();
        let mut fenced = flows
            .iter()
            .filter(|(_, flow)| flow.state == "fenced" && stage.facts().has(Circumstance::SeveralDaemons));
        let Some((daemon, _)) =
            fenced.find(|(daemon, _)| self.attempt(format!("restart {daemon}")) == Some(false))
        else {
            return Ok(false);
        };
        let daemon = Process::Daemon(*daemon);
        stage.tell(format_args!("The operator restarts {daemon}, which is fenced."));
        stage.world.stop(daemon, Signal::Terminate).await?;
        stage.world.run(daemon, Disk::Whole).await.map(|_| true)
    }

    /// A damaged cluster can forget a transaction that is open in a log. This does what `kafka-transactions.sh abort` does.
    async fn abort_hanging_transaction(&mut self, stage: &mut Stage) -> Result<bool> {
        let status = stage.facts().status.clone();
        let blocked = status.partitions.iter().filter(|(_, one)| one.state == "blocked_by_transaction");
        let blocked = blocked.map(|(flow, one)| match one.detail.contains("open at target offset") {
            true => (flow.target, (one.remote_topic.clone(), one.partition)),
            false => (flow.source, (one.topic.clone(), one.partition)),
        });
        let is_advised =
            |flow: &FlowStatus| flow.last_error.as_ref().is_some_and(|error| error.contains("find-hanging"));
        let of_state = status
            .flows
            .iter()
            .filter(|(_, flow)| is_advised(flow))
            .map(|(_, flow)| (flow.target, ("__strait_state".to_owned(), 0)));
        let of_reverse = status.flows.iter().filter_map(|(_, flow)| {
            let advice =
                flow.inactive.as_ref().map(|inactive| &inactive.next_step).or(flow.last_error.as_ref())?;
            let listed = advice.split_once("blocks the reading of ")?.1.split(';').next()?.split(", ");
            Some(listed.filter_map(|entry| {
                let (topic, partition) = entry.split(' ').next()?.rsplit_once('-')?;
                Some((flow.source, (topic.to_owned(), partition.parse().ok()?)))
            }))
        });
        let summary = stage.observer.last_report().map(|report| report.summary()).unwrap_or_default();
        let is_named =
            |site: &Site| summary.contains("find-hanging") && summary.contains(&format!("{site}: "));
        let sites = stage.facts().setup.sites();
        let of_report =
            sites.into_iter().filter(is_named).map(|site| (site, ("__strait_state".to_owned(), 0)));
        for (site, place) in blocked.chain(of_state).chain(of_reverse.flatten()).chain(of_report) {
            let Some(admin) =
                stage.world.admin(site).cloned().filter(|_| stage.facts().has(Circumstance::Damage))
            else {
                continue;
            };
            if self.attempt(format!("abort {site} {place:?}")).is_some() {
                stage.tell(format_args!(
                    "$ kafka-transactions.sh abort --topic {} --partition {}   # at {site}",
                    place.0, place.1
                ));
                return abort_open_transactions(&admin, place).await.map(|()| true);
            }
        }
        Ok(false)
    }

    /// Changes the setting that the last report, a partition or a refusal names.
    async fn follow_advice(&mut self, stage: &mut Stage) -> bool {
        let summary = stage.observer.last_report().map(|report| report.summary()).unwrap_or_default();
        let details =
            Vec::from_iter(stage.facts().status.partitions.iter().map(|(_, one)| one.detail.clone()));
        let is_refused = ["failed; drain", "failed; run_reverse"].iter().any(|end| summary.starts_with(end));
        let refusal = is_refused.then(|| self.refusal.clone());
        let mut texts = [&summary].into_iter().chain(&details).chain(&refusal);
        let mut commands = texts.clone().filter_map(|text| quoted_command(text, "strait flow update "));
        let untried = commands.find(|words| {
            words.len() > 1
                && words[1..].iter().all(|setting| setting.contains('='))
                && self.attempt(words.join(" ")) == Some(false)
        });
        let Some([flow, settings @ ..]) = untried.as_deref() else { return false };
        let settings = Vec::from_iter(settings.iter().filter_map(|setting| setting.split_once('=')));
        if texts.any(|text| text.contains("remove `offsets` from `topic_settings`")) {
            remove_offsets_from_tables(stage, flow).await;
        }
        update(stage, flow, &settings).await;
        stage.note(Circumstance::Edit);
        true
    }

    /// Gives a standby the value that the next step of a failed check names.
    async fn lengthen_retention(&mut self, stage: &mut Stage) -> Result<bool> {
        if stage.facts().short_kept.is_empty() && stage.long_kept.is_empty() {
            return Ok(false);
        }
        let health = stage.call(Method::GET, "health", Value::Null).await.unwrap_or_default();
        let sets = health["topic_sets"].as_array().into_iter().flatten();
        for problem in sets.filter_map(|set| set["problems"].as_array()).flatten() {
            let advice = problem["step"]["text"].as_str().unwrap_or_default();
            let words = quoted_command(advice, "strait tools topic alter ").unwrap_or_default();
            if let [topic, "--set", setting, ..] = words[..]
                && let Some((key, value)) = setting.split_once('=')
                && let Some(Pair { target, .. }) = problem["flow"].as_str().and_then(Pair::parse)
                && let Some(admin) = stage.world.admin(target).cloned()
                && self.attempt(format!("{target} {topic} {setting}")) == Some(false)
            {
                stage
                    .tell(format_args!("$ strait tools topic alter {topic} --set {setting}   # at {target}"));
                let set = [(key.to_owned(), value.to_owned())].into();
                let change = TopicConfigChange { topic: topic.to_owned(), set, delete: Vec::new() };
                admin.incremental_alter_configs(&[change], false).await?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn add_partitions(&mut self, stage: &mut Stage) -> Result<bool> {
        let flows = stage.facts().status.flows.clone();
        for (_, flow) in flows {
            let Some(mut advice) = flow.last_error.clone() else { continue };
            // The last error names a topic that is not copied only if nothing else is wrong.
            if !flow.errors.is_empty() {
                advice = problems_of(stage, flow.pair()).await;
            }
            let words = quoted_command(&advice, "strait tools topic alter ").unwrap_or_default();
            if let [topic, "--partitions", total, ..] = words[..]
                && let Some(admin) = stage.world.admin(flow.target).cloned()
                && self.attempt(format!("{} {topic} {total}", flow.target)) == Some(false)
            {
                stage.tell(format_args!(
                    "$ strait tools topic alter {topic} --partitions {total}   # at {}",
                    flow.target
                ));
                admin
                    .create_partitions(vec![NewPartitions { topic: topic.to_owned(), total: total.parse()? }])
                    .await?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Single topics have failed over, and the last report says that their source has lost the others too.
    async fn fail_over_stranded_topics(
        &mut self,
        stage: &mut Stage,
        applications: &mut Applications,
    ) -> Result<bool> {
        let summary = stage.observer.last_report().map(|report| report.summary()).unwrap_or_default();
        let words = summary
            .split_once("has also lost the topics")
            .and_then(|(_, advice)| quoted_command(advice, "strait move "));
        let flow = words.and_then(|words| Pair::parse(words.first()?));
        let Some(flow) = flow.filter(|flow| self.attempt(format!("fail over {flow}")).is_some()) else {
            return Ok(false);
        };
        let asked = Move { names_cluster: true, force: true, ..Move::plain(Operation::Failover, flow) };
        stage.tell(asked);
        run_move(stage, applications, asked).await.map(|()| true)
    }

    /// Runs the operation that the status names, or else the `reverse` with which the runbooks follow every failover.
    async fn run_operation(&mut self, stage: &mut Stage, applications: &mut Applications) -> Result<bool> {
        let printed = stage.facts().status.flows.iter().find_map(|(_, flow)| flow.next_operation());
        let next = printed.or(stage.observer.awaiting_reverse().map(|flow| (Operation::Reverse, flow)));
        let Some((operation, flow)) = next.filter(|(_, flow)| stage.world.admin(flow.source).is_some())
        else {
            return Ok(false);
        };
        // The runbook's attempts may have met a reverse that Strait had begun itself.
        let Some(force) = self.attempt(format!("{operation} {flow} {}", printed.is_some())) else {
            return Ok(false);
        };
        let asked = Move { force, ..Move::plain(operation, flow) };
        stage.tell(asked);
        run_move(stage, applications, asked).await.map(|()| true)
    }

    async fn fail_back(&mut self, stage: &mut Stage, applications: &mut Applications) -> Result<bool> {
        let away = stage
            .facts()
            .status
            .flows
            .iter()
            .find_map(|(_, flow)| flow.is_failed_over().then(|| flow.pair()));
        let failback = away
            .filter(|_| std::mem::take(&mut self.needs_failback))
            .map(|flow| Move { unsent: Some(Unsent::Export), ..Move::plain(Operation::Failback, flow) });
        let Some(mut asked) = failback.or_else(|| self.advised_move.take()) else { return Ok(false) };
        // The refusal says that clients must first leave the third cluster.
        let third = third_cluster(&stage.facts(), asked);
        let onward = third.and_then(|site| stage.facts().arrived_by.get(&site).copied());
        if let Some(flow) = onward.filter(|flow| self.attempt(format!("return along {flow}")) == Some(false))
        {
            self.advised_move = Some(asked);
            asked = Move { unsent: Some(Unsent::Export), ..Move::plain(Operation::Failback, flow) };
        }
        stage.tell(asked);
        run_move(stage, applications, asked).await.map(|()| true)
    }

    /// A recopy replaces the remote topic, so the flows that pass it on can stop once more.
    fn allow_again_behind(&mut self, stage: &Stage, flow: Pair, remote_topic: &str) {
        let flows = Vec::from_iter(stage.facts().setup.flows.iter().map(|next| next.pair));
        for next in flows.into_iter().filter(|next| next.source == flow.target && next.target != flow.source)
        {
            if self.attempt(format!("again {next} {remote_topic}")) == Some(false) {
                self.attempts.remove(&format!("{next} {remote_topic} diverged"));
            }
        }
    }

    /// Accepts the loss at which a partition has stopped, or copies its topic again.
    async fn restart_partition(&mut self, stage: &mut Stage) -> Result<bool> {
        let mut partitions = stage.facts().status.partitions.clone();
        // A shifted partition still copies, and its repair may need a move, which a stopped one would hold up.
        partitions.sort_by_key(|(_, partition)| partition.state == "shifted");
        for (flow, partition) in partitions {
            let (name, state) = (&partition.topic, partition.state.as_str());
            if !STOPPED.contains(&state) || stage.facts().status.of(flow).any(|status| status.is_resting()) {
                continue;
            }
            let Some(is_second) = self.attempt(format!("{flow} {name} {state}")) else { continue };
            stage.tell_result(format_args!(
                "{name}-{} of {flow} is {state}: {}",
                partition.partition, partition.detail
            ));
            let failure = check_stop(&stage.facts(), flow, &partition).filter(|_| state != "shifted");
            stage.fail(failure)?;
            let is_second_path = is_second_path(&stage.facts(), flow, &partition);
            match (Topic::named(name), state) {
                _ if is_second_path => {
                    stage.tell(format_args!("$ strait flow update {flow} --remove-topic {name}"));
                    drop(stage.post(&format!("flows/{flow}/topics/{name}/remove"), Value::Null).await);
                    stage.facts().refused_paths.insert((flow, name.clone()));
                }
                (Some(topic), _) if partition.detail.contains("--to-latest`") => {
                    let command = TopicCommand::ResetToLatest;
                    stage.tell(Command::Topic { flow, topic, command });
                    drop(change_topic(stage, flow, topic, command).await);
                }
                (_, "refused") => update(stage, &flow.to_string(), &[("on_refused", "skip")]).await,
                (Some(topic), _) if is_second || state == "shifted" => {
                    let advice =
                        ["`--to-earliest` to copy all records", "reset the partition to the earliest offset"];
                    let advises_reset = advice.iter().any(|advice| partition.detail.contains(advice));
                    let reset = advises_reset.then_some(TopicCommand::ResetToEarliest);
                    for command in [TopicCommand::Recopy].into_iter().chain(reset) {
                        stage.tell(Command::Topic { flow, topic, command });
                        let Err(problem) = change_topic(stage, flow, topic, command).await.0 else {
                            self.allow_again_behind(stage, flow, &partition.remote_topic);
                            break;
                        };
                        if let Some(&[way_back]) = quoted_command(&problem, "strait flow delete ").as_deref()
                            && stage.facts().topics[&topic].producers_at == flow.source
                            && self.attempt(format!("delete {way_back}")) == Some(false)
                        {
                            stage.tell(format_args!("$ strait flow delete {way_back}"));
                            drop(stage.call(Method::DELETE, &format!("flows/{way_back}"), Value::Null).await);
                            self.attempts.remove(&format!("{flow} {name} {state}"));
                        }
                        self.needs_failback |= problem.contains("fail back first");
                        (self.advised_move, self.refusal) = (advised_move(&problem), problem);
                        // The refusal has named a move, after which the recopy gets one more attempt.
                        if self.advised_move.is_some()
                            && is_second
                            && self.attempt(format!("repeat {flow} {name}")) == Some(false)
                        {
                            self.attempts.insert(format!("{flow} {name} {state}"), 1);
                        }
                    }
                }
                // No application reads exported records, so their recopy excuses nothing.
                (None, "shifted") if name.ends_with(".unsent") => {
                    stage.tell(format_args!("$ strait repair recopy {flow} {name}"));
                    drop(stage.post(&format!("flows/{flow}/topics/{name}/recopy"), Value::Null).await);
                }
                (_, "shifted") => continue,
                // No application reads such a topic, for example the heartbeats, so a reset excuses nothing.
                (None, _) if partition.detail.contains("`--to-earliest` to copy all records") => {
                    stage.tell(format_args!("$ strait repair reset {flow} {name} --to-earliest"));
                    drop(
                        stage
                            .post(&format!("flows/{flow}/topics/{name}/reset"), json!({ "to": "earliest" }))
                            .await,
                    );
                }
                _ => {
                    // Each partition may stop at a loss of its own, and a standby knows of no stop.
                    let may_accept = self.attempt(format!("accept {flow} {name} {state}")).is_some();
                    if may_accept
                        && accept(stage, &flow.to_string(), name)
                            .await
                            .iter()
                            .any(|one| one["resumes"] == true)
                    {
                        self.attempts.remove(&format!("{flow} {name} {state}"));
                    } else {
                        update(stage, &flow.to_string(), &[(&format!("on_{state}"), "continue")]).await;
                    }
                }
            }
            return Ok(true);
        }
        Ok(false)
    }
}

/// What `strait status` says about the problems of a flow.
async fn problems_of(stage: &mut Stage, flow: Pair) -> String {
    let health = stage.call(Method::GET, "health", Value::Null).await.unwrap_or_default();
    let sets = health["topic_sets"].as_array().into_iter().flatten();
    let problems = sets.filter_map(|set| set["problems"].as_array()).flatten();
    problems.filter(|one| one["flow"] == flow.to_string()).filter_map(|one| one["message"].as_str()).collect()
}

async fn abort_open_transactions(admin: &Cluster, place: TopicPartition) -> Result<()> {
    let broker = admin.metadata().await.brokers.keys().next().copied().unwrap_or_default();
    let broker = admin.connection_to(broker).await?;
    let topics = vec![TopicRequest { name: place.0.clone(), partition_indexes: vec![place.1] }];
    let described = broker.call(&DescribeProducersRequest { topics }).await?.topics;
    let producers = described
        .into_iter()
        .flat_map(|topic| topic.partitions)
        .flat_map(|partition| partition.active_producers);
    let markers = producers.filter(|one| one.current_txn_start_offset >= 0).map(|one| WritableTxnMarker {
        producer_id: one.producer_id,
        producer_epoch: one.producer_epoch as i16,
        transaction_result: false,
        topics: vec![WritableTxnMarkerTopic { name: place.0.clone(), partition_indexes: vec![place.1] }],
        coordinator_epoch: one.coordinator_epoch.max(0),
        transaction_version: 0,
    });
    broker.call(&WriteTxnMarkersRequest { markers: markers.collect() }).await?;
    Ok(())
}

async fn remove_offsets_from_tables(stage: &mut Stage, id: &str) {
    // The tables of a derived flow have nothing else.
    let flow = Pair::parse(id).and_then(|pair| stage.facts().setup.flow(pair).copied());
    let keys = flow.map(|flow| Flow { offsets: Offsets::Translated, ..flow }.keys());
    let tables = keys.and_then(|keys| keys.get("topic_settings").cloned()).unwrap_or_else(|| json!([]));
    stage.tell(format_args!("$ strait flow update {id} 'topic_settings={tables}'"));
    drop(stage.call(Method::PATCH, &format!("flows/{id}"), json!({ "topic_settings": tables })).await);
}

async fn update(stage: &mut Stage, flow: &str, settings: &[(&str, &str)]) {
    let words = Vec::from_iter(settings.iter().map(|(key, value)| format!("{key}={value}")));
    stage.tell(format_args!("$ strait flow update {flow} {}", words.join(" ")));
    let typed = |value: &str| value.parse::<u64>().map_or_else(|_| json!(value), |number| json!(number));
    let body = Value::from_iter(settings.iter().map(|(key, value)| (*key, typed(value))));
    let is_changed = stage.call(Method::PATCH, &format!("flows/{flow}"), body).await.is_ok();
    let gives_up_offsets = is_changed && settings.contains(&("offsets", "translated"));
    stage.facts().without_equal_offsets.extend(Pair::parse(flow).filter(|_| gives_up_offsets));
}

pub(super) async fn follow_plan(stage: &mut Stage) -> Result<()> {
    let Ok(plan) = stage.post("config:plan", json!({})).await else { return Ok(()) };
    let advice = plan["hidden"].as_array().into_iter().flatten().filter_map(|hidden| hidden["undo"].as_str());
    for flow in advice.filter_map(|command| Pair::parse(command.strip_prefix("strait flow resume ")?)) {
        stage.tell(Command::Resume(flow));
        let is_failed_over = stage.facts().status.of(flow).any(|status| status.is_failed_over());
        if stage.post(&format!("flows/{flow}/resume"), Value::Null).await.is_ok() && is_failed_over {
            stage.fail([Failure::new(
                Symptom::AdviceUndoesMove,
                format!("Strait advised resuming {flow}, which has failed over, and did so"),
            )])?;
        }
    }
    Ok(())
}
