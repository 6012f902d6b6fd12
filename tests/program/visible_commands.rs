//! Commands find their flow themselves, and ask for the right route.

use std::cell::Cell;

use serde_json::{Value, json};

use crate::support::terminal::{Terminal, health, idle_answer, topic_set};

fn with_sets(sets: &[Value]) -> Terminal {
    let health = health(sets);
    let tables =
        json!([{ "topics": ["a.*"], "on_refused": "stop" }, { "topics": ["audit"], "rate_limit_bytes": 9 }]);
    Terminal::new(move |request| match request {
        "GET /v1/health" => health.clone(),
        "GET /v1/flows/east--west/config" => {
            json!({ "values": [{ "key": "topic_settings", "value": tables, "origin": "file" }] })
        }
        _ => idle_answer(request),
    })
}

#[test]
fn the_help_is_short() {
    let terminal = with_sets(&[]);
    let listed = |command: &str| {
        let help = terminal.expect(&format!("{command} --help"), 0, &[]);
        assert_eq!(help.contains("Address of the replicator"), command.is_empty(), "{help}");
        let lines = help.lines().skip_while(|line| *line != "Commands:").skip(1);
        lines.map_while(|line| line.split_whitespace().next()).filter(|name| *name != "help").count()
    };
    assert_eq!(["", "flow", "failover", "repair", "config"].map(listed), [15, 9, 6, 6, 7]);
}

#[test]
fn a_command_finds_the_only_flow_and_its_route() {
    let terminal = with_sets(&[topic_set("west")]);
    for (line, method, route) in [
        ("status lag --behind", "GET", "/partitions?behind=true"),
        ("status east->west topics --state orphaned", "GET", "/topics?state=orphaned"),
        ("status groups --group billing", "GET", "/groups/billing"),
        ("status readiness --now", "POST", "/readiness:evaluate"),
        ("status active --topic orders", "GET", "/active?topic=orders"),
        ("status settings", "GET", "/config"),
        ("status topic-configs", "GET", "/configs"),
        ("flow update rename_template=a--b paused=true", "PATCH", ""),
        ("flow update --add-topic orders", "POST", "/topics/orders/add"),
        ("flow update --remove-topic orders", "POST", "/topics/orders/remove"),
        ("flow update --limit 1MiB --topic orders", "POST", "/topics/orders/limit"),
        ("flow pause --topic orders --partition 1", "POST", "/topics/orders/pause"),
        ("flow resume --topic orders", "POST", "/topics/orders/resume"),
        ("repair reset orders --to-latest --yes", "POST", "/topics/orders/reset"),
        ("repair restore orders --yes", "POST", "/topics/orders/restore"),
        ("repair prune a b --yes", "POST", "/topics/b/prune"),
        ("failover drill", "POST", "/drills"),
        ("failover drill isolate", "POST", "/drills"),
        ("failover now --yes --quiet-for 1s", "POST", "/failover"),
        ("failover reverse --yes", "POST", "/reverse"),
        ("failover approve", "POST", "/operation/approve"),
        ("failover abort", "POST", "/operation/abort"),
        ("failover report 12-promote", "GET", "/reports/12-promote?format=markdown"),
        ("failover report --drill", "GET", "/drills/latest?format=markdown"),
    ] {
        terminal.expect(line, 0, &[]);
        let [request, ..] = terminal.requests().pop().expect("a request");
        assert_eq!(request, format!("{method} /v1/flows/east--west{route}"), "{line}");
    }
}

#[test]
fn an_ambiguous_command_changes_nothing() {
    let terminal = with_sets(&[topic_set("west"), topic_set("north")]);
    for (line, text) in [
        ("flow pause", "east--north, east--west"),
        ("failover abort", "east--north, east--west"),
        ("flow delete --yes", "<FLOW>"),
        ("flow pause east--west --partition 1", "--topic"),
        ("flow pause east--west --topic a --for 1h", "--for"),
        ("flow update east--west", "one kind of change"),
        ("flow update east--west paused=true --limit 1", "one kind of change"),
        ("flow update east--west --topic a paused=true", "for a single topic"),
        ("flow update east--west --topic audit --unset on_refused", "shares `on_refused`"),
        ("repair recopy east--west --yes", "name the topic"),
        ("status topcis", "one of the sections"),
        ("status east--west losses --topic a", "--topic needs"),
        ("status east--west losses --check", "--check needs"),
    ] {
        terminal.expect(line, 2, &[text]);
    }
    assert!(terminal.requests().iter().all(|[line, ..]| line.starts_with("GET")));
}

#[test]
fn after_a_move_the_flow_is_the_way_back() {
    let mut set = topic_set("west");
    set["copies"][0]["flow"] = json!("west--east");
    let terminal = Terminal::new(move |request| match request {
        "GET /v1/health" => health(std::slice::from_ref(&set)),
        _ if request.starts_with("POST") => idle_answer(request),
        _ => json!({ "started_at_ms": if request.contains("west--east") { 2 } else { 1 } }),
    });
    for (line, route) in [("flow pause", "pause"), ("failover abort", "operation/abort")] {
        terminal.expect(line, 0, &[]);
        assert_eq!(
            terminal.requests().pop().expect("a request")[0],
            format!("POST /v1/flows/west--east/{route}")
        );
    }
}

