//! What is around each page: its head, the navigation, who is signed in, and where the script finds the content.

use maud::{DOCTYPE, Html, html};

use crate::format::name;
use crate::link::{Page, to};
use crate::view::Session;

/// A whole page. Without its content it has no data: the script then asks for that at `source`, with a token if one is needed.
pub fn document(page: Option<&Page>, content: Option<(&Session, &str)>, source: &str) -> String {
    let title = page.map_or("Not found", Page::title);
    let area = match page {
        Some(page @ (Page::Clusters | Page::Workers)) => page.clone(),
        _ => Page::Overview,
    };
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " \u{b7} Strait" }
                link rel="icon" href="/console/icon.svg" type="image/svg+xml";
                link rel="stylesheet" href="/console/uplot/uPlot.min.css";
                link rel="stylesheet" href="/console/console.css";
                script src="/console/uplot/uPlot.iife.min.js" defer {}
                script src="/console/console.js" type="module" {}
            }
            body {
                a class="skip" href="#content" { "Skip to the content" }
                header class="top" {
                    a class="brand" href="/" {
                        svg viewBox="0 0 24 24" aria-hidden="true" { path d="M3 7c6 0 6 4 9 4s3-4 9-4M3 15c6 0 6 4 9 4s3-4 9-4" {} }
                        "Strait"
                    }
                    nav aria-label="Console" {
                        @for page in [Page::Overview, Page::Clusters, Page::Workers] {
                            a href=(to(&page)) aria-current=[(page == area).then_some("true")] { (page.title()) }
                        }
                    }
                    div class="session" {
                        (session(content.map(|(session, _)| session)))
                        button id="sign-out" type="button" hidden { "Sign out" }
                    }
                }
                p id="connection" role="status" {}
                div id="done" role="status" {}
                main id="content" tabindex="-1" data-source=(source) {
                    @match content {
                        Some((_, content)) => (Html::from_already_escaped(content.to_owned())),
                        None => noscript {
                            p { "This server asks for a token, which this page can only send with JavaScript. The command " code { "strait status" } " shows the same." }
                        },
                    }
                }
                form id="token" class="card" hidden {
                    h1 { "Sign in" }
                    p id="token-problem" class="error" role="alert" {}
                    div class="field" {
                        label for="token-text" { "Access token" }
                        input id="token-text" type="password" autocomplete="off" required;
                        p class="note" {
                            "Unless you have been given a token, use the one in " code { "/run/strait/token" }
                            " on the daemon's machine or in its container. "
                            "The console's tabs share it until you sign out or close the last one."
                        }
                    }
                    button class="primary" { "Continue" }
                }
                footer {
                    "Times are in UTC. " a href="/metrics" download="strait-metrics.txt" { "Metrics" } " \u{b7} "
                    a href="/console/uplot/LICENSE" { "Licence of the chart library uPlot" }
                }
            }
        }
    };
    page.into_string()
}

/// What the script loads to refresh a page: who is signed in, and the content.
pub fn fragment(signed_in: &Session, content: &str) -> String {
    session(Some(signed_in)).into_string() + content
}

fn session(session: Option<&Session>) -> Html {
    html! {
        p id="session" {
            @if let Some(session) = session {
                span { strong { (name(&session.name)) } " (" (session.role) ")" } " "
                span class="note" { (name(&session.instance)) " \u{b7} version " (session.version) }
            }
        }
    }
}

pub(crate) fn not_found(what: &str) -> Html {
    html! {
        h1 { "Not found" }
        p { "There is no " (name(what)) " here. " a href="/" { "All flows" } }
    }
}
