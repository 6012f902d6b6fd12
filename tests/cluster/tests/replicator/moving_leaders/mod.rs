//! Everything at once: three Kafka brokers on each side, both 40 ms away from the daemon, leaders that move all the time, and a daemon
//! that is killed `STRAIT_KILLS` times (30) while it copies plain, transactional, compacted and old topics. The producers' own notes are
//! then compared with what librdkafka reads at the target.

mod nearest_replica;
pub(crate) mod site;
mod workload;

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::random::Random;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::{reader, segment, settings};

use site::{PARTITIONS, Site};
use workload::{Kind, Numbers, Workload};

const LIMIT: Duration = Duration::from_secs(300);
/// With this rate, the backlog of the old and the compacted topic outlasts the kills.
const RATE_LIMIT: &str = "rate_limit_bytes = 300000";
const BACKLOG_PER_KILL: u64 = 6_000;

/// Ends the producers, also when the test fails.
struct EndOfWrites<'a>(&'a AtomicBool);

impl Drop for EndOfWrites<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[test]
#[ignore = "starts eight Kafka nodes; `tests/run long` runs it"]
fn each_record_arrives_once_and_in_order() {
    let (world, kills) = (World::enter(), settings::number("STRAIT_KILLS", 30));
    let east = Site::start(&["log.cleaner.backoff.ms=2000"]);
    // What a cleaner removes at the target could no longer be seen as doubled.
    let west = Site::start(&["producer.id.expiration.check.interval.ms=500", "log.cleaner.enable=false"]);
    let mut workloads = Kind::ALL.map(|kind| Workload::create(&east, kind, kills * BACKLOG_PER_KILL));
    let plan = Plan {
        limits: "partition_fetch_bytes = 32768".to_owned(),
        ..Plan::one_flow(&east.far_address(), &west.far_address(), &Kind::ALL.map(Kind::topic).join("|"))
    };
    let plan = plan.with("replication_factor = 3");
    let mut strait = Strait::start(world.folder(), &plan.clone().with(RATE_LIMIT)).expect("strait");
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let _end = EndOfWrites(&is_over);
        for workload in &mut workloads {
            scope.spawn(|| workload.write_until(&is_over));
        }
        kill_often(&mut strait, [&east, &west], kills);
    });
    strait.restart_with(&plan).expect("started without a rate limit");
    let look = |strait: &Strait| {
        let status = strait.flow(FLOW)?;
        let is_level = status["lag_records"] == 0 && status["state"] == "running";
        Ok(if is_level { Attempt::Done(()) } else { Attempt::NotYet(status.to_string()) })
    };
    strait.wait("the copy has caught up", LIMIT, look).expect("copied");
    for workload in &workloads {
        count(&mut strait, workload, &east, &west);
    }
    assert_eq!(
        strait.get(&format!("/v1/flows/{FLOW}/ledger")).expect("the ledger")["ledger"],
        serde_json::json!([])
    );
}

/// Each daemon sees leaders move at both sides, and copies something before it is killed. The last one is not started again.
fn kill_often(strait: &mut Strait, [east, west]: [&Site; 2], kills: u64) {
    let mut random = Random::announced("moving_leaders");
    let (mut moves, mut grew) = ([0, 0], [0; Kind::ALL.len()]);
    let ends = || Kind::ALL.map(|kind| west.offsets(&kind.remote_topic()));
    for kill in 0..kills {
        if kill > 0 {
            strait.restart().expect("started again");
        }
        let wait_for_growth = |strait: &mut Strait, before: [i64; Kind::ALL.len()]| {
            let look = |_: &Strait| {
                let now = ends();
                let has_grown = now.iter().zip(before).any(|(now, before)| *now > before);
                Ok(if has_grown { Attempt::Done(()) } else { Attempt::NotYet(format!("{now:?} offsets")) })
            };
            strait.wait("more records at the target", LIMIT, look).expect("copying");
        };
        let at_start = ends();
        wait_for_growth(strait, at_start);
        for (site, moves) in [east, west].into_iter().zip(&mut moves) {
            *moves += site.move_leaders(&mut random);
        }
        // Every third daemon dies while it is still recovering from the moves.
        if kill % 3 != 0 {
            wait_for_growth(strait, ends());
        }
        strait.kill().expect("killed");
        if kill % 4 == 3 {
            strait.delete_data().expect("deleted");
        }
        for ((grew, before), now) in grew.iter_mut().zip(at_start).zip(ends()) {
            *grew += u64::from(now > before);
        }
    }
    println!("{kills} kills; {} leaders moved at the source and {} at the target", moves[0], moves[1]);
    println!("daemons that wrote to {:?}: {grew:?}", Kind::ALL);
    assert!(
        moves.iter().all(|moves| *moves >= kills) && grew.iter().all(|grew| *grew > 1),
        "too little happened"
    );
}

fn count(strait: &mut Strait, workload: &Workload, east: &Site, west: &Site) {
    let (kind, committed) = (workload.kind, &workload.committed);
    let look = |_: &Strait| {
        let copied = workload::read(west, &kind.remote_topic())?;
        let is_complete =
            copied.iter().zip(committed).all(|(copied, committed)| copied.last() >= committed.last());
        Ok(if is_complete {
            Attempt::Done(copied)
        } else {
            Attempt::NotYet("the last records are missing".to_owned())
        })
    };
    let copied = strait.wait(&format!("all of {kind:?}"), LIMIT, look).expect("copied");
    let written = reader::count_written(west.broker(), &kind.remote_topic()).expect("the target");
    assert_eq!(written, copied.iter().map(Vec::len).sum::<usize>(), "{kind:?} with read_uncommitted");
    let left = workload::read(east, kind.topic()).expect("the source");
    for partition in 0..PARTITIONS {
        let (copied, place) = (&copied[partition], format!("{}-{partition}", kind.topic()));
        assert_eq!(
            copied.windows(2).find(|pair| pair[0] >= pair[1]),
            None,
            "{place}: doubled or out of order"
        );
        let first_not_in = |numbers: &[u64], all: &[u64]| {
            numbers.iter().copied().find(|one| all.binary_search(one).is_err())
        };
        assert_eq!(
            first_not_in(copied, &committed[partition]),
            None,
            "{place}: never committed at the source"
        );
        let required = if kind == Kind::Compacted { &left[partition] } else { &committed[partition] };
        assert_eq!(first_not_in(required, copied), None, "{place}: lost");
        let batches =
            segment::batches(west.broker(), &kind.remote_topic(), partition as i32).expect("the log");
        assert!(
            batches.last().is_some_and(|last| last.end.is_none()),
            "{place}: the copy ends with a marker"
        );
    }
    let [committed, left, copied] =
        [committed, &left, &copied].map(|of: &Numbers| of.iter().map(Vec::len).sum::<usize>());
    println!(
        "{kind:?}: {committed} records committed, {left} still at the source, {copied} at the target, once and in order"
    );
    assert!(kind != Kind::Compacted || copied < committed, "the copy met no gap that compaction had left");
}
