//! One instance writes for a flow, or for each of its shards: it holds a lease, which it renews in the state topic, and
//! another instance takes over when the lease is not renewed. An instance that lost its lease stops.

// When owners last renewed their leases.
pub(super) mod liveness;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex as StdMutex, PoisonError};
use std::time::Duration;

use strait_replicator_core::copy::StateName;
use strait_replicator_core::lease::{self, LeaseTerms};
use strait_replicator_core::ownership::{TakeOver, follows_clean_stop, living_owner};
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Owner, State};
use strait_wire::ids::Uuid;
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, timeout};
use tracing::{error, info, warn};

use super::notes;
use super::settings::FlowSettings;
use crate::state_topic::{
    Isolation, PublishedIds, StateError, StateTopic, StateView, after_rebuild, is_set_apart,
};
use crate::status::{DaemonStatus, Subject};
use liveness::OwnerLiveness;

const TERMS: LeaseTerms = LeaseTerms::FLOW;
/// For so long a shard leaves the renewal to the one that did it last, and waits for it.
const TURN: Duration = Duration::from_millis(500);
const _: () = assert!(
    TERMS.renewal_interval.as_millis() + 2 * TURN.as_millis() < TERMS.valid_for.as_millis(),
    "a lease must not expire while its shard waits for another shard to renew it"
);

/// The lease on a shard, together with what its last renewal found at the target.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lease {
    held: lease::Lease<std::time::Instant>,
    /// At the last look the target rejected our credentials or refused access.
    pub(super) is_unauthorized: bool,
    /// How often state that was lost at the target was written again: positions in it are not the newest.
    pub(super) restored: u64,
    /// The target has lost the shard's claim, or was rebuilt, so that its producer ids are no longer its own. The shard starts again.
    pub(super) is_state_lost: bool,
}

impl Lease {
    /// Whether this instance may write now.
    pub(super) fn is_valid_at(self, now: Instant) -> bool {
        self.held.is_valid_at(now.into_std()) && !self.is_state_lost
    }

    /// Whether another instance has taken the shard over.
    pub(super) fn is_fenced(self) -> bool {
        self.held.is_fenced()
    }

    fn verified_at(self) -> Instant {
        Instant::from_std(self.held.renewed_at())
    }
}

/// A shard that this instance owns.
struct Claim {
    shard: Shard,
    owner: Owner,
    lease: watch::Sender<Lease>,
    /// The id of the state topic in which the claim was last found.
    topic_id: watch::Sender<Uuid>,
    /// When the part itself last waited for its lease: the lease of one that hangs is not renewed.
    awake_at: StdMutex<Instant>,
    is_released: AtomicBool,
    published_ids: PublishedIds,
}

/// Renews the leases of all shards of a flow that run here: one of them reads the state topic and writes for all.
#[derive(Clone, Default)]
pub struct Renewals(Arc<Mutex<Renewed>>);

/// What the last renewal knew.
#[derive(Default)]
struct Renewed {
    /// The next generation of the flow when this instance last stood by for another one.
    awaited_generation: i64,
    view: StateView,
    claims: Vec<Arc<Claim>>,
}

/// An instance's hold on a shard.
pub(super) struct Ownership {
    state: StateTopic,
    claim: Arc<Claim>,
    pub(super) generation: i64,
    /// The previous owner left no request that may still reach the target.
    pub(super) follows_clean_stop: bool,
    /// When the flows of the pair last had to begin or stop, by the placement that the target had before the claim; 0 if it had none.
    pub(super) copies_generation: i64,
    renewals: Renewals,
    /// Renews only this shard's lease, for as long as the shard that renews all of them is held up.
    alone: Option<Renewed>,
    /// This part renewed the leases last, and does so again.
    renews: bool,
    status: DaemonStatus,
}

/// An instance that waits for a shard.
struct Waiting {
    shard: Shard,
    instance: String,
    /// What the worker saw of the owners, perhaps before this shard started.
    seen_by_worker: OwnerLiveness,
    seen_here: OwnerLiveness,
}

