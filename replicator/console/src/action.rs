//! What an operator can change: a dialog for each action, with the equivalent command line and call.
//!
//! The script fills both in while somebody types; without it they are shown with the names of what is to be filled in.

use maud::{Markup, html};

use crate::link::encoded;
use crate::view::{Failover, Flow};

/// Something that the REST interface does.
pub(crate) struct Action {
    /// Unique on a page.
    pub(crate) id: &'static str,
    /// What the button says.
    pub(crate) verb: &'static str,
    /// What it is done to.
    pub(crate) object: String,
    pub(crate) effect: &'static str,
    pub(crate) method: &'static str,
    pub(crate) path: String,
    /// The words of the command, before those of the fields.
    pub(crate) command: Vec<String>,
    pub(crate) fields: Vec<Field>,
    /// Whether the call's body, and not its parameters, asks for a dry run.
    pub(crate) has_dry_body: bool,
    pub(crate) risk: Risk,
}

/// How much care an action needs. Unless it is `Low`, the dialog shows what would be done before it lets anybody do it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Risk {
    Low,
    /// Records are copied twice or never.
    Records,
    /// Clients move. The preview needs no input, so it is loaded when the dialog opens.
    Move,
    /// Clients move and records may be lost, so the flow's id has to be typed.
    Loss,
}

/// What is asked for.
pub(crate) struct Field {
    /// Its name in the call's body; `reason` is a parameter.
    pub(crate) name: &'static str,
    pub(crate) label: &'static str,
    pub(crate) hint: &'static str,
    pub(crate) kind: Kind,
    /// The option of the command; empty for a word without one.
    pub(crate) option: &'static str,
    pub(crate) value: String,
    pub(crate) is_required: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Text,
    Number,
    /// Numbers between commas.
    Numbers,
    /// `earliest`, `latest`, an offset or a time.
    Position,
    /// One of these values, each with its label.
    Choice(&'static [(&'static str, &'static str)]),
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::Text | Self::Choice(_) => "text",
            Self::Number => "number",
            Self::Numbers => "numbers",
            Self::Position => "position",
        }
    }

    fn pattern(self) -> Option<&'static str> {
        match self {
            Self::Text | Self::Choice(_) => None,
            Self::Number => Some("[0-9]{1,18}"),
            Self::Numbers => Some("[0-9]{1,9}( *, *[0-9]{1,9})*"),
            Self::Position => Some(
                "earliest|latest|[0-9]{1,18}|[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\\.[0-9]+)?Z",
            ),
        }
    }
}

fn reason(is_required: bool) -> Field {
    Field {
        name: "reason",
        label: "Reason",
        hint: "Kept in the audit log.",
        kind: Kind::Text,
        option: "--reason",
        value: String::new(),
        is_required,
    }
}

fn words(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| (*word).to_owned()).collect()
}

/// A verb of a flow that takes only a reason.
fn posted(flow: &str, verb: &'static str, title: &'static str, effect: &'static str) -> Action {
    Action {
        id: verb,
        verb: title,
        object: flow.to_owned(),
        effect,
        method: "POST",
        path: format!("/v1/flows/{}/{verb}", encoded(flow)),
        command: words(&["flow", verb, flow]),
        fields: vec![reason(false)],
        has_dry_body: false,
        risk: Risk::Low,
    }
}

