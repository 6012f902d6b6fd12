//! The problems that keep the clients of a gateway from working now.

use crate::facts::{Facts, FlowFacts, GatewayFacts};
use crate::problem::{Code, Problem};
use crate::step::{NextStep, Section};
use crate::text::{counted, duration};

/// Twice the time for which an instance of the gateway may serve without a report.
const SILENCE_MS: i64 = 16_000;

pub(crate) fn problems(facts: &Facts, flow: &FlowFacts) -> impl Iterator<Item = Problem> {
    let all = flow
        .gateway
        .as_ref()
        .map(|gateway| [down(facts, flow, gateway), lockout(flow, gateway), refusal(flow, gateway)]);
    all.into_iter().flatten().flatten()
}

/// Names a client that was turned away lately, unless a problem does.
pub(crate) fn note(flow: &FlowFacts) -> Option<String> {
    let gateway = flow.gateway.as_ref().filter(|gateway| gateway.lasting_refusals.is_empty())?;
    let refused = one_of(&gateway.past_refusals, "client")?;
    Some(format!(
        "The gateway has lately turned away {refused}. `strait status {} gateway` has the list.",
        flow.id
    ))
}

fn one_of(all: &[String], noun: &str) -> Option<String> {
    let first = all.first()?;
    Some(if all.len() == 1 {
        first.clone()
    } else {
        format!("{}, such as {first}", counted(all.len(), noun))
    })
}

fn down(facts: &Facts, FlowFacts { id, .. }: &FlowFacts, gateway: &GatewayFacts) -> Option<Problem> {
    let down_ms = Some(facts.now_ms.saturating_sub(gateway.served_at_ms)).filter(|ms| *ms > SILENCE_MS)?;
    let time = duration(down_ms as f64 / 1_000.0);
    let (message, step) = match &gateway.holds_because {
        Some(reason) => (
            format!("No instance of the gateway has forwarded writes for {time}: {reason}."),
            NextStep::show("Remove that cause.", id, Section::Gateway),
        ),
        // Instances report through the clusters, so an outage may be all that silences them.
        None if facts.is_down(&gateway.cluster) => return None,
        None => (
            format!(
                "No instance of the gateway has reported for {time}, so its clients probably cannot reach Kafka."
            ),
            NextStep::show(
                format!(
                    "Start `strait gateway`. If it is running, read its log. If no client uses it any more, run `strait repair accept {} \
                     client/gateway`.",
                    gateway.outgoing_flow
                ),
                id,
                Section::Summary,
            ),
        ),
    };
    Some(Problem::new(Code::GatewayDown, id, "", message, step))
}

fn lockout(flow: &FlowFacts, GatewayFacts { cluster, lockouts, .. }: &GatewayFacts) -> Option<Problem> {
    let message = format!(
        "Since the gateway has switched to {cluster}, that cluster refuses {}.",
        one_of(lockouts, "login")?
    );
    let advice = format!(
        "Let {cluster} accept these credentials, or move the clients back to {}.",
        flow.other_cluster(cluster)
    );
    Some(Problem::new(
        Code::ClientsLockedOut,
        &flow.id,
        "",
        message,
        NextStep::show(advice, &flow.id, Section::Gateway),
    ))
}

fn refusal(flow: &FlowFacts, gateway: &GatewayFacts) -> Option<Problem> {
    let message = format!("The gateway keeps turning away {}.", one_of(&gateway.lasting_refusals, "client")?);
    let step =
        NextStep::show("Correct these clients, or the gateway's settings.", &flow.id, Section::Gateway);
    Some(Problem::new(Code::ClientsRefused, &flow.id, "", message, step))
}
