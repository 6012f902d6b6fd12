//! Periodic work: retention, compaction, flushes, checkpoints, and the expiry of producers, offsets and transactions. It runs in
//! several tasks, so that a long compaction or a slow disk delays neither a flush nor a timeout.

use std::sync::Arc;
use std::time::Duration;

use strait_broker_log::LogError;
use strait_wire::batch::Stamp;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::settings::{broker_keys, replica_keys};
use crate::state::node::Node;
use crate::state::partition::Partition;
use crate::system::clock::now_ms;
use crate::system::threads::blocking;
use strait_broker_core::group::Outcome;

type Job = fn(&Node);

struct Due {
    job: Job,
    every: Duration,
    next: Instant,
}

/// How exact `flush.ms` is. In Kafka it does nothing unless `log.flush.scheduler.interval.ms` is set too.
const FLUSH_CHECK: Duration = Duration::from_secs(1);
/// A file to which nothing was appended for this long ends with its last batch, for tools that look into it.
const PAUSE: Duration = Duration::from_secs(1);
/// With more partitions than this, topics take turns in the search for such files.
const PARTITIONS_PER_PAUSE: usize = 10_000;
/// A file to which nothing was appended for this long is closed; what reads keep in memory goes.
const IDLE: Duration = Duration::from_secs(60);

/// Starts the tasks, which run until they are aborted. The jobs of one task never run at the same time.
pub(crate) fn start(node: &Arc<Node>, tasks: &mut JoinSet<()>) {
    let every =
        |key| Duration::from_millis(u64::try_from(node.settings.number(key)).unwrap_or(u64::MAX).max(1));
    let mut spawn = |name: &'static str, jobs: Vec<(Job, Duration)>| {
        tasks.spawn(node.tasks.endless(name, run(Arc::clone(node), jobs)));
    };
    // Retention must not remove the segments that a compaction is reading.
    spawn(
        "retention and compaction",
        vec![
            (retain, every(broker_keys::LOG_RETENTION_CHECK_INTERVAL_MS)),
            (clean, every(broker_keys::LOG_CLEANER_BACKOFF_MS).max(Duration::from_secs(1))),
        ],
    );
    spawn(
        "flushes and checkpoints",
        vec![
            (checkpoint, every(broker_keys::LOG_FLUSH_OFFSET_CHECKPOINT_INTERVAL_MS)),
            (
                checkpoint_replicas,
                every(replica_keys::REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS).max(PAUSE),
            ),
            (flush_late, FLUSH_CHECK),
            (cut_in_pauses, PAUSE),
            (release_idle, IDLE),
            (expire_producers, every(broker_keys::PRODUCER_ID_EXPIRATION_CHECK_INTERVAL_MS)),
        ],
    );
    let timeout_check = every(broker_keys::TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS);
    spawn(
        "coordinator upkeep",
        vec![
            (expire_offsets, every(broker_keys::OFFSETS_RETENTION_CHECK_INTERVAL_MS)),
            (reload_coordinators, timeout_check),
        ],
    );
    spawn("transaction timeouts", vec![(expire_transactions, timeout_check)]);
}

async fn run(node: Arc<Node>, jobs: Vec<(Job, Duration)>) {
    let mut jobs: Vec<Due> =
        jobs.into_iter().map(|(job, every)| Due { job, every, next: Instant::now() + every }).collect();
    loop {
        let Some(due) = jobs.iter_mut().min_by_key(|due| due.next) else { return };
        tokio::time::sleep_until(due.next).await;
        blocking(|| (due.job)(&node));
        due.next = Instant::now() + due.every;
    }
}

fn each_partition(node: &Node, what: &str, job: impl Fn(&Partition) -> Result<(), LogError>) {
    for topic in node.topics.all() {
        for partition in &topic.partitions {
            if let Err(error) = job(partition) {
                let (topic, partition) = (&partition.topic, partition.index);
                tracing::warn!(topic, partition, %error, what, "periodic log maintenance failed for the partition");
            }
        }
    }
}

