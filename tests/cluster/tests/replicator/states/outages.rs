//! Either cluster is dead, hung, cut off, slow or refuses the login: within seconds the flow reports it, and it recovers without help.
//! Each flow has an outage of its own, all at once, on the same two brokers.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::Result;
use serde_json::Value;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::numbered::fill;
use strait_cluster_tests::proxy::{Fault, Proxy};
use strait_cluster_tests::strait::{Flow, Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{ports, topic};

const TOPIC: &str = "orders";
const PASSWORD: &str = "right";
/// From the beginning of an outage until everything says so.
const SHOWN_WITHIN: Duration = Duration::from_secs(10);
/// From its end until everything is copied.
const MENDED_WITHIN: Duration = Duration::from_secs(40);
const STOPPED_WITHIN: Duration = Duration::from_secs(5);

const SOURCE: usize = 0;
const TARGET: usize = 1;

/// What happens to a flow. Its id names both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outage {
    Line(&'static str, Fault),
    Refused,
}

const OUTAGES: [Outage; 5] = [
    Outage::Line("dead", Fault::Dead),
    Outage::Line("hung", Fault::Hung),
    Outage::Line("cut", Fault::Cut),
    Outage::Line("slow", Fault::Slow),
    Outage::Refused,
];

impl Outage {
    fn name(self) -> &'static str {
        match self {
            Self::Line(name, _) => name,
            Self::Refused => "refused",
        }
    }

    fn state(self) -> &'static str {
        if self == Self::Refused { "unauthorized" } else { "unreachable" }
    }
}

/// A flow and the side that has the outage, with the line to it.
struct Case {
    outage: Outage,
    side: usize,
    line: Proxy,
    password: PathBuf,
}

impl Case {
    /// Aliases of source and target.
    fn aliases(&self) -> [String; 2] {
        let side = if self.side == SOURCE { "source" } else { "target" };
        ["a", "b"].map(|end| format!("{}-{side}-{end}", self.outage.name()))
    }

    fn flow(&self) -> String {
        self.aliases().join("--")
    }

    fn begin(&self) {
        match self.outage {
            Outage::Line(_, fault) => self.line.set(fault),
            Outage::Refused => {
                fs::write(&self.password, "wrong").expect("written");
                self.line.reset();
            }
        }
    }

    fn end(&self) {
        self.line.set(Fault::Nothing);
        fs::write(&self.password, PASSWORD).expect("written");
    }
}

/// Two brokers, and a flow for each outage of each side.
struct Setup {
    // Fields end in this order.
    strait: Strait,
    cases: Vec<Case>,
    ends: [Kafka; 2],
}

impl Setup {
    fn start(folder: &Path) -> Result<Self> {
        let password = folder.join("password");
        fs::write(&password, PASSWORD)?;
        let (mut cases, mut ends) = (Vec::new(), Vec::new());
        for side in [SOURCE, TARGET] {
            let mut listeners = "PLAINTEXT://127.0.0.1:{port}".to_owned();
            let (mut advertised, mut protocols) = (listeners.clone(), "PLAINTEXT:PLAINTEXT".to_owned());
            for outage in OUTAGES {
                let (port, name) = (ports::free(), outage.name().to_uppercase());
                let line = Proxy::start(port)?;
                listeners += &format!(",{name}://127.0.0.1:{port}");
                advertised += &format!(",{name}://127.0.0.1:{}", line.port);
                let protocol = if outage == Outage::Refused { "SASL_PLAINTEXT" } else { "PLAINTEXT" };
                protocols += &format!(",{name}:{protocol}");
                cases.push(Case { outage, side, line, password: password.clone() });
            }
            let properties = [
                format!("listeners={listeners}"),
                format!("advertised.listeners={advertised}"),
                format!("listener.security.protocol.map={protocols}"),
                "sasl.enabled.mechanisms=PLAIN".to_owned(),
                format!("sasl.jaas.config=a.PlainLoginModule required user_strait=\"{PASSWORD}\";"),
            ];
            ends.push(Kafka::start_with(OURS, &properties.each_ref().map(String::as_str))?);
        }
        let ends: [Kafka; 2] = ends.try_into().expect("two brokers");
        topic::create(&ends[SOURCE], TOPIC, 1, &[])?;
        let strait = Strait::start(folder, &plan(&cases, &ends, ""))?;
        Ok(Self { strait, cases, ends })
    }

    fn fill(&self, numbers: std::ops::Range<i64>) {
        fill(&self.ends[SOURCE], TOPIC, "order", numbers);
    }

    /// Waits until all flows are as `check` wants them; `None` from it is well, else how the flow is.
    fn wait(&mut self, what: &str, limit: Duration, check: impl Fn(&Case, &Value) -> bool) {
        let begun = Instant::now();
        let cases = &self.cases;
        let look = |strait: &Strait| {
            let odd = cases.iter().filter_map(|case| match strait.flow(&case.flow()) {
                Ok(flow) if check(case, &flow) => None,
                Ok(flow) => Some(shown(&flow)),
                Err(error) => Some(format!("{error:#}")),
            });
            let odd: Vec<String> = odd.collect();
            Ok(if odd.is_empty() { Attempt::Done(()) } else { Attempt::NotYet(odd.join("\n")) })
        };
        self.strait.wait(what, limit, look).unwrap_or_else(|error| panic!("{error:#}"));
        println!("{what}: after {:.1?}", begun.elapsed());
    }

