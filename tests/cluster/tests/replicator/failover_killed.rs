//! The daemon dies within every step of every operation: the next one continues or takes back, and applications are never allowed to write on
//! both sides, unless a failover says that its source did not answer in time. `STRAIT_KILLED_STEPS` (2; 100 in the tier `long`) is how many
//! steps of each operation it should die in. Short steps may be missed, except with 100, but it always dies in at least one step of each operation.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use strait_client::{Acl, ClientConfig, Cluster};
use strait_cluster_tests::access::APPLICATION;
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::plan::Plan;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::world::World;
use strait_cluster_tests::{settings, topic, wait};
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
/// Further rounds for an operation whose chosen steps were all missed. Any step will do in these.
const SPARE_ROUNDS: usize = 10;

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

/// Looks at both sides until it is over, and notes if the application may write on both. What is seen of one side is a little older.
fn watch(east: &Kafka, west: &Kafka, is_over: &AtomicBool, saw_both: &AtomicBool) -> usize {
    Runtime::new().expect("a runtime").block_on(async {
        let (east, west) = (connect(east).await, connect(west).await);
        let mut looks = 0;
        while !is_over.load(Ordering::Relaxed) {
            let is_both = may_write(&east).await && may_write(&west).await && may_write(&east).await;
            saw_both.fetch_or(is_both, Ordering::Relaxed);
            looks += 1;
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
        looks
    })
}

/// The steps of one kind of operation in which the daemon has still to die, and those in which it has died.
#[derive(Debug)]
struct Kills {
    left: Vec<String>,
    done: Vec<String>,
}

/// The steps of each operation, or some that are far apart.
fn chosen_steps(strait: &Strait, most: usize) -> BTreeMap<&'static str, Kills> {
    let of = |verb| {
        let plan = strait.change("POST", &format!("/v1/flows/{FLOW}/{verb}?dry_run=true"), &json!({}));
        let steps: Vec<String> =
            serde_json::from_value(plan.expect("a plan")["steps"].take()).expect("steps");
        let apart = steps.len().div_ceil(most);
        (verb, Kills { left: steps.into_iter().rev().step_by(apart).collect(), done: Vec::new() })
    };
    THERE_AND_BACK.map(of).into()
}

fn unix_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_millis() as u64
}

/// The step that had begun by this time and ended later, or has not ended.
fn step_at(operation: &Value, at_ms: u64) -> Option<&str> {
    let spans = |step: &&Value| {
        step["started_at_ms"].as_u64().is_some_and(|started| started <= at_ms)
            && step["ended_at_ms"].as_u64().is_none_or(|ended| ended > at_ms)
    };
    operation["steps"].as_array()?.iter().find(spans)?["step"].as_str()
}

/// Carries an operation out, and kills the daemon whenever REST shows one of the steps that are left. The daemon may get further
/// before it dies, so a kill counts for the step that spans it according to the finished operation, which is returned.
fn operate(strait: &mut Strait, verb: &str, kills: &mut Kills, takes_any_step: bool) -> Value {
    let options = json!({ "unsent": "drop", "quiet_ms": 200, "force": true });
    let id = strait.begin_operation(FLOW, verb, &options).expect("begun");
    let path = format!("/v1/flows/{FLOW}/operation");
    let (mut deadline, mut last_step) = (Instant::now() + wait::enforced(LIMIT), None);
    let mut deaths_ms = Vec::new();
    while !kills.left.is_empty() {
        // `wait_answer` would miss most steps, because it pauses between its requests.
        let operation = strait.get(&path).expect("the operation");
        let is_it = operation["id"] == id.as_str();
        if is_it && !operation["ended_at_ms"].is_null() {
            break;
        }
        assert!(Instant::now() < deadline, "{verb} does not continue: {operation:#}");
        let step = step_at(&operation, u64::MAX).filter(|_| is_it).map(str::to_owned);
        if step.is_none() || step == last_step {
            std::thread::sleep(Duration::from_micros(200));
            continue;
        }
        if kills.left.iter().any(|wanted| takes_any_step || Some(wanted) == step.as_ref()) {
            strait.kill().expect("killed");
            deaths_ms.push(unix_ms());
            strait.restart().expect("started again");
            strait.wait_answer(&path, |found| found["id"] == id.as_str()).expect("it is known");
        }
        (deadline, last_step) = (Instant::now() + wait::enforced(LIMIT), step);
    }
    strait.wait_operation(FLOW, &id).expect("it ends, and has a report");
    let operation = strait.get(&path).expect("the operation");
    for step in deaths_ms.into_iter().filter_map(|at_ms| step_at(&operation, at_ms)) {
        println!("{verb}: killed in {step}");
        kills.left.retain(|wanted| wanted != step);
        kills.done.push(step.to_owned());
    }
    operation
}

/// Goes there and back until the daemon has died in the chosen steps, or `most` times and has died in each operation.
fn operate_in_rounds(
    strait: &mut Strait,
    most: usize,
    saw_both: &AtomicBool,
) -> BTreeMap<&'static str, Kills> {
    let mut kills = chosen_steps(strait, most);
    for round in 1..=most + SPARE_ROUNDS {
        let mut is_left_open = false;
        for verb in THERE_AND_BACK {
            let of_verb = kills.get_mut(verb).expect("chosen steps");
            let takes_any_step = round > most && of_verb.done.is_empty();
            let operation = operate(strait, verb, of_verb, takes_any_step);
            // A failover waits only briefly for its source, which a busy machine can miss. The reverse closes it at the latest.
            is_left_open = match verb {
                "failover" => operation["steps"].to_string().contains("are not denied yet"),
                _ => is_left_open && verb == "reverse",
            };
            let is_both = saw_both.swap(false, Ordering::Relaxed);
            assert!(!is_both || is_left_open, "the application may write on both sides: {operation:#}");
        }
        if kills.values().all(|kills| kills.left.is_empty() || round >= most && !kills.done.is_empty()) {
            break;
        }
    }
    kills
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
    let saw_both = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let watching = scope.spawn(|| watch(&east, &west, &is_over, &saw_both));
        let kills = scope.spawn(|| operate_in_rounds(&mut strait, most, &saw_both)).join();
        is_over.store(true, Ordering::Relaxed);
        let (looks, kills) =
            (watching.join().expect("both sides answer"), kills.expect("all operations end"));
        assert!(!saw_both.load(Ordering::Relaxed), "the application may write on both sides in the end");
        println!("{looks} looks at who may write; {kills:?}");
        for (verb, Kills { left, done }) in kills {
            assert!(!done.is_empty(), "the daemon died in no step of {verb}");
            assert!(most < 100 || left.is_empty(), "the daemon did not die in {left:?} of {verb}");
        }
    });
}
