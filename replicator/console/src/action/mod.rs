//! What an operator can change. Each action is a call of the REST API, and has an equivalent command line.

// Buttons and dialogs.
mod dialog;
// Drills.
pub(crate) mod drill;
// What is asked for in a dialog.
mod field;
// Actions on a flow, its groups and its verifications.
pub(crate) mod flow;
// Moves and next steps.
pub(crate) mod moves;
// Actions on topics.
pub(crate) mod topic;

pub(crate) use dialog::{buttons, toolbar};
use field::Field;

use crate::link::encoded;
use crate::view::Session;

/// Something that the REST API does.
pub(crate) struct Action {
    /// Unique on a page.
    id: String,
    /// What the button says.
    verb: String,
    /// What it is done to.
    object: String,
    /// What has to be typed to accept a loss.
    confirmation: String,
    effect: String,
    method: &'static str,
    /// The path with placeholders, by which the daemon decides who may call it.
    route: String,
    path: String,
    /// Members of the call's body that nobody fills in, as JSON.
    fixed_body: &'static str,
    /// The words of the command, before those of the fields.
    command: Vec<String>,
    /// Options of the command that nobody fills in, as a shell reads them.
    fixed_options: String,
    fields: Vec<Field>,
    has_dry_run: bool,
    risk: Risk,
    is_next_step: bool,
}

/// How much care an action needs. Unless it is `Low`, the dialog shows what would be done before it lets anybody do it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Risk {
    Low,
    /// Records are copied twice or never.
    Records,
    /// Clients move. The preview needs no input, so it is loaded when the dialog opens.
    Move,
    /// Records may be lost, so the name of the flow or topic has to be typed.
    Loss,
}

impl Action {
    /// A POST without fields. The `names` take the places of the route's placeholders, in their order. dialogs.js fills in a
    /// `{topic}` that remains.
    fn new(verb: &str, effect: &str, (route, names): (&str, &[&str]), command: &[&str]) -> Self {
        let mut values = names.iter().copied().map(encoded);
        let parts = route.split('/').map(|part| match part.starts_with('{') {
            true => values.next().unwrap_or_else(|| part.to_owned()),
            false => part.to_owned(),
        });
        Self {
            id: verb.to_lowercase().replace(' ', "-"),
            verb: verb.to_owned(),
            object: names.iter().rev().copied().collect::<Vec<_>>().join(" of "),
            confirmation: names.last().copied().unwrap_or_default().to_owned(),
            effect: effect.to_owned(),
            method: "POST",
            route: route.to_owned(),
            path: parts.collect::<Vec<_>>().join("/"),
            fixed_body: "",
            command: command.iter().map(|word| (*word).to_owned()).collect(),
            fixed_options: String::new(),
            fields: Vec::new(),
            has_dry_run: true,
            risk: Risk::Low,
            is_next_step: false,
        }
    }

    /// A verb of a flow that has the same name in its route and in its command.
    fn of_flow(flow: &str, name: &str, verb: &str, effect: &str) -> Self {
        let route = format!("/v1/flows/{{flow}}/{name}");
        let action = Self::new(verb, effect, (&route, &[flow]), &["flow", name, flow]);
        Self { fields: vec![Field::reason(false)], ..action }
    }

    pub(crate) fn is_allowed(&self, session: &Session) -> bool {
        (session.may_call)(self.method, &self.route)
    }
}

/// Drains a worker, or lets a drained one take shards again. `row` makes the action's id unique.
pub(crate) fn of_worker(worker: &str, is_drained: bool, row: usize) -> Action {
    let call = ("/v1/workers/{worker}/drain", &[worker][..]);
    let command = ["tools", "worker", "drain", worker];
    let action = if is_drained {
        Action {
            fixed_body: r#""undo": true"#,
            fixed_options: " --undo".to_owned(),
            ..Action::new("Undo drain", "The worker takes shards again.", call, &command)
        }
    } else {
        let effect = "Moves the worker's shards to the other workers, so that you can stop it.";
        Action::new("Drain", effect, call, &command)
    };
    Action { id: format!("drain-{row}"), ..action }
}
