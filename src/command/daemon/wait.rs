//! Waiting until something is done, within a time limit.

use std::time::{Duration, Instant};

use serde_json::Value;

use super::answers::configuration::LongCall;
use super::answers::parse;
use super::http::{self, Answer, Request, Server};
use super::problem::failure;
use crate::{Cause, Failure, output};

/// How long an operation is followed that the replicator continues.
const OPERATION_WITHIN: Duration = Duration::from_secs(3600);
const INTERVAL: Duration = Duration::from_millis(250);

#[derive(clap::Args)]
pub(in crate::command) struct WaitArguments {
    /// Wait until the change has taken effect.
    #[arg(long, conflicts_with = "dry_run")]
    wait: bool,
    /// With --wait: stop waiting after this time, and exit with code 7.
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = humantime::parse_duration)]
    timeout: Duration,
}

impl WaitArguments {
    /// For a command that always waits.
    pub(in crate::command) fn at_most(timeout: Duration) -> Self {
        Self { wait: true, timeout }
    }

    /// Waits with `--wait` until nothing is `missing`, which says what it is. A replicator that does not answer for a
    /// while is asked again.
    pub(in crate::command) fn until_done(
        &self,
        missing: &dyn Fn() -> Result<Option<String>, Failure>,
    ) -> Result<(), Failure> {
        if !self.wait {
            return Ok(());
        }
        let begun = Instant::now();
        loop {
            let still = match missing() {
                Ok(None) => return Ok(()),
                Ok(Some(still)) => still,
                Err(failure) => match (failure.cause(), failure) {
                    (
                        Some(Cause::Unreachable | Cause::NotReady | Cause::ClusterFailed),
                        Failure::Failed(error),
                    ) => error.to_string(),
                    (_, failure) => return Err(failure),
                },
            };
            if begun.elapsed() >= self.timeout {
                let limit = humantime::format_duration(self.timeout);
                return Err(Failure::known(
                    Cause::TimedOut,
                    format!("timed out after waiting {limit}: {still}"),
                ));
            }
            std::thread::sleep(INTERVAL.min(self.timeout));
        }
    }
}

/// Follows an operation to its end. Only its id is taken from `location`: no other server is asked.
pub(super) fn operation(server: &Server, location: &str) -> Result<Answer, Failure> {
    let id = location.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
    let path = ["v1", "operations", id];
    let (begun, mut is_told) = (Instant::now(), false);
    loop {
        let answer = server.ask(&Request::get(&path), http::KNOWN_WITHIN)?;
        let LongCall { state, result, error } = parse(&answer.body)?;
        match state.as_str() {
            "running" => {}
            "done" => return Ok(Answer { body: result, ..answer }),
            _ => return Err(failed(id, &error)),
        }
        if !is_told {
            output::tell(&format!("operation {id} is running; Ctrl-C stops waiting, not the operation"));
            is_told = true;
        }
        if begun.elapsed() > OPERATION_WITHIN {
            return Err(Failure::known(Cause::TimedOut, format!("operation {id} is still running")));
        }
        std::thread::sleep(INTERVAL);
    }
}

/// The error of an operation: problem details, or a text.
fn failed(id: &str, error: &Value) -> Failure {
    let detail =
        error["detail"].as_str().or(error.as_str()).unwrap_or("the operation failed without giving a reason");
    let status = error["status"].as_u64().and_then(|status| u16::try_from(status).ok());
    failure(status.unwrap_or_default(), format!("operation {id}: {detail}"), error)
}
