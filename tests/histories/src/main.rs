//! Strait's daemon and broker in one process, through random histories. README.md explains how to use and extend it.

// Many seeds, and one history.
mod run;
mod search;
// What a history makes the product do.
mod kinds;
// Operators, applications and faults at work.
mod play;
// What must hold.
mod check;
// Processes and lines.
mod world;
// Histories as data.
mod errors;
mod history;

use std::io::Write;
use std::num::NonZero;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use clap::Parser;
use tempfile::TempDir;

use crate::check::Symptom;
use crate::history::{Authorizer, CatchUp, Fault, History, Setup, Site, Step};
use crate::play::{Outcome, Telling};
use crate::world::Addresses;

const WITHOUT_MOVES: &str = "-without-moves";

/// Plays random histories of operators, applications and faults on the whole product, and checks the result.
#[derive(Parser)]
#[command(name = "tests/histories/run")]
enum Command {
    /// Simulate the histories of many seeds. Exits with 1 if a failure is not in known-failures.txt.
    Search {
        #[command(flatten)]
        seeds: Seeds,
        /// The number of histories that run at once. The default is the number of cores.
        #[arg(long)]
        jobs: Option<NonZero<u8>>,
        /// Simulate each history twice, and fail if the daemons' requests differ.
        #[arg(long)]
        twice: bool,
    },
    /// Print histories as JSON, one on each line, without playing them. Use it to find the seeds that have certain steps.
    Draw(Seeds),
    /// Simulate one history and print its story. Exits with 1 if it has any failure.
    Play {
        /// A seed, or a file that `shrink --save` has written.
        history: String,
        /// Also print the log of the processes, with a filter such as `info` or `strait_replicator_flow=debug`.
        #[arg(long, value_name = "FILTER")]
        log: Option<String>,
        /// Also print each change of the logs, the committed offsets, the flows and the ledgers.
        #[arg(long)]
        changes: bool,
        /// Also print the kinds that it reaches: the messages of the log, the results of steps, and the states of partitions.
        #[arg(long)]
        kinds: bool,
    },
    /// Remove steps and settings for as long as the failure stays, and print the story of the rest.
    Shrink {
        /// A seed, or a file that `shrink --save` has written.
        history: String,
        /// The symptom to keep. The default is that of the first failure.
        #[arg(long)]
        symptom: Option<Symptom>,
        /// Keep only a failure whose description contains this text.
        #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
        containing: String,
        /// Instead of a failure, keep this kind, as `play --kinds` prints it. The history must pass. Can be repeated.
        #[arg(long, value_name = "KIND", conflicts_with_all = ["symptom", "containing"])]
        reaching: Vec<String>,
        /// Stop after this many runs.
        #[arg(long, value_name = "RUNS", default_value_t = 1_000)]
        most_runs: u32,
        /// Write the shrunk history to this file.
        #[arg(long, value_name = "FILE")]
        save: Option<PathBuf>,
    },
    /// Play one history on Apache Kafka and real daemons. Exits with 1 if its symptoms differ from those in the simulation.
    Replay {
        /// A seed, or a file that `shrink --save` has written.
        history: String,
        /// The executable `strait`.
        #[arg(long, value_name = "FILE", env = "STRAIT_BIN")]
        strait: PathBuf,
        /// The first of the 60 loopback ports to use.
        #[arg(long, value_name = "PORT", default_value_t = 27_000, value_parser = clap::value_parser!(u16).range(1_024..=i64::from(u16::MAX - Addresses::PORTS)))]
        port: u16,
        /// Let the daemons log in with a client certificate. The history must have an authorizer, and no request may be refused by a line.
        #[arg(long)]
        certificates: bool,
        /// Give each cluster two brokers. A fault of a cluster strikes both.
        #[arg(long, conflicts_with = "certificates")]
        two_brokers: bool,
        /// Also print the log of the daemons.
        #[arg(long)]
        log: bool,
    },
    /// Simulate the history on standard input, and print the outcome as JSON.
    #[command(hide = true)]
    Child,
}

#[derive(clap::Args)]
struct Seeds {
    /// These seeds or saved files, instead of a range.
    #[arg(conflicts_with_all = ["first", "count"])]
    histories: Vec<String>,
    /// The first seed of the range.
    #[arg(long, default_value_t = 1)]
    first: u32,
    /// The number of seeds in the range.
    #[arg(long, default_value = "100")]
    count: NonZero<u32>,
    /// Leave out every promote, failover, reverse and failback. Other commands name such a history as SEED-without-moves.
    #[arg(long)]
    without_moves: bool,
}

