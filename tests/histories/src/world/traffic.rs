//! Accounts for every request that a daemon or a gateway sends.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use strait_wire::api_key::ApiKey;
use tokio::time::Instant;

use crate::history::{Process, Site};

const WINDOW: Duration = Duration::from_secs(30);
/// The most requests of one kind to one cluster in a window. A flow that works through a backlog stays far below it.
const MOST_REQUESTS: u32 = 12_000;

pub(super) struct Traffic {
    began: Instant,
    trace: DefaultHasher,
    requests: u64,
    window_began: Instant,
    in_window: BTreeMap<(Site, ApiKey), u32>,
    storm: Option<String>,
}

impl Traffic {
    pub(super) fn new() -> Self {
        let began = Instant::now();
        Self {
            began,
            trace: DefaultHasher::new(),
            requests: 0,
            window_began: began,
            in_window: BTreeMap::new(),
            storm: None,
        }
    }

    pub(super) fn count(&mut self, from: Process, site: Site, api: ApiKey, frame: &[u8]) {
        let now = Instant::now();
        let sender = match from {
            Process::Daemon(number) => number,
            Process::Gateway(number) => !number,
            Process::Broker(_) => unreachable!("brokers have no lines"),
        };
        (now - self.began, sender, site as u8, frame).hash(&mut self.trace);
        self.requests += 1;
        if now - self.window_began > WINDOW {
            self.window_began = now;
            self.in_window.clear();
        }
        let count = self.in_window.entry((site, api)).or_default();
        *count += 1;
        if *count > MOST_REQUESTS {
            self.storm.get_or_insert_with(|| {
                format!("{site} got {count} requests {} within {WINDOW:?}", api.name())
            });
        }
    }

    /// The number of requests, and a hash of their times, senders, receivers and bytes.
    pub(super) fn trace(&self) -> (u64, u64) {
        (self.requests, self.trace.finish())
    }

    pub(super) fn storm(&self) -> Option<String> {
        self.storm.clone()
    }
}
