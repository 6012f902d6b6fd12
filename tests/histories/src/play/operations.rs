//! An operator's promotes, failovers, reverses and failbacks.

use std::time::{Duration, SystemTime};

use anyhow::Result;
use serde_json::{Value, json};

use super::applications::Applications;
use super::approvals::{approve_waiting, check_request};
use super::cleaner::await_cleaner;
use super::configs::raise_retention;
use super::gateways::note_outages;
use super::losses::accept_open_losses;
use super::stage::Stage;
use crate::check::{BeforeMove, Circumstance, Failure, Symptom, third_cluster};
use crate::history::{Authorizer, Move, Operation, Pair, Process, Unsent};

/// Twice the time that an operation needs if each of its steps runs into its timeout.
const OPERATION_LIMIT: Duration = Duration::from_secs(1_800);

pub(super) async fn run_move(stage: &mut Stage, applications: &mut Applications, asked: Move) -> Result<()> {
    if !stage.facts().setup.sites().is_superset(&[asked.flow.source, asked.flow.target].into()) {
        stage.tell_result("(not possible now)");
        return Ok(());
    }
    let asked = match asked.names_cluster {
        true => match chosen_by_strait(stage, asked).await {
            Some(chosen) => chosen,
            None => return Ok(()),
        },
        false => asked,
    };
    if is_warned_of_second_cluster(stage, asked).await {
        stage.tell_result("(not confirmed, because Strait warns that clients work at a third cluster)");
        return Ok(());
    }
    // "If it prints `you must stop the producers yourself` ..."
    if asked.operation != Operation::Failover && stage.facts().setup.authorizer != Authorizer::Standard {
        applications.finish_writing().await?;
        stage.look().await?;
    }
    if must_be_ready(asked).is_some() {
        accept_open_losses(stage).await?;
    }
    if let Some(flow) = must_be_ready(asked).filter(|_| stage.facts().has(Circumstance::SameOffsets)) {
        await_cleaner(stage, flow).await?;
    }
    operate(stage, applications, asked).await
}

/// The flow whose failed checks keep the operation from beginning.
fn must_be_ready(asked: Move) -> Option<Pair> {
    match asked.operation {
        Operation::Promote if !asked.force => Some(asked.flow),
        Operation::Failback if !asked.force => Some(asked.flow.reversed()),
        _ => None,
    }
}

/// The command shows the warnings of a dry run before it asks for confirmation. The operator heeds this one only if it is true.
async fn is_warned_of_second_cluster(stage: &mut Stage, asked: Move) -> bool {
    if third_cluster(&stage.facts(), asked).is_none() && !has_arrived_by_another_path(stage, asked) {
        return false;
    }
    let plan = stage
        .post(&format!("flows/{}/{}?dry_run=true", asked.flow, asked.operation), options_of(asked))
        .await;
    plan.is_ok_and(|plan| plan["warnings"].to_string().contains("opens a second cluster"))
}

/// Whether producers already work at the destination, so that the cluster which this move leaves has only a copy of their topic.
fn has_arrived_by_another_path(stage: &Stage, asked: Move) -> bool {
    let (facts, target) = (stage.facts(), asked.flow.target);
    asked.operation == Operation::Promote
        && facts.arrived_by.get(&target).is_some_and(|flow| *flow != asked.flow)
        && facts.topics.values().any(|state| state.producers_at == target)
}

fn options_of(asked: Move) -> Value {
    // Apache Kafka cannot send clients away, and the broker is to be a model of it.
    let mut options = json!({ "force": asked.force, "send_clients_away": "never" });
    if asked.declines_reverse() {
        options["reverse"] = json!(false);
    }
    if let Some(unsent) = asked.unsent {
        options["unsent"] = json!(unsent);
    }
    if let Some(topic) = asked.only {
        options["topics"] = json!([format!(".*{topic}.*")]);
    }
    options
}

/// The route of `strait move` and its own fields. It takes either flow of a pair, and only the configured one always exists.
fn move_request(stage: &Stage, asked: Move, mut body: Value) -> (String, Value) {
    let flow =
        if stage.facts().setup.flow(asked.flow).is_some() { asked.flow } else { asked.flow.reversed() };
    (body["to"], body["accept_loss"]) =
        (json!(asked.destination()), json!(asked.operation == Operation::Failover));
    (format!("flows/{flow}/move"), body)
}

/// The operation that a dry run names, unless that is a failover which the operator has not accepted.
async fn chosen_by_strait(stage: &mut Stage, asked: Move) -> Option<Move> {
    let (route, body) = move_request(stage, asked, json!({}));
    let chosen = as_answered(asked, &stage.post(&format!("{route}?dry_run=true"), body).await.ok()?)?;
    stage.tell_result(format_args!("This is a {} of {}.", chosen.operation, chosen.flow));
    (chosen.operation != Operation::Failover || asked.operation == Operation::Failover).then_some(chosen)
}

fn as_answered(asked: Move, answer: &Value) -> Option<Move> {
    let (operation, flow) = (answer["kind"].as_str()?.parse().ok()?, Pair::parse(answer["flow"].as_str()?)?);
    let unsent = matches!(operation, Operation::Failback | Operation::Promote)
        .then(|| asked.unsent.unwrap_or(Unsent::Export));
    Some(Move { operation, flow, unsent, ..asked })
}

