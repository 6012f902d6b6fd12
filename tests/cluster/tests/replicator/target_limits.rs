//! A target that limits the size of requests, has a quota, accepts no compression, or is slow to acknowledge.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use rdkafka::producer::BaseRecord;
use strait_client::{ClientConfig, ClientQuotaChange, Cluster};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::produce::{self, Load};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{segment, topic};

const LIMIT: Duration = Duration::from_secs(60);
const PRODUCE: [u8; 2] = [0, 0];

/// Stands before the target and shows the size of each produce request to a function, which may hold it up. If that
/// returns false, the connection is closed.
struct Front {
    listener: TcpListener,
    /// Every request is held up for this long.
    latency: Duration,
}

type OnProduce = Arc<dyn Fn(usize) -> bool + Send + Sync>;

impl Front {
    fn bridge(on_produce: OnProduce) -> (Bridge, String) {
        Self::bridge_with(Duration::ZERO, &[], on_produce)
    }

    fn bridge_with(latency: Duration, properties: &[&str], on_produce: OnProduce) -> (Bridge, String) {
        let front = Self { listener: TcpListener::bind("127.0.0.1:0").expect("a port"), latency };
        let address = front.listener.local_addr().expect("an address").to_string();
        let advertised = format!("advertised.listeners=PLAINTEXT://{address}");
        let listeners = [advertised.as_str(), "listeners=PLAINTEXT://127.0.0.1:{port}"];
        let bridge = Bridge::enter_ours(&[], &[&listeners, properties].concat());
        let target = bridge.west.open_address();
        thread::spawn(move || front.serve(&target, &on_produce));
        (bridge, address)
    }

    fn serve(&self, target: &str, on_produce: &OnProduce) -> io::Result<()> {
        loop {
            let (client, broker) = (self.listener.accept()?.0, TcpStream::connect(target)?);
            client.set_nodelay(true).and(broker.set_nodelay(true))?;
            let (mut from, mut to, on_produce) =
                (broker.try_clone()?, client.try_clone()?, on_produce.clone());
            let latency = self.latency;
            thread::spawn(move || io::copy(&mut from, &mut to).and(to.shutdown(Shutdown::Both)));
            thread::spawn(move || {
                let forwarded = forward(&client, &broker, latency, &on_produce);
                forwarded.and(client.shutdown(Shutdown::Both)).and(broker.shutdown(Shutdown::Both))
            });
        }
    }
}

fn forward(
    mut client: &TcpStream,
    mut broker: &TcpStream,
    latency: Duration,
    on_produce: &OnProduce,
) -> io::Result<()> {
    loop {
        let mut length = [0; 4];
        client.read_exact(&mut length)?;
        let mut request = vec![0; u32::from_be_bytes(length) as usize];
        client.read_exact(&mut request)?;
        if request.starts_with(&PRODUCE) && !on_produce(request.len()) {
            return Ok(());
        }
        thread::sleep(latency);
        broker.write_all(&[&length, request.as_slice()].concat())?;
    }
}

fn fill(bridge: &Bridge, name: &str, codec: &'static str, records: u64) {
    topic::create(&bridge.east, name, 3, &[]).expect("a topic");
    let load = Load {
        address: bridge.east.address(),
        topic: name.to_owned(),
        partitions: 3,
        codec,
        batch_bytes: 400_000,
    };
    produce::all_aged(load, records, Duration::from_secs(60)).expect("produced");
}

pub(crate) fn set_quota(address: &str, bytes_per_second: f64) -> anyhow::Result<()> {
    let entity = [("client-id".to_owned(), Some("strait".to_owned()))].into();
    let change =
        ClientQuotaChange { entity, key: "producer_byte_rate".to_owned(), value: Some(bytes_per_second) };
    let config = ClientConfig { bootstrap: vec![address.to_owned()], ..ClientConfig::default() };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let results =
        runtime.block_on(async { Cluster::connect(config).await?.alter_client_quotas(&[change]).await })?;
    Ok(results.into_iter().collect::<Result<(), _>>()?)
}

#[test]
fn requests_stay_within_the_limit_that_the_target_reports() {
    let bridge = Bridge::enter_ours(&[], &["socket.request.max.bytes=100000"]);
    fill(&bridge, "orders", "none", 10_000);
    let mut strait = bridge.strait("orders", "orders", "");
    bridge.assert_copied(&mut strait, "orders");
    assert!(strait.log().contains("`socket.request.max.bytes`"), "{}", strait.log_tail());

    let mut writer = Writer::open(&bridge.east.address(), &[]).expect("a producer");
    writer
        .send(BaseRecord::<str, str>::to("orders").partition(0).payload(&"x".repeat(150_000)))
        .expect("sent");
    writer.flush().expect("acknowledged");
    strait.wait_state(FLOW, "refused", LIMIT).expect("a record that no request can carry");
}

