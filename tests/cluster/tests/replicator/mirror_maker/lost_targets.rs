//! Strait after a real MirrorMaker 2 that was killed: its target is as the kill left it, at an earlier state, or recreated,
//! or the remote topic was emptied or deleted; with its offset syncs at the source and without them; and MirrorMaker 2 wrote
//! with and without transactions. Each committed record is at the target once.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use strait_cluster_tests::bridge::Bridge;
use strait_cluster_tests::cases::Cases;
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::mirror_maker::{MirrorMaker, ONE_BROKER};
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::{admin, topic};

/// A transaction of a copier that was killed is aborted after a minute.
const LIMIT: Duration = Duration::from_secs(180);
const TOPIC: &str = "orders";
const REMOTE: &str = "east.orders";
const SYNCS: &str = "mm2-offset-syncs.west.internal";
/// Records when the target's earlier state is kept, and in the end.
const EARLIER: i64 = 1_000;
const ALL: i64 = 3_000;

/// How MirrorMaker 2 writes, and is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Delivery {
    AtLeastOnce,
    ExactlyOnce,
    /// In the midst of a long transaction.
    OpenTransaction,
}

/// What became of the target.
#[derive(Clone, Copy, Debug)]
enum Loss {
    Nothing,
    Restored,
    Rebuilt,
    Emptied,
    Deleted,
}

#[test]
#[ignore = "starts MirrorMaker 2 many times; `tests/run long` runs it"]
fn what_a_killed_mirror_maker_2_copied_is_there_once() {
    let mut cases = Cases::begin();
    for delivery in [Delivery::AtLeastOnce, Delivery::ExactlyOnce, Delivery::OpenTransaction] {
        let bridge = Bridge::enter(&[]);
        let room = Room::fill(&bridge, delivery);
        for with_syncs in [true, false] {
            for loss in [Loss::Nothing, Loss::Restored, Loss::Rebuilt, Loss::Emptied, Loss::Deleted] {
                let name = format!("{delivery:?}, {loss:?}, syncs {with_syncs}");
                cases.run(&name, || room.check(loss, with_syncs));
            }
        }
    }
    cases.finish();
}

/// Clusters and their states to begin with.
struct Room<'a> {
    bridge: &'a Bridge,
    file: PathBuf,
}

impl<'a> Room<'a> {
    /// Lets MirrorMaker 2 copy, keeps the target as it was before and in the midst, and kills it in the end.
    fn fill(bridge: &'a Bridge, delivery: Delivery) -> Self {
        let room = Self { file: properties(bridge, delivery), bridge };
        room.save(&bridge.west, "rebuilt");
        admin::create(&bridge.east, TOPIC, 1, &[]).expect("a topic");
        fill(&bridge.east, TOPIC, "order", 0..EARLIER);
        let copier = MirrorMaker::start(&format!("{delivery:?}"), &room.file).expect("MirrorMaker 2");
        room.wait_copied(&copier, EARLIER);
        copier.stop().expect("stopped");
        room.save(&bridge.west, "restored");
        copier.restart().expect("started");
        fill(&bridge.east, TOPIC, "order", EARLIER..ALL);
        // Of an open transaction the log has what nobody may read.
        room.wait_copied(&copier, if delivery == Delivery::OpenTransaction { EARLIER + 200 } else { ALL });
        copier.kill().expect("killed");
        room.save(&bridge.west, "killed");
        room.save(&bridge.east, "source");
        room
    }

    fn wait_copied(&self, copier: &MirrorMaker, records: i64) {
        let copied = wait::until("MirrorMaker 2 copies", LIMIT, || {
            let span = topic::span(&self.bridge.west, REMOTE);
            Ok(if span >= records { Attempt::Done(()) } else { Attempt::NotYet(format!("{span} offsets")) })
        });
        copied.unwrap_or_else(|error| panic!("{error:#}\n{}", copier.log_tail()));
    }

    fn save(&self, kafka: &Kafka, name: &str) {
        kafka.stop().expect("stopped");
        kafka.save_data(&self.bridge.folder(name)).expect("saved");
        kafka.restart().expect("started");
    }

    fn load(&self, kafka: &Kafka, name: &str) {
        kafka.stop().expect("stopped");
        kafka.load_data(&self.bridge.folder(name)).expect("put back");
        kafka.restart().expect("started");
    }

    fn check(&self, loss: Loss, with_syncs: bool) {
        let Bridge { east, west, .. } = self.bridge;
        self.load(east, "source");
        if !with_syncs {
            admin::delete(east, SYNCS).expect("deleted");
        }
        self.load(
            west,
            match loss {
                Loss::Rebuilt => "rebuilt",
                Loss::Restored => "restored",
                Loss::Nothing | Loss::Emptied | Loss::Deleted => "killed",
            },
        );
        match loss {
            Loss::Emptied => {
                // Right after a start Kafka may not tell it yet.
                let end = wait::until("the end of the copy", LIMIT, || {
                    let end = topic::ends(west, REMOTE)?.get(&0).copied().unwrap_or(-1);
                    Ok(if end > 0 { Attempt::Done(end) } else { Attempt::NotYet(format!("{end}")) })
                });
                let end = end.expect("an end");
                admin::delete_records(west, REMOTE, 0, end).expect("emptied");
            }
            Loss::Deleted => admin::delete(west, REMOTE).expect("deleted"),
            Loss::Nothing | Loss::Restored | Loss::Rebuilt => {}
        }
        let folder = self.bridge.folder(&format!("{loss:?}-{with_syncs}"));
        let mut strait = Strait::start_on_properties(&folder, &self.file).expect("strait");
        let last = expected("order", ALL - 1..ALL);
        let found = strait.wait("all records", LIMIT, |_| {
            let found = values(west, REMOTE)?;
            let is_whole = found.last() == last.last();
            Ok(if is_whole {
                Attempt::Done(found)
            } else {
                Attempt::NotYet(format!("{} records", found.len()))
            })
        });
        let (found, wanted) = (found.expect("copied"), expected("order", 0..ALL));
        assert!(
            found == wanted,
            "{} records instead of {}:\n{}",
            found.len(),
            wanted.len(),
            strait.log_tail()
        );
    }
}

fn properties(bridge: &Bridge, delivery: Delivery) -> PathBuf {
    let file = bridge.folder("properties").join("mm2.properties");
    let (east, west) = (bridge.east.address(), bridge.west.address());
    let transactions = match delivery {
        Delivery::AtLeastOnce => "",
        Delivery::ExactlyOnce => "west.exactly.once.source.support = enabled\n",
        Delivery::OpenTransaction => {
            "west.exactly.once.source.support = enabled
east->west.transaction.boundary = interval
east->west.transaction.boundary.interval.ms = 10000\n"
        }
    };
    let text = format!(
        "clusters = east, west
east.bootstrap.servers = {east}
west.bootstrap.servers = {west}
east->west.enabled = true
east->west.topics = {TOPIC}
east.consumer.isolation.level = read_committed
sync.topic.acls.enabled = false
emit.heartbeats.enabled = false
refresh.topics.interval.seconds = 5
{transactions}{ONE_BROKER}"
    );
    fs::write(&file, text).expect("written");
    file
}
