//! The *kinds* of a history are what it makes the product do: the messages of the log, the results of steps, and the states of partitions.
//! They tell whether a history that passes reaches anything that the saved ones do not.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::{Mutex, PoisonError};

use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, Layer};
use tracing_subscriber::registry::LookupSpan;

/// Later words of a message mostly quote its cause.
const MOST_WORDS: usize = 6;
/// Messages that differ only in these names are of one kind.
const NAMES: [&str; 12] = [
    "east",
    "west",
    "north",
    "south",
    "orders",
    "prices",
    "events",
    "returns",
    "heartbeats",
    "billing",
    "search",
    "archive",
];

/// By the place in the source code. All simulated processes share it.
static LOGGED: Mutex<BTreeMap<&str, String>> = Mutex::new(BTreeMap::new());

/// The beginning of a message, without its names and numbers.
pub(crate) fn template(message: &str) -> String {
    let is_fixed = |word: &&str| {
        !word.contains(|one: char| one.is_ascii_digit())
            && !word.split(|one: char| !one.is_alphabetic()).any(|part| NAMES.contains(&part))
    };
    Vec::from_iter(message.split_whitespace().filter(is_fixed).take(MOST_WORDS)).join(" ")
}

/// Notes the first event of each place at which the daemon or the gateway logs.
pub(crate) fn log_recorder<S: Subscriber + for<'a> LookupSpan<'a>>() -> impl Layer<S> {
    Recorder.with_filter(
        Targets::new()
            .with_targets(["strait_replicator", "strait_gateway"].map(|target| (target, Level::DEBUG))),
    )
}

pub(crate) fn logged() -> BTreeSet<String> {
    LOGGED.lock().unwrap_or_else(PoisonError::into_inner).values().cloned().collect()
}

struct Recorder;

impl<S: Subscriber> Layer<S> for Recorder {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        LOGGED.lock().unwrap_or_else(PoisonError::into_inner).entry(event.metadata().name()).or_insert_with(
            || {
                let mut kind = format!("log of {}: ", event.metadata().target());
                event.record(&mut |field: &Field, value: &dyn Debug| {
                    if field.name() == "message" {
                        kind += &template(&format!("{value:?}"));
                    }
                });
                kind
            },
        );
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_and_numbers_do_not_make_a_kind() {
        assert_eq!(
            super::template("409: 3 records of east.orders exist at least at west"),
            "records of exist at least at"
        );
    }
}
