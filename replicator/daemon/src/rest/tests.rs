//! Routes as their users call them, over a socket.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use futures_util::future::BoxFuture;
use serde_json::{Value, json};
use strait_http::{Access, Server};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::Shard;
use strait_replicator_flow::flow::FlowRegistry;
use strait_replicator_flow::status::{DaemonStatus, PartitionStatus};
use strait_replicator_operations::control::{AuditLog, Common, Control};
use strait_replicator_operations::failover::{Failover, FailoverContext};
use strait_replicator_operations::worker::WorkerRegistry;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::Instant;

use super::connect::{Action, Connect};
use super::{Events, Operations, Sources, router};

/// A server with one flow, and what was done to it.
struct Served {
    address: SocketAddr,
    status: DaemonStatus,
    done: Arc<Mutex<Vec<(String, Action)>>>,
    _stop: watch::Sender<bool>,
}

impl Served {
    async fn new() -> Self {
        let status = DaemonStatus::default();
        status.add("east--west", "east", "west");
        let done: Arc<Mutex<Vec<(String, Action)>>> = Arc::default();
        let (stop, stopped) = watch::channel(false);
        let told = Arc::clone(&done);
        let act = move |flow, action, _| {
            told.lock().expect("no panic").push((flow, action));
            Box::pin(std::future::ready(Ok(()))) as BoxFuture<'static, _>
        };
        let connect =
            Connect { status: status.clone(), address: "127.0.0.1:8080".to_owned(), act: Arc::new(act) };
        let (flows, access) = (FlowRegistry::default(), Access::without_tokens("127.0.0.1"));
        let (registry, instance) = (flows.clone(), String::new());
        let common = Common { instance, registry, status: status.clone(), store: None, file_wins: false };
        let configuration = serde_json::from_value(json!({})).expect("a configuration");
        let control = Control::new(configuration, common, None);
        let failover = Failover::new(&FailoverContext {
            hooks: Vec::new(),
            control: control.clone(),
            status: status.clone(),
            flows: flows.clone(),
            instance: String::new(),
        });
        let sources = Sources {
            failover,
            status: status.clone(),
            flows,
            workers: WorkerRegistry::default(),
            audit: AuditLog::new(access.audit(), String::new()),
            events: Events::new(stopped, &access.audit(), &control),
            control,
            operations: Operations::default(),
            started_at_ms: 5,
            connect: Some(connect),
            log: super::Log::new(None),
        };
        let server = Server::bind("127.0.0.1:0").await.expect("a port");
        let address = server.address();
        let router = router(sources, strait_http::Registry::new());
        tokio::spawn(async move { server.serve(&access, router, pending()).await });
        Self { address, status, done, _stop: stop }
    }

    /// Sends the line of a request, and gives status and body of the response.
    async fn ask(&self, line: &str) -> (u16, Value) {
        let mut stream = TcpStream::connect(self.address).await.expect("a connection");
        let request = format!("{line} HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n");
        stream.write_all(request.as_bytes()).await.expect("sent");
        let mut response = String::new();
        stream.read_to_string(&mut response).await.expect("a response");
        let (head, body) = response.split_once("\r\n\r\n").expect("a head");
        let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).expect("a status");
        (status, serde_json::from_str(body).unwrap_or_default())
    }

    fn show_partitions(&self, count: i32) {
        let now = Instant::now();
        let partition = |index| {
            let topic = if index % 2 == 0 { "orders" } else { "payments" };
            let partition =
                PartitionStatus::new((topic, index), &format!("east.{topic}"), Some(1), None, now);
            partition.in_state(StateName::Running, String::new())
        };
        let partitions: Vec<PartitionStatus> = (0..count).rev().map(partition).collect();
        self.status.update_shard(&Shard::whole("east--west"), |shard| {
            shard.show_partitions(partitions, StateName::Running);
        });
    }
}

#[tokio::test]
async fn lists_are_filtered_and_come_in_pages() {
    let served = Served::new().await;
    served.show_partitions(10);
    let (mut token, mut found) = (String::new(), Vec::new());
    for rows in [2, 2, 1] {
        let query = format!("topic=orders&state=running&limit=2{token}");
        let (status, page) = served.ask(&format!("GET /v1/flows/east--west/partitions?{query}")).await;
        let partitions = page["partitions"].as_array().expect("a list");
        assert_eq!((status, partitions.len()), (200, rows));
        found.extend(partitions.iter().filter_map(|partition| partition["partition"].as_i64()));
        token = format!("&page_token={}", page["next_page_token"].as_str().unwrap_or_default());
    }
    assert_eq!((found, token.as_str()), (vec![0, 2, 4, 6, 8], "&page_token="));
    let (_, all) = served.ask("GET /v1/flows/east--west/partitions").await;
    assert_eq!(all["partitions"].as_array().map(Vec::len), Some(10));
    let (_, topics) = served.ask("GET /v1/flows/east--west/topics?limit=1").await;
    assert_eq!(topics["topics"][0]["partition_count"], 5);
    for (query, allowed) in [("colour=red", "topic, state, behind"), ("state=red", "running, throttled")] {
        let (status, problem) = served.ask(&format!("GET /v1/flows/east--west/partitions?{query}")).await;
        let detail = problem["detail"].as_str().unwrap_or_default();
        assert!(status == 400 && detail.contains(allowed), "{status} {detail}");
    }
}