impl Seeds {
    /// Each history with its name.
    fn into_histories(self) -> Result<impl Iterator<Item = (String, History)> + Send> {
        let count = if self.histories.is_empty() { self.count.get() } else { 0 };
        let named = self.histories.into_iter().map(|name| load(&name).map(|history| (name, history)));
        let drawn = (u64::from(self.first)..u64::from(self.first) + u64::from(count))
            .map(|seed| (seed.to_string(), History::draw(seed)));
        let all = named.collect::<Result<Vec<_>>>()?.into_iter().chain(drawn);
        Ok(all.map(move |(name, history)| match self.without_moves {
            true => (name + WITHOUT_MOVES, history.without_moves()),
            false => (name, history),
        }))
    }
}

fn main() -> ExitCode {
    match execute(Command::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(2)
        }
    }
}

fn execute(command: Command) -> Result<bool> {
    match command {
        Command::Search { seeds, jobs, twice } => {
            let jobs = jobs.map(NonZero::from).map_or_else(std::thread::available_parallelism, Ok)?;
            search::search(seeds.into_histories()?, jobs.get(), twice)
        }
        Command::Draw(seeds) => {
            let mut output = std::io::stdout().lock();
            for (_, history) in seeds.into_histories()? {
                writeln!(output, "{}", serde_json::to_string(&history)?)?;
            }
            Ok(true)
        }
        Command::Play { history, log, changes, kinds } => {
            let history = load(&history)?;
            run::follow_log(log.as_deref())?;
            print!("{}", history.setup);
            let outcome = run::simulate(history, if changes { Telling::Changes } else { Telling::Story })?;
            if kinds {
                println!("\nKinds:\n{}", Vec::from_iter(outcome.kinds.iter().map(String::as_str)).join("\n"));
            }
            print_verdict(&outcome);
            Ok(outcome.failures.is_empty())
        }
        Command::Shrink { history, symptom, containing, reaching, most_runs, save } => {
            let history = load(&history)?;
            let outcome = run::simulate_apart(&history)?;
            let kept = match reaching.is_empty() {
                true => Kept::Failure(symptom.or_else(|| first_symptom(&outcome, &containing)), containing),
                false => Kept::Kinds(reaching),
            };
            shrink(history, outcome, &kept, most_runs, save).map(|()| true)
        }
        Command::Replay { history, strait, port, certificates, two_brokers, log } => {
            let mut history = load(&history)?;
            history.setup.has_second_broker = two_brokers;
            let _keys = certificates.then(|| add_certificates(&mut history)).transpose()?;
            replay(&history, strait, port, log)
        }
        Command::Child => {
            run::follow_log(None)?;
            let outcome = run::simulate(serde_json::from_reader(std::io::stdin())?, Telling::Nothing)?;
            println!("{}", serde_json::to_string(&outcome)?);
            Ok(true)
        }
    }
}

fn load(seed_or_file: &str) -> Result<History> {
    if let Ok(seed) = seed_or_file.parse() {
        return Ok(History::draw(seed));
    }
    if let Some(Ok(seed)) = seed_or_file.strip_suffix(WITHOUT_MOVES).map(str::parse) {
        return Ok(History::draw(seed).without_moves());
    }
    let text = std::fs::read_to_string(seed_or_file)
        .with_context(|| format!("{seed_or_file} is neither a seed nor a readable file"))?;
    let history: History =
        serde_json::from_str(&text).with_context(|| format!("{seed_or_file} is not a history"))?;
    let Setup { daemons, flows, .. } = &history.setup;
    ensure!((1..=3).contains(daemons), "{seed_or_file} has daemons = {daemons}; 1 to 3 are allowed");
    let instances = history.setup.gateways.map_or(1, |gateways| gateways.instances);
    ensure!((1..=3).contains(&instances), "{seed_or_file} has instances = {instances}; 1 to 3 are allowed");
    ensure!(
        history.setup.sites().contains(&Site::East),
        "{seed_or_file} has {} flows, and none of them uses east",
        flows.len()
    );
    Ok(history)
}

fn symptoms(outcome: &Outcome) -> String {
    let mut names = Vec::from_iter(outcome.failures.iter().map(|failure| failure.symptom.to_string()));
    names.sort();
    if names.is_empty() { "no failure".to_owned() } else { names.join(", ") }
}