/// Removes old segments.
fn retain(node: &Node) {
    each_partition(node, "retention", |partition| {
        let retained = partition.change(|log, producers| {
            let removed = log.apply_retention(now_ms(), log.high_watermark())?;
            producers.log_start_moved(log.start_offset());
            Ok(removed)
        });
        let removed = retained.unwrap_or_else(|_| Ok(Vec::new()))?;
        if !removed.is_empty() {
            let (topic, partition, segments) = (&partition.topic, partition.index, removed.len());
            tracing::info!(topic, partition, segments, "deleted old log segments because of retention");
        }
        Ok(())
    });
}

/// Compacts logs in which enough is dirty. Reading and writing happen without the lock.
fn clean(node: &Node) {
    if node.settings.flag(broker_keys::LOG_CLEANER_ENABLE) {
        each_partition(node, "compaction", Partition::clean);
    }
}

/// Flushes closed segments, and stores up to where logs need no recovery.
fn checkpoint(node: &Node) {
    each_partition(node, "flush", Partition::flush_closed);
    store_checkpoints(node);
}

/// Stores high watermarks that moved, from which replicas begin after a crash. Recovery points go with them, since a
/// truncation lowers both.
fn checkpoint_replicas(node: &Node) {
    if node.replication.get().is_some_and(|replication| replication.have_high_watermarks_moved()) {
        store_checkpoints(node);
    }
}

fn store_checkpoints(node: &Node) {
    if let Err(error) = node.controller.checkpoint() {
        tracing::warn!(%error, "failed to write the log checkpoint files");
    }
}

/// Flushes records that wait longer than their topic allows.
fn flush_late(node: &Node) {
    for topic in node.topics.all() {
        if topic.partitions.iter().find_map(|partition| partition.has_flush_interval()) != Some(true) {
            continue;
        }
        for partition in &topic.partitions {
            if let Err(error) = partition.flush_if_late(now_ms()) {
                let (topic, partition) = (&partition.topic, partition.index);
                tracing::error!(topic, partition, %error, "failed to flush records to disk");
            }
        }
    }
}

fn cut_in_pauses(node: &Node) {
    let topics = node.topics.all();
    let turns = 1 + topics.iter().map(|topic| topic.partitions.len()).sum::<usize>() / PARTITIONS_PER_PAUSE;
    let turn = usize::try_from(now_ms() / 1_000).unwrap_or(0) % turns;
    for topic in topics.iter().skip(turn).step_by(turns) {
        topic.partitions.iter().for_each(|partition| partition.cut_in_pause());
    }
}

fn release_idle(node: &Node) {
    node.fetch_sessions.close_unused(std::time::Instant::now());
    each_partition(node, "release of idle resources", |partition| {
        partition.release_idle();
        Ok(())
    });
}

fn expire_producers(node: &Node) {
    let expiration_ms = node.settings.number(broker_keys::PRODUCER_ID_EXPIRATION_MS);
    each_partition(node, "producer id expiration", |partition| {
        // A partition that does not exist has no producers.
        let _ = partition.change(|_, producers| producers.remove_expired(now_ms(), expiration_ms));
        Ok(())
    });
}

fn expire_offsets(node: &Node) {
    for shard in node.groups.shards().iter() {
        let expired = shard.perform(Stamp::NONE, |groups, now_ms| {
            let effects = groups.expire_offsets(now_ms);
            Outcome { response: (), effects }
        });
        if let Err(error) = expired {
            tracing::warn!(%error, "failed to remove expired consumer group offsets");
        }
    }
}

/// Follows changes of the coordinators' topics, and tries again to read the groups that could not be read.
fn reload_coordinators(node: &Node) {
    node.follow_coordinated_topics();
    node.groups.shards().iter().for_each(|shard| shard.read_if_lost());
}

fn expire_transactions(node: &Node) {
    node.transactions.shards().iter().for_each(|shard| shard.tend());
}
