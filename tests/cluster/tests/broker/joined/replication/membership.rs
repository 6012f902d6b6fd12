//! How a Strait broker follows what the controllers decide, and what it tells operators about it.

use std::io::{Read, Write};
use std::net::TcpStream;

use anyhow::{Result, ensure};
use strait_cluster_tests::mixed::MixedCluster;
use strait_wire::api_key::ApiKey;

use super::topic::{PATIENCE, Topic, until};
use crate::http;
use crate::joined::command::Commands;

/// Sends version 0 of a flexible request that `strait-wire` does not define. Its response must have no error.
fn tell_controller(cluster: &MixedCluster, key: ApiKey, body: &[u8]) -> Result<()> {
    // After the key: the version, the correlation id, an empty client id, and no tagged fields.
    let frame = [&key.0.to_be_bytes()[..], &[0; 9], body].concat();
    let mut stream = TcpStream::connect(cluster.controller_addresses())?;
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.write_all(&[&u32::try_from(frame.len())?.to_be_bytes()[..], &frame].concat())?;
    // The length, the correlation id, no tagged fields, the throttle time, and the error code.
    let mut response = [0; 15];
    stream.read_exact(&mut response)?;
    ensure!(response[13..] == [0, 0], "{key}: {response:?}");
    Ok(())
}

/// Kafka 4.4 writes a record that earlier versions lack, which both the brokers and the backup have to replay.
pub(super) fn an_unregistered_controller_stops_nothing(cluster: &MixedCluster) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let commands = Commands { folder: folder.path().to_owned() };
    let controllers = || {
        commands.expect(
            &format!("tools metadata backup --bootstrap {} --to saved", cluster.controller_addresses()),
            0,
            "",
        )?;
        commands.summary("--from saved", "RegisterControllerRecord")
    };
    let id = 5_i32.to_be_bytes();
    // The incarnation id, no migration from ZooKeeper, no listeners, no features, and no tagged fields.
    tell_controller(cluster, ApiKey::CONTROLLER_REGISTRATION, &[&id[..], &[7; 16], &[0, 1, 1, 0]].concat())?;
    until("two controllers are registered", controllers, |count| *count == 2)?;
    tell_controller(cluster, ApiKey::UNREGISTER_CONTROLLER, &[&id[..], &[0]].concat())?;
    until("one controller is registered", controllers, |count| *count == 1)?;
    commands.expect("tools metadata verify --from saved", 0, "passed")?;
    Topic::create(cluster, "afterwards", &[1, 2, 3], &[]).map(drop)
}

/// The controller accepts `internal.segment.bytes`, which Strait does not know.
pub(super) fn an_unenforced_config_is_reported(cluster: &MixedCluster) -> Result<()> {
    const WARNING: &str = "the topic config internal.segment.bytes is unknown to Strait and is not enforced (topic unenforced-1)";
    Topic::create(cluster, "unenforced", &[1], &["internal.segment.bytes=100000"])?;
    until("the broker warns", || cluster.broker(1).log(), |log| log.contains(WARNING))?;
    let folder = tempfile::tempdir()?;
    let line = format!(
        "tools cluster check --join {} --node-id 7 --data new --listen 127.0.0.1:0 -o jsonl",
        cluster.broker(1).address()
    );
    // The applicant's defaults also give errors, because the coordinators' topics do not exist yet.
    Commands { folder: folder.path().to_owned() }.expect(&line, 3, WARNING).map(drop)
}

/// A broker that cannot reach a controller must assume that it is fenced.
pub(super) fn readiness_follows_the_session(cluster: &MixedCluster) -> Result<()> {
    let address = cluster.broker(1).http_address()?;
    let wait_for = |path, status: &str, text: &str| {
        let is_wanted =
            |answer: &String| answer.starts_with(&format!("HTTP/1.1 {status}")) && answer.contains(text);
        until(&format!("{path} answers {status}"), || http::get(&address, path), is_wanted).map(drop)
    };
    wait_for("/readyz", "200", "ok")?;
    cluster.controllers[0].paused(|| {
        wait_for("/readyz", "503", "may be fenced")?;
        wait_for("/livez", "200", "ok")
    })?;
    wait_for("/readyz", "200", "ok")
}
