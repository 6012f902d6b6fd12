//! One instance writes for a flow, or for each of its shards: it holds a lease, which it renews in the state topic, and
//! another instance takes over when the lease is not renewed. An instance that lost its lease stops.

// When owners last renewed their leases.
pub(super) mod liveness;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex as StdMutex, PoisonError};
use std::time::Duration;

use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, Owner, State, Value};
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, timeout};
use tracing::{error, info, warn};

use crate::state_topic::{Isolation, StateError, StateTopic, StateView};
use crate::status::{DaemonStatus, Subject};
use liveness::OwnerLiveness;

/// Between renewals of a lease.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);
/// For so long a shard leaves the renewal to the one that did it last, and waits for it.
const TURN: Duration = Duration::from_millis(500);
/// Nothing is written when the last look at the state topic began longer ago.
const VALID_FOR: Duration = Duration::from_secs(5);
/// Another instance's shard is taken over when its lease was not renewed for so long.
const TAKEN_OVER_AFTER: Duration = Duration::from_secs(8);
/// Between looks while another instance owns the flow.
const STANDBY_INTERVAL: Duration = Duration::from_secs(1);

/// Whether this instance may write.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lease {
    verified_at: Instant,
    pub(super) is_fenced: bool,
    /// At the last look the target rejected our credentials or refused access.
    pub(super) is_unauthorized: bool,
    /// How often state that was lost at the target was written again: positions in it are not the newest.
    pub(super) restored: u64,
}

impl Lease {
    pub(super) fn is_valid_at(self, now: Instant) -> bool {
        const {
            assert!(
                VALID_FOR.as_millis() < TAKEN_OVER_AFTER.as_millis(),
                "an owner must have stopped writing before another instance takes over"
            );
            assert!(
                RENEWAL_INTERVAL.as_millis() + 2 * TURN.as_millis() < VALID_FOR.as_millis(),
                "a lease must not expire while another shard is waited for to renew it"
            );
        }
        !self.is_fenced && now.duration_since(self.verified_at) < VALID_FOR
    }
}

/// A shard that this instance owns.
struct Claim {
    shard: Shard,
    owner: Owner,
    lease: watch::Sender<Lease>,
    /// When the part itself last waited for its lease: the lease of one that hangs is not renewed.
    awake_at: StdMutex<Instant>,
    is_released: AtomicBool,
}

/// Renews the leases of all shards of a flow that run here: one of them reads the state topic and writes for all.
#[derive(Clone, Default)]
pub struct Renewals(Arc<Mutex<Renewed>>);

/// What the last renewal knew.
#[derive(Default)]
struct Renewed {
    view: StateView,
    claims: Vec<Arc<Claim>>,
    restored: u64,
}

/// An instance's hold on a shard.
pub(super) struct Ownership {
    state: StateTopic,
    claim: Arc<Claim>,
    pub(super) generation: i64,
    renewals: Renewals,
    /// This part renewed the leases last, and does so again.
    renews: bool,
    status: DaemonStatus,
}

/// An instance that waits for a shard, and how long other owners have not renewed their leases.
struct Waiting {
    shard: Shard,
    instance: String,
    liveness: OwnerLiveness,
    /// By owner: how many lease renewals there were, and since when.
    seen: BTreeMap<String, (u64, Instant)>,
}

