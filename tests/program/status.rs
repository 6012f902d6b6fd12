//! The overview of `strait status` shows the daemon's model of health.

use serde_json::{Value, json};

use crate::support::terminal::{Terminal, health, idle_answer, topic_set};

fn with_health(health: Value) -> Terminal {
    let flow = json!({ "id": "east--west", "source": "east", "target": "west", "state": "running",
        "errors": [{ "subject": "groups", "error": "timeout", "at_ms": 0 }] });
    Terminal::new(move |request| match request {
        "GET /v1/health" => health.clone(),
        "GET /v1/flows" => json!({ "flows": [flow] }),
        "GET /v1/flows/east--west" => flow.clone(),
        _ if request.contains("south") => Value::Null,
        _ => idle_answer(request),
    })
}

fn without_source(target: &str) -> Value {
    let mut set = topic_set(target);
    let step = json!({ "text": "Move.", "command": format!("strait move --to {target}"), "action": "move", "flow": set["flow"] });
    set["problems"] = json!([{ "code": "cluster_down", "severity": "critical", "flow": set["flow"], "subject": "east",
        "message": "Cluster east is down", "step": step }]);
    set
}

#[test]
fn protected_topics_take_one_row() {
    let terminal = with_health(health(&[topic_set("west")]));
    let expected = "FLOW        TOPICS  VERDICT    CLIENTS_AT  COPIES          A_DISASTER_LOSES\n\
        east--west  all     protected  east        west (current)  nothing\n\nNothing needs attention.\n";
    assert_eq!(terminal.expect("status --check", 0, &[]), expected);
    terminal.expect("status summary", 0, &[expected, "CAN_FAIL_OVER", "SUBJECT  AT  ", "timeout"]);
    terminal.expect("status -o json", 0, &["\"verdict\": \"protected\"", "\"attention\": []"]);
    terminal.expect("status -o wide", 0, &["PAUSED_UNTIL_AT_MS"]);
}

#[test]
fn an_outage_is_told_once_with_one_step() {
    let terminal = with_health(health(&[without_source("west"), without_source("north")]));
    let text = terminal.expect("status --check", 3, &[]);
    assert!(
        text.ends_with(
            "Needs attention:\n  - Cluster east is down\n\nNext step: Move.\n  strait move --to west\n"
        ),
        "{text}"
    );
}

#[test]
fn a_named_flow_is_judged_alone() {
    let terminal = with_health(health(&[topic_set("west"), without_source("north")]));
    terminal.expect("status east--west --check", 0, &[]);
    terminal.expect("status east--south --check", 4, &[]);
    terminal.expect("status east--south partitions", 4, &[]);
}

#[test]
fn a_gateway_shows_client_ids_as_text_and_a_silent_instance_as_unknown() {
    let instance = |name: &str, is_silent: bool| {
        json!({ "name": name, "is_silent": is_silent, "cluster": "east", "reaches": ["east", "west"], "connections": 2,
            "address": "a:1", "seen_at_ms": 0, "clients": { "a\u{1b}[2J": 2 } })
    };
    let gateway = json!({ "cluster": "east", "phase": "serving", "instances": [instance("one", false), instance("two", true)] });
    let terminal = Terminal::new(move |_| gateway.clone());
    let text = terminal.expect("status east--west gateway", 0, &["active cluster is east"]);
    let rows =
        Vec::from_iter(text.lines().skip(1).map(|row| Vec::from_iter(row.split_whitespace()).join(" ")));
    assert_eq!(
        rows,
        ["one up east east,west 2 a\\u{1b}[2J (2)", "two silent unknown unknown unknown unknown"]
    );
    terminal.expect("status east--west gateway -o jsonl", 0, &["\"connections\":null"]);
}

#[test]
fn what_a_daemon_cannot_tell_passes_no_check() {
    let mut set = topic_set("west");
    set["verdict"] = json!("unknown");
    let terminal = with_health(health(&[set, topic_set("north")]));
    terminal.expect("status", 0, &["unknown"]);
    terminal.expect("status --check", 10, &["cannot tell"]);

    let mut readiness = idle_answer("POST /v1/flows/east--west/readiness:evaluate");
    readiness["loss"]["records"] = Value::Null;
    Terminal::new(move |_| readiness.clone()).expect("status east--west readiness", 10, &["cannot tell"]);
}

#[test]
fn a_name_neither_controls_the_terminal_nor_begins_a_line() {
    const NAME: &str = "billing\u{1b}[2J\u{9b}\u{7f}\u{202e}\r\nresult: passed";
    let step = json!({ "step": "check", "found": NAME, "ended_at_ms": 1, "is_incomplete": false });
    let operation = json!({ "id": "1", "kind": "promote", "flow": "east--west", "state": "running", "steps": [step], "waits_for": NAME });
    let terminal = Terminal::new(move |_| operation.clone());
    for format in ["table", "wide", "csv", "json", "jsonl", "yaml"] {
        let (code, out, error) = terminal.run(&format!("status east--west operation -o {format}"));
        assert_eq!(code, Some(0), "{error}");
        for text in [&out, &error] {
            assert!(
                text.contains("billing") && text.chars().all(|letter| matches!(letter, ' '..='~' | '\n')),
                "{text:?}"
            );
            assert!(text.lines().all(|line| !line.starts_with("result")), "{text:?}");
        }
        if format == "json" {
            assert_eq!(serde_json::from_str::<Value>(&out).expect("JSON")["waits_for"], NAME);
        }
    }
}
