//! Sets up the log. A running daemon can change its filter and read its newest lines.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use clap::ValueEnum;
use strait_failover::report::printable;
use strait_replicator::ProcessLog;
use tracing_subscriber::filter::{LevelFilter, filter_fn};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Registry, fmt, reload};

use crate::{output, screen};

/// Together these bound the memory for recent lines to 4 MB.
const RECENT_LINES: usize = 2_000;
const LONGEST_RECENT_LINE: usize = 2_000;
const LONGEST_FILTER: usize = 1_000;

static RECENT: Mutex<VecDeque<String>> = Mutex::new(VecDeque::new());

#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum LogFormat {
    Text,
    Json,
}

struct Log {
    initial_filter: String,
    filter: reload::Handle<EnvFilter, Registry>,
}

/// The error says what is wrong with the filter.
pub(crate) fn start(initial_filter: &str, format: LogFormat) -> Result<Arc<dyn ProcessLog>, String> {
    let (layer, filter) =
        reload::Layer::new(EnvFilter::try_new(initial_filter).map_err(|error| error.to_string())?);
    let (registry, lines) =
        (tracing_subscriber::registry().with(layer), fmt::layer().with_writer(move || Writer(format)));
    // At the level `trace` the HTTP client logs the bytes that it sends and receives, which include secrets and tokens.
    let registry = registry.with(filter_fn(|event| !event.target().starts_with("ureq")));
    match format {
        LogFormat::Text => registry.with(lines.with_ansi(false)).init(),
        LogFormat::Json => registry.with(lines.json()).init(),
    }
    Ok(Arc::new(Log { initial_filter: initial_filter.to_owned(), filter }))
}

impl ProcessLog for Log {
    fn initial_filter(&self) -> String {
        self.initial_filter.clone()
    }

    /// Stricter than `--log-level`, which takes a misspelled level for the name of a module and then logs nothing.
    fn check_filter(&self, filter: &str) -> Result<(), String> {
        let is_level = |text: &str| !text.is_empty() && text.parse::<LevelFilter>().is_ok();
        let is_module = |text: &str| {
            (text.starts_with("strait") || text == "audit")
                && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "_:".contains(letter))
        };
        let is_valid = |part: &str| {
            part.split_once('=')
                .map_or(is_level(part), |(module, level)| is_module(module) && is_level(level))
        };
        if filter.len() <= LONGEST_FILTER && filter.split(',').all(is_valid) {
            return Ok(());
        }
        Err("error, warn, info, debug or trace, or filters such as `info,strait_client=debug`".to_owned())
    }

    fn set_filter(&self, filter: &str) -> Result<(), String> {
        let filter = EnvFilter::try_new(filter).map_err(|error| error.to_string())?;
        self.filter.reload(filter).map_err(|error| error.to_string())
    }

    fn recent_lines(&self) -> Vec<String> {
        recent().iter().cloned().collect()
    }
}

fn recent() -> MutexGuard<'static, VecDeque<String>> {
    RECENT.lock().unwrap_or_else(PoisonError::into_inner)
}

impl LogFormat {
    /// An event as one line without control characters, whatever names it contains.
    fn line(self, event: &[u8]) -> String {
        let event = String::from_utf8_lossy(event);
        match self {
            Self::Text => printable(event.trim_end()),
            Self::Json => output::escaped(event.trim_end()),
        }
    }
}

/// Gets each event in one write.
struct Writer(LogFormat);

impl Write for Writer {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let line = self.0.line(event);
        let kept = line[..line.floor_char_boundary(LONGEST_RECENT_LINE)].to_owned();
        let mut recent = recent();
        if recent.len() == RECENT_LINES {
            recent.pop_front();
        }
        recent.push_back(kept);
        drop(recent);
        screen::LogWriter.write_all((line + "\n").as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        screen::LogWriter.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_forges_no_line_of_the_log() {
        let name = "a\u{9b}2J\nERROR \u{202e}b";
        assert_eq!(
            LogFormat::Text.line(format!("group={name}\n").as_bytes()),
            r"group=a\u{9b}2J ERROR \u{202e}b"
        );
        let json = LogFormat::Json.line(format!("{}\n", serde_json::json!(name)).as_bytes());
        assert_eq!(json, r#""a\u009b2J\nERROR \u202eb""#);
    }
}
