//! What `strait gateway` refuses to start with, and the size of the requests that it passes on.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::Value;

use crate::support::demo::Demo;
use crate::support::server::unreachable_pair;
use crate::support::terminal::Terminal;

#[test]
fn a_gateway_that_would_harm_its_clients_does_not_start() {
    let terminal = Terminal::new(|_| Value::Null);
    let registries = "clusters.east.schema_registry.url = 'http://127.0.0.1:1'\n\
        clusters.west.schema_registry.url = 'http://127.0.0.1:2'\n";
    let translating = "schema_ids = 'translated'\ntopic_settings = [{ topics = ['orders'], translate_schema_ids = 'value' }]\n[gateway]";
    let exposed = "[gateway]\nlisten = '0.0.0.0:19292'\nadvertised_host = 'kafka.example'";
    for (before, after, reason) in [
        (registries, translating, "has `translate_schema_ids`"),
        ("clusters.west.tls = {}\n", exposed, "west uses TLS"),
    ] {
        terminal.write("strait.toml", &format!("{before}{}{after}", unreachable_pair()));
        terminal.expect("gateway --config strait.toml --for 1s", 2, &[reason]);
        terminal.expect("check", 3, &["the gateway will not start", reason]);
    }
}

#[test]
fn the_largest_request_that_kafka_accepts_reaches_the_broker() {
    const LARGEST: usize = 100 << 20;
    let terminal = Terminal::new(|_| Value::Null);
    let demo = Demo::with_options(terminal.path("demo"), &["--gateway"]);
    demo.wait_for("status gateway", |text| text.contains("east"));
    let file = std::fs::read_to_string(demo.folder.join("strait.toml")).expect("its configuration");
    let address =
        file.split("[gateway]").nth(1).and_then(|table| table.split('"').nth(1)).expect("an address");
    // Produce 3 with the correlation id 7 and acks=1, for one partition of the unknown topic `x`.
    let head = [
        &[0, 0, 0, 3, 0, 0, 0, 7, 255, 255][..],
        &[255, 255, 0, 1, 0, 0, 255, 255],
        &[0, 0, 0, 1, 0, 1, b'x', 0, 0, 0, 1, 0, 0, 0, 0],
    ]
    .concat();
    let records = vec![0; LARGEST - head.len() - 4];
    let mut stream = TcpStream::connect(address).expect("the gateway listens");
    for part in [&(LARGEST as u32).to_be_bytes()[..], &head, &(records.len() as u32).to_be_bytes(), &records]
    {
        stream.write_all(part).expect("the gateway reads the request");
    }
    let mut answer = [0; 8];
    stream.read_exact(&mut answer).expect("the broker answers");
    assert_eq!(answer[4..], [0, 0, 0, 7]);
}
