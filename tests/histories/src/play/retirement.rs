//! `strait retire`, at the end of a history whose logs have been judged. The cluster that clients have left is retired.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::Value;

use super::applications::Applications;
use super::observer::evaluate_readiness;
use super::stage::Stage;
use crate::check::{Failure, Retired, Symptom, check_retirement};
use crate::history::{Records, Retirement, Site, Topic, Write};

/// For the first copy to the new standby.
const PATIENCE: Duration = Duration::from_secs(80);
/// A flow or a task that is still running writes again within this time.
const AFTERMATH: Duration = Duration::from_secs(20);

pub(super) async fn retire(
    stage: &mut Stage,
    applications: &mut Applications,
    Retirement { successor }: Retirement,
) -> Result<()> {
    let (flow, active) = {
        let facts = stage.facts();
        (facts.setup.flows[0].pair, facts.topics[&Topic::Orders].producers_at)
    };
    let cluster = if active == flow.source { flow.target } else { flow.source };
    let wrong = |detail| [Failure::new(Symptom::WrongRetirement, detail)];
    stage.tell(format_args!("$ strait retire {active}"));
    if stage.post(&format!("clusters/{active}/retire"), Value::Null).await.is_ok() {
        return stage.fail(wrong(format!("{active} is retired, although clients work there")));
    }
    let option = successor.map_or_else(String::new, |site| format!(" --replace-with {site}"));
    stage.tell(format_args!("$ strait retire {cluster}{option}"));
    let query = successor.map_or_else(String::new, |site| format!("?replace_with={site}"));
    let logs_before = stage.facts().logs.clone();
    if let Err(problem) = stage.post(&format!("clusters/{cluster}/retire{query}"), Value::Null).await {
        return stage.fail(wrong(format!("{cluster} is not retired: {problem}")));
    }
    stage.pause(AFTERMATH).await?;
    stage.tell("An application writes 2 records to orders.");
    let first_new = stage.facts().records.len();
    let write = Write { topic: Topic::Orders, count: 2, records: Records::Plain, over_seconds: 0, at: None };
    applications.write(stage, write).await?;
    let (mut retired, began) = (
        Retired { cluster, active, successor, logs_before, first_new, topics: BTreeSet::new() },
        stage.now(),
    );
    loop {
        stage.pause(Duration::from_secs(8)).await?;
        retired.topics = look(stage, active).await?;
        let failure = check_retirement(&stage.facts(), &retired);
        if failure.is_none() || stage.now() > began + PATIENCE {
            return stage.fail(failure);
        }
    }
}

/// Returns the names of all topics of the active cluster. The other checks know only the flows of the setup, so they rest.
async fn look(stage: &mut Stage, active: Site) -> Result<BTreeSet<String>> {
    let now = stage.now();
    stage.observer.look(&stage.world, &stage.shared_facts, now).await?;
    evaluate_readiness(&stage.world, &stage.shared_facts).await?;
    let admin = stage.world.admin(active).context("the active cluster is down")?;
    Ok(admin.refresh(None).await?.topics.keys().cloned().collect())
}