/// Starts an operation, and checks its report if nothing else happens meanwhile.
async fn operate(stage: &mut Stage, applications: &Applications, asked: Move) -> Result<()> {
    let Move { operation, flow, is_drill, waits, names_cluster, .. } = asked;
    let has_gateways = stage.facts().setup.gateways.is_some();
    let is_alone =
        waits && !is_drill && !applications.are_at_work() && stage.observer.running_move().is_none();
    let mut before = is_alone.then(|| BeforeMove::new(&stage.facts(), asked));
    let (options, asked_at) = (options_of(asked), SystemTime::now());
    let mode = if operation == Operation::Promote { json!("switchover") } else { json!(operation) };
    let answer = match is_drill {
        true => {
            stage.post(&format!("flows/{flow}/drills"), json!({ "mode": mode, "options": options })).await
        }
        false if names_cluster => {
            let (route, body) = move_request(stage, asked, options);
            stage.post(&route, body).await
        }
        false => stage.post(&format!("flows/{flow}/{operation}"), options).await,
    };
    match answer {
        Ok(started) => {
            let id = started["id"].as_str().unwrap_or_default().to_owned();
            let asked = as_answered(asked, &started).unwrap_or(asked);
            // Single topics can move by another operation than all of them would.
            before = before.map(|_| BeforeMove::new(&stage.facts(), asked));
            stage.observer.watch_move(&mut stage.shared_facts.borrow_mut(), asked, id);
            note_outages(stage);
            check_request(stage, asked, &started).await?;
        }
        Err(problem) => {
            if problem.contains("may begin nevertheless") {
                stage.observer.unconfirmed = Some((asked, asked_at));
            }
            if problem.contains("would delete records") && raise_retention(stage, asked.destination()).await?
            {
                stage.tell(asked);
                return Box::pin(operate(stage, applications, asked)).await;
            }
            stage.fail(before.and_then(|before| before.check_refusal(&problem)))?;
            // Otherwise most histories with a fault would never test the way back.
            if operation == Operation::Failback
                && !asked.force
                && !has_gateways
                && problem.contains("is not ready")
            {
                let forced = Move { force: true, ..asked };
                stage.tell(forced);
                return Box::pin(operate(stage, applications, forced)).await;
            }
            return Ok(());
        }
    }
    if !waits && has_gateways {
        // The next step says how far the operation gets.
        return Ok(());
    } else if !waits {
        // Long enough for some of the steps, and seldom for all.
        return stage.pause(Duration::from_millis(fastrand::u64(..1_500))).await;
    }
    await_operation(stage).await?;
    let Some(report) = stage.observer.last_report().cloned() else { return Ok(()) };
    stage.tell_result(report.summary());
    let failures = before.map(|before| before.check_report(&stage.facts(), &report));
    stage.fail(failures.into_iter().flatten())
}

/// Waits until the running operation has ended. While something is down or disturbed, the operator gives up after a while.
pub(super) async fn await_operation(stage: &mut Stage) -> Result<()> {
    let is_disturbed = !stage.world.stopped().is_empty()
        || stage.world.lines.are_disturbed()
        || !stage.world.lines.refusals().is_empty();
    // A damaged cluster may have lost the operation, which then never gets a report.
    let may_be_lost = stage.facts().has(Circumstance::Damage);
    let limit = match (is_disturbed, may_be_lost) {
        (true, _) => Duration::from_secs(40),
        (false, true) => Duration::from_secs(200),
        (false, false) => OPERATION_LIMIT,
    };
    let began = stage.now();
    while let Some(running) = stage.observer.running_move() {
        let waited = stage.now() - began;
        if waited > limit && is_disturbed {
            stage.tell_result("The operation is still running.");
            let detail = format!("the failover of {} waits for a topic that is in trouble", running.flow);
            stage.fail(
                has_only_troubled_topics(stage, running).then(|| Failure::new(Symptom::HeldUp, detail)),
            )?;
            break;
        } else if waited > limit {
            stage.observer.forget_move();
            let detail =
                format!("the {} of {} has no report after {limit:?}", running.operation, running.flow);
            return stage.fail((!may_be_lost).then(|| Failure::new(Symptom::EndlessOperation, detail)));
        }
        approve_waiting(stage).await?;
        stage.pause(Duration::from_millis(500) + waited / 8).await?;
        let failure = stage.observer.look_at_move(&stage.world, &stage.shared_facts).await?;
        stage.fail(failure)?;
    }
    stage.facts().disturb();
    stage.look().await
}

/// Whether a failover has no other obstacle than errors of single topics.
fn has_only_troubled_topics(stage: &Stage, running: Move) -> bool {
    let (refusals, source) = (stage.world.lines.refusals(), Process::Broker(running.flow.source));
    running.operation == Operation::Failover
        && !running.is_drill
        && !stage.world.lines.are_disturbed()
        && stage.world.stopped().iter().all(|process| *process == source)
        && !refusals.is_empty()
        && refusals.iter().all(|refusal| refusal.topic.is_some())
}
