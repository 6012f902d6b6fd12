//! A continuous backup into the folder `saved` while the cluster changes.

use std::collections::BTreeSet;
use std::fs;
use std::process::Child;
use std::time::Duration;

use anyhow::{Context, Result};
use strait_cluster_tests::mixed::{self, MixedCluster};
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::{admin, numbered, topic, world};

use crate::joined::command::Commands;

pub(super) const PATIENCE: Duration = Duration::from_secs(120);

const CHANGES: &[&str] = &[
    "TopicCommand --create --topic orders --replica-assignment 2:1,1:2 --config min.insync.replicas=2",
    "TopicCommand --create --topic removed --config retention.ms=5000",
    "TopicCommand --create --topic widened --replication-factor 2 --config cleanup.policy=compact,delete",
    "AclCommand --add --allow-principal User:backup --cluster --operation ClusterAction",
    "AclCommand --add --deny-principal User:eve --topic ord --resource-pattern-type prefixed",
    "AclCommand --add --allow-principal User:bob --group billing",
    "kafka.admin.ConfigCommand --alter --user alice --add-config SCRAM-SHA-512=[password=canary]",
    "kafka.admin.ConfigCommand --alter --user bob --add-config SCRAM-SHA-256=[password=canary]",
    "kafka.admin.ConfigCommand --alter --user alice --client app --add-config producer_byte_rate=1000,request_percentage=5",
    "kafka.admin.ConfigCommand --alter --ip-defaults --add-config connection_creation_rate=1000",
    "kafka.admin.ConfigCommand --alter --broker 1 --add-config plugin.token=canary",
    "TopicCommand --alter --topic widened --partitions 3",
    "TopicCommand --delete --topic removed",
    "AclCommand --remove --force --allow-principal User:bob --group billing",
    "kafka.admin.ConfigCommand --alter --user bob --delete-config SCRAM-SHA-256",
    "kafka.admin.ConfigCommand --alter --user alice --client app --delete-config request_percentage",
];

const DESCRIPTIONS: &[&str] = &[
    "TopicCommand --describe",
    "AclCommand --list",
    "kafka.admin.ConfigCommand --describe --entity-type users",
    "kafka.admin.ConfigCommand --describe --entity-type users --entity-type clients",
    "kafka.admin.ConfigCommand --describe --entity-type ips",
];

/// Topics with ids, replicas and configs, ACLs, users and quotas as Kafka's tools describe them, after some other tools.
pub(super) fn describe(cluster: &MixedCluster, before: &[&str]) -> Result<BTreeSet<String>> {
    let printed = cluster.tools(&[before, DESCRIPTIONS].concat())?;
    let stays = |field: &&str| {
        !["Leader:", "Isr:", "Elr:", "LastKnownElr:"].iter().any(|name| field.starts_with(name))
    };
    let lines =
        printed[before.len()..].iter().flat_map(|text| text.lines()).filter(|line| !line.contains(" WARN "));
    Ok(lines.map(|line| line.split('\t').filter(stays).collect::<Vec<_>>().join(" ")).collect())
}

struct KilledOnDrop(Child);

impl Drop for KilledOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The backup ends by SIGKILL.
pub(super) fn follow_changes(cluster: &MixedCluster, commands: &Commands) -> Result<()> {
    let line = "tools metadata backup --to saved --command-config admin --follow --interval 100ms --snapshot-interval 5s --keep 999";
    let running = KilledOnDrop(commands.command(line).spawn()?);
    wait_until_current(commands)?;
    commands.expect("tools metadata backup --to saved --command-config admin", 5, "in use")?;
    cluster.tools(CHANGES)?;
    topic::wait_for_partitions(cluster.broker(1), "orders", 2)?;
    numbered::fill(cluster.broker(1), "orders", "order", 0..1_000);
    // Broker 2 becomes an eligible leader, which a new minimum clears.
    cluster.broker(2).stop()?;
    admin::configure(cluster.broker(1), "orders", &[("min.insync.replicas", "3")])?;
    cluster.broker(2).restart()?;
    for controller in cluster.controllers.iter().filter(|_| cluster.controllers.len() > 1) {
        controller.kill()?;
        controller.restart()?;
        wait_until_current(commands)?;
    }
    wait_until_in_sync(commands)?;
    wait_until_current(commands)?;
    drop(running);
    commands.expect(
        &format!("tools metadata show users --command-config backup --cluster-id {}", cluster.id),
        0,
        "alice",
    )?;
    commands.expect(
        &format!("tools metadata show --command-config nobody --cluster-id {}", cluster.id),
        1,
        "--operation ClusterAction",
    )?;
    commands.expect(
        "tools metadata show --command-config backup --cluster-id other",
        1,
        "another cluster",
    )?;
    assert!(
        !commands.expect("tools metadata show configs --from saved", 0, "plugin.token")?.contains("canary")
    );
    Ok(())
}

