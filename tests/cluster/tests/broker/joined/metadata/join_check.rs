//! `strait tools cluster check` and `strait broker --join` name each obstacle, and leave the cluster as it is.

use std::fs;

use anyhow::{Context, Result};
use strait_cluster_tests::admin;
use strait_cluster_tests::mixed::MixedCluster;

use super::{AUTHORIZER, security};
use crate::joined::command::Commands;

struct Applicant<'a> {
    commands: &'a Commands,
    options: String,
}

impl Applicant<'_> {
    fn configure(&self, properties: &str) -> Result<()> {
        let text = format!(
            "node.id=7\nlisteners=PLAINTEXT://127.0.0.1:0\noffsets.topic.num.partitions=5\n\
             transaction.state.log.num.partitions=5\n{}\n{properties}",
            security("admin")
        );
        Ok(fs::write(self.commands.folder.join("server.properties"), text)?)
    }

    fn check(&self, code: i32, text: &str) -> Result<()> {
        self.commands.expect(&format!("tools cluster check {} -o jsonl", self.options), code, text).map(drop)
    }

    fn is_refused(&self, properties: &str, code: i32, text: &str) -> Result<()> {
        self.configure(properties)?;
        let digest = || self.commands.summary("--command-config admin", "digest");
        let before = digest()?;
        self.check(code, text)?;
        self.commands.expect(&format!("broker {} --for 60s", self.options), 1, text)?;
        assert_eq!(digest()?, before);
        Ok(fs::remove_dir_all(self.commands.folder.join("applicant"))?)
    }

    fn is_refused_with_ids(&self, cluster: &str, directory: &str, text: &str) -> Result<()> {
        let folder = self.commands.folder.join("applicant");
        fs::create_dir(&folder)?;
        fs::write(
            folder.join("meta.properties"),
            format!("version=1\nnode.id=7\ncluster.id={cluster}\ndirectory.id={directory}"),
        )?;
        self.is_refused("", 3, text)
    }
}

pub(super) fn names_each_obstacle(cluster: &MixedCluster, commands: &Commands) -> Result<()> {
    let options =
        format!("--join {} --data applicant --config server.properties", cluster.broker(1).address());
    let applicant = Applicant { commands, options };
    if commands
        .expect("tools metadata show features --command-config admin", 0, "")?
        .contains("share.version")
    {
        applicant.is_refused("", 3, "kafka-features downgrade --feature share.version=0")?;
        applicant.is_refused("", 3, "kafka-features downgrade --feature streams.version=0")?;
        cluster.tools(&["FeatureCommand downgrade --feature share.version=0 --feature streams.version=0"])?;
    }
    applicant.configure("log.retention.hours=1")?;
    applicant.check(0, "set log.retention.hours=168")?;
    assert!(!commands.folder.join("applicant").exists());

    let count = "transaction.state.log.num.partitions";
    applicant.is_refused(&format!("{count}=50"), 3, "different coordinators from __transaction_state")?;
    admin::create(cluster.broker(1), "__transaction_state", 5, &[])?;
    applicant.check(0, &format!("set {count}=5"))?;

    applicant.is_refused("node.id=2", 3, "node.id 2 is already running")?;
    applicant.is_refused("node.id=100", 3, "is already used by a controller")?;
    applicant.is_refused(
        "listeners=OTHER://127.0.0.1:0\ninter.broker.listener.name=OTHER",
        3,
        "has no listener named OTHER",
    )?;
    applicant.is_refused("authorizer.class.name=", 3, AUTHORIZER)?;
    applicant.is_refused(&security("nobody"), 1, "--operation ClusterAction")?;
    let ids = fs::read_to_string(cluster.broker(2).folder()?.join("data/meta.properties"))?;
    let directory =
        ids.lines().find_map(|line| line.strip_prefix("directory.id=")).context("no directory")?;
    applicant.is_refused_with_ids(&cluster.id, directory, "belongs to broker 2")?;
    applicant.is_refused_with_ids(&cluster.id, "AAAAAAAAAAAAAAAAAAAAAQ", "is reserved")?;
    applicant.is_refused_with_ids("other", "BBBBBBBBBBBBBBBBBBBBBA", "belongs to cluster other")?;
    admin::create(cluster.broker(1), "tiered", 1, &["remote.storage.enable=true"])?;
    applicant.is_refused("", 3, "such as tiered")
}