fn print_verdict(outcome: &Outcome) {
    for failure in outcome
        .failures
        .iter()
        .filter(|failure| !outcome.story.iter().any(|line| line.ends_with(&failure.detail)))
    {
        println!("FAILURE {}: {}", failure.symptom, failure.detail);
    }
    let circumstances = Vec::from_iter(outcome.circumstances.iter().map(ToString::to_string)).join(" ");
    println!(
        "\nResult: {} [{circumstances}]; {} requests with the trace {:016x}",
        symptoms(outcome),
        outcome.requests,
        outcome.trace
    );
}

/// What a shrunk history must still have.
enum Kept {
    /// A failure with this symptom, whose description contains the text.
    Failure(Option<Symptom>, String),
    /// These kinds, and no failure.
    Kinds(Vec<String>),
}

impl Kept {
    fn is_in(&self, Outcome { failures, kinds, .. }: &Outcome) -> bool {
        match self {
            Self::Failure(symptom, text) => failures
                .iter()
                .any(|failure| Some(failure.symptom) == *symptom && failure.detail.contains(text)),
            Self::Kinds(wanted) => failures.is_empty() && wanted.iter().all(|kind| kinds.contains(kind)),
        }
    }
}

fn first_symptom(outcome: &Outcome, containing: &str) -> Option<Symptom> {
    outcome.failures.iter().find(|failure| failure.detail.contains(containing)).map(|failure| failure.symptom)
}

fn shrink(
    history: History,
    mut outcome: Outcome,
    kept: &Kept,
    most_runs: u32,
    save: Option<PathBuf>,
) -> Result<()> {
    ensure!(
        kept.is_in(&outcome),
        "the history does not have what is to be kept; its result is: {}",
        symptoms(&outcome)
    );
    let (steps, mut runs) = (history.prelude.len() + history.steps.len(), 0);
    let shrunk = history::shrink(history, |candidate| {
        if runs == most_runs {
            return false;
        }
        runs += 1;
        let tried = run::simulate_apart(candidate).ok().filter(|tried| kept.is_in(tried));
        tried.map(|tried| outcome = tried).is_some()
    });
    println!("{} of {steps} steps are left after {runs} runs.\n", shrunk.prelude.len() + shrunk.steps.len());
    println!("{}{}", shrunk.setup, outcome.story.join("\n"));
    print_verdict(&outcome);
    if shrunk.setup.catch_up < CatchUp::AfterEachStep && !outcome.failures.is_empty() && runs < most_runs {
        println!("This failure is a race: it disappears if the flows catch up after each step.");
    }
    if let Some(file) = save {
        std::fs::write(&file, serde_json::to_string_pretty(&shrunk)? + "\n")
            .with_context(|| format!("failed to write {}", file.display()))?;
    }
    Ok(())
}

/// The keys exist for as long as the returned folder does.
fn add_certificates(history: &mut History) -> Result<TempDir> {
    ensure!(
        history.setup.authorizer != Authorizer::None,
        "--certificates needs a history with an authorizer"
    );
    let has_refusal = history
        .prelude
        .iter()
        .chain(&history.steps)
        .any(|step| matches!(step, Step::Fault(Fault::Refuse(..))));
    ensure!(
        !has_refusal && history.setup.missing_calls.is_none(),
        "--certificates cannot play this history, because an encrypted line cannot refuse requests"
    );
    let folder = tempfile::tempdir()?;
    world::certificates::create(folder.path())?;
    history.setup.certificates = Some(folder.path().to_owned());
    Ok(folder)
}

fn replay(history: &History, strait: PathBuf, port: u16, shows_logs: bool) -> Result<bool> {
    if let Some(step) = history.prelude.iter().chain(&history.steps).find(|step| !step.can_be_real()) {
        bail!("only the simulation can play this step: {step}");
    }
    ensure!(history.setup.gateways.is_none(), "only the simulation can play a history with gateways");
    ensure!(!history.setup.has_three_brokers, "only the simulation can play a history with three brokers");
    ensure!(strait.is_file(), "--strait {} is not a file; name the executable `strait`", strait.display());
    let in_simulation = run::simulate_apart(history)?;
    print!("{}", history.setup);
    let on_kafka = run::play_on_kafka(history, strait, port, shows_logs)?;
    print_verdict(&on_kafka);
    let (simulated, real) = (symptoms(&in_simulation), symptoms(&on_kafka));
    if simulated != real {
        println!("\nFor comparison, the story of the simulation:\n{}", in_simulation.story.join("\n"));
    }
    println!("\nIn the simulation: {simulated}\nOn Apache Kafka:   {real}");
    if simulated != real && history.setup.catch_up < CatchUp::AfterEachStep {
        println!(
            "The steps follow each other at once, so the result may depend on a race. `shrink` takes races out where it can."
        );
    }
    Ok(simulated == real)
}
