//! From the files of other replicators to Strait's configuration: properties files, Connect's JSON and Strimzi's YAML.

// The formats.
mod connector;
mod mirror_maker;
mod mirror_maker_1;
mod replicator;
mod resources;
mod strimzi;

// What all of them become: clusters and flows by MirrorMaker 2's keys, and from there by Strait's.
mod cluster;
mod flow;
mod names;
mod patterns;
mod plan;
mod report;
mod settings;

// Files of Kafka's clients.
mod client;

// A configuration as a file.
mod write;

use std::path::{Path, PathBuf};

use crate::{Failure, load, output, properties, yaml};
use plan::Plan;

pub(crate) use client::{Client, client};
pub(crate) use mirror_maker_1::ClientFiles;
pub(crate) use plan::{Purpose, Translated};
pub(crate) use report::Report;
pub(crate) use write::toml;

/// What files became, and which of their keys have no effect.
pub(crate) struct Imported {
    /// How messages call the files.
    pub(crate) files: PathBuf,
    pub(crate) translated: Translated,
    pub(crate) report: Report,
}

impl Imported {
    /// Names keys without effect on standard error.
    pub(crate) fn warn(&self) {
        if let Some(text) = self.report.noted(&self.files) {
            output::tell_lines(&text);
        }
    }
}

/// Reads MirrorMaker 2's properties file as `connect-mirror-maker` does; with `targets` only flows to one of these.
pub(crate) fn mirror_maker(path: &Path, targets: &[String], purpose: Purpose) -> Result<Imported, Failure> {
    let mut report = Report::default();
    let plan = mirror_maker_plan(path, targets, &mut report)?;
    finish(path.to_owned(), &[plan], purpose, report)
}

/// Reads files of any of the formats, by their endings, as one configuration.
pub(crate) fn any(paths: &[PathBuf], purpose: Purpose) -> Result<Imported, Failure> {
    let mut report = Report::default();
    let (mut plans, mut values) = (Vec::new(), Vec::new());
    for path in paths {
        let wrong = |reason: String| load::wrong(path, &reason);
        match load::ending(path).as_str() {
            "properties" => plans.push(mirror_maker_plan(path, &[], &mut report)?),
            "json" => {
                let text = load::text(path)?;
                values.push(serde_json::from_str(&text).map_err(|error| wrong(error.to_string()))?);
            }
            "yaml" | "yml" => values.extend(yaml::documents(&load::text(path)?).map_err(wrong)?),
            other => {
                let reason =
                    format!("unknown file extension `{other}`, expected properties, json, yaml or yml");
                return Err(wrong(reason));
            }
        }
    }
    if plans.is_empty() || !values.is_empty() {
        plans.extend(resources::plans(values, &mut report));
    }
    finish(listed(paths), &plans, purpose, report)
}

/// Reads the files of MirrorMaker 1 or uReplicator.
pub(crate) fn client_files(files: &ClientFiles, purpose: Purpose) -> Result<Imported, Failure> {
    let mut report = Report::default();
    let plan = files.plan(&mut report)?;
    finish(listed(&files.paths()), &[plan], purpose, report)
}

fn listed(paths: &[PathBuf]) -> PathBuf {
    Vec::from_iter(paths.iter().map(|path| path.display().to_string())).join(", ").into()
}

fn mirror_maker_plan(path: &Path, targets: &[String], report: &mut Report) -> Result<Plan, Failure> {
    let entries = properties::parse_settings(&load::bytes(path)?);
    let entries = entries.map_err(|error| load::wrong(path, &error.to_string()))?;
    Ok(mirror_maker::plan(entries, targets, report))
}

fn finish(files: PathBuf, plans: &[Plan], purpose: Purpose, mut report: Report) -> Result<Imported, Failure> {
    let translated = plan::translate(plans, purpose, &mut report);
    if report.refusals.is_empty() {
        Ok(Imported { files, translated, report })
    } else {
        Err(Failure::WrongInput(report.refused(&files)))
    }
}
