//! What is made, changed and deleted. `--dry-run` asks the brokers whether they would, where they can say so.

use std::collections::BTreeMap;

use strait_client::{Cluster, NewPartitions, NewTopic, TopicConfigChange};

use super::{failed, pair};
use crate::command::kafka::{confirm, refused};
use crate::{Failure, output};

#[derive(clap::Args)]
pub(super) struct CreateArguments {
    /// Name of the topic to create.
    topic: String,
    /// Number of partitions. Default: the broker's `num.partitions`.
    #[arg(long, default_value_t = -1, hide_default_value = true)]
    partitions: i32,
    /// Number of replicas of each partition. Default: the broker's `default.replication.factor`.
    #[arg(long, default_value_t = -1, hide_default_value = true)]
    replication_factor: i16,
    /// A topic config as KEY=VALUE, such as retention.ms=86400000; can be repeated.
    #[arg(long, visible_alias = "set", value_name = "KEY=VALUE", value_parser = pair)]
    config: Vec<(String, String)>,
    /// Only show what would be done.
    #[arg(long)]
    dry_run: bool,
}

#[derive(clap::Args)]
pub(super) struct DeleteArguments {
    /// Names of the topics to delete.
    #[arg(required = true)]
    topics: Vec<String>,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
    /// Only show what would be done.
    #[arg(long)]
    dry_run: bool,
}

#[derive(clap::Args)]
pub(super) struct AlterArguments {
    /// Name of the topic to change.
    topic: String,
    /// New total number of partitions.
    #[arg(long)]
    partitions: Option<i32>,
    /// A topic config to set, as KEY=VALUE; can be repeated.
    #[arg(long, visible_alias = "config", value_name = "KEY=VALUE", value_parser = pair)]
    set: Vec<(String, String)>,
    /// Reset this config to the broker's default; can be repeated.
    #[arg(long, value_name = "KEY")]
    unset: Vec<String>,
    /// Only show what would be done.
    #[arg(long)]
    dry_run: bool,
}

fn done(dry_run: bool, what: &str) {
    output::tell(&format!("{}{what}", if dry_run { "would be " } else { "" }));
}

pub(super) async fn create(cluster: &Cluster, arguments: &CreateArguments) -> Result<(), Failure> {
    let topic = NewTopic {
        name: arguments.topic.clone(),
        partitions: arguments.partitions,
        replication_factor: arguments.replication_factor,
        configs: arguments.config.iter().cloned().collect(),
    };
    refused(cluster.create_topics(vec![topic], arguments.dry_run).await.map_err(failed)?)?;
    done(arguments.dry_run, &format!("created: {}", arguments.topic));
    Ok(())
}

pub(super) async fn delete(cluster: &Cluster, arguments: &DeleteArguments) -> Result<(), Failure> {
    let names = arguments.topics.join(", ");
    let metadata = cluster.refresh(Some(&arguments.topics)).await.map_err(failed)?;
    if let Some(missing) = arguments.topics.iter().find(|name| !metadata.topics.contains_key(*name)) {
        return Err(failed(anyhow::anyhow!("there is no topic {missing}")));
    }
    if !arguments.dry_run {
        confirm(&format!("delete {names} with all records"), arguments.yes)?;
        refused(cluster.delete_topics(&arguments.topics).await.map_err(failed)?)?;
    }
    done(arguments.dry_run, &format!("deleted: {names}"));
    Ok(())
}

pub(super) async fn alter(cluster: &Cluster, arguments: &AlterArguments) -> Result<(), Failure> {
    let AlterArguments { topic, partitions, set, unset, dry_run } = arguments;
    if partitions.is_none() && set.is_empty() && unset.is_empty() {
        return Err(Failure::WrongInput("error: give --partitions, --set or --unset".to_owned()));
    }
    let metadata = cluster.refresh(Some(std::slice::from_ref(topic))).await.map_err(failed)?;
    let known =
        metadata.topics.get(topic).ok_or_else(|| failed(anyhow::anyhow!("there is no topic {topic}")))?;
    let has = known.partitions.len();
    if let Some(total) = *partitions {
        if usize::try_from(total).is_ok_and(|total| total <= has) || total < 1 {
            let message =
                format!("error: {topic} has {has} partitions: --partitions must be greater than that");
            return Err(Failure::WrongInput(message));
        }
        if !dry_run {
            let widened = vec![NewPartitions { topic: topic.clone(), total }];
            refused(cluster.create_partitions(widened).await.map_err(failed)?)?;
        }
        done(*dry_run, &format!("expanded: {topic} from {has} to {total} partitions"));
    }
    if !set.is_empty() || !unset.is_empty() {
        let set: BTreeMap<String, String> = set.iter().cloned().collect();
        let change = TopicConfigChange { topic: topic.clone(), set, delete: unset.clone() };
        refused(cluster.incremental_alter_configs(&[change], *dry_run).await.map_err(failed)?)?;
        done(*dry_run, &format!("altered: {topic}"));
    }
    Ok(())
}
