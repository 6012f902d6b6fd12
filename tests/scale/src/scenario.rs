//! One measurement: the first start, an idle time, a load, the pages, a restart, and a planned move out and back.

use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::Value;
use tokio::time::{Instant, sleep, sleep_until};

use crate::daemon::{Daemon, FLOW};
use crate::site::Site;
use crate::{Options, wait};

const MEBIBYTE: f64 = (1 << 20) as f64;
/// The load sends the records that are due at this interval.
const LOAD_INTERVAL: Duration = Duration::from_millis(20);

pub(crate) struct Figure {
    pub(crate) name: String,
    pub(crate) value: f64,
}

struct Scenario {
    east: Site,
    west: Site,
    daemon: Daemon,
    /// The records that applications have written so far.
    written: u64,
    figures: Vec<Figure>,
}

/// The folder with the logs of all processes stays if the measurement fails.
pub(crate) async fn measure(options: &Options, partitions: u32) -> Result<Vec<Figure>> {
    let folder = tempfile::Builder::new().prefix("strait-scale-").tempdir()?;
    let measured = async {
        let broker = options.broker.as_ref().unwrap_or(&options.strait);
        let east = Site::start(broker, folder.path(), "east", partitions).await?;
        let west = Site::start(broker, folder.path(), "west", partitions).await?;
        east.create_topics().await?;
        east.write(0..east.partitions()).await?;
        east.commit(1).await?;
        let daemon = Daemon::start(&options.strait, folder.path(), [&east, &west])?;
        Scenario { written: east.partitions(), east, west, daemon, figures: Vec::new() }.run(options).await
    };
    let measured = measured.await;
    measured.with_context(|| format!("{partitions} partitions, with the logs in {}", folder.keep().display()))
}

impl Scenario {
    async fn run(mut self, options: &Options) -> Result<Vec<Figure>> {
        let duration = Duration::from_secs(options.seconds);
        self.first_start().await?;
        self.traffic("idle", 0, duration).await?;
        self.traffic("load", options.rate, duration).await?;
        self.pages()?;
        self.note("peak memory so far (MiB)", self.daemon.process.peak_mebibytes()?);
        self.restart().await?;
        self.west.check_records(self.written).await?;
        if !options.without_moves {
            self.move_out_and_back().await?;
        }
        Ok(self.figures)
    }

    fn note(&mut self, name: &str, value: f64) {
        eprintln!("{} partitions, {name}: {value:.2}", self.east.partitions());
        self.figures.push(Figure { name: name.to_owned(), value });
    }

    /// It includes the time that the target needs to create the remote topics.
    async fn first_start(&mut self) -> Result<()> {
        let began = Instant::now();
        self.daemon.wait_copied(self.written).await?;
        self.note("first start, until all is copied (s)", began.elapsed().as_secs_f64());
        wait::until("the groups", async || self.west.check_groups(1).await).await?;
        self.note("first start, until all groups are synced (s)", began.elapsed().as_secs_f64());
        Ok(())
    }

    async fn traffic(&mut self, name: &str, rate: u32, duration: Duration) -> Result<()> {
        // What the step before has left to do, such as the first checkpoints, is not part of this one.
        sleep(duration / 3).await;
        let (state_end, first) = (self.west.state_topic_end().await?, self.written);
        let (began, cpu_seconds) = (Instant::now(), self.daemon.process.cpu_seconds()?);
        while began.elapsed() < duration {
            let now = Instant::now();
            let due = first + ((now - began).as_secs_f64() * f64::from(rate)) as u64;
            self.east.write(std::mem::replace(&mut self.written, due)..due).await?;
            sleep_until(now + LOAD_INTERVAL).await;
        }
        let (seconds, used) =
            (began.elapsed().as_secs_f64(), self.daemon.process.cpu_seconds()? - cpu_seconds);
        let bytes = self.west.state_topic_bytes(state_end..self.west.state_topic_end().await?).await?;
        self.note(&format!("{name}, CPU (% of a core)"), used * 100.0 / seconds);
        self.note(&format!("{name}, memory (MiB)"), self.daemon.process.resident_mebibytes()?);
        self.note(&format!("{name}, state topic (KiB/s)"), bytes as f64 / 1_024.0 / seconds);
        self.daemon.wait_copied(self.written).await
    }

    fn pages(&mut self) -> Result<()> {
        for route in ["/metrics", "/v1/health", "/v1/console/", &format!("/v1/console/flows/{FLOW}")] {
            let began = Instant::now();
            let bytes = self.daemon.get(route)?.len();
            self.note(&format!("GET {route} (s)"), began.elapsed().as_secs_f64());
            self.note(&format!("GET {route} (MiB)"), bytes as f64 / MEBIBYTE);
        }
        Ok(())
    }

    /// Every partition gets a record while the daemon is stopped.
    async fn restart(&mut self) -> Result<()> {
        self.daemon.process.stop().await?;
        self.east.write(self.next_round()).await?;
        self.written += self.east.partitions();
        let began = Instant::now();
        self.daemon.start_again()?;
        self.daemon.wait_copied(self.east.partitions()).await?;
        self.note("restart, until all is copied (s)", began.elapsed().as_secs_f64());
        Ok(())
    }

    async fn move_out_and_back(&mut self) -> Result<()> {
        self.east.commit(2).await?;
        self.move_to("west", ["close_source", "open_target"]).await?;
        self.west.check_groups(2).await?;
        self.west.write(self.next_round()).await?;
        self.written += self.west.partitions();
        self.west.commit(3).await?;
        self.move_to("east", ["close_target", "open_source"]).await?;
        self.east.check_groups(3).await?;
        self.note("peak memory of restart and moves (MiB)", self.daemon.process.peak_mebibytes()?);
        self.east.check_records(self.written).await?;
        self.west.check_records(self.written).await
    }

    /// The two steps are those that close one cluster and open the other.
    async fn move_to(&mut self, cluster: &str, [close, open]: [&str; 2]) -> Result<()> {
        let operation = self.daemon.move_to(cluster).await?;
        let steps = operation["steps"].as_array().context("the operation has no steps")?;
        let step = |name: &str| {
            steps.iter().find(|step| step["step"] == name).with_context(|| format!("no step {name}"))
        };
        for step in steps {
            eprintln!("  {}: {:.2} s", step["step"], seconds_between(step, step)?);
        }
        self.note(&format!("move to {cluster} (s)"), seconds_between(&operation, &operation)?);
        self.note(
            &format!("move to {cluster}, writes closed (s)"),
            seconds_between(step(close)?, step(open)?)?,
        );
        Ok(())
    }

    /// The numbers of one more record for each partition.
    fn next_round(&self) -> std::ops::Range<u64> {
        self.written..self.written + self.east.partitions()
    }
}

/// From the start of one operation or step to the end of another.
fn seconds_between(first: &Value, last: &Value) -> Result<f64> {
    let times = first["started_at_ms"].as_f64().zip(last["ended_at_ms"].as_f64());
    times
        .map(|(began, ended)| (ended - began) / 1_000.0)
        .with_context(|| format!("no times in {first} and {last}"))
}
