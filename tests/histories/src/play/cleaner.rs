//! With equal offsets, the operator waits for the log cleaner to remove the copies that fill compaction holes.

use std::time::Duration;

use anyhow::Result;
use serde_json::Value;
use strait_client::TopicConfigChange;

use super::stage::Stage;
use crate::check::written_name;
use crate::history::{Pair, Topic};

/// The copies are to be removed within minutes.
pub(super) const CLEANING: Duration = Duration::from_secs(300);
pub(super) const AWAITS_CLEANER: &str = "log cleaner has not removed";

/// The runbook says to repeat the check of readiness until it passes.
pub(super) async fn await_cleaner(stage: &mut Stage, flow: Pair) -> Result<()> {
    let (route, deadline) = (format!("flows/{flow}/readiness:evaluate"), stage.now() + CLEANING);
    while let Some(rest) = stage.rest().filter(|_| stage.now() < deadline)
        && rest
            .post(&route, Value::Null)
            .await
            .is_ok_and(|answer| answer.to_string().contains(AWAITS_CLEANER))
    {
        shorten_lag_of_original(stage, flow).await?;
        stage.wait(Duration::from_secs(15)).await?;
        stage.look().await?;
    }
    Ok(())
}

/// Strait gives an original topic none of its own overrides, so readiness leaves this to the operator.
pub(super) async fn shorten_lag_of_original(stage: &mut Stage, flow: Pair) -> Result<()> {
    let is_way_back = stage.facts().setup.flow(flow).is_none();
    let Some(admin) = stage.world.admin(flow.target).filter(|_| is_way_back).cloned() else { return Ok(()) };
    let topic = written_name(&stage.facts(), flow.target, Topic::Prices);
    stage.tell(format_args!("The operator sets max.compaction.lag.ms=60000 for {topic} at {}.", flow.target));
    let set = [("max.compaction.lag.ms".to_owned(), "60000".to_owned())].into();
    admin.incremental_alter_configs(&[TopicConfigChange { topic, set, delete: Vec::new() }], false).await?;
    Ok(())
}
