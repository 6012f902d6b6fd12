//! Credentials that expire. One thread fetches them for all users, renews them ahead of time, and keeps the old ones
//! while a renewal fails.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use strait_client::LoginError;
use tokio::sync::Notify;
use tracing::{debug, info, warn};

/// Connections authenticate again after 80 % of their session, and must find the new credentials by then.
const RENEW_AFTER: f64 = 0.75;
const SHORTEST_RENEWAL: Duration = Duration::from_secs(1);
/// Longer lifetimes are shortened to this.
const LONGEST_LIFETIME: Duration = Duration::from_secs(24 * 3600);
/// Credentials are not handed out in the last twentieth of their lifetime, or for this long at most, because they could
/// expire on the way to the broker.
const LONGEST_MARGIN: Duration = Duration::from_secs(30);
/// The first and the longest pause after a temporary failure, and after a refusal.
const TEMPORARY_BACKOFF: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(4));
const REFUSED_BACKOFF: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(30));
/// Credentials that a broker refuses are renewed early, but only once they are this old.
const YOUNGEST_REPLACED: Duration = Duration::from_secs(30);
/// How long a caller waits for a fetch, whose steps have shorter timeouts.
const LONGEST_WAIT: Duration = Duration::from_secs(45);

/// Credentials, and for how long from now they are valid.
pub(crate) struct Lease<T> {
    pub(crate) value: T,
    pub(crate) lifetime: Duration,
}

/// A description of where credentials come from.
pub(crate) trait Issuer: Clone + PartialEq + Send + Sync + 'static {
    type Value: Clone + Send;

    /// Fetches new credentials. It blocks for a bounded time.
    fn issue(&self) -> Result<Lease<Self::Value>, LoginError>;
}

/// The caches of one kind of issuer in this process.
pub(crate) struct Caches<I: Issuer>(Mutex<Vec<Arc<Cache<I>>>>);

impl<I: Issuer> Caches<I> {
    pub(crate) const fn new() -> Self {
        Self(Mutex::new(Vec::new()))
    }

    /// The cache of this issuer. Nothing is fetched before it is first asked.
    pub(crate) fn of(&self, issuer: &I) -> Arc<Cache<I>> {
        let (mut caches, now) = (lock(&self.0), Instant::now());
        caches.retain(|cache| Arc::strong_count(cache) > 1 || lock(&cache.state).outcome(now).is_some());
        if let Some(cache) = caches.iter().find(|cache| cache.issuer == *issuer) {
            return cache.clone();
        }
        let state = Mutex::new(State::new(now));
        let cache = Arc::new(Cache {
            issuer: issuer.clone(),
            state,
            changed: Condvar::new(),
            fetched: Notify::new(),
        });
        caches.push(cache.clone());
        cache
    }
}

pub(crate) struct Cache<I: Issuer> {
    pub(crate) issuer: I,
    state: Mutex<State<I::Value>>,
    /// Wakes the renewing thread and blocking callers.
    changed: Condvar,
    /// Wakes asynchronous callers.
    fetched: Notify,
}

impl<I: Issuer> Cache<I> {
    /// Returns valid credentials, or the reason why the last fetch failed. It waits only if there is neither.
    pub(crate) async fn current(self: &Arc<Self>) -> Result<I::Value, LoginError> {
        let waiting = async {
            loop {
                let fetched = self.fetched.notified();
                if let Some(outcome) = self.ask() {
                    return outcome;
                }
                fetched.await;
            }
        };
        tokio::time::timeout(LONGEST_WAIT, waiting).await.unwrap_or_else(|_| Err(too_slow()))
    }

