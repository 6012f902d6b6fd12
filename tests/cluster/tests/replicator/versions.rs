//! Kafka 2.8.2, 3.9.2 and 4.3.1 as source and target, with data of three codecs.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::kafka::{CURRENT, KRAFT_3_9, Kafka, Release, ZOOKEEPER_2_8};
use strait_cluster_tests::produce::{self, Load};
use strait_cluster_tests::strait::{Flow, Plan, Strait};
use strait_cluster_tests::topic;
use strait_cluster_tests::world::World;

const RELEASES: [Release; 3] = [ZOOKEEPER_2_8, KRAFT_3_9, CURRENT];
const CODECS: [&str; 3] = ["none", "lz4", "zstd"];
const PARTITIONS: i32 = 3;
const RECORDS: u64 = 20_000;

/// A broker and its alias.
type Cluster = (String, Kafka);

#[test]
fn each_release_is_a_source_and_a_target() {
    let clusters = start("kafka");
    let [oldest, older, current] = &clusters;
    copy(&clusters, &[(oldest, older), (older, current), (current, oldest)]);
}

#[test]
#[ignore = "repeats each_release_is_a_source_and_a_target with the other six pairs"]
fn every_release_copies_to_every_release() {
    let (sources, targets) = (start("from"), start("to"));
    let pairs = sources.iter().flat_map(|source| targets.iter().map(move |target| (source, target)));
    copy(&sources, &Vec::from_iter(pairs));
}

/// One after the other: brokers that start together starve each other of CPU.
fn start(prefix: &str) -> [Cluster; 3] {
    RELEASES.map(|release| {
        (format!("{prefix}-{}", release.version.replace('.', "-")), Kafka::start(release).expect("a broker"))
    })
}

fn copy(sources: &[Cluster], pairs: &[(&Cluster, &Cluster)]) {
    let world = World::enter();
    for (_, source) in sources {
        fill(source);
    }
    let mut strait = Strait::start(world.folder(), &plan(pairs)).expect("strait");
    for ((from, source), (to, target)) in pairs {
        for codec in CODECS {
            let flow = format!("{from}--{to}");
            let (topic, remote) = (format!("orders-{codec}"), format!("{from}.orders-{codec}"));
            let pair = Pair { source: (source, &topic), target: (target, &remote), flow: &flow };
            pair.wait(&mut strait, Duration::from_secs(90)).expect("copied");
            pair.assert_same(RECORDS).expect("both sides can be read");
        }
        println!("{from} to {to}: {RECORDS} records of each of {CODECS:?} are the same");
    }
}

/// Segments of less than 1 MiB are refused since Kafka 4.0: topics that have them are copied all the same.
fn fill(source: &Kafka) {
    let settings = if source.release() == CURRENT { &[][..] } else { &["segment.bytes=1000000"] };
    for codec in CODECS {
        let topic = format!("orders-{codec}");
        topic::create(source, &topic, PARTITIONS, settings).expect("a topic");
        let address = source.address();
        let load = Load { address, topic, partitions: PARTITIONS, codec, batch_bytes: 131_072 };
        produce::all(load, RECORDS).expect("produced");
    }
}

fn plan(pairs: &[(&Cluster, &Cluster)]) -> Plan {
    let all = pairs.iter().flat_map(|(source, target)| [source, target]);
    let clusters: BTreeMap<_, _> = all.map(|(name, kafka)| (name.clone(), kafka.address())).collect();
    let flows = pairs.iter().map(|((source, _), (target, _))| Flow {
        source: source.clone(),
        target: target.clone(),
        topics: vec!["orders-.*".to_owned()],
        extra: String::new(),
    });
    Plan { clusters: clusters.into_iter().collect(), flows: flows.collect(), ..Plan::default() }
}
