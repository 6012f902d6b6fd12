//! `strait status differences`, and `strait repair accept` with the name of a difference.

use serde_json::{Value, json};

use crate::command::daemon::{ChangeArguments, DaemonArguments, Request, rows_of, show};
use crate::command::kafka::{Columns, Output, print_answer};
use crate::{Failure, output};

const ROWS: &str = "differences";
const COLUMNS: Columns = Columns {
    all: &["name", "state", "found", "fix", "active", "standby", "accept_with"],
    table: &["name", "state", "found"],
};

pub(super) fn list(daemon: &DaemonArguments, output: Output, flow: &str) -> Result<(), Failure> {
    let answer = daemon.ask(&["v1", "flows", flow, "differences"], None)?;
    let unlisted = answer["unlisted_differences"].as_u64().unwrap_or_default();
    show_rows(output, answer)?;
    if unlisted > 0 {
        output::tell(&format!("{unlisted} more differences are not listed."));
    }
    Ok(())
}

/// No topic has a slash in its name.
pub(super) fn is_name(word: &str) -> bool {
    word.contains('/')
}

pub(super) fn accept(
    daemon: &DaemonArguments,
    output: Output,
    (flow, name): (&str, &str),
    (change, yes): (&ChangeArguments, bool),
) -> Result<(), Failure> {
    let (path, body) = (["v1", "flows", flow, "differences:accept"], json!({ "name": name }));
    let call = |is_dry| {
        change.call(daemon, Request { method: "POST", body: Some(&body), ..Request::get(&path) }, is_dry)
    };
    let planned = || Ok((&COLUMNS, rows_of(&json!({ ROWS: [call(true)?] }), ROWS, &COLUMNS)));
    change.confirmed(yes, &format!("accept this difference of {flow}"), &planned)?;
    let accepted = call(false)?;
    if output.is_whole() {
        print_answer(output, &accepted)
    } else {
        show_rows(output, json!({ ROWS: [accepted] }))
    }
}

/// The table has the fix, or the person who has accepted a difference, behind what was found.
fn show_rows(output: Output, mut answer: Value) -> Result<(), Failure> {
    for row in answer[ROWS].as_array_mut().into_iter().flatten().filter(|_| output == Output::Table) {
        let found = row["found"].as_str().unwrap_or_default();
        row["found"] = match (row["accepted"]["by"].as_str(), row["fix"].as_str().unwrap_or_default()) {
            (Some(by), _) => format!("{found}. Accepted by {by}").into(),
            (None, "") => continue,
            (None, fix) => format!("{found}. Fix: {fix}").into(),
        };
    }
    show(output, &answer, ROWS, &COLUMNS)
}