impl Waiting {
    /// The instance that must be waited for, if there is one: it owns the shard, or one that excludes it.
    fn living_owner(&self, state: &State, looked_at: Instant) -> Option<String> {
        self.seen_here.look(state, looked_at);
        living_owner(state, &self.shard, &self.instance, |shard, owner| {
            self.seen_here.is_abandoned(shard, owner) || self.seen_by_worker.is_abandoned(shard, owner)
        })
    }
}

impl Ownership {
    /// Waits until the part has no other living owner, and claims it. `status` shows for whom it stands by.
    pub(super) async fn acquire(
        state: StateTopic,
        shard: Shard,
        instance: String,
        (liveness, renewals): (OwnerLiveness, Renewals),
        status: DaemonStatus,
    ) -> Result<Self, StateError> {
        let stand_by = |owner: &str| {
            status.update_shard(&shard, |shard| {
                shard.leave_to_others(StateName::Standby);
                shard.errors.stand_by_for(owner);
            });
        };
        let mut view = StateView::of_shard(&shard);
        let waiting = Waiting {
            shard: shard.clone(),
            instance: instance.clone(),
            seen_by_worker: liveness,
            seen_here: OwnerLiveness::default(),
        };
        loop {
            let looked_at = Instant::now();
            state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
            let next_generation = view.state.next_generation(&shard.flow);
            if let Some(owner) = waiting.living_owner(&view.state, looked_at) {
                stand_by(&owner);
                renewals.0.lock().await.awaited_generation = next_generation;
                tokio::time::sleep(TERMS.renewal_interval).await;
                continue;
            }
            if next_generation < std::mem::take(&mut renewals.0.lock().await.awaited_generation) {
                // The target has lost the owner's record. That instance may still be writing, and is about to restore its state.
                tokio::time::sleep(TERMS.valid_for).await;
                continue;
            }
            let claim = Owner::claim(&view.state, &shard, &instance);
            let (generation, take_over) = (claim.generation, TakeOver::begin(&view.state, &shard, &instance));
            // A state topic that has lost records may have lost an owner.
            let follows_clean_stop = !view.has_gap && follows_clean_stop(&view.state, &shard);
            state.write(vec![claim.record(&shard)]).await?;
            state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
            if view.state.owner(&shard.to_string()) != Some(claim.clone()) {
                continue;
            }
            if take_over.has_met_renewal(&view.state, &shard) {
                tokio::time::sleep(TERMS.valid_for).await;
                continue;
            }
            if take_over.displaces_owner() {
                state.write(vec![claim.record(&shard)]).await?;
            }
            let rival = waiting.living_owner(&view.state, looked_at);
            let held = lease::Lease::new(TERMS, looked_at.into_std());
            let lease = Lease { held, is_unauthorized: false, restored: 0, is_state_lost: false };
            let claim = Arc::new(Claim {
                shard: shard.clone(),
                owner: claim,
                lease: watch::Sender::new(lease),
                topic_id: watch::Sender::new(view.topic_id),
                awake_at: StdMutex::new(looked_at),
                is_released: AtomicBool::new(false),
                published_ids: state.published_ids.clone(),
            });
            let claimed = Self {
                state: state.clone(),
                claim,
                generation,
                follows_clean_stop,
                copies_generation: notes::placement_of(&view.state, &shard.flow)
                    .map_or(0, |placement| placement.copies_generation()),
                renewals: renewals.clone(),
                alone: None,
                renews: false,
                status: status.clone(),
            };
            // Two instances that split the flow in different ways may claim at once: the later one sees both claims.
            if let Some(owner) = rival {
                stand_by(&owner);
                claimed.release(false).await;
                tokio::time::sleep(TERMS.renewal_interval).await;
                continue;
            }
            status.end_error(&shard, Subject::Owner);
            info!(flow = %shard, %instance, generation, "this instance owns the flow");
            claimed.renewals.0.lock().await.add(claimed.claim.clone(), view);
            return Ok(claimed);
        }
    }

    pub(super) fn lease(&self) -> watch::Receiver<Lease> {
        self.claim.lease.subscribe()
    }

    /// The state topic for everything that the shard writes as its owner.
    pub(super) fn state_topic(&self) -> StateTopic {
        self.state.only_with_id(self.claim.topic_id.subscribe())
    }

