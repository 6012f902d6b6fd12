//! `strait demo`: two clusters, orders that are written and read in one of them, and a flow that copies them to the
//! other. Each is a process of its own, so that one can be killed. With `--gateway`, `strait move` takes the running clients to the
//! other cluster.

// The folder: who runs, where.
mod folder;
// Orders, and a group that reads them.
mod orders;
// Brokers, the replicator and the gateway.
mod processes;
// What is told of them.
mod report;
// What the clients have seen.
mod tally;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::bail;
use clap::Subcommand;
use tokio::time::{MissedTickBehavior, interval, timeout};

use crate::stop::stop_requested;
use crate::{Failure, output, screen};

use folder::Folder;
use orders::Orders;
use processes::Processes;
use report::Report;

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Stop the demo after this long and print a summary. Alias: --duration. Default: run until Ctrl+C.
    #[arg(long = "for", alias = "duration", value_parser = humantime::parse_duration)]
    stop_after: Option<Duration>,
    /// Store the demo's data in this folder, and keep it afterwards. Default: a temporary folder.
    #[arg(long, global = true, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// Number of sample records (orders) that the demo produces per second.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// Connect the demo's clients through a gateway, so that `strait move` moves them while they run, and count their records.
    #[arg(long)]
    gateway: bool,
    #[command(subcommand)]
    action: Option<Action>,
}

#[derive(Subcommand)]
enum Action {
    /// Kill a process of the running demo. The demo restarts it after a few seconds, unless you add --stay-down.
    Kill {
        /// The process to kill: east (the source broker), west (the target broker), strait (the replicator) or gateway.
        name: String,
        /// Keep the process down until you run `strait demo start`, which leaves you time to fail over.
        #[arg(long)]
        stay_down: bool,
    },
    /// Start a process again that `strait demo kill --stay-down` has killed.
    Start {
        /// The process to start: east, west, strait or gateway.
        name: String,
    },
}

const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// Looks between two lines where there is no terminal.
const LINE_LOOKS: u64 = 5;
/// The longest wait for the rest of the copy at the end. A killed replicator must first get its lease back.
const SETTLE: Duration = Duration::from_secs(60);

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let folder = Folder::at(arguments.keep.clone());
    match &arguments.action {
        Some(Action::Kill { name, stay_down }) => return folder.kill(name, *stay_down),
        Some(Action::Start { name }) => return folder.start(name),
        None => {}
    }
    folder.claim()?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_stack_size(super::replicate::STACK_BYTES)
        .enable_all()
        .build()
        .map_err(|error| Failure::Failed(error.into()))?;
    let shown = runtime.block_on(show(arguments, &folder)).map_err(Failure::Failed);
    folder.release();
    shown
}

async fn show(arguments: &Arguments, folder: &Folder) -> anyhow::Result<()> {
    let mut processes = Processes::start(folder, arguments.gateway).await?;
    output::print_line(&head(&processes, folder))?;
    let orders = orders::start(processes.gateway().unwrap_or(processes.east()), arguments.rate);
    let clients = arguments.gateway.then(|| orders.run());
    let mut report = Report::new(&processes, clients.clone());
    let ended = watch(arguments, &mut processes, &mut report).await;
    stop_orders(orders, &mut processes).await?;
    screen::show("")?;
    ended?;
    if let Some(clients) = clients {
        processes.stop();
        let tally = clients.tally();
        output::print_line(&tally.summary())?;
        return tally.verdict();
    }
    let summary = tokio::select! {
        summary = report.settle(&mut processes, SETTLE) => summary?,
        () = stop_requested(None) => bail!("interrupted before the copy was complete"),
    };
    processes.stop();
    output::print_line(&summary.to_string())?;
    summary.verdict()
}

/// The producer and the consumer need their cluster in order to finish, so a killed process still starts again.
async fn stop_orders(orders: Orders, processes: &mut Processes) -> anyhow::Result<()> {
    processes.let_all_start();
    let stopped = orders.stop();
    tokio::pin!(stopped);
    while timeout(LOOK_INTERVAL, &mut stopped).await.is_err() {
        processes.keep_running()?;
    }
    Ok(())
}

/// Where everything is, and what can be tried.
fn head(processes: &Processes, folder: &Folder) -> String {
    let (east, west, http) = (processes.east(), processes.west(), processes.http());
    let (data, option) = (folder.path().display(), folder.option());
    if let Some(gateway) = processes.gateway() {
        return format!(
            "east    {east}   a cluster of one broker\n\
             west    {west}   another one\n\
             gateway {gateway}   the only address that the producer and the consumer know\n\
             strait  {http}   copies topics and groups to the other cluster\n\
             data in {data}\n\
             try `strait move --to west --yes --address {http}`\n\
             and `strait move --to east --yes --address {http}`\n\
             to fail over, first run `strait demo kill east --stay-down{option}`\n\
             then press Ctrl+C for the final count\n"
        );
    }
    format!(
        "east   {east}   a cluster of one broker\n\
         west   {west}   another one\n\
         strait {http}   copies topics and groups from east to west\n\
         data in {data}\n\
         try `strait status --address {http}`\n\
         and `strait demo kill east{option}`\n\
         to move running clients to west, start the demo with --gateway\n"
    )
}

/// Shows what happens until the time is over.
async fn watch(arguments: &Arguments, processes: &mut Processes, report: &mut Report) -> anyhow::Result<()> {
    let mut looks = interval(LOOK_INTERVAL);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let stop = stop_requested(arguments.stop_after);
    tokio::pin!(stop);
    for look in 0_u64.. {
        tokio::select! {
            _ = looks.tick() => {}
            () = &mut stop => break,
        }
        processes.keep_running()?;
        report.look().await;
        if screen::is_terminal() {
            screen::show(&report.table(processes))?;
        } else if look % LINE_LOOKS == LINE_LOOKS - 1 {
            screen::say(&report.line())?;
        }
    }
    Ok(())
}
