//! Brokers are killed, lose power, are stopped and are replaced.

use std::fs::{self, OpenOptions};
use std::path::Path;
use std::time::Instant;

use anyhow::{Result, ensure};
use strait_cluster_tests::random::Random;

use super::partitions::{self, INTERNAL};
use super::workload::Workload;
use super::{Run, STRAIT};

/// A broker that leads all partitions is killed, Strait and Kafka in turn.
pub(super) fn kills(run: &mut Run) -> Result<()> {
    let (mut load, mut spans) = (Workload::start(run, "kills")?, Vec::new());
    for _ in 0..run.rounds {
        for id in [STRAIT, i32::try_from(run.random.between(1, 3))?] {
            partitions::lead(&run.cluster, &load.all_topics(), id)?;
            load.advance()?;
            eprintln!("kills: broker {id}");
            let killed = Instant::now();
            run.cluster.broker(id).kill()?;
            load.advance()?;
            spans.push((id, killed..Instant::now()));
            run.cluster.broker(id).restart()?;
            partitions::in_sync(&run.cluster, &[])?;
        }
    }
    let history = load.finish(&run.cluster)?.history;
    let gaps: Vec<_> = spans.iter().map(|(id, span)| (id, history.longest_delay(span))).collect();
    eprintln!("kills: gaps of writes by killed broker {gaps:.1?}");
    Ok(())
}

/// Strait is killed and its logs lose their ends. It has to fetch them again before it leads.
pub(super) fn power_losses(run: &mut Run) -> Result<()> {
    let mut load = Workload::start(run, "power")?;
    let strait = run.cluster.broker(STRAIT);
    for _ in 0..run.rounds {
        strait.kill()?;
        for folder in fs::read_dir(strait.folder()?.join("data"))? {
            let folder = folder?;
            if folder.file_name().to_string_lossy().starts_with("power-") {
                cut(&folder.path().join("00000000000000000000.log"), &mut run.random)?;
            }
        }
        strait.restart()?;
        partitions::lead(&run.cluster, &load.all_topics(), STRAIT)?;
        load.advance()?;
    }
    load.finish(&run.cluster).map(drop)
}

/// Cuts a segment anywhere in its records, behind which there may be zeros.
fn cut(segment: &Path, random: &mut Random) -> Result<()> {
    let written = fs::read(segment)?.iter().rposition(|byte| *byte != 0).unwrap_or_default();
    Ok(OpenOptions::new().write(true).open(segment)?.set_len(random.between(0, written as u64 + 1))?)
}

/// A rolling restart.
pub(super) fn controlled_shutdowns(run: &mut Run) -> Result<()> {
    let (mut load, mut times) = (Workload::start(run, "stops")?, Vec::new());
    for _ in 0..run.rounds {
        for (id, broker) in &run.cluster.brokers {
            partitions::lead(&run.cluster, &INTERNAL, *id)?;
            load.advance()?;
            let began = Instant::now();
            broker.stop()?;
            let (stopped, marker) = (Instant::now(), broker.folder()?.join("data/.kafka_cleanshutdown"));
            ensure!(marker.exists(), "broker {id} did not stop cleanly");
            broker.restart()?;
            ensure!(!marker.exists(), "broker {id} runs and is marked as stopped");
            partitions::in_sync(&run.cluster, &[])?;
            times.push((id, began..stopped, stopped.elapsed()));
        }
    }
    let history = load.finish(&run.cluster)?.history;
    for (id, stop, start) in times {
        eprintln!(
            "stops: broker {id}: longest write {:.1?}, in sync again after {start:.1?}",
            history.longest_delay(&stop)
        );
    }
    Ok(())
}

/// Each Kafka broker is replaced by Strait with its id and an empty folder, and then each Strait broker by Kafka.
pub(super) fn replacement(run: &mut Run) -> Result<()> {
    let mut load = Workload::start(run, "replacement")?;
    for (id, by_strait) in [(1, true), (2, true), (STRAIT, false), (1, false), (2, false)] {
        let cluster = &mut run.cluster;
        cluster.broker(id).stop()?;
        cluster.brokers.remove(&id);
        if by_strait { cluster.add_strait(id, &[]) } else { cluster.add_kafka(id, &[]) }?;
        partitions::in_sync(cluster, &[])?;
        partitions::lead(cluster, &INTERNAL, id)?;
        load.advance()?;
    }
    let failed = load.finish(&run.cluster)?.transactions.failed;
    ensure!(failed.is_empty(), "transactions have failed: {failed:?}");
    Ok(())
}
