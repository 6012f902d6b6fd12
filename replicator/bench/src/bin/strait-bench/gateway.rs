//! `strait tools bench gateway`: arguments in, figures beside their bars out.

use std::path::PathBuf;

use comfy_table::Table;
use strait_bench::{Bar, GatewayOptions, GatewayReport, measure_gateway};

use super::comparison::{formatted, range};
use super::{Output, complete, print};
use crate::Failure;

#[derive(clap::Args)]
pub(super) struct Arguments {
    /// Path of HAProxy's executable.
    #[arg(long, value_name = "PROGRAM", default_value = "/usr/sbin/haproxy")]
    haproxy: PathBuf,
    /// MiB of large batches to produce and fetch in each measurement.
    #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u64).range(1..=65_536))]
    mebibytes: u64,
    /// Number of small requests in each measurement.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..=10_000_000))]
    requests: u32,
    /// How many times each measurement is repeated, after one round that warms up.
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let options = GatewayOptions {
        program: crate::strait_program(),
        haproxy: arguments.haproxy.clone(),
        bytes: arguments.mebibytes << 20,
        requests: arguments.requests,
        rounds: arguments.rounds,
    };
    print(&complete(measure_gateway(&options))?, arguments.output, table)
}

fn table(report: &GatewayReport) -> Table {
    let mut table = Table::new();
    table.set_header([
        "median (minimum to maximum)",
        "direct",
        "haproxy",
        "gateway",
        "against haproxy",
        "bar",
    ]);
    for figure in &report.figures {
        let [direct, haproxy, gateway] = [&figure.direct, &figure.haproxy, &figure.gateway]
            .map(|spread| range(spread.as_ref(), |value| formatted(figure.format, value)));
        let compared = range(figure.compared.as_ref(), |value| match figure.bar {
            Some(Bar::Difference(_)) => format!("{value:+.3}"),
            _ => format!("x{value:.2}"),
        });
        let bar = figure.bar.map_or_else(String::new, |bar| match bar {
            Bar::Difference(most) => format!("{most:+}"),
            Bar::Ratio(most) => format!("x{most}"),
        });
        table.add_row([figure.label.to_owned(), direct, haproxy, gateway, compared, bar]);
    }
    table
}