/// The operations that are possible now.
pub(crate) fn of_failover(flow: &Flow<'_>, failover: &Failover) -> Vec<Action> {
    if let Some(current) = &failover.current {
        let told = |verb, title, effect| Action {
            path: format!("/v1/flows/{}/operation/{verb}", encoded(flow.id)),
            ..posted(flow.id, verb, title, effect)
        };
        let approve = (current.state == "awaiting_approval")
            .then(|| told("approve", "Approve", "The operation begins."));
        let abort =
            failover.can_abort.then(|| told("abort", "Abort", "Takes back what the operation has done."));
        return approve.into_iter().chain(abort).collect();
    }
    let operation = |verb, title, effect| Action {
        fields: vec![reason(true)],
        risk: Risk::Move,
        ..posted(flow.id, verb, title, effect)
    };
    if failover.consumers_at == flow.source {
        return vec![
            posted(
                flow.id,
                "rehearse",
                "Rehearse",
                "Runs checks and sends canary records. No client notices it.",
            ),
            operation(
                "promote",
                "Promote",
                "Moves clients to the target while the source answers. Nothing is lost.",
            ),
            Action {
                risk: Risk::Loss,
                ..operation(
                    "failover",
                    "Fail over",
                    "Moves clients to the target at once. Records that Strait has not yet copied are missing there.",
                )
            },
        ];
    }
    let mut failback = operation("failback", "Fail back", "Moves clients back to the source.");
    failback.fields.push(Field {
        name: "unsent",
        label: "Records that never reached the target",
        hint: "You have to choose if there are any.",
        kind: Kind::Choice(&[
            ("drop", "Drop them: they stay only at the source"),
            ("export", "Export them to a topic of their own at the target"),
            ("replay", "Replay them: append them to the remote topic"),
        ]),
        option: "--unsent",
        ..reason(false)
    });
    vec![operation("reverse", "Reverse", "Closes the source for writes, and copies back to it."), failback]
}

/// What can be done with a flow.
pub(crate) fn of_flow(flow: &str, limit: Option<&str>) -> Vec<Action> {
    let path = format!("/v1/flows/{}", encoded(flow));
    let told = |verb, title, effect| posted(flow, verb, title, effect);
    let limit = Field {
        name: "rate_limit_bytes",
        label: "Bytes per second",
        hint: "0: no limit. 1000000 is 1 MB/s.",
        kind: Kind::Number,
        option: "",
        value: limit.unwrap_or("0").to_owned(),
        is_required: true,
    };
    vec![
        told(
            "pause",
            "Pause",
            "The flow neither reads nor writes until it is resumed. Its lag grows meanwhile.",
        ),
        told("resume", "Resume", "The flow copies from where it stopped."),
        told("restart", "Restart", "The flow reconnects and resumes exactly where it stopped."),
        Action {
            id: "limit",
            verb: "Limit rate",
            object: flow.to_owned(),
            effect: "Limits how fast the flow reads from its source.",
            method: "PATCH",
            path,
            command: words(&["flow", "limit", flow]),
            fields: vec![limit, reason(false)],
            has_dry_body: false,
            risk: Risk::Low,
        },
    ]
}

/// Commits offsets of all groups of a flow, or of one.
pub(crate) fn sync_groups(flow: &str) -> Action {
    Action {
        id: "sync",
        verb: "Sync groups",
        object: flow.to_owned(),
        effect: "Commits the translated offsets of all groups at the target now. An offset is never moved back there.",
        method: "POST",
        path: format!("/v1/flows/{}/groups:sync", encoded(flow)),
        command: words(&["group", "sync", flow]),
        fields: Vec::new(),
        has_dry_body: true,
        risk: Risk::Low,
    }
}

/// What can be done with a topic. `refused` is the first partition that stands at a refused record.
pub(crate) fn of_topic(flow: &str, topic: &str, refused: Option<i32>) -> Vec<Action> {
    let action = |verb: &'static str, title, effect, fields, risk| Action {
        id: verb,
        verb: title,
        object: format!("{topic} of {flow}"),
        effect,
        method: "POST",
        path: format!("/v1/flows/{}/topics/{}/{verb}", encoded(flow), encoded(topic)),
        command: words(&["flow", "topic", verb, flow, topic]),
        fields,
        has_dry_body: false,
        risk,
    };
    let field = |name, label, hint, kind, option| Field {
        name,
        label,
        hint,
        kind,
        option,
        value: String::new(),
        is_required: false,
    };
    let partitions =
        || field("partitions", "Partitions", "Such as 0, 3. Empty: all.", Kind::Numbers, "--partition");
    let to = Field {
        is_required: true,
        ..field(
            "to",
            "Copy from",
            "earliest, latest, an offset, or a time such as 2026-12-24T08:00:00Z.",
            Kind::Position,
            "--to-",
        )
    };
    let partition = Field {
        is_required: true,
        value: refused.map_or_else(String::new, |partition| partition.to_string()),
        ..field("partition", "Partition", "", Kind::Number, "--partition")
    };
    let first = field(
        "first_offset",
        "First offset",
        "Empty: the refused record at which the partition stands.",
        Kind::Number,
        "--first-offset",
    );
    let last = field("last_offset", "Last offset", "", Kind::Number, "--last-offset");
    vec![
        action(
            "pause",
            "Pause",
            "Partitions of this topic are not copied until they are resumed.",
            vec![partitions(), reason(false)],
            Risk::Low,
        ),
        action(
            "resume",
            "Resume",
            "Copying continues where it stopped.",
            vec![partitions(), reason(false)],
            Risk::Low,
        ),
        action(
            "reset",
            "Reset",
            "Continues from another offset: records before it are skipped, records after it are copied again.",
            vec![to, partitions(), reason(true)],
            Risk::Records,
        ),
        action(
            "skip",
            "Skip a record",
            "The record is never copied. It is listed as a loss.",
            vec![partition, first, last, reason(true)],
            Risk::Records,
        ),
    ]
}

