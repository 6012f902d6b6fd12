//! All controllers lose their disks, when the cluster is ahead of the backup by a leader epoch, records and a topic.

use std::fs;
use std::time::Instant;

use anyhow::Result;
use strait_cluster_tests::mixed::{FIRST_CONTROLLER_ID, MixedCluster, start_all};
use strait_cluster_tests::{admin, numbered};

use super::backup::{describe, wait_until_in_sync};
use crate::joined::command::Commands;

pub(super) fn after_loss_of_all_controllers(cluster: &MixedCluster, commands: &Commands) -> Result<()> {
    let described =
        describe(cluster, &["LeaderElectionCommand --election-type preferred --all-topic-partitions"])?;
    let (broker, data) = (cluster.broker(1), cluster.broker(1).folder()?.join("data"));
    admin::create_at(broker, "later", 1)?;
    numbered::fill(broker, "later", "late", 0..10);
    numbered::fill(broker, "orders", "order", 1_000..2_000);
    for controller in &cluster.controllers {
        controller.kill()?;
        fs::remove_dir_all(controller.folder()?.join("data"))?;
    }
    commands.expect("tools metadata restore --from saved --to never --node-id 1", 3, &broker.address())?;

    let began = Instant::now();
    cluster.brokers.values().try_for_each(|broker| broker.kill())?;
    commands.expect(&format!("tools metadata backup --log-dir {} --to of-broker", data.display()), 0, "")?;
    commands.expect("tools metadata show topics --from of-broker", 0, "later")?;
    for (id, controller) in (FIRST_CONTROLLER_ID..).zip(&cluster.controllers) {
        let line = format!(
            "tools metadata restore --from saved --to {}/data --node-id {id}",
            controller.folder()?.display()
        );
        commands.expect(&line, 0, &cluster.id)?;
        commands.expect(&line, 5, "empty or freshly formatted")?;
    }
    let written = began.elapsed();
    start_all(cluster.controllers.iter().chain(cluster.brokers.values()))?;
    wait_until_in_sync(commands)?;
    println!("restored after {written:?}, all replicas in sync after {:?}", began.elapsed());

    assert_eq!(describe(cluster, &[])?, described);
    numbered::fill(broker, "orders", "order", 2_000..3_000);
    assert_eq!(numbered::values(broker, "orders")?, numbered::expected("order", 0..3_000));
    let names: Vec<_> =
        fs::read_dir(data)?.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    assert!(names.iter().any(|name| name.starts_with("later-0") && name.ends_with("-stray")), "{names:?}");
    commands.expect("tools metadata verify --from saved --command-config admin", 3, "level 4")?;
    commands.expect("tools metadata backup --to saved --command-config admin", 0, "").map(drop)
}
