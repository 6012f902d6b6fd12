//! Resumes flows whose timed pauses have ended. Every daemon does this, so it happens as long as any of them runs.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::last_failure::LastFailure;
use strait_replicator_operations::control::{Author, Control, Edit, How};
use strait_replicator_operations::failover::Failover;
use tracing::warn;

const INTERVAL: Duration = Duration::from_secs(1);

/// Runs forever.
pub(crate) async fn resume_when_due(control: Control, failover: Failover) {
    let mut failures: BTreeMap<String, LastFailure> = BTreeMap::new();
    loop {
        tokio::time::sleep(INTERVAL).await;
        let mut due = control.pause_ends();
        due.retain(|(_, end)| end.until_ms <= unix_ms());
        failures.retain(|id, _| due.iter().any(|(flow, _)| flow == id));
        for (id, end) in due {
            let resumes = !failover.operations.relies_on_pause(&id);
            let author = Author { name: "strait".to_owned(), reason: "the timed pause has ended".to_owned() };
            match control.edit(&id, Edit::EndPause { end, resumes }, &How { author, ..How::default() }).await
            {
                Ok(_) if resumes => {}
                Ok(_) => warn!(
                    flow = id,
                    "the flow stays paused although its timed pause has expired, because a failover operation ran during the pause. Check \
                     which cluster is active before you resume the flow"
                ),
                Err(error) => {
                    if let Some(error) = failures.entry(id.clone()).or_default().news(&error) {
                        warn!(
                            flow = id,
                            error, "failed to resume the flow at the end of its pause, retrying"
                        );
                    }
                }
            }
        }
    }
}
