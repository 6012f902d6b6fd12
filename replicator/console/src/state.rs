//! States of flows, partitions, topics and groups: how urgent each is, and what it means to an operator.

use maud::{Html, html};

use crate::format::prose;

/// How much a state matters, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tone {
    /// A person must act.
    Bad,
    /// It may need a person.
    Warning,
    /// It will pass.
    Busy,
    Good,
    /// Nothing is to be done here.
    Off,
}

impl Tone {
    pub(crate) fn class(self) -> &'static str {
        match self {
            Self::Bad => "bad",
            Self::Warning => "warning",
            Self::Busy => "busy",
            Self::Good => "good",
            Self::Off => "off",
        }
    }

    /// A shape for each tone, for those who see no colours.
    fn shape(self) -> &'static str {
        match self {
            Self::Bad => "M2 2 14 14M14 2 2 14",
            Self::Warning => "M8 2 15 14H1Z",
            Self::Busy => "M8 2A6 6 0 1 1 2 8",
            Self::Good => "M2 8 6 13 14 3",
            Self::Off => "M3 8H13",
        }
    }
}

/// What a state means, and what to do about it. Both are empty where the name says enough.
struct Known {
    tone: Tone,
    meaning: &'static str,
    advice: &'static str,
}

fn known(state: &str) -> Known {
    let (tone, meaning, advice) = match state {
        "running" => (Tone::Good, "Copying.", ""),
        "copied" | "synced" | "ok" | "ready" | "passed" | "done" => (Tone::Good, "", ""),
        "protected" | "current" => (Tone::Good, "", ""),
        "moving" | "in_progress" => (Tone::Busy, "", ""),
        "at_risk" | "behind" => (Tone::Warning, "", ""),
        "unprotected" | "stopped" => (Tone::Bad, "", ""),
        "up" | "written" | "exact" => (Tone::Good, "", ""),
        "down" | "missing" | "differs" => (Tone::Bad, "", ""),
        "blocking" | "blocks_move" => (Tone::Bad, "", ""),
        "lag" | "until_move" => (Tone::Busy, "", ""),
        "unwanted" | "rough" | "outdated" => (Tone::Warning, "", ""),
        "draining" | "rebalancing" => (Tone::Busy, "", ""),
        "waiting" => (
            Tone::Busy,
            "Waiting for topics, partition leaders or broker responses.",
            "If it lasts, look at the errors.",
        ),
        "padding" => (
            Tone::Busy,
            "The remote partition is being filled up to the source's first offset.",
            "Wait, or raise padding_rate_limit.",
        ),
        "shifted" => (
            Tone::Warning,
            "Some records have other offsets at the target than at the source.",
            "Keep other writers out of the remote topic, and copy the topic again.",
        ),
        "throttled" => (
            Tone::Busy,
            "Held back by the rate limit or by a broker's quota.",
            "Raise the limit if the lag grows.",
        ),
        "blocked_by_transaction" => (
            Tone::Warning,
            "An open transaction is blocking replication.",
            "Find a hanging transaction with kafka-transactions.sh find-hanging.",
        ),
        "retention_gap" => (
            Tone::Bad,
            "The source deleted records before they were copied.",
            "Look at the losses, and then accept them.",
        ),
        "recreated" => (
            Tone::Bad,
            "The source topic was deleted and created again.",
            "Restore the old topic's history to the source, or recopy the topic.",
        ),
        "truncated" => (
            Tone::Bad,
            "One side lost records that were copied.",
            "Find out which cluster has lost records. Then restore or recopy the topic, or accept the loss.",
        ),
        "diverged" => (
            Tone::Bad,
            "The source's log changed below the offset that was already copied, or Strait cannot confirm how far it had copied.",
            "Restore or recopy the topic, or accept the loss.",
        ),
        "refused" => (
            Tone::Bad,
            "The target refuses a record. It is retried each minute.",
            "Correct the topic's configuration at the target, or skip the record.",
        ),
        "unreachable" => (
            Tone::Bad,
            "A cluster does not answer. It is retried until it does.",
            "Check network and brokers.",
        ),
        "unauthorized" => (
            Tone::Bad,
            "A cluster refuses the login or an operation.",
            "Check credentials and the permissions of the flow's user.",
        ),
        "fenced" => {
            (Tone::Bad, "Another instance took the flow over.", "Restart this process to make it a standby.")
        }
        "skipped" => (Tone::Off, "An operator chose to skip these records.", ""),
        "missed_tombstones" => (
            Tone::Bad,
            "The source may have removed tombstones before the flow read them.",
            "If this loss stays open, verify the topic to find keys that only the target has.",
        ),
        "standby" => (Tone::Off, "Another instance runs the flow.", ""),
        "failed_over" | "inactive" => {
            (Tone::Off, "Clients work at this flow's target, so it has nothing to copy.", "")
        }
        "held" => (Tone::Off, "A move keeps this flow from copying.", ""),
        "paused" => (Tone::Warning, "", ""),
        "failed" | "conflict" | "failure" | "not_ready" => (Tone::Bad, "", ""),
        "warning" | "aborted" | "aborting" | "awaiting_approval" | "incomplete" => (Tone::Warning, "", ""),
        "ahead_at_target" | "no_mapping" | "no_offset" | "not_copied" => (Tone::Warning, "", ""),
        "not_yet_copied" | "active_at_target" | "other_protocol" => (Tone::Busy, "", ""),
        _ => (Tone::Off, "", ""),
    };
    Known { tone, meaning, advice }
}

pub(crate) fn tone(state: &str) -> Tone {
    known(state).tone
}

/// `retention_gap` as it is read.
pub(crate) fn words(state: &str) -> String {
    state.replace('_', " ")
}

/// The name of a state with its shape and colour.
pub(crate) fn badge(state: &str) -> Html {
    labelled_badge(state, &words(state))
}

/// Other words with the shape and colour of a state.
pub(crate) fn labelled_badge(state: &str, label: &str) -> Html {
    let tone = tone(state);
    html! {
        span class={ "state " (tone.class()) } {
            svg class="mark" viewBox="0 0 16 16" aria-hidden="true" { path d=(tone.shape()) {} }
            (label)
        }
    }
}

/// The same with the reason for it, unless that says no more.
pub(crate) fn badge_with_reason(state: &str, reason: &str) -> Html {
    html! { (badge(state)) @if !reason.is_empty() && reason != words(state) { p class="note" { (prose(reason)) } } }
}

/// What a state means and what to do about it.
pub(crate) fn explanation(state: &str) -> Html {
    let Known { meaning, advice, .. } = known(state);
    html! { @if !meaning.is_empty() { p class="explanation" { (meaning) @if !advice.is_empty() { " " (advice) } } } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_needs_a_person_comes_first() {
        let mut states = ["running", "standby", "refused", "throttled", "paused", "a_state_of_tomorrow"];
        states.sort_by_key(|state| tone(state));
        assert_eq!(states, ["refused", "paused", "throttled", "running", "standby", "a_state_of_tomorrow"]);
    }

    #[test]
    fn an_unknown_state_is_shown_as_text() {
        let shown = badge("<new>_state").into_string();
        assert!(
            shown.contains("class=\"state off\"") && shown.ends_with("&lt;new&gt; state</span>"),
            "{shown}"
        );
        assert_eq!(explanation("<new>").into_string(), "");
    }
}
