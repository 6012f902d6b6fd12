//! The second person, who approves each operation that waits for that.

use anyhow::Result;
use serde_json::Value;

use super::rest::Rest;
use super::stage::Stage;
use crate::check::{Failure, Symptom};
use crate::history::{Command, Move};
use crate::world::APPROVER;

const WAITING: &str = "awaiting_approval";

/// Checks that an operation which has just been requested waits, even if the same person approves it.
pub(super) async fn check_request(stage: &mut Stage, asked: Move, answer: &Value) -> Result<()> {
    let flows = [asked.flow, asked.flow.reversed()];
    let needs_approval =
        flows.iter().any(|pair| stage.facts().setup.flow(*pair).is_some_and(|flow| flow.needs_approval));
    if !needs_approval || asked.is_drill {
        return Ok(());
    }
    let is_bypassed = answer["state"] != WAITING
        || stage.post(&format!("flows/{}/operation/approve", asked.flow), Value::Null).await.is_ok();
    let detail = format!("the {} of {} has begun without a second person", asked.operation, asked.flow);
    stage.fail(is_bypassed.then(|| Failure::new(Symptom::ApprovalBypassed, detail)))?;
    approve_waiting(stage).await.map(drop)
}

/// Aborts an operation whose approval is refused. Returns whether one was approved.
pub(super) async fn approve_waiting(stage: &mut Stage) -> Result<bool> {
    let flows = stage.facts().setup.flows.clone();
    for flow in flows.iter().filter(|flow| flow.needs_approval).map(|flow| flow.pair) {
        let route = format!("flows/{flow}/operation");
        let Some(rest) = stage.rest() else { break };
        if rest.get::<Value>(&route, "").await?.is_none_or(|operation| operation["state"] != WAITING) {
            continue;
        }
        stage.tell(format_args!("{}   # as {APPROVER}", Command::Approve(flow)));
        for rest in Rest::of_running_daemons(&stage.world) {
            match rest.acting_as(APPROVER).post(&format!("{route}/approve"), Value::Null).await {
                Ok(_) => return Ok(true),
                Err(problem) => stage.tell_result(format_args!("error: {problem}")),
            }
        }
        stage.tell(Command::Abort(flow));
        drop(stage.post(&format!("{route}/abort"), Value::Null).await);
    }
    Ok(false)
}
