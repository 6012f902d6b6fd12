//! A button and a dialog for each action that the caller's role allows. Without a script, the commands are shown instead.

use maud::{Html, html};

use super::field::quoted;
use super::{Action, Risk};
use crate::format::name;
use crate::view::Session;

/// Actions as a named group, which says so if the role allows none of them.
pub(crate) fn toolbar(label: &str, actions: &[Action], session: &Session) -> Html {
    html! {
        @if !actions.is_empty() {
            div class="toolbar" role="group" aria-label=(label) {
                @if actions.iter().any(|action| action.is_allowed(session)) {
                    (buttons(actions, session))
                } @else {
                    p class="note" { "The role " (session.role) " can't change anything here." }
                }
            }
        }
    }
}

pub(crate) fn buttons(actions: &[Action], session: &Session) -> Html {
    let allowed: Vec<&Action> = actions.iter().filter(|action| action.is_allowed(session)).collect();
    html! {
        @if !allowed.is_empty() {
            div class="buttons scripted" {
                @for action in &allowed {
                    button.danger[action.risk == Risk::Loss].primary[action.is_next_step] type="button" id={ "open-" (action.id) } data-dialog=(action.id) aria-haspopup="dialog"
                        { (name(&action.verb)) }
                }
            }
            details class="unscripted" {
                summary { "Command lines" }
                dl { @for action in &allowed { dt { (action.verb) } dd { (command(action)) } } }
            }
            @for action in &allowed { (dialog(action)) }
        }
    }
}

fn dialog(action: &Action) -> Html {
    let named = |part: &str| format!("{}-{part}", action.id);
    let (is_risky, previews_at_once) = (action.risk > Risk::Low, action.risk >= Risk::Move);
    let result = html! { div class="result" data-result role="status" {} };
    let inputs = |are_folded: bool| {
        html! { @for field in action.fields.iter().filter(|field| field.is_folded == are_folded) { (field.input(&action.id)) } }
    };
    let equivalents = html! {
        h3 { "Command line" }
        (command(action))
        h3 { "Call" }
        pre tabindex="0" role="region" aria-label="Call" { code data-call { (action.method) " " (action.path) } }
    };
    let class = if action.risk == Risk::Loss { "primary danger" } else { "primary" };
    let act = html! { button type="submit" value="do" class=(class) disabled[is_risky] { (action.verb) } };
    let preview = html! {
        @if action.has_dry_run {
            button type="submit" value="preview" formnovalidate[previews_at_once] { "Preview" }
        }
    };
    html! {
        dialog id=(action.id) class=[(action.risk == Risk::Loss).then_some("danger")] aria-labelledby=(named("title")) {
            form method="dialog" data-method=(action.method) data-path=(action.path) data-body=(action.fixed_body)
                data-loses[action.risk == Risk::Loss] data-risky[is_risky] data-previews-at-once[previews_at_once] {
                h2 id=(named("title")) tabindex="-1" { (name(&action.verb)) ": " (name(&action.object)) }
                p { (name(&action.effect)) @if action.risk == Risk::Records { " Look first at what it would do." } }
                @if previews_at_once { (result) }
                @if action.fields.iter().any(|field| field.is_folded) {
                    details data-options { summary { "Options" } (inputs(true)) }
                }
                (inputs(false))
                // dialogs.js hides it from a move that accepts no loss.
                @if previews_at_once {
                    div class="field" data-confirmation {
                        label for=(named("confirm")) { "To confirm, type " strong { (name(&action.confirmation)) } }
                        input id=(named("confirm")) data-expects=(action.confirmation) autocomplete="off" autocapitalize="off" spellcheck="false";
                    }
                }
                @if previews_at_once {
                    details { summary { "Equivalent command and call" } (equivalents) }
                } @else {
                    (equivalents) (result)
                }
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
fn command(action: &Action) -> Html {
    let (behind, words): (Vec<&String>, Vec<&String>) =
        action.command.iter().partition(|word| word.starts_with('-'));
    html! {
        div class="command" {
            pre tabindex="0" role="region" aria-label={ "Command line: " (action.verb) } { code {
                "strait"
                @for word in words { " " (quoted(word)) }
                (action.fixed_options)
                @for field in &action.fields { (field.words()) }
                @for word in behind { " -- " (quoted(word)) }
            } }
            button type="button" class="copy scripted" data-copy aria-label={ "Copy the command line: " (action.verb) } { "Copy" }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::{flow, of_worker, topic};
    use crate::view::Flow;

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
        for (name, word, part) in table {
            let actions = topic::all("a--b", name, &[]);
            let pause = actions.first().expect("an action");
            assert_eq!(quoted(name), word);
            assert_eq!(pause.path, format!("/v1/flows/a--b/topics/{part}/pause"));
            assert!(!dialog(pause).into_string().contains("<img"));
        }
    }

    #[test]
    fn a_command_is_complete_without_a_script() {
        // Of `<tag>text` the text.
        let text = |action: &Action| {
            let shown = command(action).into_string();
            let code = shown.split("</code>").next().unwrap_or_default().to_owned();
            code.split('<').filter_map(|part| Some(part.split_once('>')?.1)).collect::<String>()
        };
        let in_state = |state| flow::controls(&Flow { id: "a--b", state, ..Flow::default() }, Some("1000"));
        let refused = crate::view::Partition { partition: 3, state: "refused", ..Default::default() };
        let mut actions = in_state("running");
        actions.extend(in_state("paused").into_iter().take(1));
        actions.extend([flow::sync_groups("a--b"), of_worker("w1", true, 0)]);
        actions.extend(topic::all("a--b", "orders", &[refused]));
        actions.extend(topic::all("a--b", "-x", &[]).into_iter().take(2));
        assert_eq!(
            actions.iter().map(text).collect::<Vec<_>>(),
            [
                "strait flow pause a--b --for DURATION --reason REASON",
                "strait flow restart a--b --reason REASON",
                "strait flow update a--b --limit 1000 --reason REASON",
                "strait flow resume a--b --reason REASON",
                "strait tools group sync a--b",
                "strait tools worker drain w1 --undo",
                "strait flow pause a--b --topic orders --partition PARTITIONS --reason REASON",
                "strait repair reset a--b orders --to-earliest --partition PARTITIONS --reason REASON",
                "strait repair skip a--b orders --partition 3 --first-offset FIRST-OFFSET --last-offset LAST-OFFSET --reason REASON",
                "strait repair restore a--b orders --reason REASON",
                "strait repair recopy a--b orders --reason REASON",
                "strait flow update a--b --remove-topic orders --reason REASON",
                "strait flow pause a--b --topic=-x --partition PARTITIONS --reason REASON",
                "strait repair reset a--b --to-earliest --partition PARTITIONS --reason REASON -- -x",
            ]
        );
    }
}
