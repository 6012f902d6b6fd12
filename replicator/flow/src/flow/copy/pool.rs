//! Extra connections to a far broker: socket buffers and packet loss limit what a single one carries.

use strait_client::Connection;

/// A connection that is not used for this long is closed, before a firewall forgets it.
pub(super) const IDLE_MS: u64 = 20_000;
/// For how long fewer connections are used after one could not be opened.
const REFUSED_MS: u64 = 20_000;
/// Connections that are opened at once.
const OPENING: usize = 16;

/// Connections are opened on demand, taken for a while, and given back.
#[derive(Default)]
pub(super) struct Pool {
    /// With the time of their last use, the latest last.
    idle: Vec<(Connection, u64)>,
    taken: usize,
    opening: usize,
    /// How many more could be used now.
    wanted: usize,
    /// A lower limit, and until when it applies.
    refused: Option<(usize, u64)>,
}

impl Pool {
    pub(super) fn limit(&self, configured: usize) -> usize {
        self.refused.map_or(configured, |(limit, _)| limit)
    }

    pub(super) fn open_count(&self) -> usize {
        self.idle.len() + self.taken
    }

    pub(super) fn taken(&self) -> usize {
        self.taken
    }

    pub(super) fn is_in_use(&self) -> bool {
        self.taken + self.opening > 0
    }

    /// A quota of the broker holds requests back.
    pub(super) fn is_throttled(&self) -> bool {
        self.idle.iter().any(|(connection, _)| connection.throttled_until().is_some())
    }

    /// The one that was used last, whose congestion window is still open.
    pub(super) fn take(&mut self) -> Option<Connection> {
        let mut idle = std::iter::from_fn(|| self.idle.pop());
        let (connection, _) = idle.find(|(connection, _)| !connection.is_closed())?;
        self.taken += 1;
        Some(connection)
    }

    pub(super) fn give_back(&mut self, connection: Connection, used_at_ms: u64) {
        self.taken -= 1;
        self.keep(connection, used_at_ms);
    }

    /// What ended a connection has probably ended the idle ones too.
    pub(super) fn on_failed(&mut self) {
        self.taken -= 1;
        self.idle.clear();
    }

    /// So many should be idle or being opened.
    pub(super) fn want(&mut self, count: usize) {
        self.wanted = self.wanted.max(count);
    }

    /// How many connections the caller must open now.
    pub(super) fn start_opening(&mut self, configured: usize) -> usize {
        let missing = std::mem::take(&mut self.wanted).saturating_sub(self.idle.len()).min(OPENING);
        let room = self.limit(configured).saturating_sub(self.open_count());
        let count = missing.min(room).saturating_sub(self.opening);
        self.opening += count;
        count
    }

    pub(super) fn on_opened(&mut self, connection: Connection, now_ms: u64) {
        self.opening -= 1;
        self.keep(connection, now_ms);
    }

    /// Half are given up: at a broker's `max.connections.per.ip` other tasks could not connect either. Returns
    /// whether this is news.
    pub(super) fn on_refused(&mut self, now_ms: u64) -> bool {
        self.opening -= 1;
        let is_first = self.refused.is_none();
        let (limit, _) =
            *self.refused.get_or_insert(((self.idle.len() + self.taken) / 2, now_ms + REFUSED_MS));
        self.idle.truncate(limit.saturating_sub(self.taken));
        is_first
    }

    pub(super) fn on_tick(&mut self, now_ms: u64) {
        self.refused.take_if(|(_, until_ms)| now_ms >= *until_ms);
        self.idle.retain(|(_, used_at_ms)| now_ms < used_at_ms + IDLE_MS);
    }

    fn keep(&mut self, connection: Connection, used_at_ms: u64) {
        if self.open_count() < self.limit(usize::MAX) {
            self.idle.push((connection, used_at_ms));
        }
    }
}
