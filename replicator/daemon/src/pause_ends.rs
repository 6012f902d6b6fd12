//! Resumes flows whose timed pauses have ended. Every daemon does this, so it happens as long as any of them runs.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::last_failure::LastFailure;
use strait_replicator_operations::control::{Author, Control, Edit, How};
use tracing::warn;

const INTERVAL: Duration = Duration::from_secs(1);

/// Runs forever.
pub(crate) async fn resume_when_due(control: Control) {
    let mut failures: BTreeMap<String, LastFailure> = BTreeMap::new();
    loop {
        tokio::time::sleep(INTERVAL).await;
        let mut due = control.pause_ends();
        due.retain(|(_, end)| end.until_ms <= unix_ms());
        failures.retain(|id, _| due.iter().any(|(flow, _)| flow == id));
        for (id, end) in due {
            let author = Author { name: "strait".to_owned(), reason: "the timed pause has ended".to_owned() };
            let ended = control.edit(&id, Edit::EndPause(end), &How { author, ..How::default() }).await;
            if let Err(error) = ended
                && let Some(error) = failures.entry(id.clone()).or_default().news(&error)
            {
                warn!(flow = id, error, "failed to resume the flow at the end of its pause, retrying");
            }
        }
    }
}
