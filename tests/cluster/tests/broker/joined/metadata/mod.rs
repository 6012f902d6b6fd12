//! `strait tools metadata` and `strait tools cluster check` beside two brokers of Kafka, whose controllers ask for SASL. With
//! `STRAIT_BACKUP_CONTROLLERS=3` each controller is killed once during the backup, and then all lose their disks. Without
//! it the only restore is that of `strait tools metadata verify`.

mod backup;
mod damage;
mod join_check;
mod restore;

use anyhow::Result;
use strait_cluster_tests::mixed::{Layout, MixedCluster};
use strait_cluster_tests::settings;
use strait_cluster_tests::world::World;

use crate::joined::command::{Commands, login};

const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// The properties by which a node logs in at the controllers.
fn security(user: &str) -> String {
    format!(
        "controller.listener.names=CONTROLLER\nsasl.mechanism.controller.protocol=PLAIN\nsasl.enabled.mechanisms=PLAIN\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
         listener.name.controller.plain.sasl.jaas.config={}\n{AUTHORIZER}\nsuper.users=User:admin;User:ANONYMOUS",
        login(user)
    )
}

#[test]
fn metadata_is_backed_up_verified_restored_and_checked_for_a_join() -> Result<()> {
    let world = World::enter();
    // Only the controllers must allow a tiered topic.
    let broker: &[&str] = &["remote.log.storage.system.enable=false"];
    let cluster = MixedCluster::start(Layout {
        controllers: settings::number("STRAIT_BACKUP_CONTROLLERS", 1).try_into()?,
        brokers: &[broker, broker],
        properties: &[
            &security("admin"),
            "metadata.log.max.record.bytes.between.snapshots=500",
            "remote.log.storage.system.enable=true",
            "broker.session.timeout.ms=18000",
            "initial.broker.registration.timeout.ms=240000",
            "controller.quorum.request.timeout.ms=10000",
            "controller.quorum.election.timeout.ms=5000",
            "controller.quorum.fetch.timeout.ms=10000",
        ],
        is_joinable: false,
    })?;
    let commands = Commands::new(world.folder(), &cluster)?;
    backup::follow_changes(&cluster, &commands)?;
    backup::compare_with_snapshots_of_kafka(&cluster, &commands)?;
    backup::passes_all_levels(&commands)?;
    backup::is_encrypted_and_pruned(&commands)?;
    damage::is_named(&commands)?;
    if cluster.controllers.len() > 1 {
        restore::after_loss_of_all_controllers(&cluster, &commands)?;
    }
    join_check::names_each_obstacle(&cluster, &commands)
}
