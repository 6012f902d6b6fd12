//! `strait tools completions` and `strait tools man`: what shells and `man` know of the commands.

use std::path::{Path, PathBuf};

use clap::{Command, ValueEnum};
use clap_complete::Shell;

use crate::{Failure, output};

#[derive(clap::Args)]
pub(crate) struct CompletionsArguments {
    /// The shell for which to print completions.
    #[arg(value_enum)]
    shell: ShellName,
}

#[derive(Clone, Copy, ValueEnum)]
enum ShellName {
    Bash,
    Zsh,
    Fish,
}

#[derive(clap::Args)]
pub(crate) struct ManArguments {
    /// Folder in which to write a manual page for each command. Default: print the page of `strait` to standard output.
    #[arg(value_name = "DIR")]
    folder: Option<PathBuf>,
}

pub(crate) fn completions(arguments: &CompletionsArguments, mut program: Command) -> Result<(), Failure> {
    let shell = match arguments.shell {
        ShellName::Bash => Shell::Bash,
        ShellName::Zsh => Shell::Zsh,
        ShellName::Fish => Shell::Fish,
    };
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut program, "strait", &mut script);
    Ok(output::write(|out| out.write_all(&script))?)
}

pub(crate) fn man(arguments: &ManArguments, program: Command) -> Result<(), Failure> {
    match &arguments.folder {
        Some(folder) => pages(folder, program),
        None => {
            let mut page = Vec::new();
            clap_mangen::Man::new(program).render(&mut page)?;
            Ok(output::write(|out| out.write_all(&page))?)
        }
    }
}

fn pages(folder: &Path, program: Command) -> Result<(), Failure> {
    let written = std::fs::create_dir_all(folder).and_then(|()| clap_mangen::generate_to(program, folder));
    written.map_err(|error| {
        Failure::Failed(
            anyhow::Error::new(error)
                .context(format!("failed to write the man pages to {}", folder.display())),
        )
    })
}