    /// The same for a thread that may block.
    pub(crate) fn current_blocking(self: &Arc<Self>) -> Result<I::Value, LoginError> {
        if let Some(outcome) = self.ask() {
            return outcome;
        }
        let is_pending = |state: &mut State<I::Value>| state.outcome(Instant::now()).is_none();
        let waited = self.changed.wait_timeout_while(lock(&self.state), LONGEST_WAIT, is_pending);
        let (state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        state.outcome(Instant::now()).unwrap_or_else(|| Err(too_slow()))
    }

    /// A server has refused the current credentials.
    pub(crate) fn on_refused(&self) {
        lock(&self.state).on_refused();
        self.changed.notify_all();
    }

    fn ask(self: &Arc<Self>) -> Option<Result<I::Value, LoginError>> {
        let mut state = lock(&self.state);
        let outcome = state.outcome(Instant::now());
        if !state.is_renewed {
            let cache = self.clone();
            let thread = std::thread::Builder::new().name("credentials".to_owned());
            if let Err(error) = thread.spawn(move || cache.renew_while_used()) {
                let reason = format!("could not start the thread that fetches credentials: {error}");
                return outcome.or(Some(Err(LoginError::temporary(reason))));
            }
            state.is_renewed = true;
            if outcome.is_none() {
                state.failure = None;
            }
        }
        outcome
    }

    fn renew_while_used(self: Arc<Self>) {
        /// The list of caches and this thread.
        const OWN_REFERENCES: usize = 2;
        let mut state = lock(&self.state);
        loop {
            let began = Instant::now();
            if began < state.next_fetch {
                let pause = state.next_fetch - began;
                state = self.changed.wait_timeout(state, pause).unwrap_or_else(PoisonError::into_inner).0;
                continue;
            }
            if Arc::strong_count(&self) <= OWN_REFERENCES {
                state.is_renewed = false;
                return;
            }
            drop(state);
            let fetched = self.issuer.issue();
            state = lock(&self.state);
            state.on_fetched(fetched, began, Instant::now());
            self.changed.notify_all();
            self.fetched.notify_waiters();
        }
    }
}

fn too_slow() -> LoginError {
    LoginError::temporary(format!("no credentials were issued within {LONGEST_WAIT:?}"))
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

struct Held<T> {
    value: T,
    fetched: Instant,
    usable_until: Instant,
}

/// The schedule of one cache, without I/O.
struct State<T> {
    held: Option<Held<T>>,
    /// Of the last fetch.
    failure: Option<LoginError>,
    failures_in_a_row: u32,
    next_fetch: Instant,
    /// Whether the renewing thread runs.
    is_renewed: bool,
}

impl<T: Clone> State<T> {
    fn new(now: Instant) -> Self {
        Self { held: None, failure: None, failures_in_a_row: 0, next_fetch: now, is_renewed: false }
    }

    /// `None` if a caller must wait for a fetch.
    fn outcome(&self, now: Instant) -> Option<Result<T, LoginError>> {
        match &self.held {
            Some(held) if now < held.usable_until => Some(Ok(held.value.clone())),
            // A failure is out of date once a retry is due and no thread is making it.
            _ => self.failure.clone().filter(|_| self.is_renewed || now < self.next_fetch).map(Err),
        }
    }

    /// A lifetime counts from `began`, when the request was sent.
    fn on_fetched(&mut self, fetched: Result<Lease<T>, LoginError>, began: Instant, now: Instant) {
        let usable = fetched.and_then(|lease| {
            let lifetime = lease.lifetime.min(LONGEST_LIFETIME);
            let usable_until = began + lifetime - (lifetime / 20).min(LONGEST_MARGIN);
            match usable_until > now {
                true => Ok((Held { value: lease.value, fetched: now, usable_until }, lifetime)),
                false => Err(LoginError::temporary(
                    "the issued credentials have already expired; check their issuer and this machine's clock",
                )),
            }
        });
        match usable {
            Ok((held, lifetime)) => {
                if self.failures_in_a_row > 0 {
                    info!("fetched credentials successfully after earlier failures");
                }
                debug!(lifetime_seconds = lifetime.as_secs(), "fetched credentials");
                self.next_fetch = began + lifetime.mul_f64(RENEW_AFTER).max(SHORTEST_RENEWAL);
                (self.held, self.failure, self.failures_in_a_row) = (Some(held), None, 0);
            }
            Err(error) => {
                // Before the first success, the callers report the failure.
                if self.held.is_some() && self.failure.as_ref() != Some(&error) {
                    warn!(%error, "failed to renew the login credentials; Strait keeps using the current credentials until they expire");
                }
                let (first, longest) = if error.is_temporary() { TEMPORARY_BACKOFF } else { REFUSED_BACKOFF };
                self.next_fetch =
                    now + first.saturating_mul(1 << self.failures_in_a_row.min(16)).min(longest);
                self.failures_in_a_row = self.failures_in_a_row.saturating_add(1);
                self.failure = Some(error);
            }
        }
    }

    fn on_refused(&mut self) {
        if let (Some(held), None) = (&self.held, &self.failure) {
            self.next_fetch = self.next_fetch.min(held.fetched + YOUNGEST_REPLACED);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    fn lease(value: u32, seconds: u64) -> Result<Lease<u32>, LoginError> {
        Ok(Lease { value, lifetime: Duration::from_secs(seconds) })
    }

    #[test]
    fn old_credentials_are_used_while_a_renewal_fails() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut state = State { is_renewed: true, ..State::new(start) };
        assert_eq!(state.outcome(start), None);
        state.on_fetched(lease(1, 60), start, start);
        assert_eq!(state.next_fetch, at(45));
        let down = LoginError::temporary("down");
        for second in 45..55 {
            state.on_fetched(Err(down.clone()), at(second), at(second));
            assert!(state.next_fetch > at(second) && state.next_fetch <= at(second + 4));
        }
        assert_eq!(state.outcome(at(56)), Some(Ok(1)));
        assert_eq!(state.outcome(at(57)), Some(Err(down)));
        state.on_fetched(lease(2, 60), at(65), at(66));
        assert_eq!((state.outcome(at(66)), state.next_fetch), (Some(Ok(2)), at(110)));
    }

    #[test]
    fn refused_credentials_are_replaced_early_but_not_at_once() {
        let start = Instant::now();
        let mut state = State::new(start);
        state.on_fetched(lease(1, 3_600), start, start);
        state.on_refused();
        assert_eq!(state.next_fetch, start + YOUNGEST_REPLACED);
    }

    #[test]
    fn extreme_lifetimes_are_bounded() {
        let start = Instant::now();
        let mut state = State::new(start);
        state.on_fetched(lease(1, 0), start, start);
        assert!(state.outcome(start).is_some_and(|outcome| outcome.is_err()) && state.next_fetch > start);
        state.on_fetched(lease(2, u64::MAX), start, start);
        assert!(state.outcome(start) == Some(Ok(2)) && state.next_fetch < start + LONGEST_LIFETIME);
    }

    static ISSUED: AtomicU32 = AtomicU32::new(0);

    #[derive(Clone, PartialEq)]
    struct Counting;

    impl Issuer for Counting {
        type Value = u32;

        fn issue(&self) -> Result<Lease<u32>, LoginError> {
            lease(ISSUED.fetch_add(1, Ordering::SeqCst), 3_600)
        }
    }

    #[tokio::test]
    async fn all_callers_share_one_fetch() {
        static CACHES: Caches<Counting> = Caches::new();
        let threads: Vec<_> =
            (0..8).map(|_| std::thread::spawn(|| CACHES.of(&Counting).current_blocking())).collect();
        assert_eq!(CACHES.of(&Counting).current().await, Ok(0));
        for thread in threads {
            assert_eq!(thread.join().expect("no panic"), Ok(0));
        }
        assert_eq!(CACHES.of(&Counting).current().await, Ok(0));
        assert_eq!(ISSUED.load(Ordering::SeqCst), 1);
    }
}
