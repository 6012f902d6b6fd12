//! `strait tools metadata`: backups of the metadata of an Apache Kafka 4.x cluster.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use anyhow::anyhow;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use serde_json::json;
use strait_broker::backup::{
    self, Backup, BackupError, LiveCluster, Outcome, Restore, Schedule, Section, Until, Verdict,
};
use strait_client::SecretSource;

use super::kafka::{Columns, ConnectionArguments, Output, print, run_async, time};
use super::systemd;
use crate::stop::{daemon_stop_requested, stop_requested};
use crate::{Cause, Failure, output};

const VERDICTS: Columns = Columns {
    all: &["generation", "from", "level", "check", "result", "detail"],
    table: &["from", "level", "check", "result", "detail"],
};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// File with the passphrase that encrypts the backup.
    #[arg(long, global = true, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Back up the KRaft metadata of a cluster into a folder, once or continuously. The command only reads from the cluster.
    Backup(BackupArguments),
    /// Check that the files and records of a metadata backup are intact and consistent. With --bootstrap, also compare the backup
    /// with the running cluster. With --kafka, also run a test restore.
    Verify(VerifyArguments),
    /// Print the metadata of a backup or of a running cluster.
    Show(ShowArguments),
    /// Restore a backup into the empty metadata folder of an Apache Kafka controller.
    Restore(RestoreArguments),
}

#[derive(clap::Args)]
struct ClusterArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// The cluster's id. Required if --bootstrap names controllers and the user lacks the Alter permission.
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    cluster_id: Option<String>,
}

impl ClusterArguments {
    fn live(&self) -> Result<LiveCluster, Failure> {
        Ok(LiveCluster { client: self.connection.config()?, cluster_id: self.cluster_id.clone() })
    }
}

#[derive(clap::Args)]
struct UntilArguments {
    /// Use the backup up to this offset of the metadata log.
    #[arg(long, value_name = "OFFSET", requires = "from", value_parser = clap::value_parser!(i64).range(0..))]
    at_offset: Option<i64>,
    /// Use the backup up to this time, such as 2026-01-31T12:00:00Z.
    #[arg(long, value_name = "TIME", requires = "from", conflicts_with = "at_offset", value_parser = time)]
    at_time: Option<i64>,
}

impl UntilArguments {
    fn until(&self) -> Until {
        self.at_offset.map(Until::Offset).or(self.at_time.map(Until::Time)).unwrap_or(Until::End)
    }
}

#[derive(clap::Args)]
struct BackupArguments {
    /// Folder to write the backup to. It is created if it is missing.
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    #[command(flatten)]
    cluster: ClusterArguments,
    /// Read the metadata.log.dir of a stopped broker or controller instead of a running cluster.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["follow", "cluster_id", "keep"])]
    log_dir: Option<PathBuf>,
    /// How many generations to keep in the backup folder. Each generation is a complete backup that begins with a snapshot.
    #[arg(long, value_name = "COUNT", default_value_t = 24, value_parser = clap::value_parser!(u16).range(1..))]
    keep: u16,
    /// Keep running, and append every metadata change to the backup.
    #[arg(long)]
    follow: bool,
    /// With --follow: how often to flush metadata changes to disk.
    #[arg(long, value_name = "TIME", requires = "follow", default_value = "1s", value_parser = humantime::parse_duration)]
    interval: Duration,
    /// With --follow: how often to take a new snapshot, which begins a new generation (a complete, self-contained backup).
    #[arg(long, value_name = "TIME", requires = "follow", default_value = "1h", value_parser = humantime::parse_duration)]
    snapshot_interval: Duration,
    /// Address on which to serve health checks and metrics over HTTP.
    #[arg(long, value_name = "HOST:PORT", requires = "follow")]
    http: Option<String>,
    /// Exit after running for this long, such as `30s`.
    #[arg(long = "for", value_name = "TIME", requires = "follow", value_parser = humantime::parse_duration)]
    stop_after: Option<Duration>,
}

#[derive(clap::Args)]
struct VerifyArguments {
    /// The backup folder, or the subfolder of one generation (one complete backup) in it.
    #[arg(long, value_name = "DIR")]
    from: PathBuf,
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Folder of an Apache Kafka installation. As a test, Strait restores the backup and starts this Kafka from it, listening on
    /// localhost only. Requires `java`.
    #[arg(long, value_name = "DIR")]
    kafka: Option<PathBuf>,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

#[derive(clap::Args)]
struct ShowArguments {
    /// Which part of the metadata to print.
    #[arg(default_value = "summary", value_parser = PossibleValuesParser::new(Section::NAMES).try_map(|name| name.parse::<Section>()))]
    section: Section,
    /// The backup folder, or the subfolder of one generation (one complete backup) in it. If you omit it, the command reads the
    /// cluster at --bootstrap.
    #[arg(long, value_name = "DIR")]
    from: Option<PathBuf>,
    #[command(flatten)]
    until: UntilArguments,
    #[command(flatten)]
    cluster: ClusterArguments,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

#[derive(clap::Args)]
struct RestoreArguments {
    /// The backup folder, or the subfolder of one generation (one complete backup) in it.
    #[arg(long, value_name = "DIR")]
    from: PathBuf,
    #[command(flatten)]
    until: UntilArguments,
    /// The controller's metadata.log.dir. It must be missing, empty, or formatted but unused.
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    /// The controller's node.id.
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..))]
    node_id: i32,
    /// Safety margin that prevents the reuse of values that the cluster assigned after the backup. Each leader epoch is raised by
    /// this number, and the next producer id and the metadata offset by 100,000 times this number.
    #[arg(long, value_name = "EPOCHS", default_value_t = Restore::DEFAULT_MARGIN, value_parser = clap::value_parser!(i32).range(1..=10_000_000))]
    margin: i32,
    /// Restore even if nodes of the cluster are still running, the backed-up metadata is inconsistent, or the restore would turn
    /// a dynamic controller quorum into a static one.
    #[arg(long)]
    force: bool,
}

