//! `strait tools events`: what a running replicator tells while it happens.

use clap::ValueEnum;
use serde_json::{Value, json};

use super::daemon::DaemonArguments;
use crate::{Failure, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = Output::Text)]
    output: Output,
    #[command(flatten)]
    daemon: DaemonArguments,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Output {
    /// One line for each event, with its kind and its content.
    Text,
    /// A JSON object for each event.
    Json,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let mut event = Event::default();
    arguments.daemon.stream(&["v1", "events"], &mut |line| {
        let Some((kind, data)) = event.take(line) else { return Ok(()) };
        let data: Value = serde_json::from_str(&data).unwrap_or(Value::String(data));
        let line = match arguments.output {
            Output::Text => format!("{} {data}", kind.escape_debug()),
            Output::Json => json!({ "event": kind, "data": data }).to_string(),
        };
        Ok(output::print_line(&line)?)
    })
}

/// A server-sent event while its lines come.
#[derive(Default)]
struct Event {
    kind: String,
    data: Vec<String>,
}

impl Event {
    /// Takes a line; an empty one completes the event. Comments, which keep the connection open, are none.
    fn take(&mut self, line: &str) -> Option<(String, String)> {
        if line.is_empty() {
            let Self { kind, data } = std::mem::take(self);
            return (!data.is_empty()).then(|| (kind, data.join("\n")));
        }
        let (field, value) = line.split_once(':').unwrap_or((line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match field {
            "event" => value.clone_into(&mut self.kind),
            "data" => self.data.push(value.to_owned()),
            _ => {}
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_ends_with_an_empty_line() {
        let mut event = Event::default();
        let lines = [": still here", "", "event: flow", "id: 7", "data: {", "data:}", "", "data", ""];
        let events: Vec<(String, String)> = lines.iter().filter_map(|line| event.take(line)).collect();
        let text = |kind: &str, data: &str| (kind.to_owned(), data.to_owned());
        assert_eq!(events, [text("flow", "{\n}"), text("", "")]);
    }
}