#[tokio::test]
async fn a_flow_is_controlled_as_connectors() {
    let served = Served::new().await;
    served.show_partitions(2);
    let name = "east-%3Ewest.MirrorSourceConnector";
    let (_, expanded) = served.ask("GET /connectors?expand=status&expand=info").await;
    let connector = &expanded["east->west.MirrorSourceConnector"];
    assert_eq!(connector["status"]["connector"]["state"], "RUNNING");
    assert_eq!(connector["info"]["config"]["topics"], "orders,payments");
    let (_, topics) = served.ask(&format!("GET /connectors/{name}/topics")).await;
    assert_eq!(topics["east->west.MirrorSourceConnector"]["topics"], json!(["east.orders", "east.payments"]));
    let (_, offsets) = served.ask(&format!("GET /connectors/{name}/offsets")).await;
    let partition = json!({ "cluster": "east", "topic": "payments", "partition": 1 });
    assert_eq!(offsets["offsets"][0], json!({ "partition": partition, "offset": { "offset": 0 } }));
    for (line, status) in [
        (format!("DELETE /connectors/{name}/offsets"), 405),
        (format!("PUT /connectors/{name}/pause"), 202),
        (format!("PUT /connectors/{name}/resume"), 202),
        (format!("PUT /connectors/{name}/stop"), 202),
        (format!("POST /connectors/{name}/restart"), 204),
        // Nothing failed.
        (format!("POST /connectors/{name}/restart?includeTasks=true&onlyFailed=true"), 202),
        ("PUT /connectors/east-%3Ewest.MirrorCheckpointConnector/pause".to_owned(), 409),
        ("PUT /connectors/nothing/pause".to_owned(), 404),
        (format!("PUT /connectors/{name}/pause?dry_run=true"), 400),
        (format!("POST /connectors/{name}/tasks/0/restart?dry_run=true"), 400),
        (format!("DELETE /connectors/{name}"), 405),
        ("PUT /connector-plugins/FileStreamSink/config/validate".to_owned(), 404),
    ] {
        let (found, answer) = served.ask(&line).await;
        assert_eq!(found, status, "{line}");
        assert!(status < 400 || answer["error_code"] == status && answer["message"].is_string(), "{answer}");
    }
    let (status, validated) = served.ask("PUT /connector-plugins/MirrorSource/config/validate").await;
    assert_eq!((status, &validated["name"]), (200, &connector["info"]["config"]["connector.class"]));
    let configs = validated["configs"].as_array().expect("a list");
    for key in connector["info"]["config"].as_object().expect("an object").keys() {
        assert!(configs.iter().any(|config| config["definition"]["name"] == **key), "{key} is not defined");
    }
    let done = served.done.lock().expect("no panic").clone();
    let expected = [Action::Pause, Action::Resume, Action::Pause, Action::Restart];
    assert_eq!(done, expected.map(|action| ("east--west".to_owned(), action)));
    assert_eq!(served.ask("GET /").await.1["version"], env!("CARGO_PKG_VERSION"));
}

#[tokio::test]
async fn the_lag_is_unknown_while_the_source_does_not_answer() {
    let served = Served::new().await;
    served.show_partitions(0);
    assert_eq!(served.ask("GET /v1/flows/east--west").await.1["lag_records"], 0);
    served.status.set_cluster("east", Err((StateName::Unreachable, "refused".to_owned())));
    assert_eq!(served.ask("GET /v1/flows/east--west").await.1["lag_records"], Value::Null);
}

#[tokio::test]
async fn a_fenced_flow_is_not_said_to_restart() {
    let served = Served::new().await;
    served.status.update_shard(&Shard::whole("east--west"), |shard| shard.leave_to_others(StateName::Fenced));
    for query in ["", "?dry_run=true"] {
        let (status, problem) = served.ask(&format!("POST /v1/flows/east--west/restart{query}")).await;
        let detail = problem["detail"].as_str().unwrap_or_default();
        assert!(status == 409 && detail.contains("Restart this process"), "{status} {detail}");
    }
}

#[tokio::test]
async fn changes_of_state_are_sent_when_they_happen() {
    let served = Served::new().await;
    let mut stream = TcpStream::connect(served.address).await.expect("a connection");
    stream.write_all(b"GET /v1/events HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n").await.expect("sent");
    let mut lines = BufReader::new(stream).lines();
    for (previous, state) in [(Value::Null, "waiting"), ("waiting".into(), "running")] {
        let event = loop {
            let line = lines.next_line().await.expect("a line").expect("no end");
            if let Some(data) = line.strip_prefix("data: ") {
                break serde_json::from_str::<Value>(data).expect("JSON");
            }
        };
        assert_eq!(
            (&event["flow"], &event["previous_state"], &event["state"]),
            (&"east--west".into(), &previous, &state.into())
        );
        served.show_partitions(1);
    }
}
