//! Plays one history: in this process, simulated or on real processes, or simulated in a fresh process.

use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

use anyhow::{Context, Result};
use rustix::process::{Resource, Rlimit, setrlimit};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;
use tracing_subscriber::prelude::*;

use crate::check::{Failure, Symptom};
use crate::history::History;
use crate::kinds;
use crate::play::{Outcome, Telling, play};
use crate::world::{Addresses, Machines, Real, Simulated};

/// A history that computes for longer than this is in a loop that never blocks.
const MOST_CPU_SECONDS: u64 = 600;

/// The messages of all panics. Tokio catches those of tasks, so a process may survive one.
static PANICS: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Begins each line of the log with the time of the story and the simulated process.
struct ProcessAndTime;

impl FormatTime for ProcessAndTime {
    fn format_time(&self, writer: &mut Writer<'_>) -> std::fmt::Result {
        let seconds = strait_kernel::time_of_run().unwrap_or_default().as_secs_f64();
        write!(writer, "{seconds:>11.3} {:>8}", strait_kernel::Process::current_name().unwrap_or_default())
    }
}

/// Notes the kinds in the log of the simulated processes. With a `filter`, it also prints the events that pass it.
pub(crate) fn follow_log(filter: Option<&str>) -> Result<()> {
    let parse = |filter: &str| {
        EnvFilter::try_new(filter).with_context(|| format!("--log {filter} is not a filter such as `info`"))
    };
    let format =
        tracing_subscriber::fmt::layer().with_timer(ProcessAndTime).with_ansi(false).with_target(false);
    let printer = filter.map(parse).transpose()?.map(|filter| format.with_filter(filter));
    tracing_subscriber::registry().with(printer).with(kinds::log_recorder()).init();
    Ok(())
}

fn play_here(
    history: &History,
    addresses: Addresses,
    machines: impl Machines + 'static,
    telling: Telling,
) -> Result<Outcome> {
    fastrand::seed(history.seed);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let tasks = tokio::task::LocalSet::new();
    let outcome = tasks.block_on(&runtime, play(history, addresses, Box::new(machines), telling));
    // A call to a frozen daemon may still be waiting.
    runtime.shutdown_background();
    Ok(outcome)
}

/// Only the first simulation of a process repeats exactly, since libraries keep counters in `static` items.
pub(crate) fn simulate(history: History, telling: Telling) -> Result<Outcome> {
    setrlimit(Resource::Cpu, Rlimit { current: Some(MOST_CPU_SECONDS), maximum: Some(MOST_CPU_SECONDS) })?;
    std::panic::set_hook(Box::new(|panic| {
        let process = strait_kernel::Process::current_name().unwrap_or_default();
        eprintln!("{process} {panic}");
        PANICS.lock().unwrap_or_else(PoisonError::into_inner).push(format!("{process} {panic}"));
    }));
    let seed = history.seed;
    let main = move || {
        let addresses = Addresses { first_port: 9_000 };
        play_here(&history, addresses, Simulated::new(&history.setup, addresses)?, telling)
    };
    // On the first thread of a process, the standard library reads /proc for each thread that it starts.
    let simulation = std::thread::spawn(move || strait_kernel::run(seed, main)).join();
    let mut outcome = match simulation {
        Ok(outcome) => outcome??,
        Err(_) => Outcome::default(),
    };
    outcome.kinds.extend(kinds::logged());
    if let Some(panic) = PANICS.lock().unwrap_or_else(PoisonError::into_inner).first() {
        outcome.failures.retain(|failure| failure.symptom != Symptom::Crash);
        outcome.failures.insert(0, Failure::new(Symptom::Crash, panic));
    }
    Ok(outcome)
}

/// Simulates the history in a fresh process.
pub(crate) fn simulate_apart(history: &History) -> Result<Outcome> {
    // Unlike the executable's path, this one stays valid when a build replaces the file.
    let mut command = Command::new("/proc/self/exe");
    // The processes allocate many small blocks, and glibc keeps only seven of each size at hand.
    command.env("GLIBC_TUNABLES", "glibc.malloc.tcache_count=4000:glibc.malloc.mmap_threshold=33554432:glibc.malloc.trim_threshold=268435456");
    let mut child =
        command.arg("child").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    child.stdin.take().context("a pipe")?.write_all(&serde_json::to_vec(history)?)?;
    let output = child.wait_with_output()?;
    if !output.status.success() {
        let detail = format!(
            "the simulation ended with {}: {}",
            output.status,
            String::from_utf8_lossy(&output.stderr).trim()
        );
        return Ok(Outcome::of_failure(Symptom::Crash, detail));
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}

pub(crate) fn play_on_kafka(
    history: &History,
    strait: PathBuf,
    first_port: u16,
    shows_logs: bool,
) -> Result<Outcome> {
    let addresses = Addresses { first_port };
    play_here(history, addresses, Real::new(&history.setup, addresses, strait, shows_logs)?, Telling::Story)
}
