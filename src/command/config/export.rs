//! `strait config export`: the running flows as TOML, so that changes by REST can move into the configuration file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};
use strait_replicator::config::{Flow, Key};
use strait_replicator::drift::{Override, OverrideKind};
use toml_edit::{ArrayOfTables, DocumentMut, Item, Table};

use super::drift;
use crate::command::daemon::answers::configuration::Settings;
use crate::command::daemon::{DaemonArguments, Request};
use crate::{Failure, import, load, output, private_file};

#[derive(clap::Args)]
pub(super) struct ExportArguments {
    /// The replicator's TOML configuration file. It is printed with the changes made through the REST API or the CLI merged in;
    /// comments and references such as ${env:NAME} are kept. Without a file, only the flows are printed.
    file: Option<PathBuf>,
    #[command(flatten)]
    daemon: DaemonArguments,
}

pub(super) fn run(arguments: &ExportArguments) -> Result<(), Failure> {
    let overrides = drift::read(&arguments.daemon)?.overrides;
    let text = match &arguments.file {
        Some(file) => with_overrides(file, &overrides)?,
        None => running_flows(&arguments.daemon)?,
    };
    if overrides.iter().any(|one| one.key.as_deref() == Some("paused") && one.value == true) {
        output::tell("warning: the export has `paused = true`; remove it unless the flow is to stay paused");
    }
    private_file::print_configuration(&text)
}

fn running_flows(daemon: &DaemonArguments) -> Result<String, Failure> {
    let Settings { values } = daemon.call_as(&Request::get(&["v1", "config"]))?;
    let mut flows: BTreeMap<usize, Map<String, Value>> = BTreeMap::new();
    for setting in values.into_iter().filter(|setting| setting.origin != "default") {
        let place = setting.key.strip_prefix("flows[").and_then(|key| key.split_once("]."));
        if let Some((index, key)) = place.and_then(|(index, key)| Some((index.parse().ok()?, key))) {
            flows.entry(index).or_default().insert(key.to_owned(), setting.value);
        }
    }
    Ok(import::toml(&json!({ "flows": Vec::from_iter(flows.into_values()) })))
}

fn with_overrides(file: &Path, overrides: &[Override]) -> Result<String, Failure> {
    // This reports a syntax error without quoting its line, which may hold a password.
    load::tables(file)?;
    let unsupported = || {
        load::wrong(
            file,
            "expected TOML with `[[flows]]` tables; without FILE, the command prints the flows alone",
        )
    };
    let mut document: DocumentMut = load::text(file)?.parse().map_err(|_| unsupported())?;
    let flows = document.get_mut("flows").and_then(Item::as_array_of_tables_mut).ok_or_else(unsupported)?;
    let is_created = |flow: &str| overrides.iter().any(|one| one.key.is_none() && one.flow == flow);
    for one in overrides.iter().filter(|one| one.kind != OverrideKind::Ignored) {
        if let Some(key) =
            one.key.as_ref().filter(|_| one.kind == OverrideKind::Creates && !is_created(&one.flow))
        {
            output::tell(&format!(
                "warning: {key} of {} stays a change, because no file has that reverse flow",
                one.flow
            ));
            continue;
        }
        apply(flows, one).ok_or_else(|| {
            load::wrong(
                file,
                &format!("the file has no flow {}; give the file that the replicator runs with", one.flow),
            )
        })?;
    }
    Ok(document.to_string())
}

/// `None` if the file lacks the flow that the override belongs to.
fn apply(flows: &mut ArrayOfTables, one: &Override) -> Option<()> {
    let id = |table: &Table| {
        Some(format!("{}--{}", table.get("source")?.as_str()?, table.get("target")?.as_str()?))
    };
    let index = flows.iter().position(|table| id(table).as_ref() == Some(&one.flow));
    match (&one.key, one.kind) {
        (None, OverrideKind::Deletes) => _ = flows.remove(index?),
        (None, _) if index.is_none() => {
            let mut table = Table::new();
            table["source"] = toml_edit::value(one.flow.strip_suffix(&format!("--{}", one.cluster))?);
            table["target"] = toml_edit::value(&one.cluster);
            flows.push(table);
        }
        (None, _) => {}
        (Some(name), _) => {
            let table = flows.get_mut(index?)?;
            if let Some(former) = Flow::KEYS.iter().find(|key| key.name() == name).and_then(Key::former_name)
            {
                table.remove(former);
            }
            let mut written: DocumentMut =
                import::toml(&json!({ "flows": [{ name: one.value }] })).parse().ok()?;
            table[name.as_str()] = written["flows"].as_array_of_tables_mut()?.get_mut(0)?.remove(name)?;
        }
    }
    Some(())
}