#[test]
fn the_update_of_one_topic_keeps_all_other_settings() {
    let terminal = with_sets(&[topic_set("west")]);
    let shared = json!({ "topics": ["a.*"], "on_refused": "stop" });
    let own = json!({ "topics": ["audit"], "rate_limit_bytes": 9 });
    for (change, tables) in [
        ("audit on_refused=skip", json!([{ "topics": ["audit"], "on_refused": "skip" }, shared, own])),
        (
            "audit drop_headers=x,y",
            json!([shared, { "topics": ["audit"], "rate_limit_bytes": 9, "drop_headers": ["x", "y"] }]),
        ),
        (
            "pay.eu drop_if=[{tombstone=true}]",
            json!([shared, own, { "topics": [r"pay\.eu"], "drop_if": [{ "tombstone": true }] }]),
        ),
        ("audit --unset rate_limit_bytes", json!([shared])),
    ] {
        terminal.expect(&format!("flow update --topic {change}"), 0, &[]);
        let [_, head, body] = terminal.requests().pop().expect("a request");
        assert!(head.to_lowercase().contains("if-match: \"7\""), "{head}");
        assert_eq!(body, json!({ "topic_settings": tables }).to_string());
    }
}

#[test]
fn a_wait_prints_its_result_as_json() {
    let now_ms = Cell::new(0);
    let terminal = Terminal::new(move |request| match request {
        "GET /v1/flows/east--west/partitions" => {
            now_ms.set(now_ms.get() + 1_000);
            json!({ "partitions": [{ "topic": "orders", "partition": 0, "state": "running", "detail": "",
                "position": 5, "source_end": 5, "lag_measured_at_ms": now_ms.get() }], "topics_listed_at_ms": now_ms.get() })
        }
        "GET /v1/health" => health(&[]),
        "GET /v1/flows/west--east" => {
            json!({ "id": "west--east", "source": "west", "target": "east", "state": "paused",
            "inactive": { "is_failed_over": false, "next_step": "" } })
        }
        _ => idle_answer(request),
    });
    for (flow, code, result, left) in [
        ("east--west", 0, "caught_up", Some(0)),
        ("west--east", 3, "stopped", None),
        ("a--b", 7, "timed_out", None),
    ] {
        let text = terminal.expect(&format!("flow wait {flow} --timeout 1ms -o json"), code, &[]);
        let printed: Value = serde_json::from_str(&text).expect("JSON");
        assert_eq!((&printed["result"], printed["records_left"].as_i64()), (&json!(result), left));
    }
}

#[test]
fn a_wait_does_not_end_before_the_flow_has_found_all_topics() {
    let refused = json!([{ "topic": "new", "state": "refused", "reason": "no quota" }]);
    for (listed_at_ms, not_copied, code, text) in [
        (json!(2), json!([]), 0, "has caught up"),
        (json!(1), json!([]), 7, "new topics"),
        (Value::Null, json!([]), 7, "new topics"),
        (json!(2), refused, 3, "new is not copied: no quota"),
    ] {
        let terminal = Terminal::new(move |request| match request {
            "GET /v1/flows/east--west/partitions" => {
                json!({ "topics_listed_at_ms": listed_at_ms, "partitions": [{ "topic": "orders",
                "partition": 0, "state": "running", "detail": "", "position": 5, "source_end": 5, "lag_measured_at_ms": 2 }] })
            }
            "GET /v1/flows/east--west/topics?state=refused" => {
                json!({ "topics": [], "not_copied": not_copied })
            }
            "GET /v1/health" => health(&[]),
            _ => idle_answer(request),
        });
        terminal.expect("flow wait east--west --timeout 1ms", code, &[text]);
    }
}

#[test]
fn a_plan_names_the_file_and_the_line_of_an_error() {
    let terminal = with_sets(&[]);
    terminal.write("new.toml", "\n[flows\n");
    terminal.expect("config plan new.toml", 2, &["new.toml: invalid TOML at line 2"]);
    terminal.write("new.yaml", "flows:\n  - source: east\n    topics:\n\n    target: west\n");
    terminal.expect("config plan new.yaml", 2, &["new.yaml: a value is empty near line 3"]);
}

#[test]
fn the_preview_of_a_deletion_says_that_topics_stay() {
    let terminal = Terminal::new(|_| {
        json!({ "flow": "east--west", "dry_run": true, "kind": "deleted", "applied": "at_once", "settings": [],
            "topics": { "added": [], "removed": [{ "topic": "orders", "remote_topic": "east.orders" }] } })
    });
    terminal.expect("flow delete east--west --dry-run", 0, &["would stop copying", "records stay"]);
}

#[test]
fn a_column_of_dates_is_not_named_after_milliseconds() {
    let changes = json!([{ "key": "paused", "from": false, "to": true }]);
    let terminal = Terminal::new(move |_| json!({ "entries": [{ "at_ms": 0, "changes": changes }] }));
    terminal.expect("audit", 0, &["AT  ", "1970-01-01T00:00:00Z  paused: false -> true"]);
}
