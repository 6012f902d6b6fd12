//! What is shown again and again.

use std::io::{self, IsTerminal};
use std::time::Duration;

use crate::{Failure, output};

const SHORTEST: Duration = Duration::from_millis(100);
/// Takes away what a terminal shows.
const CLEAR: &str = "\x1b[H\x1b[2J";

#[derive(clap::Args, Clone, Copy)]
pub(in crate::command) struct WatchArguments {
    /// Refresh the output at this interval, 2s by default, until Ctrl-C.
    #[arg(long, value_name = "INTERVAL", num_args = 0..=1, require_equals = true, default_missing_value = "2s",
        value_parser = interval)]
    watch: Option<Duration>,
}

impl WatchArguments {
    /// Shows something once or until the end. An outage is shown too: it is what people watch for.
    pub(in crate::command) fn run(&self, show: &dyn Fn() -> Result<(), Failure>) -> Result<(), Failure> {
        let Some(interval) = self.watch else { return show() };
        let is_screen =
            io::stdout().is_terminal() && std::env::var_os("TERM").is_some_and(|name| name != "dumb");
        let mut has_answered = false;
        loop {
            if is_screen {
                output::write(|out| out.write_all(CLEAR.as_bytes()))?;
            }
            match show() {
                Ok(()) => has_answered = true,
                Err(Failure::Failed(error)) if has_answered && !output::is_reader_gone(&error) => {
                    output::tell(&format!("error: {error:#}"));
                }
                Err(failure) => return Err(failure),
            }
            std::thread::sleep(interval);
        }
    }
}

fn interval(text: &str) -> Result<Duration, String> {
    let interval = humantime::parse_duration(text).map_err(|error| error.to_string())?;
    match interval < SHORTEST {
        true => Err("expected at least 100ms".to_owned()),
        false => Ok(interval),
    }
}
