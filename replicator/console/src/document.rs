//! What is around each page: its head, the way back and where the script finds the content.

use maud::{DOCTYPE, Markup, PreEscaped, html};

/// A whole page. Without its content it has no data: the script then asks for that at `source`, with a token if one is needed.
pub fn document(title: &str, content: Option<&str>, source: &str) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { @if !title.is_empty() { (title) " \u{b7} " } "Strait" }
                link rel="icon" href="/console/icon.svg" type="image/svg+xml";
                link rel="stylesheet" href="/console/console.css";
                script src="/console/console.js" defer {}
            }
            body {
                a class="skip" href="#content" { "Skip to the content" }
                header class="top" {
                    a class="brand" href="/" {
                        svg viewBox="0 0 24 24" aria-hidden="true" { path d="M3 7c6 0 6 4 9 4s3-4 9-4M3 15c6 0 6 4 9 4s3-4 9-4" {} }
                        "Strait"
                    }
                    p id="connection" role="status" {}
                    button id="sign-out" type="button" hidden { "Sign out" }
                }
                div id="done" role="status" {}
                main id="content" tabindex="-1" data-source=(source) {
                    @match content {
                        Some(content) => (PreEscaped(content)),
                        None => noscript {
                            p { "This server asks for a token, which this page can only send with JavaScript. The command " code { "strait flow list" } " shows the same." }
                        },
                    }
                }
                form id="token" class="card" hidden {
                    h1 { "Token" }
                    p id="token-problem" role="alert" {}
                    div class="field" {
                        label for="token-text" { "Access token" }
                        input id="token-text" type="password" autocomplete="off" required;
                        p class="note" { "It is kept in this tab until the tab is closed." }
                    }
                    button class="primary" { "Continue" }
                }
                footer { "Times are in UTC. " a href="/metrics" { "Metrics" } }
            }
        }
    };
    page.into_string()
}

pub(crate) fn not_found(what: &str) -> Markup {
    html! {
        h1 { "Not found" }
        p { "There is no " (what) " here. " a href="/" { "All flows" } }
    }
}