    /// Waits until a lag of nothing was measured after what was written before.
    fn wait_level(&mut self) {
        let written_at = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time").as_millis();
        self.wait("all flows are level", MENDED_WITHIN, |_, flow| {
            let is_measured =
                flow["lag_measured_at_ms"].as_u64().is_some_and(|at| u128::from(at) > written_at);
            is_measured
                && flow["state"] == "running"
                && flow["lag_records"] == 0
                && flow["lag_seconds"] == 0.0
        });
        assert_eq!(self.strait.get_text("/readyz").expect("ready"), "ok\n");
    }
}

/// A flow for each case; `extra` goes into each.
fn plan(cases: &[Case], ends: &[Kafka; 2], extra: &str) -> Plan {
    let mut plan = Plan::default();
    for case in cases {
        let aliases = case.aliases();
        for (side, alias) in aliases.iter().enumerate() {
            let through_line = format!("127.0.0.1:{}", case.line.port);
            let address = if side == case.side { through_line } else { ends[side].address() };
            plan.clusters.push((alias.clone(), address));
        }
        let mut more = format!("heartbeat_interval_ms = 0\n{extra}\n");
        if case.outage == Outage::Refused {
            more += &format!(
                "[clusters.{}.sasl]\nmechanism = \"PLAIN\"\nusername = \"strait\"\npassword_file = {:?}\n",
                aliases[case.side], case.password
            );
        }
        let [source, target] = aliases;
        plan.flows.push(Flow { source, target, topics: vec![TOPIC.to_owned()], extra: more });
    }
    plan
}

fn shown(flow: &Value) -> String {
    let fields = ["id", "state", "lag_records", "lag_seconds", "lag_measured_at_ms", "last_error"];
    fields.map(|field| flow[field].to_string()).join(" ")
}

#[test]
fn outages_are_shown_and_pass() {
    let world = World::enter();
    let mut place = Setup::start(world.folder()).expect("two brokers and Strait");
    place.fill(0..100);
    place.wait_level();

    place.cases.iter().for_each(Case::begin);
    place.fill(100..120);
    place.wait("all outages are shown", SHOWN_WITHIN, |case, flow| {
        // Nobody knows what a source has that does not answer; that it is not known takes time to matter.
        let lag = (case.side != SOURCE).then_some(20);
        let seconds = flow["lag_seconds"].as_f64().unwrap_or_default();
        let error = flow["last_error"].as_str().unwrap_or_default();
        let is_named = error.contains(&case.aliases()[case.side]);
        flow["state"] == case.outage.state()
            && flow["lag_records"].as_i64() == lag
            && seconds > 1.0
            && is_named
    });
    let unready = place.strait.get_text("/readyz").expect_err("not ready").to_string();
    for case in &place.cases {
        assert!(unready.contains("503") && unready.contains(&case.flow()), "{unready}");
    }

    place.cases.iter().for_each(Case::end);
    place.wait_level();
    stops_at_once(&mut place);
    lag_is_known_where_nothing_is_copied(&mut place);
}

/// Whatever does not answer.
fn stops_at_once(place: &mut Setup) {
    place.fill(120..5_000);
    place.cases.iter().for_each(Case::begin);
    place.fill(5_000..5_010);
    let begun = Instant::now();
    assert_eq!(place.strait.stop(STOPPED_WITHIN).expect("stopped in time"), Some(0), "exit code");
    println!("stopped after {:.1?}", begun.elapsed());
    place.strait.restart().expect("started");
    place.strait.wait_up().expect("the port is free");
    place.cases.iter().for_each(Case::end);
    place.wait_level();
}

/// Half of the flows are paused, the others can't start since their targets are dead.
fn lag_is_known_where_nothing_is_copied(place: &mut Setup) {
    assert_eq!(place.strait.stop(STOPPED_WITHIN).expect("stopped in time"), Some(0), "exit code");
    let (paused, dead): (Vec<Case>, Vec<Case>) =
        std::mem::take(&mut place.cases).into_iter().partition(|case| case.side == SOURCE);
    let mut both = plan(&paused, &place.ends, "paused = true");
    let others = plan(&dead, &place.ends, "");
    both.clusters.extend(others.clusters);
    both.flows.extend(others.flows);
    dead.iter().for_each(|case| case.line.set(Fault::Dead));
    place.strait.restart_with(&both).expect("started");
    place.fill(5_010..5_015);
    place.cases = paused.into_iter().chain(dead).collect();
    place.wait("lag of flows that copy nothing", SHOWN_WITHIN, |case, flow| {
        let state = if case.side == SOURCE { "paused" } else { "unreachable" };
        flow["state"] == state && flow["lag_records"] == 5
    });
    let lag = wait::until("a metric", SHOWN_WITHIN, || {
        place.strait.metric("strait_flow_lag_records", &[]).map(Attempt::Done)
    });
    assert_eq!(lag.expect("a metric"), 50.0);
}
