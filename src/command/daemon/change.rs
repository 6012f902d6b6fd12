//! What commands share that change something: a reason, a dry run, and what was changed.

use std::time::{Duration, UNIX_EPOCH};

use serde_json::{Value, json};

use super::answers::configuration::{Change, ChangedSetting};
use super::{DaemonArguments, Request};
use crate::command::kafka::{Columns, Output, confirm, preview, print, print_answer};
use crate::{Failure, output};

#[derive(clap::Args)]
pub(in crate::command) struct ChangeArguments {
    /// Your reason for this change, which is recorded in the audit log.
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Show what the command would do, and change nothing.
    #[arg(long)]
    dry_run: bool,
}

impl ChangeArguments {
    /// Asks for a change, with the reason, or only what it would be.
    pub(in crate::command) fn call<'a>(
        &'a self,
        daemon: &DaemonArguments,
        request: Request<'a>,
        is_dry: bool,
    ) -> Result<Value, Failure> {
        let answer = daemon.call(&self.asked(request, is_dry))?;
        if self.dry_run {
            output::tell("dry run: this is what the command would do; it changed nothing");
        }
        Ok(answer.body)
    }

    fn asked<'a>(&'a self, mut request: Request<'a>, is_dry: bool) -> Request<'a> {
        if let Some(reason) = &self.reason {
            request.query.push(("reason", reason));
        }
        if is_dry || self.dry_run {
            request.query.push(("dry_run", "true"));
        }
        request
    }

    /// Whether nothing is to be done.
    pub(in crate::command) fn is_dry(&self) -> bool {
        self.dry_run
    }

    /// Asks for something that continues after the answer.
    pub(in crate::command) fn begin<'a>(
        &'a self,
        daemon: &DaemonArguments,
        request: Request<'a>,
        is_dry: bool,
    ) -> Result<Value, Failure> {
        daemon.begin(&self.asked(request, is_dry)).map(|answer| answer.body)
    }

    /// Asks for something that takes as long as reading a topic.
    pub(in crate::command) fn finish<'a>(
        &'a self,
        daemon: &DaemonArguments,
        request: Request<'a>,
        is_dry: bool,
    ) -> Result<Value, Failure> {
        Ok(daemon.server()?.ask(&self.asked(request, is_dry), super::http::FINISHED_WITHIN)?.body)
    }

    /// Shows what a change would do and asks whether to do it, unless `yes` or a dry run says so.
    pub(in crate::command) fn confirmed(
        &self,
        yes: bool,
        question: &str,
        planned: &dyn Fn() -> Result<Planned, Failure>,
    ) -> Result<(), Failure> {
        if yes || self.dry_run {
            return Ok(());
        }
        let (columns, rows) = planned()?;
        output::tell_lines(&preview(columns, &rows));
        confirm(question, false)
    }
}

/// Rows that show what would be done.
pub(in crate::command) type Planned = (&'static Columns, Vec<Vec<Value>>);

const COLUMNS: Columns = Columns {
    all: &["flow", "change", "name", "from", "to", "applied"],
    table: &["flow", "change", "name", "from", "to"],
};

/// What changes did, a row for each setting and topic.
pub(in crate::command) fn change_rows(changes: &[Change]) -> Planned {
    let mut rows = Vec::new();
    for change in changes {
        let mut row = |what: &str, name: Option<&str>, from: Value, to: Value| {
            rows.push(vec![json!(change.flow), json!(what), json!(name), from, to, json!(change.applied)]);
        };
        if change.settings.is_empty() {
            row(&change.kind, None, Value::Null, Value::Null);
        }
        for ChangedSetting { key, from, to } in &change.settings {
            let shown = |value: &Value| match value.as_u64().filter(|_| key == "paused_until_ms") {
                Some(ms) => json!(
                    humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(ms)).to_string()
                ),
                None => value.clone(),
            };
            row(&change.kind, Some(key), shown(from), shown(to));
        }
        let Some(topics) = &change.topics else { continue };
        for names in &topics.added {
            row("topic added", Some(&names.topic), Value::Null, json!(names.remote_topic));
        }
        for names in &topics.removed {
            row("topic removed", Some(&names.topic), json!(names.remote_topic), Value::Null);
        }
    }
    (&COLUMNS, rows)
}

/// Settings that add topics or remove them.
const SELECTING: [&str; 2] = ["topics", "topics_exclude"];

/// Prints changes; `answer` is all that was answered.
pub(in crate::command) fn show_change(
    output: Output,
    answer: &Value,
    changes: &[Change],
) -> Result<(), Failure> {
    for change in changes {
        let flow = change.flow.as_deref().unwrap_or_default();
        for warning in &change.warnings {
            output::tell(&format!("warning: {warning}"));
        }
        if change.applied == "flow_restart" && change.kind == "changed" && !flow.is_empty() {
            let verb = if change.dry_run { "would be" } else { "is" };
            output::tell(&format!("{flow}: the flow {verb} restarted to apply this change"));
        }
        if change.topics.is_none()
            && change.settings.iter().any(|setting| SELECTING.contains(&setting.key.as_str()))
        {
            output::tell(&format!(
                "{flow}: the topics that this adds or removes are unknown, because the source was not reached"
            ));
        }
    }
    if output.is_whole() {
        return print_answer(output, answer);
    }
    let (columns, mut rows) = change_rows(changes);
    // Formats for programs keep the words that programs compare.
    if matches!(output, Output::Table | Output::Wide) && changes.iter().any(|change| change.dry_run) {
        for row in &mut rows {
            if let Some((_, planned)) = PLANNED.iter().find(|(done, _)| row[1] == *done) {
                row[1] = json!(planned);
            }
        }
    }
    print(output, columns, rows)
}

/// Each kind of change, and what a dry run calls it.
const PLANNED: [(&str, &str); 6] = [
    ("created", "would create"),
    ("changed", "would change"),
    ("deleted", "would delete"),
    ("restarted", "would restart"),
    ("topic added", "would add topic"),
    ("topic removed", "would stop copying"),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::daemon::answers::parse;

    #[test]
    fn each_setting_and_topic_has_a_row() {
        let change = json!({
            "flow": "east--west", "dry_run": false, "kind": "changed", "applied": "at_once",
            "settings": [{ "key": "topics", "from": ["a"], "to": ["a", "b"] }],
            "topics": { "added": [{ "topic": "b", "remote_topic": "east.b" }], "removed": [] },
        });
        let unchanged = json!({ "flow": "a--b", "dry_run": false, "kind": "unchanged", "applied": "at_once", "settings": [] });
        let (columns, rows) =
            change_rows(&[change, unchanged].map(|change| parse(&change).expect("a change")));
        assert!(rows.iter().all(|row| row.len() == columns.all.len()));
        let texts: Vec<String> = rows.iter().map(|row| json!(row[..5]).to_string()).collect();
        assert_eq!(
            texts,
            [
                r#"["east--west","changed","topics",["a"],["a","b"]]"#,
                r#"["east--west","topic added","b",null,"east.b"]"#,
                r#"["a--b","unchanged",null,null,null]"#,
            ]
        );
    }
}
