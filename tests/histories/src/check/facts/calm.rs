//! The time that Strait has had to sync offsets and ACLs.

use std::time::Duration;

/// After this long without a disturbance, Strait has synced every earlier offset and ACL. Its longest interval is 10 s.
pub(super) const SYNC_TIME: Duration = Duration::from_secs(15);

/// How long nothing has disturbed the copy.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Calm {
    since: Option<Duration>,
    /// Everything before this time is synced.
    synced_until: Option<Duration>,
}

impl Calm {
    pub(crate) fn note(&mut self, is_calm: bool, now: Duration) {
        self.note_without_sync(is_calm, now);
        if self.has_lasted(SYNC_TIME, now) {
            self.synced_until = Some(now - SYNC_TIME);
        }
    }

    /// The same while no flow leaves the cluster at which clients work.
    pub(crate) fn note_without_sync(&mut self, is_calm: bool, now: Duration) {
        self.since = is_calm.then(|| self.since.unwrap_or(now));
    }

    /// A cluster has lost what was synced to it.
    pub(crate) fn forget_sync(&mut self) {
        *self = Self::default();
    }

    pub(crate) fn has_lasted(&self, time: Duration, now: Duration) -> bool {
        self.since.is_some_and(|since| now >= since + time)
    }

    pub(crate) fn has_synced(&self, change: Duration) -> bool {
        self.synced_until.is_some_and(|until| change <= until)
    }
}