impl Waiting {
    /// The instance that must be waited for, if there is one: it owns the shard, or one that excludes it.
    fn living_owner(&mut self, state: &State, looked_at: Instant) -> Option<String> {
        let own = state.owner(&self.shard.to_string()).map(|owner| (self.shard.clone(), owner));
        let owners: Vec<(Shard, Owner)> = own.into_iter().chain(state.rivals(&self.shard)).collect();
        let mut living = None;
        for (shard, owner) in owners {
            let name = shard.to_string();
            let signs = state.lease_renewals(&name);
            let seen = self.seen.entry(name.clone()).or_insert((signs, looked_at));
            if signs != seen.0 {
                *seen = (signs, looked_at);
            }
            let silence = looked_at.duration_since(seen.1).max(self.liveness.silence(&name, &owner));
            let is_other = owner.instance != self.instance && !owner.instance.is_empty();
            if is_other && silence <= TAKEN_OVER_AFTER {
                living = Some(owner.instance);
            }
        }
        living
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
                shard.errors.end(Subject::Start);
                shard.errors.report(Subject::Owner, &format_args!("instance {owner} owns the flow"));
            });
        };
        let mut view = StateView::default();
        let mut waiting =
            Waiting { shard: shard.clone(), instance: instance.clone(), liveness, seen: BTreeMap::new() };
        loop {
            let looked_at = Instant::now();
            state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
            if let Some(owner) = waiting.living_owner(&view.state, looked_at) {
                stand_by(&owner);
                tokio::time::sleep(STANDBY_INTERVAL).await;
                continue;
            }
            let generation = view.state.next_generation(&shard.flow);
            let claim = Owner { instance: instance.clone(), generation };
            state.write(vec![owner_record(&shard, &claim)]).await?;
            state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
            if view.state.owner(&shard.to_string()) != Some(claim.clone()) {
                continue;
            }
            let rival = waiting.living_owner(&view.state, looked_at);
            let lease =
                Lease { verified_at: looked_at, is_fenced: false, is_unauthorized: false, restored: 0 };
            let claim = Arc::new(Claim {
                shard: shard.clone(),
                owner: claim,
                lease: watch::Sender::new(lease),
                awake_at: StdMutex::new(looked_at),
                is_released: AtomicBool::new(false),
            });
            let claimed = Self {
                state: state.clone(),
                claim,
                generation,
                renewals: renewals.clone(),
                renews: false,
                status: status.clone(),
            };
            // Two instances that split the flow in different ways may claim at once: the later one sees both claims.
            if let Some(owner) = rival {
                stand_by(&owner);
                claimed.release().await;
                tokio::time::sleep(STANDBY_INTERVAL).await;
                continue;
            }
            status.end_error(&shard, Subject::Owner);
            info!(flow = %shard, %instance, generation, "this instance owns the flow");
            claimed.renewals.add(claimed.claim.clone(), view).await;
            return Ok(claimed);
        }
    }

    pub(super) fn lease(&self) -> watch::Receiver<Lease> {
        self.claim.lease.subscribe()
    }

    /// Keeps the lease valid until another instance has taken the part over.
    pub(super) async fn keep(&mut self) {
        let mut lease = self.lease();
        let mut tried_at = Instant::now();
        loop {
            self.claim.set_awake();
            let last = lease.borrow().verified_at.max(tried_at);
            let pause = if self.renews { RENEWAL_INTERVAL } else { RENEWAL_INTERVAL + TURN };
            tokio::select! {
                () = tokio::time::sleep_until(last + pause) => {}
                _ = lease.wait_for(|lease| lease.is_fenced) => return,
            }
            self.renews = lease.borrow().verified_at <= last;
            if self.renews {
                tried_at = Instant::now();
                self.renew(tried_at - TURN).await;
            }
        }
    }

    /// Whether another instance has taken the part over, as far as the target can be asked.
    pub(super) async fn is_fenced(&mut self) -> bool {
        self.renew(Instant::now()).await;
        self.claim.lease.borrow().is_fenced
    }

    /// Renews the lease, unless another part of the flow has done so since a time.
    async fn renew(&mut self, since: Instant) {
        self.claim.set_awake();
        let renewals = self.renewals.clone();
        let renewed = match timeout(TURN, renewals.0.lock()).await {
            Ok(_) if self.claim.is_verified(since) => Ok(()),
            Ok(mut renewed) => renewed.renew(&self.state, &self.status).await,
            Err(_) => {
                // The shard that renews waits for the target: this one continues alone, by its own connection.
                self.renewals = Renewals::default();
                self.renewals.add(self.claim.clone(), StateView::default()).await;
                self.renewals.0.lock().await.renew(&self.state, &self.status).await
            }
        };
        if let Err(error) = renewed {
            self.claim.lease.send_modify(|lease| lease.is_unauthorized = error.is_unauthorized());
            if let Some(error) = self.status.report(&self.claim.shard, Subject::Owner, &error) {
                warn!(flow = %self.claim.shard, error, "ownership can't be confirmed, retrying");
            }
        }
    }

    /// Lets another instance take over at once.
    pub(super) async fn release(self) {
        self.claim.is_released.store(true, Ordering::Relaxed);
        // A renewal on its way would come behind the release.
        drop(timeout(TURN, self.renewals.0.lock()).await);
        let Claim { shard, owner, .. } = &*self.claim;
        let released = Owner { instance: String::new(), generation: owner.generation + 1 };
        if let Err(error) = self.state.write(vec![owner_record(shard, &released)]).await {
            warn!(flow = %shard, %error, "the lease was not released, another instance waits until it expires");
        }
    }
}