#[test]
fn a_distant_target_is_asked_for_its_limit_too() {
    let (bridge, front) = Front::bridge_with(
        Duration::from_millis(10),
        &["socket.request.max.bytes=100000"],
        Arc::new(|_| true),
    );
    fill(&bridge, "orders", "none", 10_000);
    let mut strait = bridge.start("orders", &Plan::one_flow(&bridge.east.address(), &front, "orders"));
    bridge.assert_copied(&mut strait, "orders");
    let log = strait.log();
    assert!(log.contains("high network latency") && log.contains("`socket.request.max.bytes`"), "{log}");
}

#[test]
fn a_limit_that_the_target_does_not_report_is_found() {
    let (bridge, front) = Front::bridge(Arc::new(|bytes| bytes <= 300_000));
    fill(&bridge, "orders", "none", 10_000);
    let mut strait = bridge.start("orders", &Plan::one_flow(&bridge.east.address(), &front, "orders"));
    bridge.assert_copied(&mut strait, "orders");
    assert!(strait.log().contains("request size limit"), "{}", strait.log_tail());
}

#[test]
fn compression_none_writes_no_compressed_batch() {
    let bridge = Bridge::enter_ours(&[], &[]);
    fill(&bridge, "orders", "zstd", 3_000);
    let mut strait = bridge.strait("orders", "orders", "compression = \"none\"");
    bridge.assert_copied(&mut strait, "orders");
    for partition in 0..3 {
        let batches = segment::batches(&bridge.west, "east.orders", partition).expect("the log");
        assert!(batches.iter().all(|batch| batch.codec == 0), "{batches:?}");
    }
}

#[test]
fn a_flow_that_a_quota_holds_back_is_throttled_and_stays_ready() {
    let bridge = Bridge::enter_ours(&[], &[]);
    set_quota(&bridge.west.address(), 20_000.0).expect("a quota");
    fill(&bridge, "orders", "none", 10_000);
    let mut strait = bridge.strait("orders", "orders", "");
    // The partitions show the quota when it has delayed the renewal of the lease too.
    let look = |strait: &Strait| {
        let partition = strait.partition(FLOW, "orders", 0)?;
        assert_ne!(partition["state"], "unreachable", "{partition}");
        Ok(if partition["state"] == "throttled" {
            Attempt::Done(())
        } else {
            Attempt::NotYet(partition.to_string())
        })
    };
    strait.wait("a throttled partition", LIMIT, look).expect("throttled");
    assert_eq!(strait.flow(FLOW).expect("the flow")["state"], "throttled");
    strait.get_text("/readyz").expect("ready");
    assert!(strait.log().contains("`producer_byte_rate`"), "{}", strait.log_tail());
}

#[test]
fn batches_that_wait_for_a_slow_target_are_combined() {
    const RECORDS: usize = 200;
    let slow = |_| {
        thread::sleep(Duration::from_millis(100));
        true
    };
    let (bridge, front) = Front::bridge(Arc::new(slow));
    let names = ["orders", "table"];
    topic::create(&bridge.east, names[0], 1, &[]).expect("a topic");
    topic::create(&bridge.east, names[1], 1, &["cleanup.policy=compact"]).expect("a topic");
    let mut strait = bridge.start("slow", &Plan::one_flow(&bridge.east.address(), &front, "orders|table"));
    strait.wait_state(FLOW, "running", LIMIT).expect("running");
    let mut writer = Writer::open(&bridge.east.address(), &[("linger.ms", "0")]).expect("a producer");
    for key in (0..RECORDS).map(|key| key.to_string()) {
        for name in names {
            writer.send(BaseRecord::<str, str>::to(name).key(&key).payload("v")).expect("sent");
        }
        // This is the pace of the load: each record arrives in a fetch response of its own.
        thread::sleep(Duration::from_millis(5));
    }
    writer.flush().expect("acknowledged");
    for name in names {
        bridge.assert_copied(&mut strait, name);
        let batches = segment::batches(&bridge.west, &format!("east.{name}"), 0).expect("the log");
        assert!(batches.len() < RECORDS / 2, "{name} was copied in {} batches", batches.len());
    }
}
