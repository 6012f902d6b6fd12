//! `strait tools metadata verify`: the first three levels for every generation, the last two for the newest.

use std::path::Path;

use strait_broker_core::metadata::{MetadataLoader, check_invariants};

use super::error::{BackupError, Level};
use super::folder::{Backup, name_of};
use super::live::LiveCluster;
use super::reader::{Generation, Until};
use super::{Running, drill};

const MOST_LISTED: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Passed,
    Warning,
    Failed,
    Skipped,
}

/// The result of one level for one generation.
#[derive(Clone, Debug)]
pub struct Verdict {
    pub generation: String,
    pub level: Level,
    pub outcome: Outcome,
    pub detail: String,
}

struct Report {
    generation: String,
    verdicts: Vec<Verdict>,
}

impl Report {
    fn add(&mut self, level: Level, (outcome, detail): (Outcome, String)) {
        self.verdicts.push(Verdict { generation: self.generation.clone(), level, outcome, detail });
    }
}

/// Verifies a backup; against a running cluster and with an installation of Kafka if they are given.
pub fn verify<'a>(
    backup: &'a Backup,
    cluster: Option<&'a LiveCluster>,
    kafka: Option<&'a Path>,
) -> Running<'a, Vec<Verdict>> {
    Box::pin(async move {
        let (mut report, mut newest) = (Report { generation: String::new(), verdicts: Vec::new() }, None);
        for path in backup.generations()? {
            (report.generation, newest) = (name_of(&path), None);
            match check_offline(backup, &path, &mut report) {
                Ok(loaded) => newest = Some(loaded),
                // A running backup has removed it meanwhile.
                Err(_) if !path.exists() => {}
                Err(BackupError::Damaged(damage)) => {
                    report
                        .add(damage.level, failed(format!("{}: {}", name_of(&damage.file), damage.problem)));
                }
                Err(error) => return Err(error),
            }
        }
        if report.verdicts.is_empty() {
            return Err(BackupError::NoBackup(backup.path.clone()));
        }
        if let Some((cluster_id, loader)) = newest {
            report.add(
                Level::Cluster,
                check_cluster(cluster, &cluster_id, &loader).await.unwrap_or_else(failed),
            );
            report
                .add(Level::Restore, check_restore(kafka, &cluster_id, &loader).await.unwrap_or_else(failed));
        }
        Ok(report.verdicts)
    })
}

fn failed(reason: impl ToString) -> (Outcome, String) {
    (Outcome::Failed, reason.to_string())
}

fn listed(problems: &[String]) -> String {
    match problems.split_at_checked(MOST_LISTED) {
        Some((first, rest)) if !rest.is_empty() => format!("{}; and {} more", first.join("; "), rest.len()),
        _ => problems.join("; "),
    }
}

fn check_offline(
    backup: &Backup,
    path: &Path,
    report: &mut Report,
) -> Result<(String, MetadataLoader), BackupError> {
    let generation = Generation::read(backup, path, Until::End)?;
    report.add(
        Level::Files,
        (Outcome::Passed, format!("{} batches", generation.snapshot.len() + generation.log.len())),
    );
    report.add(Level::Records, (Outcome::Passed, format!("{} records", generation.count_records()?)));
    let loader = generation.load()?;
    let violations = check_invariants(loader.image());
    let result = match (&violations.errors[..], &violations.warnings[..]) {
        ([], []) => (Outcome::Passed, format!("consistent at offset {}", loader.image().offset())),
        ([], warnings) => (Outcome::Warning, listed(warnings)),
        (errors, _) => failed(format!("offset {}: {}", loader.image().offset(), listed(errors))),
    };
    report.add(Level::Image, result);
    Ok((generation.manifest.cluster_id, loader))
}

async fn check_cluster(
    cluster: Option<&LiveCluster>,
    cluster_id: &str,
    loader: &MetadataLoader,
) -> Result<(Outcome, String), BackupError> {
    let Some(cluster) = cluster else {
        return Ok((
            Outcome::Skipped,
            "pass --bootstrap to compare the backup with the running cluster".to_owned(),
        ));
    };
    let Some(images) = cluster.align(cluster_id, loader).await? else {
        return Ok(failed(
            "the backup ends before the start of the controllers' metadata log, so it can't be compared with the cluster",
        ));
    };
    let [(offset, digest), (live_offset, live_digest)] = images.map(|image| (image.offset(), image.digest()));
    Ok(match offset == live_offset && digest == live_digest {
        true => {
            (Outcome::Passed, format!("the backup and the cluster have the same digest at offset {offset}"))
        }
        false => failed(format!(
            "the backup differs from the cluster: it has the digest {digest} at offset {offset}, and the \
             cluster has {live_digest} at offset {live_offset}"
        )),
    })
}

async fn check_restore(
    kafka: Option<&Path>,
    cluster_id: &str,
    loader: &MetadataLoader,
) -> Result<(Outcome, String), BackupError> {
    let Some(kafka) = kafka else {
        return Ok((Outcome::Skipped, "pass --kafka to test a restore with Apache Kafka".to_owned()));
    };
    let (compared, differences) = drill::run(kafka, cluster_id, loader.image()).await?;
    Ok(match differences.is_empty() {
        true => (
            Outcome::Passed,
            format!(
                "Kafka started from the backup and reports all {compared} partitions, topic configs, ACLs, quotas and users"
            ),
        ),
        false => failed(listed(&differences)),
    })
}
