//! The settings of a flow, and where each is from.

use maud::{Html, html};

use crate::action::{self, buttons};
use crate::format::{name, time};
use crate::link::{Page, to};
use crate::table::{Column, table};
use crate::view::{FlowDetails, Session, Setting};

const COLUMNS: [Column; 3] = [Column::text("Setting"), Column::text("Value"), Column::text("From")];

pub(super) fn content(details: &FlowDetails<'_>, session: &Session) -> Html {
    let Some(settings) = &details.settings else {
        return html! {
            section aria-labelledby="settings" {
                h2 id="settings" { "Settings" }
                p class="empty" { "The daemon did not return the flow's settings." }
            }
        };
    };
    let (changed, defaults): (Vec<&Setting>, Vec<&Setting>) =
        settings.iter().partition(|setting| setting.origin != "default");
    html! {
        section aria-labelledby="settings" {
            div class="heading" {
                h2 id="settings" { "Settings" }
                div class="toolbar" role="group" aria-label="Settings actions" {
                    @if (session.may_call)("PATCH", "/v1/flows/{flow}") {
                        a class="button scripted" href=(to(&Page::EditFlow { flow: details.flow.id.to_owned() })) { "Edit" }
                    }
                    (buttons(&[action::flow::delete(details.flow.id)], session))
                }
            }
            @if changed.is_empty() { p class="empty" { "All settings are the defaults." } } @else { (list(&changed, "Settings that are not the default", details.now_ms)) }
            @if !defaults.is_empty() {
                details id="defaults" {
                    summary { (defaults.len()) " defaults" }
                    (list(&defaults, "Defaults", details.now_ms))
                }
            }
        }
    }
}

fn list(settings: &[&Setting], caption: &str, now_ms: i64) -> Html {
    let rows = settings.iter().map(|setting| {
        [
            html! { code { (name(&setting.key)) } },
            html! { code { (name(&setting.value)) } },
            html! {
                (origin(&setting.origin))
                @if let Some(by) = &setting.by { " by " (name(by)) }
                @if let Some(at_ms) = setting.at_ms { ", " (time(at_ms, now_ms)) }
                @if let Some(reason) = &setting.reason { p class="note" { (name(reason)) } }
            },
        ]
    });
    table(caption, COLUMNS, rows, None)
}

fn origin(origin: &str) -> &str {
    match origin {
        "default" => "default",
        // REST does not tell these apart.
        "file" => "configuration file or move",
        "environment" => "environment variable",
        "rest" => "REST",
        other => other,
    }
}
