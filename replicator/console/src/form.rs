//! The form that creates or edits a flow. It has a field for each key that the daemon lists; form.js sends those that were changed.

use maud::{Html, html};

use crate::format::{name, prose};
use crate::link::{Section, encoded, flow as link};
use crate::view::{FlowForm, FormKey, Input, Session};

/// The keys that a new flow asks for in plain words. All others are folded.
const ESSENTIAL: [&str; 4] = ["source", "target", "topics", "rename"];
const NAMINGS: [(&str, &str); 4] = [
    ("default", "Prefix them with the source's alias"),
    ("identity", "Keep the names"),
    ("template", "Use a template (advanced)"),
    ("regex", "Use a regular expression (advanced)"),
];

pub(crate) fn content(form: &FlowForm, session: &Session) -> Html {
    let (title, method, route) = match &form.flow {
        None => ("New flow".to_owned(), "POST", "/v1/flows"),
        Some(flow) => (format!("Edit {flow}"), "PATCH", "/v1/flows/{flow}"),
    };
    let back = form.flow.as_ref().map_or_else(|| "/".to_owned(), |flow| link(flow, Section::Settings));
    html! {
        h1 { (name(&title)) }
        @if (session.may_call)(method, route) {
            p class="unscripted" { "This form needs JavaScript. " code { "strait flow create" } " and " code { "strait flow update" } " do the same." }
            form id="flow-form" class="flow-form scripted" data-method=(method) data-flow=[&form.flow] data-tag=[&form.tag]
                data-path=(route.replace("{flow}", &encoded(form.flow.as_deref().unwrap_or_default()))) {
                div class="card keys" {
                    @if form.flow.is_some() {
                        (sections(form))
                    } @else {
                        (essentials(form))
                        details class="advanced" { summary { "Advanced settings" } (sections(form)) }
                    }
                }
                (preview(form.flow.is_none(), &back))
            }
        } @else {
            p { "The role " (session.role) " can't create or edit flows. " a href=(back) { "Back" } }
        }
    }
}

fn essentials(form: &FlowForm) -> Html {
    let aliases = match form.keys.iter().find(|key| key.name == "source").map(|key| &key.input) {
        Some(Input::Choice(aliases)) => aliases.as_slice(),
        _ => &[],
    };
    html! {
        div class="essentials" {
            @for (key, label, hint) in [("source", "Source", "The cluster at which clients work now."), ("target", "Target", "The cluster that gets the copy.")] {
                div class="field" {
                    label for={ "key-" (key) } { (label) }
                    select id={ "key-" (key) } name=(key) data-kind="text" required aria-describedby={ (key) "-hint" } {
                        option value="" selected { "Choose" }
                        @for alias in aliases { option value=(alias) { (alias) } }
                    }
                    p class="note" id={ (key) "-hint" } { (hint) }
                }
            }
            fieldset class="field wide" {
                legend { "Topics" }
                div class="picker" data-picker { p class="note" { "Choose both clusters to see the topics of the source." } }
                label class="note" for="key-topics" { "Selected topics. You can also type regular expressions, one on each line." }
                textarea id="key-topics" name="topics" data-kind="lines" rows="3" spellcheck="false" required {}
            }
            div class="field wide" {
                label for="key-rename" { "Topic names at the target" }
                select id="key-rename" name="rename" data-kind="text" aria-describedby="rename-hint" {
                    @for (value, label) in NAMINGS { option value=(value) selected[value == "default"] { (label) } }
                }
                p class="note" id="rename-hint" {
                    "Keep the names if clients should be able to move without changing their topics. Use the prefix if the target has, or collects, "
                    "other topics with the same names."
                }
            }
        }
    }
}

fn sections(form: &FlowForm) -> Html {
    let mut sections: Vec<(&str, Vec<&FormKey>)> = Vec::new();
    for key in form.keys.iter().filter(|key| form.flow.is_some() || !ESSENTIAL.contains(&key.name)) {
        match sections.iter_mut().find(|(section, _)| *section == key.section) {
            Some((_, keys)) => keys.push(key),
            None => sections.push((key.section, vec![key])),
        }
    }
    html! {
        @for (section, keys) in &sections {
            @let set = keys.iter().filter(|key| !key.is_default).count();
            details open[keys.iter().any(|key| key.name == "topics")] {
                summary { (section) @if set > 0 { " " span class="count" { (set) " set" } } }
                div class="fields" { @for key in keys { (field(key, form.flow.is_some())) } }
            }
        }
    }
}

fn field(key: &FormKey, is_edited: bool) -> Html {
    let (id, hint) = (format!("key-{}", key.name), format!("key-{}-hint", key.name));
    let rows = key.value.lines().count().clamp(2, 8);
    let (kind, format) = match key.input {
        Input::Text | Input::Choice(_) => ("text", ""),
        Input::Number | Input::Boolean => ("literal", ""),
        Input::Lines => ("lines", "One on each line."),
        Input::Json => ("json", "Write it as JSON."),
    };
    let select = |choices: Vec<&str>| {
        html! {
            select id=(id) name=(key.name) data-kind=(kind) required[key.is_required] aria-describedby=(hint) {
                @if !choices.contains(&key.value.as_str()) { option value=(key.value) selected { (key.value) } }
                @for choice in &choices { option value=(choice) selected[*choice == key.value] { (choice) } }
            }
        }
    };
    html! {
        div class="field" {
            label for=(id) { code { (name(key.name)) } }
            @match &key.input {
                Input::Choice(choices) => (select(choices.iter().map(String::as_str).collect())),
                Input::Boolean => (select(vec!["true", "false"])),
                Input::Lines | Input::Json => {
                    textarea id=(id) name=(key.name) data-kind=(kind) rows=(rows) spellcheck="false" aria-describedby=(hint) { (key.value) }
                }
                Input::Text | Input::Number => {
                    input id=(id) name=(key.name) value=(key.value) data-kind=(kind) required[key.is_required]
                        pattern=[(key.input == Input::Number).then_some("-?(0|[1-9][0-9]{0,18})")]
                        autocomplete="off" spellcheck="false" aria-describedby=(hint);
                }
            }
            p class="note" id=(hint) {
                (prose(key.documentation))
                @if !key.allowed.is_empty() { " Expected: " (prose(&key.allowed)) "." }
                " " (format)
                @if is_edited && !key.is_live { " A change restarts the flow." }
            }
            @if key.is_overridden {
                label class="choice note" {
                    input type="checkbox" data-unset=(key.name);
                    span { "Remove this change, and use the file's value or the default of " code { (name(key.name)) } }
                }
            }
        }
    }
}

fn preview(is_new: bool, back: &str) -> Html {
    html! {
        section class="preview" aria-labelledby="preview" {
            h2 id="preview" { "Preview" }
            div class="result" data-result role="status" { p class="note" { "Nothing is changed before you have seen the preview." } }
            div class="field" {
                label for="reason" { "Reason" span class="note" { " (optional)" } }
                input id="reason" maxlength="500" autocomplete="off";
            }
            // Enter presses the first button.
            p class="buttons" {
                button type="submit" value="preview" { "Preview" }
                button type="submit" value="do" class="primary" disabled { @if is_new { "Create flow" } @else { "Apply" } }
                a class="button" href=(back) { "Cancel" }
            }
            h3 { "Command line" }
            div class="command" {
                pre tabindex="0" role="region" aria-label="Command line" { code data-command {} }
                button type="button" class="copy" data-copy aria-label="Copy the command line" { "Copy" }
            }
            p class="note" {
                "The change is stored at the target, and overrides the configuration file. "
                code { "strait config plan" } " lists such changes."
            }
        }
    }
}
