//! How long it takes until all groups that moved at the source have moved at the target, and what it costs.

// Commits at the source, and waiting for them at the target.
mod moving;
// The figures, and their ranges over the rounds.
mod report;

use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, sleep};
use tracing::info;

use crate::copier::{Job, Running};
use crate::dataset::single;
use crate::error::BenchError;
use crate::peers::Peers;
use crate::rounds::{Rounds, Turn};
use crate::session::{Session, Setup};
use crate::topic::Topic;
use moving::Moving;
pub use report::{GroupsMedians, GroupsReport, GroupsRound};

/// How often the groups move in a turn. Only the last move is measured; the others warm up the copier.
const MOVES: u32 = 3;
/// New records of each partition before groups move: MirrorMaker 2 tells again where an offset lies after each 100.
const STEP: i64 = 200;
/// What was copied is known to be copied after this time: MirrorMaker 2 reads back what it writes of it.
const SETTLE: Duration = Duration::from_secs(2);
/// Between looks of a copier.
const LOOKS: Duration = Duration::from_secs(1);

/// What to measure.
#[derive(Clone, Debug)]
pub struct GroupsOptions {
    pub setup: Setup,
    pub groups: u32,
    pub partitions: i32,
    pub rounds: Rounds,
    /// Afterwards nothing moves for so long.
    pub idle: Duration,
}

pub async fn measure(options: &GroupsOptions) -> Result<GroupsReport, BenchError> {
    let peers = Peers::new(&options.setup.site.script)?;
    let session = Session::open(&options.setup, &peers).await?;
    let rounds = options
        .rounds
        .run(&options.setup.copiers, async |turn| take_turn(&session, turn, options).await)
        .await?;
    Ok(GroupsReport::new(options, rounds))
}

/// Measures a new process of the copier with its own topic and groups, and deletes them afterwards.
async fn take_turn(
    session: &Session<'_>,
    turn: Turn,
    options: &GroupsOptions,
) -> Result<GroupsRound, BenchError> {
    let topic = format!("bench-groups-{}-{}-{}", turn.name(), turn.copier, std::process::id());
    let pattern = format!("{topic}-.*");
    let job =
        Job { groups: Some(&pattern), ..session.job(&turn.name(), turn.copier, &topic, options.partitions) };
    let moving = Moving { session, job: &job, groups: options.groups };
    let measured = measure_copier(&moving, turn, options).await;
    let deleted = moving.delete().await;
    session.clusters.clean(&job.alias).await?;
    session.clusters.clean(&topic).await?;
    measured.and_then(|round| deleted.map(|()| round))
}

async fn measure_copier(
    moving: &Moving<'_>,
    turn: Turn,
    options: &GroupsOptions,
) -> Result<GroupsRound, BenchError> {
    let (session, job) = (moving.session, moving.job);
    let topic = Topic::create(&session.clusters.source.cluster, job.topic, job.partitions).await?;
    produce_step(&topic).await?;
    let watcher = session.prepare(job).await?;
    moving.commit(STEP).await?;
    let all = |offset: i64| offset.unsigned_abs() * job.partitions.unsigned_abs() as u64;
    let (mut running, _) = session.start_and_copy(job, &watcher, all(STEP)).await?;
    moving.until_moved(0, &mut running).await?;
    let mut move_groups = async |number: u32| {
        let end = (i64::from(number) + 1) * STEP;
        produce_step(&topic).await?;
        watcher.until(all(end), &mut running, Instant::now(), options.setup.limit).await?;
        // The rounds spread their commits over the time between two syncs of a copier.
        sleep(SETTLE + LOOKS * (turn.round % options.rounds.count) / options.rounds.count).await;
        let cpu = running.cpu_seconds()?;
        moving.commit(end).await?;
        let begun = Instant::now();
        let moved_at = moving.until_moved(end - STEP, &mut running).await?;
        Ok::<_, BenchError>(((moved_at - begun).as_secs_f64(), running.cpu_seconds()? - cpu))
    };
    for number in 1..MOVES {
        move_groups(number).await?;
    }
    let (seconds, cpu_seconds) = move_groups(MOVES).await?;
    info!(copier = %job.kind, seconds, cpu_seconds, "the new offsets of all consumer groups have reached the target");
    let idle = if turn.is_warm_up { Duration::ZERO } else { options.idle };
    Ok(GroupsRound {
        copier: job.kind,
        seconds,
        cpu_seconds,
        idle_cpu_percent: idle_cpu_percent(&mut running, idle).await?,
        peak_resident_bytes: running.peak_resident_bytes()?,
    })
}

async fn idle_cpu_percent(running: &mut Running<'_>, idle: Duration) -> Result<Option<f64>, BenchError> {
    let (begun, cpu) = (Instant::now(), running.cpu_seconds()?);
    sleep(idle).await;
    running.check()?;
    let percent = (running.cpu_seconds()? - cpu) * 100.0 / begun.elapsed().as_secs_f64();
    Ok((!idle.is_zero()).then_some(percent))
}

/// More records in each partition, one request for one of each.
async fn produce_step(topic: &Topic) -> Result<(), BenchError> {
    for _ in 0..STEP {
        let value = Bytes::from_static(b"a record that groups read");
        let batches = (0..topic.partitions).map(|partition| Ok((partition, single(None, &value)?)));
        let batches = batches.collect::<Result<_, BenchError>>()?;
        topic.produced(topic.produce(batches)?.await?)?;
    }
    Ok(())
}
