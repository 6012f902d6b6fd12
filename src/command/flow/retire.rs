//! `strait retire`: ends the pairs of a cluster that leaves for good.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::Shared;
use crate::command::audit;
use crate::command::daemon::answers::configuration::Retirement;
use crate::command::daemon::answers::parse;
use crate::command::daemon::{ChangeArguments, Request, rows_of, show};
use crate::command::kafka::Columns;
use crate::{Failure, output};

pub(in crate::command) const REMOVED: Columns = Columns::few(&["cluster", "kind", "name"]);

#[derive(clap::Args)]
#[command(
    after_help = "The retired cluster need not answer. It keeps its topics, and stays closed for writes."
)]
pub(crate) struct Arguments {
    #[command(flatten)]
    shared: Shared,
    /// Alias of the cluster. Move its clients away first.
    cluster: String,
    /// Make this cluster of the configuration the standby instead, for the same topics.
    #[arg(long, value_name = "CLUSTER")]
    replace_with: Option<String>,
    /// File to which the reports and the audit log are exported first. If it exists, the name gets a number. Default: strait-history-CLUSTER.html.
    #[arg(long, value_name = "FILE")]
    history: Option<PathBuf>,
    #[command(flatten)]
    change: ChangeArguments,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
}

pub(crate) fn run(
    Arguments { shared, cluster, replace_with, history, change, yes }: &Arguments,
) -> Result<(), Failure> {
    let (daemon, path) = (&shared.daemon, ["v1", "clusters", cluster, "retire"]);
    let call = |is_dry| {
        let query = Vec::from_iter(replace_with.as_deref().map(|successor| ("replace_with", successor)));
        change.finish(daemon, Request { method: "POST", query, ..Request::get(&path) }, is_dry)
    };
    let planned = call(true)?;
    if change.is_dry() {
        output::tell("dry run: the command would remove the following; it changed nothing");
        show(shared.output, &planned, "removed", &REMOVED)?;
        return tell_rest(&planned, "would create");
    }
    change.confirmed(*yes, &format!("retire {cluster}, and remove all this"), &|| {
        tell_rest(&planned, "would create").map(|()| (&REMOVED, rows_of(&planned, "removed", &REMOVED)))
    })?;
    let history = history.clone().unwrap_or_else(|| format!("strait-history-{cluster}.html").into());
    let query = vec![("export", "true"), ("since_ms", "0")];
    audit::export(daemon, &Request { query, ..Request::get(&["v1", "audit"]) }, &unused_name(&history))?;
    let answer = call(false)?;
    show(shared.output, &answer, "removed", &REMOVED)?;
    tell_rest(&answer, "created")?;
    output::tell(&format!(
        "{cluster} is retired. `strait config export FILE` prints your configuration file with the new flows; take [clusters.{cluster}] out of that."
    ));
    Ok(())
}

/// `wanted`, or that name with a number. The file of an earlier attempt may have reports that are gone since, and lacks the later ones.
fn unused_name(wanted: &Path) -> PathBuf {
    let (mut name, mut number) = (wanted.to_owned(), 1);
    while name.exists() {
        number += 1;
        name = wanted.with_extension(format!("{number}.html"));
    }
    name
}

fn tell_rest(answer: &Value, verb: &str) -> Result<(), Failure> {
    let Retirement { created, notes, .. } = parse(answer)?;
    for change in created {
        output::tell(&format!("{verb} the standby flow {}", change.flow.unwrap_or_default()));
        change.warnings.iter().for_each(|warning| output::tell(&format!("warning: {warning}")));
    }
    notes.iter().for_each(|note| output::tell(&format!("note: {note}")));
    Ok(())
}
