//! `strait config plan` says exactly what the reload then does.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io::ErrorKind;
use std::net::TcpListener;

use serde_json::{Value, json};
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::random::Random;

use super::Site;

/// Values by `FLOW KEY`, or by the path of a key outside the flows.
type Values = BTreeMap<String, Value>;

/// The keys that are edited, each with two values other than its default.
fn choices() -> Vec<(&'static str, [Value; 2])> {
    vec![
        ("east--west paused", [json!(true), json!(true)]),
        ("east--west topics", [json!(["orders"]), json!(["orders", "pay.*"])]),
        ("east--west rate_limit_bytes", [json!(1_000_000), json!(2_000_000)]),
        ("east--west on_refused", [json!("skip"), json!("dead_letter")]),
        ("east--west compression", [json!("zstd"), json!("none")]),
        ("east--west isolation", [json!("read_uncommitted"), json!("read_uncommitted")]),
        ("west--east rpo_target_ms", [json!(5_000), json!(6_000)]),
        ("clusters.east.client_id", [json!("one"), json!("two")]),
        ("clusters.west.request_timeout_ms", [json!(40_000), json!(50_000)]),
        ("clusters.north.client_id", [json!("one"), json!("two")]),
        ("limits.memory_bytes", [json!(32 << 20), json!(48 << 20)]),
        ("limits.requests_in_flight", [json!(2), json!(3)]),
        ("metrics.detail", [json!("topic"), json!("flow")]),
    ]
}