fn wait_until_current(commands: &Commands) -> Result<()> {
    let live = wait::until("the controllers answer", PATIENCE, || {
        commands.summary("--command-config admin", "offset").map(Attempt::Done)
    })?;
    wait::until("the backup has caught up", PATIENCE, || {
        let saved = commands.summary("--from saved", "offset")?;
        Ok(if saved.as_i64() >= live.as_i64() {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{saved} of {live}"))
        })
    })
}

pub(super) fn wait_until_in_sync(commands: &Commands) -> Result<()> {
    wait::until("all replicas are in sync", PATIENCE, || {
        let rows = commands.rows("tools metadata show partitions --command-config admin")?;
        let behind = rows
            .iter()
            .find(|row| row["isr"].as_array().map(Vec::len) != row["replicas"].as_array().map(Vec::len));
        Ok(behind.map_or(Attempt::Done(()), |row| Attempt::NotYet(row.to_string())))
    })
}

/// Each snapshot of a controller is Kafka's own image at an offset, while the backup has replayed the log.
pub(super) fn compare_with_snapshots_of_kafka(cluster: &MixedCluster, commands: &Commands) -> Result<()> {
    let first = commands.rows("tools metadata show generations --from saved")?[0]["first_offset"].as_i64();
    let covered = first..=commands.summary("--from saved", "offset")?.as_i64();
    let (data, mut digests) = (cluster.controllers[0].folder()?.join("data"), Vec::new());
    for entry in fs::read_dir(data.join("__cluster_metadata-0"))? {
        let (path, name) =
            entry.map(|entry| (entry.path(), entry.file_name().to_string_lossy().into_owned()))?;
        let offset =
            name.strip_suffix(".checkpoint").and_then(|id| Some(id.get(..20)?.parse::<i64>().ok()? - 1));
        let Some(offset) = offset.filter(|_| covered.contains(&offset)) else { continue };
        let alone = commands.folder.join(format!("kafka-{offset}/__cluster_metadata-0"));
        fs::create_dir_all(&alone)?;
        fs::copy(path, alone.join(name))?;
        fs::copy(data.join("meta.properties"), alone.with_file_name("meta.properties"))?;
        commands.expect(
            &format!("tools metadata backup --log-dir kafka-{offset} --to copy-{offset}"),
            0,
            "",
        )?;
        let kafka = commands.summary(&format!("--from copy-{offset}"), "digest")?;
        assert_eq!(
            commands.summary(&format!("--from saved --at-offset {offset}"), "digest")?,
            kafka,
            "offset {offset}"
        );
        digests.push((offset, kafka.to_string()));
    }
    let different = digests.iter().map(|(_, digest)| digest).collect::<BTreeSet<_>>().len();
    println!("equal to {} snapshots of Kafka, with {different} different images", digests.len());
    assert!(different >= 4, "{digests:?}");
    let (oldest, _) = digests.iter().min().context("no snapshot")?;
    commands.expect(
        &format!("tools metadata verify --from copy-{oldest} --command-config backup -o wide"),
        0,
        "same digest",
    )?;
    commands
        .expect(&format!("tools metadata backup --log-dir kafka-{oldest} --to saved"), 5, "older metadata")
        .map(drop)
}

pub(super) fn passes_all_levels(commands: &Commands) -> Result<()> {
    let jars = world::peers().env("VERSION", mixed::release().version).arg("jars").output()?.stdout;
    let rows = commands.rows(&format!(
        "tools metadata verify --from saved --command-config backup --kafka {}",
        String::from_utf8(jars)?
    ))?;
    rows.iter().rev().take(5).rev().for_each(|row| println!("{row}"));
    assert!(
        rows.iter().all(|row| row["result"] == "passed") && rows.iter().any(|row| row["level"] == 5),
        "{rows:?}"
    );
    Ok(())
}

pub(super) fn is_encrypted_and_pruned(commands: &Commands) -> Result<()> {
    fs::write(commands.folder.join("passphrase"), "open sesame\n")?;
    let line = "tools metadata backup --to sealed --command-config admin --keep 1";
    commands.expect(line, 0, "")?;
    commands.expect(&format!("{line} --passphrase-file passphrase --follow --for 1s"), 0, "")?;
    commands.expect(line, 2, "is encrypted")?;
    let generations = commands.rows("tools metadata show generations --from sealed")?;
    assert_eq!(generations.len(), 1);
    let generation =
        commands.folder.join("sealed").join(generations[0]["generation"].as_str().context("a name")?);
    assert!(!String::from_utf8_lossy(&fs::read(generation.join("snapshot.checkpoint"))?).contains("canary"));
    commands.expect("tools metadata show topics --from sealed --passphrase-file passphrase", 0, "orders")?;
    commands
        .expect("tools metadata verify --from sealed --passphrase-file admin", 2, "wrong passphrase")
        .map(drop)
}
