//! An application of Kafka Streams (`Count.java`) whose output equals its input of numbers.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::atomic::Ordering;
use std::time::Duration;
use std::{env, fs};

use anyhow::{Result, ensure};
use rdkafka::Offset;
use rdkafka::consumer::{BaseConsumer, Consumer};
use strait_cluster_tests::{topic, world};

use super::Application;
use super::numbers::all_partitions;

/// The jars of the suite `streams`, fetched if they are missing.
fn class_path() -> Result<PathBuf> {
    let repository = world::repository();
    let fetched = Command::new(repository.join("tests/peers/run")).args(["streams", "--list"]).output()?;
    ensure!(fetched.status.success(), "{}", String::from_utf8_lossy(&fetched.stderr));
    let suites = env::var_os("STRAIT_SUITES").map_or_else(|| repository.join("target/suites"), PathBuf::from);
    Ok(suites.join("streams/libs-4.3.1/*"))
}

/// Gives the errors that it logged.
pub(crate) fn start(
    bootstrap: &str,
    (input, output): (&str, &str),
    partitions: i32,
) -> Application<Vec<String>> {
    let [bootstrap, input, output] = [bootstrap, input, output].map(str::to_owned);
    Application::spawn("Kafka Streams", move |control| {
        let (state, log) = (tempfile::tempdir()?, tempfile::NamedTempFile::new()?);
        let mut java = Command::new("java");
        java.args([
            "-Xmx256m",
            "-XX:TieredStopAtLevel=1",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-cp",
        ]);
        java.arg(class_path()?)
            .arg(world::repository().join("tests/cluster/tests/broker/joined/load/Count.java"));
        java.args([&bootstrap, &input, &output]).arg(state.path()).stdin(Stdio::piped());
        let mut process =
            java.stdout(log.as_file().try_clone()?).stderr(log.as_file().try_clone()?).spawn()?;
        let reader: BaseConsumer = topic::client(&bootstrap)
            .set("group.id", "unused")
            .set("enable.auto.commit", "false")
            .create()?;
        reader.assign(&all_partitions(&output, partitions, Offset::Beginning)?)?;
        while control.runs() && process.try_wait()?.is_none() {
            if let Some(Ok(_)) = reader.poll(Duration::from_millis(100)) {
                control.done.fetch_add(1, Ordering::Relaxed);
            }
        }
        let (status, log) = (process.wait()?, fs::read_to_string(log)?);
        ensure!(status.success(), "{status}:\n{log}");
        Ok(log.lines().filter(|line| line.contains("] ERROR ")).map(str::to_owned).collect())
    })
}