impl Drop for Ownership {
    fn drop(&mut self) {
        self.claim.is_released.store(true, Ordering::Relaxed);
    }
}

impl Renewals {
    /// The lease of a new claim is renewed from now on; `view` is what the claim was made with.
    async fn add(&self, claim: Arc<Claim>, view: StateView) {
        let mut renewed = self.0.lock().await;
        if renewed.claims.is_empty() {
            renewed.view = view;
        }
        renewed.claims.push(claim);
    }
}

impl Renewed {
    /// Looks at the state topic, and renews the leases of all parts that still are this instance's.
    async fn renew(&mut self, state: &StateTopic, status: &DaemonStatus) -> Result<(), StateError> {
        let verified_at = Instant::now();
        self.claims.retain(|claim| !claim.is_released.load(Ordering::Relaxed));
        let Some(flow) = self.claims.first().map(|claim| claim.shard.flow.clone()) else { return Ok(()) };
        self.follow(state, &flow).await?;
        let (known, restored) = (&self.view.state, self.restored);
        self.claims.retain(|claim| {
            let is_ours = claim.is_unrivalled(known);
            if !is_ours {
                claim.fence(known, verified_at);
            }
            is_ours
        });
        let awake: Vec<&Arc<Claim>> =
            self.claims.iter().filter(|claim| claim.is_awake(verified_at)).collect();
        let mut records = known.contested(&flow);
        records.extend(awake.iter().map(|claim| owner_record(&claim.shard, &claim.owner)));
        // A topic that is gone is seen at the next look, so this must not wait for it.
        state.write_once(&records).await?;
        for claim in awake {
            status.end_error(&claim.shard, Subject::Owner);
            // Nobody waits for this: who is about to write looks at the lease.
            claim.lease.send_if_modified(|lease| {
                *lease = Lease { verified_at, is_fenced: false, is_unauthorized: false, restored };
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
        error!(flow, %error, "the target lost state of this flow");
        self.view = state.restore(&self.view.state, &parts).await?;
        self.restored += 1;
        Ok(())
    }
}

impl Claim {
    fn set_awake(&self) {
        *self.awake_at.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now();
    }

    fn is_awake(&self, now: Instant) -> bool {
        let awake_at = *self.awake_at.lock().unwrap_or_else(PoisonError::into_inner);
        now.saturating_duration_since(awake_at) < VALID_FOR
    }

    /// Whether a look that began after a time found that the part is this instance's, or no longer.
    fn is_verified(&self, since: Instant) -> bool {
        let lease = *self.lease.borrow();
        lease.is_fenced || lease.verified_at >= since
    }

    /// Whether the part is this instance's, and nobody newer runs a part that must not run beside it.
    fn is_unrivalled(&self, state: &State) -> bool {
        let is_newer = |owner: &Owner| owner.generation > self.owner.generation && !owner.instance.is_empty();
        state.owner(&self.shard.to_string()).as_ref() == Some(&self.owner)
            && !state.rivals(&self.shard).any(|(_, owner)| is_newer(&owner))
    }

    /// Another instance has taken the part over.
    fn fence(&self, state: &State, verified_at: Instant) {
        let owner = state.owner(&self.shard.to_string());
        let Owner { instance, generation } = &self.owner;
        error!(flow = %self.shard, instance, generation, ?owner, "fenced: another instance took the flow over");
        self.lease.send_modify(|lease| (lease.verified_at, lease.is_fenced) = (verified_at, true));
    }
}

fn owner_record(shard: &Shard, owner: &Owner) -> (Key, Value) {
    let value = Value::Owner { instance: owner.instance.clone(), generation: owner.generation };
    (Key::Owner { flow: shard.to_string() }, value)
}