/// Buttons that open dialogs, and the commands that do the same.
pub(crate) fn actions(actions: &[Action]) -> Markup {
    html! {
        section class="actions" aria-labelledby="actions" {
            h2 id="actions" { "Actions" }
            p class="buttons scripted" {
                @for action in actions {
                    button type="button" id={ "open-" (action.id) } data-dialog=(action.id) aria-haspopup="dialog"
                        class=[(action.risk == Risk::Loss).then_some("danger")] { (action.verb) }
                    " "
                }
            }
            details id="commands" {
                summary { "Command lines" }
                dl { @for action in actions { dt { (action.verb) } dd { (action.command()) } } }
            }
            @for action in actions { (action.dialog()) }
        }
    }
}

impl Action {
    fn dialog(&self) -> Markup {
        let named = |part: &str| format!("{}-{part}", self.id);
        let (is_risky, moves_clients) = (self.risk > Risk::Low, self.risk >= Risk::Move);
        let result = html! { div class="result" data-result role="status" {} };
        let equivalents = html! {
            h3 { "Command line" }
            (self.command())
            h3 { "Call" }
            pre tabindex="0" role="region" aria-label="Call" { code data-call { (self.method) " " (self.path) } }
        };
        let class = if self.risk == Risk::Loss { "primary danger" } else { "primary" };
        let act = html! { button type="submit" value="do" class=(class) disabled[is_risky] { (self.verb) } };
        let preview = html! { button type="submit" value="preview" { "Show what it would do" } };
        html! {
            dialog id=(self.id) aria-labelledby=(named("title")) {
                form method="dialog" data-method=(self.method) data-path=(self.path) data-risky[is_risky]
                    data-moves-clients[moves_clients] data-dry-body[self.has_dry_body] {
                    h2 id=(named("title")) { (self.verb) ": " (self.object) }
                    p { (self.effect) @if self.risk == Risk::Records { " Look first at what it would do." } }
                    @if moves_clients { (result) }
                    @for field in &self.fields { (field.input(self.id)) }
                    @if self.risk == Risk::Loss {
                        div class="field" {
                            label for=(named("confirm")) { "To confirm, type " strong { (self.object) } }
                            input id=(named("confirm")) data-expects=(self.object) autocomplete="off" spellcheck="false";
                        }
                    }
                    @if moves_clients { details { summary { "Equivalent command and call" } (equivalents) } } @else { (equivalents) (result) }
                    // Enter presses the first button.
                    p class="buttons" {
                        @if is_risky { (preview) (act) } @else { (act) (preview) }
                        button type="button" data-close { "Cancel" }
                    }
                }
            }
        }
    }

    /// A name that begins like an option stands behind all options.
    fn command(&self) -> Markup {
        let (behind, words): (Vec<&String>, Vec<&String>) =
            self.command.iter().partition(|word| word.starts_with('-'));
        html! {
            div class="command" {
                pre tabindex="0" role="region" aria-label={ "Command line: " (self.verb) } { code {
                    "strait"
                    @for word in words { " " (quoted(word)) }
                    @for field in &self.fields { (field.words()) }
                    @for word in behind { " -- " (quoted(word)) }
                } }
                button type="button" class="copy scripted" data-copy aria-label={ "Copy the command line: " (self.verb) } { "Copy" }
            }
        }
    }
}

