//! `strait tools support-bundle`: everything that a running replicator can say about itself, in one JSON file.
//!
//! The bundle consists of REST responses alone. These hide secrets and contain no records, so the bundle needs no filter of its own.

use std::path::PathBuf;
use std::time::SystemTime;

use serde_json::{Map, Value, json};

use super::daemon::{DaemonArguments, Request};
use crate::{Failure, output, private_file};

const OF_DAEMON: [&str; 9] = [
    "version",
    "v1/config",
    "v1/config/drift",
    "v1/clusters",
    "v1/workers",
    "v1/readiness",
    "v1/audit",
    "v1/log-level",
    "v1/log",
];
const OF_FLOW: [&str; 11] = [
    "topics",
    "partitions",
    "ledger",
    "groups",
    "configs",
    "acls",
    "client-quotas",
    "active",
    "reports",
    "drills",
    "verifications",
];

#[derive(clap::Args)]
#[command(
    after_help = "The bundle has no passwords, tokens or records, but it names hosts, topics, groups and users. Read it before you share it."
)]
pub(crate) struct Arguments {
    /// File to write, which must not exist yet. Default: strait-support-TIME.json.
    file: Option<PathBuf>,
    #[command(flatten)]
    daemon: DaemonArguments,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let daemon = &arguments.daemon;
    let flows = daemon.call(&Request::get(&["v1", "flows"]))?.body;
    let mut paths: Vec<Vec<&str>> = OF_DAEMON.iter().map(|path| path.split('/').collect()).collect();
    for id in flows["flows"].as_array().into_iter().flatten().filter_map(|flow| flow["id"].as_str()) {
        paths.extend(OF_FLOW.map(|part| vec!["v1", "flows", id, part]));
    }
    let (mut responses, mut missing) = (Map::new(), Map::new());
    let mut add = |path: &[&str], response: Result<Value, Failure>| {
        let path = format!("/{}", path.join("/"));
        match response {
            Ok(body) => responses.insert(path, body),
            Err(failure) => missing.insert(path, failure.message().into()),
        }
    };
    add(&["v1", "flows"], Ok(flows.clone()));
    for path in &paths {
        add(path, daemon.call(&Request::get(path)).map(|answer| answer.body));
    }
    add(&["metrics"], daemon.call_text(&Request::get(&["metrics"])).map(|text| text.lines().collect()));

    let now = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    let file = arguments
        .file
        .clone()
        .unwrap_or_else(|| format!("strait-support-{}.json", now.replace([':', '-'], "")).into());
    let bundle = json!({ "collected_at": now, "collected_by_version": env!("CARGO_PKG_VERSION"), "missing": missing, "responses": responses });
    private_file::create(&file, &output::escaped(&format!("{bundle:#}")))?;
    for (path, reason) in &missing {
        output::tell(&format!("the support bundle lacks {path}: {}", reason.as_str().unwrap_or_default()));
    }
    Ok(output::print_line(&file.display().to_string())?)
}
