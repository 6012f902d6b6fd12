//! The reads and writes behind a flow's lease (`flow/ownership/mod.rs`). The core decides who may claim, and when a lease has expired.

use strait_replicator_core::lease::{Lease, LeaseTerms, ReadTime};
use strait_replicator_core::ownership::{OwnerLeases, TakeOver, living_owner};
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Isolation, Owner};

use super::FlowContext;
use crate::network::Lost;
use crate::state_topic::StateView;

const RENEWAL_INTERVAL_MS: u64 = LeaseTerms::FLOW.renewal_interval.as_millis() as u64;

impl FlowContext {
    pub(super) fn shard(&self) -> Shard {
        Shard::whole(&self.flow.id)
    }

    /// Waits until the flow has no other living owner, and claims it.
    pub(super) async fn acquire(&self) -> Result<(Owner, StateView), Lost> {
        let (shard, mut view, mut leases) = (self.shard(), StateView::default(), OwnerLeases::default());
        loop {
            let began = self.executor.now();
            self.state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
            leases.observe(&view.state, ReadTime { began, ended: self.executor.now() });
            let is_abandoned = |shard: &str, owner: &Owner| leases.is_abandoned(shard, owner);
            if living_owner(&view.state, &shard, &self.instance, is_abandoned).is_some() {
                self.executor.sleep(RENEWAL_INTERVAL_MS).await;
                continue;
            }
            let claim = Owner::claim(&view.state, &shard, &self.instance);
            let take_over = TakeOver::begin(&view.state, &shard, &self.instance);
            self.state.write(&[claim.record(&shard)]).await?;
            self.state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
            if take_over.has_met_renewal(&view.state, &shard) {
                self.executor.sleep(LeaseTerms::FLOW.valid_for.as_millis() as u64).await;
            } else if claim.holds(&view.state, &shard) {
                if take_over.displaces_owner() {
                    self.state.write(&[claim.record(&shard)]).await?;
                }
                self.lease.set(Some(Lease::new(LeaseTerms::FLOW, began)));
                return Ok((claim, view));
            }
        }
    }

    /// Renews the lease until another instance has taken the flow over.
    pub(super) async fn keep_lease(&self, owner: Owner, mut view: StateView) {
        let Some(mut lease) = self.lease.get() else { return };
        while !lease.is_fenced() {
            self.executor.sleep(RENEWAL_INTERVAL_MS).await;
            let began = self.executor.now();
            if self.state.catch_up(&mut view, Isolation::OutsideTransactions).await.is_err() {
                continue;
            }
            if !owner.holds(&view.state, &self.shard()) {
                lease.fence();
            } else if self.state.write_once(&[owner.record(&self.shard())]).await.is_ok() {
                let is_confirmed = !lease.must_confirm_renewal(self.executor.now())
                    || self.state.catch_up(&mut view, Isolation::OutsideTransactions).await.is_ok()
                        && owner.holds(&view.state, &self.shard());
                if is_confirmed {
                    lease.renew(began);
                }
            }
            self.lease.set(Some(lease));
        }
    }

    /// Lets another instance take over at once.
    pub(super) async fn release(&self, owner: &Owner) {
        // If this fails, the others wait until the lease has expired.
        let _ = self.state.write(&[owner.released().record(&self.shard())]).await;
    }
}
