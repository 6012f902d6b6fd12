//! `strait tools bench`: starts the executable of the benchmarks, which is not installed with Strait.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::os::unix::process::CommandExt;
use std::process::Command;

use anyhow::anyhow;

use crate::Failure;

const PROGRAM: &str = "strait-bench";
const INSTALLATION: &str = "The benchmarks are a separate executable, `strait-bench`, which must be beside `strait` or on the PATH. To install \
    it, run `cargo install --path replicator/bench --locked` in a checkout of Strait.";

#[derive(clap::Args)]
#[command(disable_help_flag = true, after_help = INSTALLATION)]
pub(crate) struct Arguments {
    /// The name of a benchmark and its options. `--help` lists them.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

/// Replaces this process, so it returns only if that fails.
pub(crate) fn run(Arguments { arguments }: Arguments) -> Result<(), Failure> {
    let strait = std::env::current_exe()?;
    let beside = strait.with_file_name(PROGRAM);
    let program = if beside.exists() { beside } else { PROGRAM.into() };
    let error = Command::new(&program).args(arguments).env("STRAIT_BIN", strait).exec();
    Err(Failure::Failed(match error.kind() {
        ErrorKind::NotFound => anyhow!("{PROGRAM} was not found. {INSTALLATION}"),
        _ => anyhow!("{} can't be started: {error}", program.display()),
    }))
}
