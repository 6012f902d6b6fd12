//! The daemon dies within every step of every operation: the next one continues or takes back, and applications are never allowed to write on
//! both sides. `STRAIT_KILLED_STEPS` (2; by hand 100) is how many steps of each operation it dies in.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::json;
use strait_client::{Acl, ClientConfig, Cluster};
use strait_cluster_tests::access::APPLICATION;
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::plan::Plan;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::world::World;
use strait_cluster_tests::{settings, topic};
use tokio::runtime::Runtime;

const FLOW: &str = "east--west";
const LIMIT: Duration = Duration::from_secs(60);
// Kafka's numbers in ACLs.
const TOPIC: i8 = 2;
const LITERAL: i8 = 3;
const WRITE: i8 = 4;
const DENY: i8 = 2;
const ALLOW: i8 = 3;
const ORDERS: &str = "orders";
const THERE_AND_BACK: [&str; 5] = ["promote", "failback", "failover", "reverse", "failback"];
const ENDED: &str = "the failover operation has ended";

fn principal() -> String {
    format!("User:{}", APPLICATION.0)
}

async fn connect(kafka: &Kafka) -> Cluster {
    let config = ClientConfig { bootstrap: vec![kafka.open_address()], ..ClientConfig::default() };
    Cluster::connect(config).await.expect("connected")
}

/// Whether the application may write to the topic.
async fn may_write(cluster: &Cluster) -> bool {
    let acls = cluster.describe_topic_acls().await.expect("ACLs");
    let has = |permission| {
        acls.iter()
            .any(|acl| acl.operation == WRITE && acl.permission == permission && acl.principal == principal())
    };
    has(ALLOW) && !has(DENY)
}

/// Looks at both sides until it is over; fails if the application may write on both. What is seen of one side is a little older.
fn watch(east: &Kafka, west: &Kafka, is_over: &AtomicBool) -> usize {
    Runtime::new().expect("a runtime").block_on(async {
        let (east, west) = (connect(east).await, connect(west).await);
        let mut looks = 0;
        while !is_over.load(Ordering::Relaxed) {
            let is_both = may_write(&east).await && may_write(&west).await && may_write(&east).await;
            assert!(!is_both, "the application may write on both sides");
            looks += 1;
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
        looks
    })
}

/// Operations with the steps in which the daemon has still to die.
type Left = BTreeMap<&'static str, Vec<String>>;

/// The steps of each operation, or some that are far apart.
fn chosen_steps(strait: &Strait, most: usize) -> Left {
    let of = |verb| {
        let plan = strait.change("POST", &format!("/v1/flows/{FLOW}/{verb}?dry_run=true"), &json!({}));
        let steps: Vec<String> =
            serde_json::from_value(plan.expect("a plan")["steps"].take()).expect("steps");
        let apart = steps.len().div_ceil(most);
        (verb, steps.into_iter().rev().step_by(apart).collect())
    };
    THERE_AND_BACK.map(of).into()
}

/// The step that was stored last as begun, by the log from a place on; none after the operation's end.
fn current_step(log: &str) -> Option<&str> {
    let (_, last) =
        log.rsplit_once("starting a step of the failover operation").filter(|_| !log.contains(ENDED))?;
    last.split_once("step=\"")?.1.split('"').next()
}

/// Carries an operation out, and kills the daemon in each of these steps. A step is taken from the list if the log shows afterwards that
/// the daemon got no further: short ones may need another round.
fn operate(strait: &mut Strait, verb: &str, left: &mut Vec<String>) {
    let (mut file, mut log) = (File::open(strait.log_path()).expect("the log"), String::new());
    file.seek(SeekFrom::End(0)).expect("its end");
    let options = json!({ "unsent": "drop", "quiet_ms": 200, "force": true });
    let id = strait.begin_operation(FLOW, verb, &options).expect("begun");
    let (mut deadline, mut last_step) = (Instant::now() + LIMIT, None);
    while !left.is_empty() && !log.contains(ENDED) {
        assert!(Instant::now() < deadline, "{verb} does not continue");
        std::thread::sleep(Duration::from_micros(100));
        file.read_to_string(&mut log).expect("the log");
        if current_step(&log) != last_step.as_deref() {
            (deadline, last_step) = (Instant::now() + LIMIT, current_step(&log).map(str::to_owned));
        }
        if current_step(&log).is_some_and(|step| left.iter().any(|wanted| wanted == step)) {
            strait.kill().expect("killed");
            file.read_to_string(&mut log).expect("the log");
            println!("{verb}: killed in {:?}", current_step(&log));
            left.retain(|step| Some(step.as_str()) != current_step(&log));
            strait.restart().expect("started again");
            deadline = Instant::now() + LIMIT;
            // An end that is stored and not logged is not logged later.
            let stored = strait
                .wait_answer(&format!("/v1/flows/{FLOW}/operation"), |found| found["id"] == id.as_str());
            if stored.expect("it is known")["state"] == "done" {
                break;
            }
        }
    }
    strait.wait_operation(FLOW, &id).expect("it ends, and has a report");
}

#[test]
fn operations_survive_their_daemon() {
    let world = World::enter();
    let (east, west) = [kafka::source(), kafka::target()]
        .map(|release| Kafka::start_for_application(release).expect("a cluster"))
        .into();
    topic::create(&east, ORDERS, 2, &[]).expect("a topic");
    let acl = Acl {
        resource_type: TOPIC,
        resource_name: ORDERS.to_owned(),
        pattern_type: LITERAL,
        principal: principal(),
        host: "*".to_owned(),
        operation: WRITE,
        permission: ALLOW,
    };
    let created =
        Runtime::new().expect("a runtime").block_on(async { connect(&east).await.create_acls(&[acl]).await });
    created.expect("answered").into_iter().for_each(|created| created.expect("created"));
    let plan = Plan::one_flow(&east.open_address(), &west.open_address(), ORDERS);
    let mut strait = Strait::start(world.folder(), &plan.with("rename = \"identity\"")).expect("strait");
    strait.wait_state(FLOW, "running", LIMIT).expect("it copies");
    let (most, is_over) = (settings::number("STRAIT_KILLED_STEPS", 2) as usize, AtomicBool::new(false));
    std::thread::scope(|scope| {
        let watching = scope.spawn(|| watch(&east, &west, &is_over));
        let operating = scope.spawn(|| {
            let mut left = chosen_steps(&strait, most);
            for _ in 0..most {
                for verb in THERE_AND_BACK {
                    operate(&mut strait, verb, left.entry(verb).or_default());
                }
                if left.values().all(Vec::is_empty) {
                    break;
                }
            }
            left
        });
        let left = operating.join();
        is_over.store(true, Ordering::Relaxed);
        let (looks, left) = (watching.join().expect("never both"), left.expect("all operations end"));
        println!("{looks} looks at who may write; not killed in {left:?}");
        assert!(most < 100 || left.values().all(Vec::is_empty), "{left:?}");
    });
}