    /// Keeps the lease valid until another instance has taken the part over.
    pub(super) async fn keep(&mut self, mut settings: watch::Receiver<FlowSettings>) {
        let mut lease = self.lease();
        let mut tried_at = Instant::now();
        loop {
            self.claim.set_awake();
            let last = lease.borrow().verified_at().max(tried_at);
            let pause = if self.renews { TERMS.renewal_interval } else { TERMS.renewal_interval + TURN };
            tokio::select! {
                () = tokio::time::sleep_until(last + pause) => {}
                () = async { drop(lease.wait_for(|lease| lease.is_fenced()).await) } => return,
                // A target that loses its state gets back what the last renewal has read, which must not undo a change.
                Ok(()) = settings.changed() => {
                    self.renew(Instant::now()).await;
                    continue;
                }
            }
            self.renews = lease.borrow().verified_at() <= last;
            if self.renews {
                tried_at = Instant::now();
                self.renew(tried_at - TURN).await;
            }
        }
    }

    /// Whether another instance has taken the part over, as far as the target can be asked.
    pub(super) async fn is_fenced(&mut self) -> bool {
        self.renew(Instant::now()).await;
        self.claim.lease.borrow().is_fenced()
    }

    /// Renews the lease, unless another part of the flow has done so since a time.
    async fn renew(&mut self, since: Instant) {
        self.claim.set_awake();
        let renewals = self.renewals.clone();
        let renewed = match timeout(TURN, renewals.0.lock()).await {
            Ok(_) if self.claim.is_verified(since) => Ok(()),
            Ok(mut renewed) => {
                self.alone = None;
                renewed.renew(&self.state, &self.status).await
            }
            // The shard that renews waits for the target: this one continues alone, by its own connection.
            Err(_) => {
                let alone = self.alone.get_or_insert_with(|| Renewed {
                    view: StateView::of_shard(&self.claim.shard),
                    claims: vec![self.claim.clone()],
                    ..Renewed::default()
                });
                alone.renew(&self.state, &self.status).await
            }
        };
        if let Err(error) = renewed {
            self.claim.lease.send_modify(|lease| lease.is_unauthorized = error.is_unauthorized());
            if let Some(error) = self.status.report(&self.claim.shard, Subject::Owner, &error) {
                warn!(flow = %self.claim.shard, error, "failed to renew this instance's lease (its exclusive right to run the flow) at the target, retrying");
            }
        }
    }

    /// Lets another instance take over at once. If the stop `is_clean`, that instance need not wait for late requests either.
    pub(super) async fn release(self, is_clean: bool) {
        self.claim.is_released.store(true, Ordering::Relaxed);
        // A renewal on its way would come behind the release.
        if let Ok(mut renewed) = timeout(TURN, self.renewals.0.lock()).await {
            renewed.drop_released();
        }
        let Claim { shard, owner, .. } = &*self.claim;
        let released = owner.released();
        let records =
            is_clean.then(|| released.clean_stop_record(shard)).into_iter().chain([released.record(shard)]);
        if let Err(error) = self.state_topic().write(records.collect()).await {
            warn!(flow = %shard, %error, "failed to release this instance's lease on the flow, so a standby instance can take over only after the lease has expired");
        }
    }
}

impl Drop for Ownership {
    fn drop(&mut self) {
        self.claim.is_released.store(true, Ordering::Relaxed);
    }
}

impl Renewed {
    /// The lease of a new claim is renewed from now on; `view` is what the claim was made with.
    fn add(&mut self, claim: Arc<Claim>, view: StateView) {
        self.drop_released();
        self.claims.push(claim);
        // The view of an earlier run may be of a state topic that no longer exists.
        if self.claims.len() == 1 {
            self.view = view;
        } else {
            self.keep_own_positions();
            self.view.state.adopt_positions(view.state);
        }
    }

    fn drop_released(&mut self) {
        self.claims.retain(|claim| !claim.is_released.load(Ordering::Relaxed));
        self.keep_own_positions();
    }

    /// The view has positions only to write them again if the target loses them.
    fn keep_own_positions(&mut self) {
        self.view.keep_positions_of(self.claims.iter().map(|claim| claim.shard.clone()).collect());
    }

