//! The broker's health during a recovery, and its background tasks when one of them stalls or panics.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use strait_broker_log::DiskStore;
use strait_client::{
    ClientConfig, Cluster, IsolationLevel, ListOffsetsAt, Producer, ProducerConfig, ProducerRecord,
};
use tokio::runtime::Runtime;

use super::hooked::{HookedStore, Release, Stall};
use super::load::{create, new_topic};
use super::node::{Node, free_port, settings};

const HANG: Duration = Duration::from_secs(120);
const POLL: Duration = Duration::from_millis(50);

fn get(address: &str, path: &str) -> String {
    let (mut stream, mut answer) = (TcpStream::connect(address).expect("connected"), String::new());
    stream.set_read_timeout(Some(HANG)).expect("a timeout");
    write!(stream, "GET {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n").expect("sent");
    stream.read_to_string(&mut answer).expect("answered");
    answer
}

fn patient(node: &Node) -> ClientConfig {
    ClientConfig { request_timeout: HANG / 4, operation_timeout: HANG, ..node.client() }
}

#[test]
fn a_broker_is_live_but_not_ready_while_it_recovers() {
    let (folder, runtime) = (tempfile::tempdir().expect("a folder"), Runtime::new().expect("a runtime"));
    let node = Node::start_on(Arc::new(DiskStore), settings(folder.path(), &[]), || {});
    runtime.block_on(create(patient(&node), &["orders"]));
    node.stop();

    let ((store, stall), http) = (HookedStore::stalling_at("orders-0"), format!("127.0.0.1:{}", free_port()));
    let node = Node::start_on(store, settings(folder.path(), &[]).with_http(http.clone()), || {
        stall.reached.recv_timeout(HANG).expect("the log is opened");
        let [live, ready, metrics] = ["/livez", "/readyz", "/metrics"].map(|path| get(&http, path));
        stall.release.send(Release::Open).expect("released");
        assert!(live.starts_with("HTTP/1.1 200"), "{live}");
        assert!(ready.starts_with("HTTP/1.1 503") && ready.contains("recovering its logs"), "{ready}");
        assert!(!metrics.contains("strait_broker_"), "{metrics}");
    });
    assert!(get(&http, "/readyz").starts_with("HTTP/1.1 200"));
    assert!(get(&http, "/metrics").contains("strait_broker_partitions"));
    node.stop();
}

/// Starts a broker and writes to a compacted topic until a compaction has stalled.
fn stalled_in_compaction(folder: &Path, runtime: &Runtime) -> (Node, Stall) {
    let (store, stall) = HookedStore::stalling_at(".log.cleaned");
    let properties = [
        ("log.cleaner.backoff.ms", "1000"),
        ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "100"),
        ("transaction.state.log.num.partitions", "1"),
    ];
    let node = Node::start_on(store, settings(folder, &properties), || {});
    runtime.block_on(async {
        let mut topic = new_topic("compacted", 1);
        let configs =
            [("cleanup.policy", "compact"), ("segment.ms", "1"), ("min.cleanable.dirty.ratio", "0")];
        topic.configs.extend(configs.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let cluster = Cluster::connect(patient(&node)).await.expect("connected");
        cluster.create_topics(vec![topic], false).await.expect("answered").remove(0).1.expect("created");
        let (producer, began) = (Producer::new(patient(&node), ProducerConfig::default()), Instant::now());
        let producer = producer.expect("a producer");
        while stall.reached.try_recv().is_err() {
            assert!(began.elapsed() < HANG, "no compaction has begun");
            let record = ProducerRecord::new("compacted", "value").with_key("key");
            producer.send(record).await.expect("taken").await.expect("written");
            tokio::time::sleep(POLL).await;
        }
    });
    (node, stall)
}

#[test]
fn a_transaction_times_out_during_a_compaction() {
    let (folder, runtime) = (tempfile::tempdir().expect("a folder"), Runtime::new().expect("a runtime"));
    let (node, stall) = stalled_in_compaction(folder.path(), &runtime);
    runtime.block_on(async {
        create(patient(&node), &["orders"]).await;
        let transactional_id = Some("abandoned".to_owned());
        let config =
            ProducerConfig { transactional_id, transaction_timeout_ms: 1_000, ..ProducerConfig::default() };
        let producer = Producer::new(patient(&node), config).expect("a producer");
        producer.init_transactions().await.expect("initialized");
        producer.begin_transaction().expect("begun");
        // On a busy machine the timeout can come before the record, which leaves a marker too.
        let _ =
            producer.send(ProducerRecord::new("orders", "1").with_partition(0)).await.expect("taken").await;
        let (cluster, began) = (Cluster::connect(patient(&node)).await.expect("connected"), Instant::now());
        let partitions = [("orders".to_owned(), 0)];
        loop {
            let ends =
                cluster.list_offsets(&partitions, ListOffsetsAt::Latest, IsolationLevel::ReadCommitted).await;
            if ends.expect("answered").into_iter().any(|(_, end)| end.is_ok_and(|end| end.offset > 0)) {
                break;
            }
            assert!(began.elapsed() < HANG, "the transaction was not aborted");
            tokio::time::sleep(POLL).await;
        }
    });
    stall.release.send(Release::Open).expect("the compaction is still stalled");
    node.stop();
}

#[test]
fn a_panic_in_a_background_task_stops_the_broker() {
    let (folder, runtime) = (tempfile::tempdir().expect("a folder"), Runtime::new().expect("a runtime"));
    let (node, stall) = stalled_in_compaction(folder.path(), &runtime);
    stall.release.send(Release::Panic).expect("released");
    let failure = node.failure().to_string();
    assert_eq!(failure, "the background task `retention and compaction` has panicked: planted");
    assert!(!folder.path().join(".kafka_cleanshutdown").exists(), "the next start must check the logs");
}
