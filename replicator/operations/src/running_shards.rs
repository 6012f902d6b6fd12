//! The shards that run here, each on a thread of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;

use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::Shard;
use strait_replicator_flow::flow;
use strait_replicator_flow::flow::{Ended, ShardContext};
use strait_replicator_flow::status::DaemonStatus;
use tokio::sync::watch;
use tracing::{error, warn};

/// All shards of some flows, and which of them run.
pub(crate) struct RunningShards {
    all: BTreeMap<Shard, ShardContext>,
    wanted: BTreeSet<Shard>,
    running: BTreeMap<Shard, Running>,
    /// Others took these over: they are not claimed again before the group has confirmed that they are ours.
    fenced: BTreeSet<Shard>,
    status: DaemonStatus,
}

struct Running {
    epoch: u64,
    stop: watch::Sender<bool>,
    thread: thread::JoinHandle<Ended>,
}

impl RunningShards {
    pub(crate) fn new(all: BTreeMap<Shard, ShardContext>, status: DaemonStatus) -> Self {
        let (wanted, running, fenced) = (BTreeSet::new(), BTreeMap::new(), BTreeSet::new());
        Self { all, wanted, running, fenced, status }
    }

    pub(crate) fn wanted(&self) -> &BTreeSet<Shard> {
        &self.wanted
    }

    /// Takes over a list of shards. Those that are gone, or are to run on other clusters, are stopped.
    pub(crate) fn replace(&mut self, all: BTreeMap<Shard, ShardContext>) {
        self.all = all;
        for (shard, running) in &self.running {
            if self.all.get(shard).is_none_or(|context| context.epoch != running.epoch) {
                running.stop.send_replace(true);
            }
        }
    }

    /// Stops what is not wanted; `start` starts the others.
    pub(crate) fn want(&mut self, wanted: BTreeSet<Shard>) {
        let before = std::mem::replace(&mut self.wanted, wanted);
        // A shard that ended while it was still wanted has kept its status.
        for shard in before.difference(&self.wanted).filter(|shard| !self.running.contains_key(shard)) {
            self.status.remove_shard(shard);
        }
        for (_, running) in self.running.iter().filter(|(shard, _)| !self.wanted.contains(shard)) {
            running.stop.send_replace(true);
        }
        self.fenced.retain(|shard| self.wanted.contains(shard));
    }

    /// Takes in what ended.
    pub(crate) fn reap(&mut self) {
        let ended = self.running.iter().filter(|(_, running)| running.thread.is_finished());
        let ended: Vec<Shard> = ended.map(|(shard, _)| shard.clone()).collect();
        for shard in ended {
            let Some(running) = self.running.remove(&shard) else { continue };
            self.on_ended(&shard, running.thread.join());
        }
    }

    fn on_ended(&mut self, shard: &Shard, joined: thread::Result<Ended>) {
        match joined {
            Ok(Ended::Stopped) => {}
            Ok(Ended::Fenced) => drop(self.fenced.insert(shard.clone())),
            Err(_) => {
                error!(code = "internal_error", flow = %shard, "flow ended in a panic, restarting it; please report this bug")
            }
        }
        if !self.wanted.contains(shard) || !self.all.contains_key(shard) {
            self.fenced.remove(shard);
            self.status.remove_shard(shard);
        }
    }

    /// The group still has this worker: what was fenced may be claimed again.
    pub(crate) fn confirm(&mut self) {
        self.fenced.clear();
    }

    /// Starts what is wanted and does not run.
    pub(crate) fn start(&mut self) {
        for shard in self.wanted.difference(&self.fenced) {
            // After a flow was split in another way, its former shards stop cleanly before the new ones claim their partitions.
            let is_free = || !self.running.keys().any(|other| other == shard || other.excludes(shard));
            let Some(parts) = self.all.get(shard).filter(|_| is_free()) else { continue };
            let (stop, stopped) = watch::channel(false);
            let epoch = parts.epoch;
            match flow::spawn(parts.clone(), stopped) {
                Ok(thread) => drop(self.running.insert(shard.clone(), Running { epoch, stop, thread })),
                Err(error) => warn!(flow = %shard, %error, "failed to start the flow's thread, retrying"),
            }
        }
    }

    /// Stops all and waits until they have ended. Who was fenced shows it from then on.
    pub(crate) async fn stop(&mut self, is_fenced: bool) {
        self.want(BTreeSet::new());
        for (shard, running) in std::mem::take(&mut self.running) {
            match tokio::task::spawn_blocking(move || running.thread.join()).await {
                Ok(joined) => self.on_ended(&shard, joined),
                Err(error) => {
                    error!(code = "internal_error", flow = %shard, %error, "failed to wait for the flow's thread to end")
                }
            }
        }
        for shard in self.all.keys().filter(|shard| is_fenced && shard.is_first()) {
            self.status.update_shard(shard, |shard| shard.leave_to_others(StateName::Fenced));
        }
    }
}