impl From<BackupError> for Failure {
    fn from(error: BackupError) -> Self {
        use BackupError as Error;
        let cause = match error {
            Error::NoPassphrase(_)
            | Error::WrongPassphrase(_)
            | Error::IsGeneration(_)
            | Error::NeedsBackup => Cause::Refused,
            Error::Damaged(_) | Error::Inconsistent(_) | Error::StillRunning(_) | Error::NoVoters(_) => {
                Cause::NotReady
            }
            Error::NoBackup(_) | Error::NoMetadata(_) | Error::NoSingleNode(_) | Error::NotCovered(_) => {
                Cause::NotFound
            }
            Error::InUse(_) | Error::NotEmpty(_) | Error::OtherCluster { .. } | Error::Older { .. } => {
                Cause::Conflict
            }
            _ => return Self::Failed(error.into()),
        };
        Self::known(cause, error.to_string())
    }
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let wrong = |reason: String| Failure::WrongInput(format!("error: --passphrase-file: {reason}"));
    let passphrase = arguments.passphrase_file.clone().map(|file| SecretSource::File(file).read());
    let passphrase = passphrase.transpose().map_err(|error| wrong(error.to_string()))?;
    if passphrase.as_ref().is_some_and(|passphrase| passphrase.expose().is_empty()) {
        return Err(wrong("the file is empty".to_owned()));
    }
    let at = |path: &Path| Backup { path: path.to_owned(), passphrase };
    match &arguments.command {
        Command::Backup(arguments) => run_async(back_up(arguments, at(&arguments.to))),
        Command::Verify(arguments) => run_async(verify(arguments, at(&arguments.from))),
        Command::Show(arguments) => run_async(show(arguments, arguments.from.as_deref().map(at))),
        Command::Restore(arguments) => run_async(restore(arguments, at(&arguments.from))),
    }
}

async fn back_up(arguments: &BackupArguments, backup: Backup) -> Result<(), Failure> {
    let started = |generation: &Path, offset| {
        systemd::ready();
        // A backup continues where nobody reads this.
        let _ = output::print_line(&format!("metadata up to offset {offset} is in {}", generation.display()));
    };
    let BackupArguments { follow: follows, interval, snapshot_interval, .. } = *arguments;
    let schedule = Schedule {
        follows,
        interval,
        snapshot_interval,
        keep: arguments.keep.into(),
        http: arguments.http.clone(),
    };
    if let Some(log_dir) = &arguments.log_dir {
        return Ok(backup::back_up_log_dir(log_dir, &backup, &started)?);
    }
    let stop = pin!(systemd::stopping(daemon_stop_requested(arguments.stop_after, "ignored")));
    Ok(backup::back_up(&arguments.cluster.live()?, &backup, &schedule, &started, stop).await?)
}

async fn verify(arguments: &VerifyArguments, backup: Backup) -> Result<(), Failure> {
    let client = arguments.connection.is_given().then(|| arguments.connection.config()).transpose()?;
    let cluster = client.map(|client| LiveCluster { client, cluster_id: None });
    // A signal must end the Kafka of a test restore too.
    let verdicts = tokio::select! {
        biased;
        verdicts = backup::verify(&backup, cluster.as_ref(), arguments.kafka.as_deref()) => verdicts?,
        () = stop_requested(None) => return Err(Failure::Failed(anyhow!("interrupted"))),
    };
    let row = |Verdict { generation, level, outcome, detail }: &Verdict| {
        let from = generation.split('-').next().and_then(|offset| offset.parse::<i64>().ok());
        let [check, result] =
            [format!("{level:?}"), format!("{outcome:?}")].map(|name| json!(name.to_lowercase()));
        vec![json!(generation), json!(from), json!(*level as u8), check, result, json!(detail)]
    };
    print(arguments.output, &VERDICTS, verdicts.iter().map(row).collect())?;
    match verdicts.iter().rfind(|verdict| verdict.outcome == Outcome::Failed) {
        Some(failed) => Err(Failure::known(
            Cause::NotReady,
            format!(
                "generation {} of the metadata backup failed at level {} of the verification",
                failed.generation, failed.level as u8
            ),
        )),
        None => Ok(()),
    }
}

async fn show(arguments: &ShowArguments, backup: Option<Backup>) -> Result<(), Failure> {
    let table = match backup {
        Some(backup) => backup::show(&backup, arguments.until.until(), arguments.section)?,
        None => backup::show_live(&arguments.cluster.live()?, arguments.section).await?,
    };
    print(arguments.output, &Columns::few(table.columns), table.rows)
}

async fn restore(arguments: &RestoreArguments, backup: Backup) -> Result<(), Failure> {
    let RestoreArguments { node_id, margin, force: is_forced, .. } = *arguments;
    let restore =
        Restore { until: arguments.until.until(), log_dir: arguments.to.clone(), node_id, margin, is_forced };
    Ok(output::print_line(&backup::restore(&backup, &restore).await?)?)
}
