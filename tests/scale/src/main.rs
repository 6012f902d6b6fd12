//! Measures one flow at several sizes between two of Strait's brokers, and prints how each figure grows. It fails unless every record
//! and every group arrives, and both moves pass.

// The daemon and its REST API.
mod daemon;
// Child processes and what they use.
mod process;
// The steps of one measurement.
mod scenario;
// A broker, and what applications do there.
mod site;
// Waiting for a state.
mod wait;

use std::path::PathBuf;

use anyhow::Result;
use clap::Parser;

use scenario::Figure;

#[derive(Parser)]
#[command(about)]
struct Options {
    /// The sizes to measure. Each topic has 100 partitions, and there is one group for every ten partitions.
    #[arg(long, value_delimiter = ',', default_value = "20000,200000", value_parser = clap::value_parser!(u32).range(100..=1_000_000))]
    partitions: Vec<u32>,
    /// Records per second under load, which go to all partitions in turn.
    #[arg(long, default_value_t = 2_000)]
    rate: u32,
    /// Seconds for which the idle daemon and the load are measured.
    #[arg(long, default_value_t = 30)]
    seconds: u64,
    /// Leave out the two planned moves.
    #[arg(long)]
    without_moves: bool,
    /// The executable of the daemon.
    #[arg(long, env = "STRAIT_BIN")]
    strait: PathBuf,
    /// The executable of the brokers, if it is another one.
    #[arg(long)]
    broker: Option<PathBuf>,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let options = Options::parse();
    let mut columns = Vec::new();
    for partitions in &options.partitions {
        columns.push(scenario::measure(&options, *partitions).await?);
    }
    print_table(&options.partitions, &columns);
    Ok(())
}

fn print_table(sizes: &[u32], columns: &[Vec<Figure>]) {
    let (Some(first), Some(last)) = (columns.first(), columns.last()) else { return };
    println!(
        "{:<52}{}{:>12}",
        "partitions",
        String::from_iter(sizes.iter().map(|size| format!("{size:>12}"))),
        "growth"
    );
    for (row, (smallest, largest)) in first.iter().zip(last).enumerate() {
        let values = String::from_iter(columns.iter().map(|column| format!("{:>12.2}", column[row].value)));
        let growth = if smallest.value > 0.0 {
            format!("{:.1}", largest.value / smallest.value)
        } else {
            "-".to_owned()
        };
        println!("{:<52}{values}{growth:>12}", smallest.name);
    }
}