/// The flow `west--east` and the cluster `north` are in the file only while it has a key of theirs.
fn write(site: &Site, file: &Values) {
    let lines = |prefix: &str| {
        let keys = file.iter().filter_map(|(key, value)| {
            Some((key.strip_prefix(prefix).filter(|key| !key.contains(' '))?, value))
        });
        keys.fold(String::new(), |mut text, (key, value)| {
            let _ = writeln!(text, "{key} = {value}");
            text
        })
    };
    let (mut top, mut flows, reverse) = (lines(""), lines("east--west "), lines("west--east "));
    if top.contains("north") {
        let _ = writeln!(top, "clusters.north.bootstrap = \"{}\"", site.east.address());
    }
    if !reverse.is_empty() {
        let _ = write!(flows, "[[flows]]\nsource = \"west\"\ntarget = \"east\"\n{reverse}");
    }
    site.write(&top, &flows);
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

/// What the daemon runs with, as another route shows it. A key is left out if it has its default because nobody set it.
fn running(site: &Site) -> (Values, Values) {
    let shown = site.json("config show");
    let by_path: BTreeMap<&str, &Value> =
        list(&shown["values"]).map(|one| (text(&one["key"]), one)).collect();
    let (mut all, mut set) = (Values::new(), Values::new());
    for (path, one) in &by_path {
        let end =
            |flow: &str, end: &str| text(&by_path[format!("{flow}].{end}").as_str()]["value"]).to_owned();
        let key = path.split_once("].").map_or((*path).to_owned(), |(flow, key)| {
            format!("{}--{} {key}", end(flow, "source"), end(flow, "target"))
        });
        if one["origin"] != "default" {
            set.insert(key.clone(), one["value"].clone());
        }
        all.insert(key, one["value"].clone());
    }
    (all, set)
}

/// From and to of each key that a plan says the reload changes.
fn planned(plan: &Value) -> Values {
    let keys = list(&plan["keys"])
        .filter(|key| key["applied"] != "process_restart")
        .map(|key| (text(&key["key"]).to_owned(), key));
    let settings = list(&plan["changes"]).flat_map(|change| {
        list(&change["settings"])
            .map(move |one| (format!("{} {}", text(&change["flow"]), text(&one["key"])), one))
    });
    keys.chain(settings).map(|(key, one)| (key, json!([one["from"], one["to"]]))).collect()
}

/// Without the topics, which the flows themselves add to between a plan and its reload.
fn comparable(mut answer: Value) -> Value {
    answer["dry_run"].take();
    for change in answer["changes"].as_array_mut().expect("changes") {
        (change["dry_run"], change["topics"]) = (Value::Null, Value::Null);
    }
    answer
}

#[test]
fn after_random_edits_the_plan_is_what_the_reload_does() {
    let site = Site::running("");
    let (choices, mut random) = (choices(), Random::new(38));
    let (mut file, mut overrides) = (Values::new(), Values::new());
    let (mut changed, mut hidden_values) = (0, 0);
    for round in 0..100 {
        let mut pick = |count: usize| usize::try_from(random.between(0, 1 << 20)).expect("small") % count;
        if pick(4) == 0 {
            let (key, values) = &choices[pick(4)];
            let (value, name) = (&values[pick(2)], key.trim_start_matches("east--west "));
            let argument = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            site.expect(&format!("flow update east--west {name}={argument}"), 0, &[]);
            if file.get(*key) == Some(value) {
                overrides.remove(*key)
            } else {
                overrides.insert((*key).to_owned(), value.clone())
            };
        } else if pick(8) == 0 {
            site.expect("config reset --yes", 0, &[]);
            overrides.clear();
        }
        for _ in 0..=pick(3) {
            let (key, values) = &choices[pick(choices.len())];
            match values.get(pick(3)) {
                Some(value) => file.insert((*key).to_owned(), value.clone()),
                None => file.remove(*key),
            };
        }
        write(&site, &file);

        let (before, set_before) = running(&site);
        let (code, plan, said) = site.run("config plan --check -o json");
        let plan: Value = serde_json::from_str(&plan).unwrap_or_else(|_| panic!("round {round}: {said}"));
        assert_eq!(running(&site).0, before, "round {round}: the plan changed something");
        assert_eq!(comparable(site.json("config reload")), comparable(plan.clone()), "round {round}");
        let (after, set_after) = running(&site);
        let differing =
            set_before.keys().chain(set_after.keys()).filter(|key| before.get(*key) != after.get(*key));
        let done: Values =
            differing.map(|key| (key.clone(), json!([before.get(key), after.get(key)]))).collect();
        assert_eq!(planned(&plan), done, "round {round}: {plan}");

        let hidden: Vec<String> = list(&plan["hidden"])
            .map(|one| format!("{} {}", text(&one["flow"]), text(&one["key"])))
            .collect();
        let expected = overrides
            .iter()
            .filter(|(key, value)| file.get(*key) != Some(*value))
            .map(|(key, _)| key.clone());
        assert_eq!(hidden, Vec::from_iter(expected), "round {round}");
        let needs_restart = file.contains_key("metrics.detail");
        assert_eq!(
            plan["after_restart"],
            json!(Vec::from_iter(needs_restart.then_some("metrics.detail"))),
            "round {round}"
        );
        for (key, value) in file.iter().filter(|(key, _)| *key != "metrics.detail") {
            assert_eq!(&after[key], overrides.get(key).unwrap_or(value), "round {round}: {key}");
        }
        let differs = !done.is_empty() || !hidden.is_empty() || needs_restart;
        assert_eq!(code, Some(if differs { 8 } else { 0 }), "round {round}: {plan}");
        changed += done.len();
        hidden_values += hidden.len();
    }
    assert!(changed > 50 && hidden_values > 20, "{changed} keys changed and {hidden_values} were hidden");
}

#[test]
fn a_plan_warns_of_another_cluster_and_never_sends_secrets_elsewhere() {
    let site = Site::running("");
    site.expect("flow pause east--west --wait", 0, &[]);
    let own = fs::read_to_string(site.path("strait.toml")).expect("the file");

    let stranger = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = stranger.local_addr().expect("its address").to_string();
    let sasl = "clusters.east.sasl = { mechanism = \"PLAIN\", username = \"u\", password = \"${env:PATH}\" }";
    let sent = own.replace(&site.east.address(), &address).replace(&site.west.address(), &address);
    let sent = format!("{sasl}\n{sent}topics = [\"x\"]\n[[flows]]\nsource = \"west\"\ntarget = \"east\"\n");
    fs::write(site.path("sent.toml"), sent).expect("written");
    site.expect("config plan sent.toml", 0, &["cluster west was not checked", "paused = true of east--west"]);
    stranger.set_nonblocking(true).expect("a listener that does not wait");
    assert_eq!(stranger.accept().map(drop).map_err(|error| error.kind()), Err(ErrorKind::WouldBlock));

    let other = Kafka::start(OURS).expect("another cluster");
    fs::write(site.path("strait.toml"), own.replace(&site.west.address(), &other.address()))
        .expect("written");
    let warning =
        format!("west now points to a different cluster (id {}", other.cluster_id().expect("its id"));
    site.expect(
        "config plan --check",
        8,
        &["clusters.west.bootstrap", &warning, "paused = true of east--west"],
    );
    let plan = site.json("config plan");
    assert_eq!(plan["changes"][0]["settings"], json!([{ "key": "paused", "from": true, "to": false }]));
    assert_eq!(comparable(site.json("config reload")), comparable(plan));
    site.wait_for("status flows -o csv", "east--west,running");
}
