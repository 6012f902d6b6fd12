//! State changes and calls of the REST interface as one table.

use maud::{Markup, html};

use crate::format::{prose, time};
use crate::link::{Section, flow as flow_link, topic as topic_link};
use crate::state::badge;
use crate::view::{Event, EventKind};

/// The newest first. `with_flow` where they are of several flows.
pub(crate) fn table(events: &[&Event], now_ms: i64, with_flow: bool) -> Markup {
    html! {
        @if events.is_empty() {
            p class="empty" { "Nothing changed in the last hour." }
        } @else {
            table {
                caption class="hidden" { "Events of the last hour, the newest first" }
                thead { tr { th scope="col" class="time" { "Time" } th scope="col" { "Event" } } }
                tbody {
                    @for event in events {
                        tr {
                            td class="time" { (time(event.at_ms, now_ms)) }
                            td {
                                @if with_flow && !event.flow.is_empty() {
                                    a href=(flow_link(&event.flow, Section::Events)) { (event.flow) } " "
                                }
                                (text(event))
                            }
                        }
                    }
                }
            }
        }
    }
}

fn text(event: &Event) -> Markup {
    match &event.kind {
        EventKind::State { topic, from, to, reason } => html! {
            @if let Some(topic) = topic { a href=(topic_link(&event.flow, topic)) { (topic) } ": " }
            (badge(from)) " to " (badge(to))
            @if !reason.is_empty() { p class="note" { (prose(reason)) } }
        },
        EventKind::Call { caller, method, path, reason, status } => html! {
            @match deed(method, path).filter(|_| !was_refused(event)) {
                Some(deed) => { (caller) " " (deed) "." }
                None => { (caller) ": " code { (method) " " (path) } @if was_refused(event) { " was refused (" (status) ")" } }
            }
            @if let Some(reason) = reason { p class="note" { (reason) } }
        },
    }
}

pub(crate) fn was_refused(event: &Event) -> bool {
    matches!(event.kind, EventKind::Call { status: 400.., .. })
}

/// What a call of the REST interface did, as the rest of a sentence that begins with its caller.
fn deed(method: &str, path: &str) -> Option<String> {
    let parts: Vec<&str> = path.split('?').next()?.strip_prefix("/v1/")?.split('/').collect();
    let deed = match (method, parts.as_slice()) {
        ("POST", ["flows"]) => "created a flow",
        ("POST", ["config:reload"]) => "reloaded the configuration",
        ("PATCH", ["flows", _]) => "changed the flow's settings",
        ("DELETE", ["flows", _]) => "deleted the flow",
        ("POST", ["flows", _, "pause"]) => "paused the flow",
        ("POST", ["flows", _, "resume"]) => "resumed the flow",
        ("POST", ["flows", _, "restart"]) => "restarted the flow",
        ("POST", ["flows", _, "limit"]) => "changed the rate limit",
        ("POST", ["flows", _, "groups:sync"]) => "synced the groups",
        ("POST", ["flows", _, "rehearse"]) => "rehearsed a failover",
        ("POST", ["flows", _, "drills"]) => "asked for a drill",
        ("POST", ["flows", _, "operation", "approve"]) => "approved the operation",
        ("POST", ["flows", _, "operation", "abort"]) => "asked to abort the operation",
        ("POST", ["flows", _, kind @ ("promote" | "failover" | "reverse" | "failback")]) => {
            return Some(format!("asked for a {kind}"));
        }
        ("POST", ["flows", _, "topics", topic, verb]) => {
            let verb = match *verb {
                "pause" => "paused",
                "resume" => "resumed",
                "reset" => "reset the position in",
                "skip" => "skipped records of",
                _ => return None,
            };
            return Some(format!("{verb} the topic {topic}"));
        }
        _ => return None,
    };
    Some(deed.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_calls_are_told_in_words() {
        for (method, path, told) in [
            ("POST", "/v1/flows/a--b/failover", Some("asked for a failover")),
            (
                "POST",
                "/v1/flows/a--b/topics/orders/skip?reason=x",
                Some("skipped records of the topic orders"),
            ),
            ("DELETE", "/v1/flows/a--b", Some("deleted the flow")),
            ("POST", "/v1/flows/a--b/topics/orders/new", None),
            ("PUT", "/connectors/a/pause", None),
        ] {
            assert_eq!(deed(method, path).as_deref(), told, "{method} {path}");
        }
    }
}