    /// Looks at the state topic, and renews the leases of all parts that still are this instance's.
    async fn renew(&mut self, state: &StateTopic, status: &DaemonStatus) -> Result<(), StateError> {
        let verified_at = Instant::now();
        self.drop_released();
        let Some(flow) = self.claims.first().map(|claim| claim.shard.flow.clone()) else { return Ok(()) };
        self.follow(state, &flow).await?;
        let known = &self.view.state;
        let mut records = known.contested(&flow);
        self.claims.retain(|claim| {
            let is_ours = claim.owner.holds(known, &claim.shard);
            if !is_ours {
                claim.fence(known);
                // Whoever runs the shard next must recognize the batches that this claim has written.
                records.extend(
                    claim.published_ids.missing_from(known).into_iter().filter(|(_, id)| is_set_apart(id)),
                );
            } else if !claim.lease.borrow().is_state_lost {
                claim.topic_id.send_replace(self.view.topic_id);
            }
            is_ours
        });
        let mut awake: Vec<Arc<Claim>> =
            self.claims.iter().filter(|claim| claim.is_awake(verified_at)).cloned().collect();

        let keeping_ids = awake.iter().filter(|claim| !claim.lease.borrow().is_state_lost);
        records.extend(keeping_ids.flat_map(|claim| claim.published_ids.missing_from(known)));
        records.extend(awake.iter().map(|claim| claim.owner.record(&claim.shard)));
        // A topic that is gone is seen at the next look, so this must not wait for it.
        state.write_once(&records).await?;
        let acknowledged_at = Instant::now().into_std();
        if awake.iter().any(|claim| claim.lease.borrow().held.must_confirm_renewal(acknowledged_at)) {
            self.follow(state, &flow).await?;
            // The next renewal fences the others.
            awake.retain(|claim| claim.owner.holds(&self.view.state, &claim.shard));
        }
        for claim in awake {
            status.end_error(&claim.shard, Subject::Owner);
            // Nobody waits for this: who is about to write looks at the lease.
            claim.lease.send_if_modified(|lease| {
                lease.held.renew(verified_at.into_std());
                lease.is_unauthorized = false;
                false
            });
        }
        Ok(())
    }

    /// Reads what is new; state that the target lost is written again.
    async fn follow(&mut self, state: &StateTopic, flow: &str) -> Result<(), StateError> {
        let Err(error) = state.follow(&mut self.view, Isolation::OutsideTransactions).await else {
            return Ok(());
        };
        if !state.has_lost(&error).await? {
            return Err(error);
        }
        let parts: Vec<&Shard> = self.claims.iter().map(|claim| &claim.shard).collect();
        error!(
            code = "state_lost", flow, %error,
            "the target has lost this flow's stored state, such as its replication positions; Strait is writing that state to the state \
             topic again"
        );
        let is_rebuilt = state.is_rebuilt(&self.view.state).await?;
        let known = if is_rebuilt { after_rebuild(&self.view.state) } else { self.view.state.clone() };
        self.view.replace(state.restore(&known, &parts).await?);
        for claim in &self.claims {
            claim.lease.send_if_modified(|lease| {
                lease.restored += 1;
                lease.is_state_lost |= is_rebuilt;
                is_rebuilt
            });
        }
        Ok(())
    }
}

impl Claim {
    fn set_awake(&self) {
        *self.awake_at.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now();
    }

    fn is_awake(&self, now: Instant) -> bool {
        let awake_at = *self.awake_at.lock().unwrap_or_else(PoisonError::into_inner);
        now.saturating_duration_since(awake_at) < TERMS.valid_for
    }

    /// Whether a look that began after a time found that the part is this instance's, or no longer.
    fn is_verified(&self, since: Instant) -> bool {
        let lease = *self.lease.borrow();
        lease.is_fenced() || lease.verified_at() >= since
    }

    /// Another instance has taken the part over.
    fn fence(&self, state: &State) {
        let owner = state.owner(&self.shard.to_string());
        let Owner { instance, generation } = &self.owner;
        if owner.as_ref().is_none_or(|owner| owner.generation < *generation) {
            // Nobody has taken over: the state topic has lost its tail, and shows no owner or one from before this claim.
            return self.lease.send_modify(|lease| lease.is_state_lost = true);
        }
        error!(code = "fenced", flow = %self.shard, instance, generation, ?owner, "fenced: another instance took the flow over");
        self.lease.send_modify(|lease| lease.held.fence());
    }
}
