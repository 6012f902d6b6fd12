//! `strait --help` explains the options that many commands share. The help of each command only names them, after its own options.

use clap::{Arg, Command};

/// docs/cli.md leaves out the lines under this heading.
const HEADING: &str = "Shared options (see `strait --help`)";
const TEMPLATE: &str =
    "{about-with-newline}\n{usage-heading} {usage}\n\nCommands:\n{subcommands}{after-help}";
/// A command that describes its formats in other words keeps its description.
const USUAL_OUTPUT: &str = "Output format. `wide` is a table with all columns";

pub(crate) fn explain_once(program: Command) -> Command {
    let mut shared = Vec::new();
    let program = take_explanations(program, &mut shared);
    let explanations =
        Command::new("strait").version("").args(shared).help_template("{all-args}").render_help();
    program.help_template(TEMPLATE).after_help(explanations)
}

fn take_explanations(command: Command, shared: &mut Vec<Arg>) -> Command {
    let command = command.mut_args(|option| {
        let heading = match option.get_id().as_str() {
            "log_level" | "log_format" => None,
            "address" | "context" | "token_file" | "ca_file" if option.is_global_set() => {
                Some("Options of commands that talk to a replicator")
            }
            "bootstrap" | "command_config" if option.is_global_set() => {
                Some("Options of tools that talk to Kafka")
            }
            "output" if option.get_help().is_some_and(|help| help.to_string().starts_with(USUAL_OUTPUT)) => {
                Some("Options of commands that print tables")
            }
            _ => return option,
        };
        let place = shared.iter().position(|known| known.get_id() == option.get_id()).unwrap_or_else(|| {
            shared.push(option.clone().help_heading(heading));
            shared.len() - 1
        });
        option.help(None::<&str>).help_heading(HEADING).display_order(place)
    });
    command.mut_subcommands(|inner| take_explanations(inner, shared))
}
