//! `strait tools context`: replicators by name, so that commands need no address.

use std::path::PathBuf;

use clap::Subcommand;
use serde_json::{Value, json};

use super::daemon::checked_address;
use super::kafka::{Columns, Output, print};
use crate::contexts::{self, Context};
use crate::{Cause, Failure, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Save a replicator's address and credentials as a named context.
    Add {
        /// Name under which to save the replicator's address.
        #[arg(value_parser = name)]
        name: String,
        /// Address of the replicator's HTTP server.
        #[arg(long)]
        address: String,
        /// File that contains the bearer token for the replicator's REST API.
        #[arg(long, value_name = "FILE")]
        token_file: Option<PathBuf>,
        /// PEM file with the CA certificates to trust for the replicator's HTTP server.
        #[arg(long, value_name = "FILE")]
        ca_file: Option<PathBuf>,
        /// Replace the context if there is one with this name.
        #[arg(long)]
        replace: bool,
        /// Also make the new context the current one, which commands use by default.
        #[arg(long = "use")]
        is_used: bool,
    },
    /// Choose the current context: the saved replicator that commands connect to unless you give --address or --context.
    Use {
        /// Name of the context, as `strait tools context list` shows it.
        #[arg(required_unless_present = "none")]
        name: Option<String>,
        /// Unset the current context, so that commands no longer use a saved replicator address by default.
        #[arg(long, conflicts_with = "name")]
        none: bool,
    },
    /// List all contexts (saved replicator addresses).
    List {
        /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
        #[arg(short, long, value_enum, default_value_t = Output::Table)]
        output: Output,
    },
    /// Remove a context (a saved replicator address).
    Remove {
        /// Name of the context, as `strait tools context list` shows it.
        name: String,
    },
}

const COLUMNS: Columns = Columns {
    all: &["name", "current", "address", "token_file", "ca_file"],
    table: &["name", "current", "address"],
};

pub(crate) fn run(arguments: Arguments) -> Result<(), Failure> {
    match arguments.action {
        Action::Add { name, address, token_file, ca_file, replace, is_used } => {
            if contexts::read()?.contexts.contains_key(&name) && !replace {
                let message = format!("context `{name}` already exists; add --replace to overwrite it");
                return Err(Failure::known(Cause::Conflict, message));
            }
            let address = checked_address(&address)?;
            let token_file = token_file.map(|file| existing("--token-file", &file)).transpose()?;
            let ca_file = ca_file.map(|file| existing("--ca-file", &file)).transpose()?;
            contexts::put(&name, &Context { address, token_file, ca_file })?;
            if is_used { contexts::set_current(Some(&name)) } else { Ok(()) }
        }
        Action::Use { name, none: _ } => {
            if let Some(name) = &name {
                contexts::read()?.find(name)?;
            }
            contexts::set_current(name.as_deref())
        }
        Action::List { output } => list(output),
        Action::Remove { name } => {
            let contexts = contexts::read()?;
            contexts.find(&name)?;
            contexts::remove(&name)?;
            if contexts.current == Some(name) {
                output::tell("no current context is set; choose one with `strait tools context use NAME`");
            }
            Ok(())
        }
    }
}

fn list(output: Output) -> Result<(), Failure> {
    let contexts = contexts::read()?;
    let rows = contexts.contexts.iter().map(|(name, context)| {
        let is_current = contexts.current.as_ref() == Some(name);
        let Context { address, token_file, ca_file } = context;
        vec![json!(name), Value::from(is_current), json!(address), json!(token_file), json!(ca_file)]
    });
    let rows: Vec<Vec<Value>> = rows.collect();
    if rows.is_empty() {
        output::tell("no contexts");
    }
    if let Some(name) = contexts.current.as_ref().filter(|name| !contexts.contexts.contains_key(*name)) {
        output::tell(&format!(
            "warning: the current context {name:?} does not exist; choose one with `strait tools context use NAME`"
        ));
    }
    print(output, &COLUMNS, rows)
}

/// The whole path of a file that must be there: a token given in its place would otherwise be stored.
fn existing(option: &str, file: &std::path::Path) -> Result<PathBuf, Failure> {
    // The path is not shown: it may be the secret.
    std::fs::File::open(file).and_then(|_| std::path::absolute(file)).map_err(|error| {
        Failure::WrongInput(format!("error: {option}: must be a file that can be read: {error}"))
    })
}

/// A name that can be typed and shown.
fn name(text: &str) -> Result<String, String> {
    match text.is_empty() || text.starts_with('-') || text.contains(char::is_control) {
        true => Err("expected a name that does not begin with `-`".to_owned()),
        false => Ok(text.to_owned()),
    }
}
