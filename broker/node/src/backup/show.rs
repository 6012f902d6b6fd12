//! `strait tools metadata show`: the metadata of a backup or a running cluster as rows, without secrets.

use std::time::{Duration, UNIX_EPOCH};

use serde_json::{Value, json};
use strait_broker_core::metadata::{ClusterImage, acl_binding, decode_batch};
use strait_sasl::scram::ScramMechanism;
use strait_wire::metadata_record::{
    AccessControlEntryRecord, ClientQuotaRecord, ConfigRecord, MetadataRecord, PartitionRecord,
    RegisterBrokerRecord,
};

use super::Running;
use super::error::{BackupError, Damage};
use super::folder::{Backup, LOG, name_of};
use super::levels::warn_of_unknown_levels;
use super::live::LiveCluster;
use super::manifest::{ImageSummary, Manifest};
use super::reader::{Generation, Until};
use crate::state::metadata::{BROKER_RESOURCE, CLIENT_METRICS_RESOURCE, GROUP_RESOURCE, TOPIC_RESOURCE};

/// The end of the year 9999, the last that RFC 3339 can write.
const LATEST_MS: i64 = 253_402_300_799_999;

/// What is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumString, strum::VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Section {
    Summary,
    Features,
    Brokers,
    Topics,
    Partitions,
    Configs,
    Acls,
    Users,
    Quotas,
    Generations,
    /// The changes after a generation's snapshot.
    Log,
}

#[derive(Debug)]
pub struct Table {
    pub columns: &'static [&'static str],
    pub rows: Vec<Vec<Value>>,
}

macro_rules! row {
    ($($cell:expr),* $(,)?) => { vec![$(json!($cell)),*] };
}

impl Section {
    pub const NAMES: &[&str] = <Self as strum::VariantNames>::VARIANTS;

    fn table(self, rows: Vec<Vec<Value>>) -> Table {
        let columns: &[&str] = match self {
            Self::Summary => &["name", "value"],
            Self::Features => &["feature", "level"],
            Self::Brokers => &["broker", "epoch", "fenced", "rack", "listeners"],
            Self::Topics => &["topic", "id", "partitions"],
            Self::Partitions => &["topic", "partition", "leader", "leader_epoch", "replicas", "isr", "elr"],
            Self::Configs => &["type", "resource", "name", "value"],
            Self::Acls => &["principal", "host", "permission", "operation", "type", "pattern", "resource"],
            Self::Users => &["user", "mechanism", "iterations"],
            Self::Quotas => &["entity", "quota", "value"],
            Self::Generations => {
                &["generation", "first_offset", "last_offset", "from", "to", "bytes", "encrypted"]
            }
            Self::Log => &["offset", "time", "record", "fields"],
        };
        Table { columns, rows }
    }
}

/// # Errors
/// The backup can't be read.
pub fn show(backup: &Backup, until: Until, section: Section) -> Result<Table, BackupError> {
    if section == Section::Generations {
        return Ok(section.table(generation_rows(backup)?));
    }
    let generation = Generation::find(backup, until)?;
    Ok(section.table(match section {
        Section::Log => log_rows(&generation)?,
        _ => image_rows(&generation.manifest.cluster_id, generation.load()?.image(), section),
    }))
}

pub fn show_live(cluster: &LiveCluster, section: Section) -> Running<'_, Table> {
    Box::pin(async move {
        if matches!(section, Section::Generations | Section::Log) {
            return Err(BackupError::NeedsBackup);
        }
        let (cluster_id, observer) = cluster.observe().await?;
        Ok(section.table(image_rows(&cluster_id, observer.loader().image(), section)))
    })
}

fn time(millis: i64) -> String {
    humantime::format_rfc3339_millis(
        UNIX_EPOCH + Duration::from_millis(millis.clamp(0, LATEST_MS).unsigned_abs()),
    )
    .to_string()
}

fn generation_rows(backup: &Backup) -> Result<Vec<Vec<Value>>, BackupError> {
    let mut rows = Vec::new();
    for path in backup.generations()? {
        let Manifest { snapshot, log, salt, .. } = Manifest::read(&path)?;
        let (from, to, bytes) =
            (time(snapshot.timestamp_ms), time(log.timestamp_ms), snapshot.bytes.saturating_add(log.bytes));
        rows.push(row![
            name_of(&path),
            snapshot.last_offset(),
            log.last_offset(),
            from,
            to,
            bytes,
            salt.is_some()
        ]);
    }
    Ok(rows)
}

fn log_rows(generation: &Generation) -> Result<Vec<Vec<Value>>, Damage> {
    let (mut rows, path) = (Vec::new(), generation.path.join(LOG));
    for batch in &generation.log {
        for (offset, record) in decode_batch(batch).map_err(Damage::loading(&path))? {
            if !matches!(record, MetadataRecord::NoOp(_)) {
                rows.push(row![offset, time(batch.header().max_timestamp), record.name(), fields(record)]);
            }
        }
    }
    Ok(rows)
}

