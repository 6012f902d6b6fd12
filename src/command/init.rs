//! `strait init`: asks for two clusters, writes a short configuration, and checks it.

use std::fs::File;
use std::io::{self, BufRead, Read, Write};
use std::path::PathBuf;

use serde_json::{Value, json};
use strait_replicator::check::CheckOptions;

use super::check::check_and_print;
use super::kafka::Output;
use crate::{Cause, Failure, import, load, output};

const MECHANISMS: [&str; 4] = ["none", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];
const LONGEST_ANSWER: u64 = 64 << 10;
const ATTEMPTS: usize = 3;

#[derive(clap::Args)]
#[command(
    after_help = "With both --source and --target it asks nothing, and configures neither TLS nor SASL."
)]
pub(crate) struct Arguments {
    /// File to write, which must not exist yet.
    #[arg(default_value = "strait.toml")]
    file: PathBuf,
    /// The cluster to copy from, such as east=kafka-east:9092.
    #[arg(long, value_name = "ALIAS=HOST:PORT", value_parser = cluster, requires = "target")]
    source: Option<(String, String)>,
    /// The cluster to copy to, such as west=kafka-west:9092.
    #[arg(long, value_name = "ALIAS=HOST:PORT", value_parser = cluster, requires = "source")]
    target: Option<(String, String)>,
    /// A topic to copy, by name or pattern; can be repeated. Default: all.
    #[arg(long = "topic", value_name = "PATTERN")]
    topics: Vec<String>,
    /// Give topics the same names on the target as on the source, without the source cluster's alias as a prefix.
    #[arg(long)]
    keep_names: bool,
    /// Do not check the permissions that only a failover needs.
    #[arg(long)]
    no_failover: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let file = &arguments.file;
    if file.exists() {
        return Err(Failure::known(
            Cause::Conflict,
            format!("{0} already exists; name another file, or run `strait check {0}`", file.display()),
        ));
    }
    if load::ending(file) != "toml" {
        return Err(load::wrong(file, "expected a name that ends in .toml"));
    }
    let tables = tables(arguments)?;
    load::check_written(file, &tables, str::to_owned)?;
    let text = format!("# `strait config explain` lists all keys.\n\n{}", import::toml(&tables));
    File::create_new(file)
        .and_then(|mut new| new.write_all(text.as_bytes()))
        .map_err(|error| load::wrong(file, &error.to_string()))?;
    // The file is written first, so that a failed check does not cost the answers.
    output::tell(&format!("wrote {}; checking it", file.display()));
    let mut options = CheckOptions::default();
    options.skips_failover = arguments.no_failover;
    let checked = load::configuration(file)
        .and_then(|configuration| check_and_print(&configuration, &options, Output::Table));
    output::tell(&match checked {
        Ok(()) => format!("Start the copy with `strait replicate --config {}`.", file.display()),
        Err(_) => format!("Fix the problems, then run `strait check {}`.", file.display()),
    });
    checked
}

fn tables(arguments: &Arguments) -> Result<Value, Failure> {
    let (mut topics, mut keeps_names) = (arguments.topics.clone(), arguments.keep_names);
    let [(source, of_source), (target, of_target)] = match (&arguments.source, &arguments.target) {
        (Some(source), Some(target)) => [source, target]
            .map(|(alias, address)| (alias.clone(), json!({ "bootstrap": addresses(address) }))),
        _ => {
            let clusters = [ask_cluster("source", "east")?, ask_cluster("target", "west")?];
            if topics.is_empty() {
                topics = ask("Topics to copy, as names or patterns separated by spaces", Some(".*"))?
                    .split_whitespace()
                    .map(str::to_owned)
                    .collect();
            }
            keeps_names = keeps_names
                || ask_yes(
                    "Keep the topics' names at the target, so that clients need no change after a failover",
                )?;
            clusters
        }
    };
    if topics.is_empty() {
        topics.push(".*".to_owned());
    }
    let mut flow = json!({ "source": source, "target": target, "topics": topics });
    if keeps_names {
        flow["rename"] = "identity".into();
    }
    Ok(json!({ "clusters": { source: of_source, target: of_target }, "flows": [flow] }))
}

fn ask_cluster(side: &str, default_alias: &str) -> Result<(String, Value), Failure> {
    let alias = ask(&format!("Alias of the {side} cluster"), Some(default_alias))?;
    let mut cluster = json!({ "bootstrap": addresses(&ask(&format!("Bootstrap servers of {alias}, as HOST:PORT separated by commas"), None)?) });
    if ask_yes(&format!("Does {alias} use TLS"))? {
        let ca_file = ask("PEM file of the authority that signed the brokers' certificates", Some("system"))?;
        cluster["tls"] = if ca_file == "system" { json!({}) } else { json!({ "ca_file": ca_file }) };
    }
    let mechanism = ask_one_of("SASL mechanism", &MECHANISMS)?;
    if mechanism != "none" {
        let username = ask("User name", Some("strait"))?;
        // The password itself is never asked for, so that it is neither shown nor written.
        let variable = format!("{}_PASSWORD", alias.to_uppercase().replace(['-', '.'], "_"));
        let holder =
            ask("Environment variable with the password, or the path of a file with it", Some(&variable))?;
        cluster["sasl"] = match holder.contains(['/', '.']) {
            true => json!({ "mechanism": mechanism, "username": username, "password_file": holder }),
            false => {
                json!({ "mechanism": mechanism, "username": username, "password": format!("${{env:{holder}}}") })
            }
        };
    }
    Ok((alias, cluster))
}

fn ask_yes(question: &str) -> Result<bool, Failure> {
    Ok(ask_one_of(question, &["no", "yes"])? == "yes")
}

/// The first choice is the default. The beginning of a choice is enough.
fn ask_one_of(question: &str, choices: &[&'static str]) -> Result<&'static str, Failure> {
    for _ in 0..ATTEMPTS {
        let answer =
            ask(&format!("{question} ({})", choices.join(", ")), choices.first().copied())?.to_lowercase();
        let mut meant = choices.iter().filter(|choice| choice.to_lowercase().starts_with(&answer));
        if let (Some(choice), None) = (meant.next(), meant.next()) {
            return Ok(choice);
        }
    }
    Err(Failure::WrongInput(format!("error: {question}: expected {}", choices.join(", "))))
}

fn ask(question: &str, default: Option<&str>) -> Result<String, Failure> {
    for _ in 0..ATTEMPTS {
        write!(
            io::stderr(),
            "{question}{}: ",
            default.map(|default| format!(" [{default}]")).unwrap_or_default()
        )?;
        let mut line = String::new();
        if io::stdin().lock().take(LONGEST_ANSWER).read_line(&mut line)? == 0 {
            break;
        }
        if let Some(answer) = Some(line.trim()).filter(|answer| !answer.is_empty()).or(default) {
            return Ok(answer.to_owned());
        }
    }
    Err(Failure::WrongInput("\nerror: the question was not answered, so nothing was written; in a script, give --source and --target".to_owned()))
}

fn addresses(text: &str) -> Vec<&str> {
    text.split(',').map(str::trim).collect()
}

fn cluster(text: &str) -> Result<(String, String), String> {
    let (alias, address) =
        text.split_once('=').ok_or("expected ALIAS=HOST:PORT, such as east=kafka-east:9092")?;
    Ok((alias.to_owned(), address.to_owned()))
}
