//! A cluster answers and has no leader for a partition: the only broker that has it is gone.

use std::thread;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer};
use strait_client::{ClientConfig, Cluster};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::numbered::fill;
use strait_cluster_tests::strait::{Flow, Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::{admin, topic};

use crate::states::flow::SOON;

/// The way back, in which the broker that goes has the remote topic.
const BACK: &str = "west--east";
const SHOWN_WITHIN: Duration = Duration::from_secs(10);

pub(crate) fn missing_are_shown(bridge: &Bridge) {
    let second = bridge.east.join().expect("another broker");
    admin::create_at(&bridge.east, "led-there", 2).expect("a topic of the source");
    admin::create_at(&bridge.east, "west.led-back", 2).expect("a remote topic");
    admin::create_at(&bridge.west, "led-back", 1).expect("a topic of the other source");
    let mut plan = bridge.plan("led-there");
    let topics = vec!["led-back".to_owned()];
    let (source, target) = ("west".to_owned(), "east".to_owned());
    plan.flows.push(Flow { source, target, topics, extra: String::new() });
    let mut strait = bridge.start("led", &plan);
    let partitions = [(FLOW, "led-there"), (BACK, "led-back")];
    fill(&bridge.east, "led-there", "old", 0..10);
    fill(&bridge.west, "led-back", "old", 0..10);
    for (flow, topic) in partitions {
        // A lag of 0 may have been measured before the records were written.
        let copied = strait.wait(&format!("{topic} is copied"), SOON, |strait| {
            let partition = strait.partition(flow, topic, 0)?;
            Ok(if partition["position"] == 10 {
                Attempt::Done(())
            } else {
                Attempt::NotYet(partition.to_string())
            })
        });
        copied.expect("the position");
        wait_lag(&mut strait, (flow, topic), "running", Some(0), SOON);
    }
    remote_topics_get_the_replicas_of_their_originals(bridge);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let config = ClientConfig { bootstrap: vec![bridge.east.address()], ..ClientConfig::default() };
    let cluster = runtime.block_on(Cluster::connect(config)).expect("connected");
    second.kill().expect("killed");
    // The cluster lists the dead broker for some more seconds.
    let listing = thread::spawn(move || {
        runtime.block_on(async { tokio::try_join!(cluster.list_groups(), cluster.list_transactions()) })
    });
    fill(&bridge.west, "led-back", "old", 10..15);
    wait_lag(&mut strait, (BACK, "led-back"), "unreachable", Some(5), SHOWN_WITHIN);
    wait_lag(&mut strait, (FLOW, "led-there"), "unreachable", None, SHOWN_WITHIN);
    for (side, (flow, topic)) in ["source", "target"].into_iter().zip(partitions) {
        let what = format!("{topic} without a leader");
        let detail = strait.wait(&what, SOON, |strait| {
            let detail = strait.partition(flow, topic, 0)?["detail"].to_string();
            Ok(match detail.contains(&format!("the {side} has no leader")) {
                true => Attempt::Done(()),
                false => Attempt::NotYet(detail),
            })
        });
        detail.expect("the reason");
    }
    let unready = strait.get_text("/readyz").expect_err("not ready").to_string();
    assert!(unready.contains(FLOW) && unready.contains(BACK), "{unready}");
    listing.join().expect("no panic").expect("a request to all brokers does without the one that has left");
    second.restart().expect("started again");
    for (flow, topic) in partitions {
        wait_lag(&mut strait, (flow, topic), "running", Some(0), SOON);
    }
}

/// East has two brokers, and is also the target of a flow from itself. West has one.
fn remote_topics_get_the_replicas_of_their_originals(bridge: &Bridge) {
    admin::create_on(&bridge.east, "twice", &[1, 2], &[]).expect("a topic");
    let mut plan = Plan::one_flow(&bridge.east.address(), &bridge.west.address(), "twice");
    plan.clusters[0].0 = "pair".to_owned();
    plan.clusters.push(("twin".to_owned(), bridge.east.address()));
    plan.flows[0].source = "pair".to_owned();
    plan.flows.push(Flow { target: "twin".to_owned(), ..plan.flows[0].clone() });
    let _strait = bridge.start("replicas", &plan.with("replication_factor = -1"));
    for (target, expected) in [(&bridge.east, 2), (&bridge.west, 1)] {
        topic::wait_for_partitions(target, "pair.twice", 1).expect("created");
        let client: BaseConsumer = topic::client(&target.address()).create().expect("a client");
        let metadata = client.fetch_metadata(Some("pair.twice"), SOON).expect("described");
        assert_eq!(metadata.topics()[0].partitions()[0].replicas().len(), expected);
    }
}

fn wait_lag(
    strait: &mut Strait,
    (flow, topic): (&str, &str),
    state: &str,
    lag: Option<i64>,
    limit: Duration,
) {
    let shown = strait.wait(&format!("{topic} is {state}"), limit, |strait| {
        let (partition, whole) = (strait.partition(flow, topic, 0)?, strait.flow(flow)?);
        let is_so = partition["state"] == state
            && whole["state"] == state
            && partition["lag_records"].as_i64() == lag;
        Ok(if is_so { Attempt::Done(()) } else { Attempt::NotYet(format!("{partition}\n{whole}")) })
    });
    shown.expect("the state");
}