fn fields(mut record: MetadataRecord) -> String {
    match &mut record {
        MetadataRecord::UserScramCredential(user) => {
            return format!("name: {:?}, mechanism: {}", user.name, user.mechanism);
        }
        MetadataRecord::Config(config) => hide_secret(config),
        _ => {}
    }
    let text = format!("{record:?}");
    let fields =
        text.split_once(" { ").and_then(|(_, fields)| fields.trim_end_matches(')').strip_suffix(" }"));
    fields.unwrap_or_default().to_owned()
}

/// Only brokers have secret configs, also of plug-ins under any name. So a value is shown only if it has a known kind.
fn hide_secret(config: &mut ConfigRecord) {
    const PUBLIC: [&str; 12] = [
        "log.",
        "num.",
        "min.",
        "max.",
        "message.",
        "compression.",
        "unclean.",
        "leader.",
        "follower.",
        "replica.",
        "background.",
        "cordoned.",
    ];
    if config.resource_type == BROKER_RESOURCE && !PUBLIC.iter().any(|prefix| config.name.starts_with(prefix))
    {
        config.value = config.value.take().map(|_| "[hidden]".to_owned());
    }
}

fn image_rows(cluster_id: &str, image: &ClusterImage, section: Section) -> Vec<Vec<Value>> {
    warn_of_unknown_levels(image);
    if section != Section::Summary {
        return image.records().filter_map(|record| record_row(image, section, record)).collect();
    }
    let ImageSummary { digest, records, .. } = ImageSummary::of(image);
    let mut rows = vec![
        row!["cluster_id", cluster_id],
        row!["offset", image.offset()],
        row!["epoch", image.epoch()],
        row!["time", time(image.timestamp())],
        row!["digest", digest],
        row!["next_producer_id", image.next_producer_id()],
    ];
    rows.extend(records.iter().map(|(name, count)| row![name, count]));
    rows
}

fn record_row(image: &ClusterImage, section: Section, record: MetadataRecord) -> Option<Vec<Value>> {
    use MetadataRecord as Record;
    Some(match (section, record) {
        (Section::Features, Record::FeatureLevel(feature)) => row![feature.name, feature.feature_level],
        (Section::Brokers, Record::RegisterBroker(broker)) => broker_row(&broker),
        (Section::Topics, Record::Topic(topic)) => {
            row![topic.name, topic.topic_id.to_string(), image.topic(topic.topic_id)?.partitions.len()]
        }
        (Section::Partitions, Record::Partition(partition)) => {
            partition_row(&image.topic(partition.topic_id)?.name, partition)
        }
        (Section::Configs, Record::Config(config)) => config_row(config),
        (Section::Acls, Record::AccessControlEntry(acl)) => acl_row(&acl),
        (Section::Users, Record::UserScramCredential(user)) => {
            row![user.name, mechanism_name(user.mechanism), user.iterations]
        }
        (Section::Quotas, Record::ClientQuota(quota)) => quota_row(&quota),
        _ => return None,
    })
}

fn broker_row(broker: &RegisterBrokerRecord) -> Vec<Value> {
    let listeners: Vec<_> = broker
        .end_points
        .iter()
        .map(|endpoint| format!("{}://{}", endpoint.name, endpoint.address()))
        .collect();
    row![broker.broker_id, broker.broker_epoch, broker.fenced, broker.rack, listeners]
}

fn partition_row(topic: &str, partition: PartitionRecord) -> Vec<Value> {
    let PartitionRecord { partition_id, leader, leader_epoch, replicas, isr, .. } = partition;
    row![
        topic,
        partition_id,
        leader,
        leader_epoch,
        replicas,
        isr,
        partition.eligible_leader_replicas.unwrap_or_default()
    ]
}

fn config_row(mut config: ConfigRecord) -> Vec<Value> {
    hide_secret(&mut config);
    let kind = match config.resource_type {
        TOPIC_RESOURCE => "topic",
        BROKER_RESOURCE => "broker",
        CLIENT_METRICS_RESOURCE => "client-metrics",
        GROUP_RESOURCE => "group",
        other => &other.to_string(),
    };
    row![kind, config.resource_name, config.name, config.value]
}

fn acl_row(acl: &AccessControlEntryRecord) -> Vec<Value> {
    let [permission, operation, kind, pattern] = match acl_binding(acl) {
        Ok(known) => [
            format!("{:?}", known.permission),
            format!("{:?}", known.operation),
            format!("{:?}", known.resource_type),
            format!("{:?}", known.pattern_type),
        ],
        Err(_) => [acl.permission_type, acl.operation, acl.resource_type, acl.pattern_type]
            .map(|code| code.to_string()),
    };
    row![acl.principal, acl.host, permission, operation, kind, pattern, acl.resource_name]
}

fn mechanism_name(code: i8) -> &'static str {
    match ScramMechanism::from_code(code) {
        Some(ScramMechanism::Sha256) => "SCRAM-SHA-256",
        Some(ScramMechanism::Sha512) => "SCRAM-SHA-512",
        None => "unknown",
    }
}

fn quota_row(quota: &ClientQuotaRecord) -> Vec<Value> {
    let parts = quota
        .entity
        .iter()
        .map(|part| format!("{}={}", part.entity_type, part.entity_name.as_deref().unwrap_or("<default>")));
    row![parts.collect::<Vec<_>>(), quota.key, quota.value]
}
