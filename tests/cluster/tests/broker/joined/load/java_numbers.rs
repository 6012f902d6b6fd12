//! Kafka's Java producer (`Numbers.java`) writes the numbers. It never resends a batch under another producer epoch while the
//! batch is in doubt, so its history allows no repeat and no failed send.

use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use strait_cluster_tests::{mixed, world};

use super::Application;
use super::numbers::History;

/// `rate` is the number of records a second.
pub(crate) fn start(bootstrap: &str, name: &str, partitions: i32, rate: u64) -> Application<History> {
    let mut java = world::peers();
    java.env("VERSION", mixed::release().version).env("HEAP", "256m").arg("tool");
    java.arg(world::repository().join("tests/cluster/tests/broker/joined/load/Numbers.java"));
    java.args([bootstrap, name, &partitions.to_string(), &rate.to_string()]);
    Application::spawn(&format!("the Java producer of {name}"), move |control| {
        let mut process = java.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let (mut input, output) = (process.stdin.take(), process.stdout.take().context("a pipe")?);
        let (mut history, mut sent, mut last_logged) = (History::default(), None, String::new());
        for line in BufReader::new(output).lines() {
            let line = line?;
            match line.split_once(' ') {
                Some(("acknowledged", micros)) => {
                    let delay = Duration::from_micros(micros.parse()?);
                    history.note_delay(Instant::now() - delay, delay);
                    control.done.fetch_add(1, Ordering::Relaxed);
                }
                Some(("failed", fault)) => history.note_fault(fault.to_owned()),
                Some(("sent", number)) => sent = Some(number.parse()?),
                _ => last_logged = line,
            }
            // The end of its input stops the producer. A line follows at the latest when a send expires.
            input.take_if(|_| !control.runs());
        }
        let status = process.wait()?;
        ensure!(status.success(), "{status}: {last_logged}");
        history.completed(partitions, sent.context("the number of records")?)
    })
}
