//! State changes, operations and calls of the REST API as sentences.

use maud::{Html, html};

use crate::format::{name, prose, time};
use crate::link::{Section, decoded, flow as flow_link, topic as topic_link};
use crate::state::badge;
use crate::view::{Event, EventKind};

/// The newest `most` of the events, the newest first. `with_flow` where they are of several flows.
pub(crate) fn list(events: &[Event], most: usize, now_ms: i64, with_flow: bool) -> Html {
    html! {
        @if events.is_empty() {
            p class="empty" { "Nothing changed in the last hour." }
        } @else {
            ol class="events" {
                @for event in events.iter().rev().take(most) {
                    li {
                        (time(event.at_ms, now_ms))
                        div {
                            @if with_flow && !event.flow.is_empty() {
                                a href=(flow_link(&event.flow, Section::Events)) { (name(&event.flow)) } ": "
                            }
                            (text(event))
                        }
                    }
                }
            }
        }
    }
}

fn text(event: &Event) -> Html {
    match &event.kind {
        EventKind::State { topic, from, to, reason } => html! {
            @match topic {
                Some(topic) => { "The topic " a href=(topic_link(&event.flow, topic)) { (name(topic)) } }
                None => "The flow",
            }
            " went from " (badge(from)) " to " (badge(to)) "."
            @if !reason.is_empty() { p class="note brief" { (prose(reason)) } }
        },
        EventKind::Call { caller, method, path, reason, keys } => html! {
            (name(caller)) " "
            @match deed(method, path) {
                Some(deed) => (name(&deed)),
                None => { "called " code { (method) " " (name(path)) } }
            }
            @if method == "PATCH" && !keys.is_empty() { ": " code { (name(&keys.join(", "))) } } "."
            @if let Some(reason) = reason { p class="note" { (name(reason)) } }
        },
        EventKind::Operation { kind, caller, cluster, result, reason } => html! {
            @let deed = match *kind {
                "failover" => "failed over to",
                "failback" => "failed back to",
                "reverse" => "started the copy back to",
                _ => "moved clients to",
            };
            @if *result == "aborted" {
                "The " (kind) " that " (name(caller)) " asked for was aborted. "
                a href=(flow_link(&event.flow, Section::Failover)) { "Report" }
                @if !reason.is_empty() { p class="note brief" { (prose(reason)) } }
            } @else {
                (name(caller)) " " (deed) " " strong { (name(cluster)) } ". "
                a href=(flow_link(&event.flow, Section::Failover)) { "Result" } ": " (badge(result))
            }
        },
    }
}

/// What a call of the REST interface did, as the rest of a sentence that begins with its caller.
fn deed(method: &str, path: &str) -> Option<String> {
    let parts: Vec<&str> = path.split('?').next()?.strip_prefix("/v1/")?.split('/').collect();
    let deed = match (method, parts.as_slice()) {
        ("POST", ["flows"]) => "created a flow",
        ("POST", ["config:reload"]) => "reloaded the configuration",
        ("POST", ["config:reset"]) => "removed changes that overrode the file",
        ("PUT", ["log-level"]) => "changed the log level",
        ("POST", ["workers", worker, "drain"]) => {
            return Some(format!("changed whether the worker {} is drained", decoded(worker)?));
        }
        ("POST", ["flows", _, "groups", group, "sync"]) => {
            return Some(format!("synced the group {}", decoded(group)?));
        }
        ("POST", ["flows", _, "differences:accept"]) => "accepted a difference",
        ("POST", ["flows", _, "verify"]) => "started a verification",
        ("POST", ["flows", _, "verifications", _, "pause"]) => "paused a verification",
        ("POST", ["flows", _, "verifications", _, "resume"]) => "resumed a verification",
        ("PATCH", ["flows", _]) => "changed the flow's settings",
        ("DELETE", ["flows", _]) => "deleted the flow",
        ("POST", ["flows", _, "pause"]) => "paused the flow",
        ("POST", ["flows", _, "resume"]) => "resumed the flow",
        ("POST", ["flows", _, "restart"]) => "restarted the flow",
        ("POST", ["flows", _, "limit"]) => "changed the rate limit",
        ("POST", ["flows", _, "groups:sync"]) => "synced the groups",
        ("POST", ["flows", _, "rehearse"]) => "rehearsed a failover",
        ("POST", ["flows", _, "move"]) => "asked for a move",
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
                "add" => "added",
                "remove" => "removed",
                "limit" => "changed the rate limit of",
                "recopy" => "started a new copy of",
                "restore" => "restored the history of",
                "accept" => "accepted the losses of",
                "prune" => "deleted the copy of",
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
