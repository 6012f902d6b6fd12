//! MirrorMaker 2 in its dedicated mode.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use super::{CopierKind, Job};
use crate::clusters::Clusters;
use crate::error::BenchError;
use crate::peers::{Peer, Peers};

/// Every topic gets its cluster's default replication factor, as with Strait. There is no authorizer whose ACLs could be copied.
const COMMON: &str = "replication.factor=-1
checkpoints.topic.replication.factor=-1
heartbeats.topic.replication.factor=-1
offset-syncs.topic.replication.factor=-1
config.storage.replication.factor=-1
offset.storage.replication.factor=-1
status.storage.replication.factor=-1
sync.topic.acls.enabled=false
";

/// As often as MirrorMaker 2 can.
const GROUPS_EACH_SECOND: &str = "sync.group.offsets.enabled=true
sync.group.offsets.interval.seconds=1
emit.checkpoints.interval.seconds=1
";

pub(super) fn start<'p>(
    job: &Job<'_>,
    peers: &'p Peers,
    clusters: &Clusters<'_>,
) -> Result<Peer<'p>, BenchError> {
    let path = peers.folder().join(format!("{}.properties", job.alias));
    let [source, target] = clusters.addresses(job.far);
    fs::write(&path, properties(job, &source, &target, clusters.ca_file()))
        .map_err(|source| BenchError::File { path: path.clone(), source })?;
    peers.start_mirror_maker(&job.alias, &path)
}

fn properties(job: &Job<'_>, source: &str, target: &str, ca_file: Option<&Path>) -> String {
    let (from, to) = (&job.alias, format!("{}-target", job.alias));
    let mut text = format!(
        "clusters={from},{to}\n{from}.bootstrap.servers={source}\n{to}.bootstrap.servers={target}\n\
         {from}->{to}.enabled=true\n{from}->{to}.topics={}\n{COMMON}",
        job.topic_names().join(",")
    );
    if let Some(file) = ca_file.map(Path::display) {
        for alias in [from, &to] {
            let _ = writeln!(
                text,
                "{alias}.security.protocol=SSL\n{alias}.ssl.truststore.type=PEM\n{alias}.ssl.truststore.location={file}"
            );
        }
    }
    if let Some(groups) = job.groups {
        let _ = write!(text, "{from}->{to}.groups={groups}\n{GROUPS_EACH_SECOND}");
    }
    if job.live_tasks.is_some() {
        let _ = writeln!(text, "{from}.consumer.isolation.level=read_committed");
    }
    match job.live_tasks {
        _ if job.kind == CopierKind::Mm2 => {}
        Some(tasks) => text.push_str(&live_tuning(from, &to, tasks)),
        None => text.push_str(&tuning(from, &to, job.codec)),
    }
    if job.kind == CopierKind::Mm2Eos {
        let _ = write!(
            text,
            "{to}.exactly.once.source.support=enabled\ndedicated.mode.enable.internal.rest=true\nlisteners=http://127.0.0.1:0\n"
        );
    }
    text
}

/// Large batches at both ends, and the source's codec at the target.
fn tuning(from: &str, to: &str, codec: &str) -> String {
    let consumer =
        [("max.poll.records", 20_000), ("fetch.min.bytes", 1 << 20), ("max.partition.fetch.bytes", 8 << 20)];
    let producer = [("linger.ms", 50), ("batch.size", 512 << 10), ("buffer.memory", 128 << 20)];
    let mut text = format!("{to}.producer.compression.type={codec}\n");
    for (key, value) in consumer {
        let _ = writeln!(text, "{from}->{to}.source.consumer.{key}={value}");
    }
    for (key, value) in producer {
        let _ = writeln!(text, "{to}.producer.{key}={value}");
    }
    text
}

/// Several tasks, since each has its own connections. Nothing waits for more data, and a batch of every partition fits into the buffer.
fn live_tuning(from: &str, to: &str, tasks: u32) -> String {
    let producer = [
        ("linger.ms", 5),
        ("batch.size", 64 << 10),
        ("buffer.memory", 128 << 20),
        ("max.request.size", 8 << 20),
        ("send.buffer.bytes", -1),
    ];
    let mut text = format!("tasks.max={tasks}\n");
    for (key, value) in [("max.poll.records", 20_000), ("receive.buffer.bytes", -1)] {
        let _ = writeln!(text, "{from}.consumer.{key}={value}");
    }
    for (key, value) in producer {
        let _ = writeln!(text, "{to}.producer.{key}={value}");
    }
    text
}
