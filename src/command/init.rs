//! `strait init`: asks for two clusters, writes a short configuration, and checks it.

// Reads one answer.
mod prompt;
// What is asked, and which answers are valid.
mod questions;

use std::net::SocketAddr;
use std::path::PathBuf;

use serde_json::{Value, json};
use strait_replicator::check::CheckOptions;
use strait_replicator::config::Gateway;

use super::check::check_and_print;
use super::kafka::Output;
use crate::{Cause, Failure, import, load, output, private_file};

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
    /// A topic to copy, by name or regular expression, such as orders.*; can be repeated. Default: all.
    #[arg(long = "topic", value_name = "PATTERN")]
    topics: Vec<String>,
    /// Make the target a standby, to which applications can move with the same topic names and offsets, and prepare for a gateway.
    #[arg(long, conflicts_with = "keep_names")]
    standby: bool,
    /// Give topics the same names on the target as on the source, without the source cluster's alias as a prefix.
    #[arg(long)]
    keep_names: bool,
    /// Address of the gateway, which moves running clients between the clusters. It implies --standby. Default: 127.0.0.1:19292.
    #[arg(long, value_name = "HOST:PORT", value_parser = questions::gateway_address)]
    gateway: Option<String>,
    /// Address of the console, the REST API and the metrics. Default: 127.0.0.1:8080.
    #[arg(long, value_name = "IP:PORT")]
    listen: Option<SocketAddr>,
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
    let mut text = format!(
        "# `strait config explain` lists all keys. For example, `http.listen` sets the address of the console.\n\n{}",
        import::toml(&tables)
    );
    text.extend(arguments.listen.map(|address| format!("\n[http]\nlisten = '{address}'\n")));
    let gateway = tables["gateway"].get("listen");
    text.extend(gateway.map(|address| format!("\n[gateway]\nlisten = {address}\n")));
    private_file::create(file, &text)?;
    // The file is written first, so that a failed check does not cost the answers.
    output::tell(&format!("wrote {}; checking it", file.display()));
    let options = CheckOptions { skips_failover: arguments.no_failover, ..CheckOptions::default() };
    let checked = load::configuration(file)
        .and_then(|configuration| check_and_print(&configuration, &options, Output::Table));
    output::tell(&match checked {
        Ok(()) => format!("Start the copy with `strait replicate --config {}`.", file.display()),
        Err(_) => format!("Fix the problems, then run `strait check {}`.", file.display()),
    });
    if let Some(address) = gateway.and_then(Value::as_str).filter(|_| checked.is_ok()) {
        let file = file.display();
        output::tell(&format!(
            "Then start `strait gateway --config {file}`, and connect clients to {address}."
        ));
    }
    if checked.is_ok() {
        output::tell(
            "When `strait status` says `protected`, rehearse a failover with `strait failover drill`.",
        );
    }
    checked
}

fn tables(arguments: &Arguments) -> Result<Value, Failure> {
    let (mut topics, mut keeps_names) = (arguments.topics.clone(), arguments.keep_names);
    let (mut is_standby, mut gateway) =
        (arguments.standby || arguments.gateway.is_some(), arguments.gateway.clone());
    let [(source, of_source), (target, of_target)] = match (&arguments.source, &arguments.target) {
        (Some(source), Some(target)) => [source, target]
            .map(|(alias, address)| (alias.clone(), json!({ "bootstrap": questions::addresses(address) }))),
        _ => {
            is_standby = is_standby || !keeps_names && questions::is_standby()?;
            let source = questions::cluster("source", None)?;
            let target = questions::cluster("target", Some(&source.0))?;
            if topics.is_empty() {
                topics = questions::topics()?;
            }
            match is_standby {
                true if gateway.is_none() => gateway = Some(questions::gateway()?),
                false if !keeps_names => keeps_names = questions::keeps_names(&source.0)?,
                _ => {}
            }
            [source, target]
        }
    };
    if topics.is_empty() {
        topics.push(".*".to_owned());
    }
    let mut flow = json!({ "source": source, "target": target, "topics": topics });
    if is_standby {
        flow["standby"] = true.into();
    } else if keeps_names {
        flow["rename"] = "identity".into();
    }
    let mut tables = json!({ "clusters": { source: of_source, target: of_target }, "flows": [flow] });
    if is_standby {
        tables["gateway"] = json!({ "listen": gateway.unwrap_or_else(|| Gateway::default().listen) });
    }
    Ok(tables)
}

fn cluster(text: &str) -> Result<(String, String), String> {
    let (alias, address) =
        text.split_once('=').ok_or("expected ALIAS=HOST:PORT, such as east=kafka-east:9092")?;
    Ok((alias.to_owned(), address.to_owned()))
}
