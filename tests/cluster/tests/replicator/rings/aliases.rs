//! Aliases that don't tell clusters apart: those of another daemon, and two for one cluster.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::strait::{Flow, Plan, Strait};
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::{self, Attempt};

use crate::rings::LIMIT;

const RECORDS: i64 = 20;

/// Each daemon calls its own cluster `local` and the other one `remote`: each cluster gets one copy, and no copy of that.
pub(crate) fn of_two_daemons(folder: &Path, [one, other]: [&Kafka; 2], quiet: Duration) {
    let name = "mirrored";
    for cluster in [one, other] {
        topic::create(cluster, name, 1, &[]).expect("a topic");
        fill(cluster, name, &cluster.address(), 0..RECORDS);
    }
    let start = |local: &Kafka, remote: &Kafka| {
        let folder = folder.join(local.address());
        std::fs::create_dir(&folder).expect("a folder");
        let clusters = [("local", local), ("remote", remote)];
        Strait::start(&folder, &plan(clusters, ["remote", "local"], name, "")).expect("strait")
    };
    let straits = [start(one, other), start(other, one)];
    let copied = format!("remote.{name}");
    for (local, remote) in [(one, other), (other, one)] {
        wait_values(local, &copied, &expected(&remote.address(), 0..RECORDS));
    }
    wait_quiet([one, other], quiet);
    for cluster in [one, other] {
        let topics = topic::names(cluster).expect("topics");
        assert!(!topics.iter().any(|topic| topic.starts_with("remote.remote.")), "{topics:?}");
        assert_eq!(of_name(cluster, name), BTreeSet::from([name.to_owned(), copied.clone()]));
    }
    drop(straits);
}

/// With other names everything is copied once; with equal names nothing is, and it is said why.
pub(crate) fn of_one_cluster(folder: &Path, cluster: &Kafka, quiet: Duration) {
    let name = "twice";
    topic::create(cluster, name, 1, &[]).expect("a topic");
    fill(cluster, name, "own", 0..RECORDS);
    let clusters = [("old", cluster), ("new", cluster)];
    let start = |extra: &str| {
        let folder = folder.join(if extra.is_empty() { "default" } else { "identity" });
        std::fs::create_dir(&folder).expect("a folder");
        let mut plan = plan(clusters, ["old", "new"], &format!(".*{name}"), extra);
        // Equal addresses are refused before anything starts.
        plan.clusters[1].1 = plan.clusters[1].1.replace("127.0.0.1", "localhost");
        Strait::start(&folder, &plan).expect("strait")
    };
    let mut strait = start("rename = \"identity\"");
    strait.wait_state("old--new", "refused", LIMIT).expect("refused");
    let error = strait.flow("old--new").expect("the flow")["last_error"].to_string();
    assert!(error.contains("old and new are the same cluster"), "{error}");
    drop(strait);
    let strait = start("");
    wait_values(cluster, "old.twice", &expected("own", 0..RECORDS));
    wait_quiet([cluster, cluster], quiet);
    drop(strait);
    assert_eq!(of_name(cluster, name), BTreeSet::from([name.to_owned(), format!("old.{name}")]));
    assert_eq!(values(cluster, name).expect("read"), expected("own", 0..RECORDS));
}

fn plan(clusters: [(&str, &Kafka); 2], [source, target]: [&str; 2], topics: &str, extra: &str) -> Plan {
    let flow = Flow {
        source: source.to_owned(),
        target: target.to_owned(),
        topics: vec![format!(".*{topics}")],
        extra: extra.to_owned(),
    };
    let clusters = clusters.map(|(alias, cluster)| (alias.to_owned(), cluster.address()));
    Plan { clusters: clusters.into(), flows: vec![flow], ..Plan::default() }
}

fn wait_values(cluster: &Kafka, topic: &str, wanted: &[String]) {
    wait::until(&format!("{} records in {topic}", wanted.len()), LIMIT, || {
        let found = values(cluster, topic)?;
        Ok(if found == wanted { Attempt::Done(()) } else { Attempt::NotYet(format!("{found:?}")) })
    })
    .expect("copied");
}

/// Waits until no topic was made for a while.
fn wait_quiet(clusters: [&Kafka; 2], quiet: Duration) {
    let (mut seen, mut since) = (Vec::new(), Instant::now());
    wait::until("no new topics", LIMIT + 2 * quiet, || {
        let now = clusters.map(topic::names).into_iter().collect::<Result<Vec<_>, _>>()?;
        if now != seen {
            (seen, since) = (now, Instant::now());
        }
        let is_quiet = since.elapsed() >= quiet;
        Ok(if is_quiet { Attempt::Done(()) } else { Attempt::NotYet(format!("{seen:?}")) })
    })
    .expect("quiet");
}

fn of_name(cluster: &Kafka, name: &str) -> BTreeSet<String> {
    let topics = topic::names(cluster).expect("topics");
    topics.into_iter().filter(|topic| topic.ends_with(name)).collect()
}
