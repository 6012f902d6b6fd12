//! Accepts a difference on request.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use strait_failover::differences::{Acceptance, Difference};
use strait_replicator_flow::clock::unix_ms;
use tracing::info;

use super::Evaluations;
use crate::control::{ControlError, How};
use crate::failover::acceptances::ACCEPTANCES;

impl Evaluations {
    /// Accepts a difference with the values that the clusters have now. `None` if there is no difference of that name.
    pub async fn accept(
        &self,
        flow: &str,
        name: &str,
        how: &How,
    ) -> Result<Option<Difference>, ControlError> {
        let control = &self.context.control;
        control.read_documents(flow).await?;
        let readiness = self.evaluate(flow).await.map_err(|_| ControlError::NoFlow(flow.to_owned()))?;
        let Some(mut difference) = readiness.differences.into_iter().find(|one| one.name == name) else {
            return Ok(None);
        };
        if let Some(obstacle) = difference.obstacle_to_acceptance() {
            return Err(ControlError::Conflict(obstacle));
        }
        if how.dry_run || difference.accepted.is_some() {
            return Ok(Some(difference));
        }
        let (active, standby) = (difference.active.clone(), difference.standby.clone());
        let values = json!({ "active": active, "standby": standby });
        let (by, reason) = (how.author.name.clone(), how.author.reason.clone());
        let acceptance = Acceptance { active, standby, by, reason, at_ms: unix_ms() };
        control.write_document(flow, &ACCEPTANCES.with_id(name), &acceptance).await?;
        how.audit.add(Some(flow), &format!("accepted difference {name}"), &Value::Null, &values);
        info!(
            flow,
            name,
            by = acceptance.by,
            reason = acceptance.reason,
            "a difference was accepted on request"
        );
        difference.apply(&BTreeMap::from([(name.to_owned(), acceptance)]), flow);
        // The verdict follows at once.
        drop(self.evaluate(flow).await);
        Ok(Some(difference))
    }
}
