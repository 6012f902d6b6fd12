//! The newest verification of each flow.

use std::sync::PoisonError;

use strait_failover::verification::Verification;

use super::DaemonStatus;

impl DaemonStatus {
    pub fn show_verification(&self, verification: Verification) {
        let mut verifications = self.verifications.lock().unwrap_or_else(PoisonError::into_inner);
        verifications.insert(verification.flow.clone(), verification);
    }

    /// That of a flow, if there is one.
    pub fn verification(&self, flow: &str) -> Option<Verification> {
        self.verifications.lock().unwrap_or_else(PoisonError::into_inner).get(flow).cloned()
    }
}