impl Field {
    fn input(&self, action: &str) -> Markup {
        if let Kind::Choice(choices) = self.kind {
            return html! {
                fieldset class="field" {
                    legend { (self.label) }
                    @for (value, label) in choices {
                        label { input type="radio" name=(self.name) value=(value) data-kind=(self.kind.name()) data-option=(self.option); " " (label) }
                    }
                    p class="note" { (self.hint) }
                }
            };
        }
        let id = format!("{action}-{}", self.name);
        let hint = format!("{id}-hint");
        let is_number = matches!(self.kind, Kind::Number);
        html! {
            div class="field" {
                label for=(id) { (self.label) @if !self.is_required { span class="note" { " (optional)" } } }
                input id=(id) name=(self.name) value=(self.value) data-kind=(self.kind.name()) data-option=(self.option)
                    pattern=[self.kind.pattern()] required[self.is_required] inputmode=[is_number.then_some("numeric")]
                    maxlength="500" autocomplete="off" spellcheck="false" aria-describedby=[(!self.hint.is_empty()).then_some(&hint)];
                @if !self.hint.is_empty() { p class="note" id=(hint) { (self.hint) } }
            }
        }
    }

    /// What of the command is from this field.
    fn words(&self) -> Markup {
        let name = self.name.replace('_', "-").to_uppercase();
        let text = match (self.option, self.value.as_str()) {
            ("", "") => format!(" {name}"),
            ("", value) => format!(" {}", quoted(value)),
            ("--to-", _) => " --to-earliest".to_owned(),
            (option, "") => format!(" {option} {name}"),
            (option, value) => format!(" {option} {}", quoted(value)),
        };
        html! { span data-words=(self.name) { (text) } }
    }
}

/// A word as a shell reads it. What no command can be given is left out.
fn quoted(word: &str) -> String {
    let word = word.replace('\0', "");
    shlex::try_quote(&word).map(Into::into).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_text_in_commands_and_paths() {
        let table = [
            ("orders", "orders", "orders"),
            ("it's; rm -rf /", "\"it's; rm -rf /\"", "it%27s%3B%20rm%20-rf%20%2F"),
            ("$(id)`id`", "'$(id)`id`'", "%24%28id%29%60id%60"),
            (
                "<img src=x onerror=alert(1)>",
                "'<img src=x onerror=alert(1)>'",
                "%3Cimg%20src%3Dx%20onerror%3Dalert%281%29%3E",
            ),
            ("a\nb", "'a\nb'", "a%0Ab"),
            ("a\0b", "ab", "a%00b"),
        ];
        for (topic, word, part) in table {
            let actions = of_topic("a--b", topic, None);
            let pause = actions.first().expect("an action");
            assert_eq!(quoted(topic), word);
            assert_eq!(pause.path, format!("/v1/flows/a--b/topics/{part}/pause"));
            assert!(!pause.dialog().into_string().contains("<img"));
        }
    }

    #[test]
    fn a_command_is_complete_without_a_script() {
        // Of `<tag>text` the text.
        let text = |action: &Action| {
            let shown = action.command().into_string();
            let code = shown.split("</code>").next().unwrap_or_default().to_owned();
            code.split('<').filter_map(|part| Some(part.split_once('>')?.1)).collect::<String>()
        };
        let mut commands: Vec<String> = of_flow("a--b", Some("1000")).iter().map(text).collect();
        commands.push(text(&sync_groups("a--b")));
        commands.extend(of_topic("a--b", "orders", Some(3)).iter().map(text));
        commands.extend(of_topic("a--b", "-x", None).first().map(text));
        assert_eq!(
            commands,
            [
                "strait flow pause a--b --reason REASON",
                "strait flow resume a--b --reason REASON",
                "strait flow restart a--b --reason REASON",
                "strait flow limit a--b 1000 --reason REASON",
                "strait group sync a--b",
                "strait flow topic pause a--b orders --partition PARTITIONS --reason REASON",
                "strait flow topic resume a--b orders --partition PARTITIONS --reason REASON",
                "strait flow topic reset a--b orders --to-earliest --partition PARTITIONS --reason REASON",
                "strait flow topic skip a--b orders --partition 3 --first-offset FIRST-OFFSET --last-offset LAST-OFFSET --reason REASON",
                "strait flow topic pause a--b --partition PARTITIONS --reason REASON -- -x",
            ]
        );
    }
}
