//! Tokens that a program prints.

use std::io::Read;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use serde_json::Value;
use strait_client::{LoginError, Secret};

use super::token;
use crate::renewal::Lease;

const TIMEOUT: Duration = Duration::from_secs(30);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(5);
const LONGEST_OUTPUT: u64 = 1 << 20;

/// Runs the program without a shell. It prints a token, or a token response in JSON. Its standard error is discarded,
/// because it may contain secrets.
pub(super) fn run(command: &[String]) -> Result<Lease<Secret>, LoginError> {
    run_within(command, TIMEOUT)
}

fn run_within(command: &[String], timeout: Duration) -> Result<Lease<Secret>, LoginError> {
    let (program, arguments) =
        command.split_first().ok_or_else(|| LoginError::refused("the token command is empty"))?;
    let named = |what: &str| format!("the token command `{program}` {what}");
    let mut child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .map_err(|error| LoginError::refused(named(&format!("can't be started: {error}"))))?;
    let Some((status, output)) = finish(&mut child, Instant::now() + timeout) else {
        // Both fail only if the process has already ended.
        let _ = child.kill();
        let _ = child.wait();
        return Err(LoginError::temporary(named(&format!("did not finish within {timeout:?}"))));
    };
    if !status.success() {
        return Err(LoginError::temporary(named(&format!(
            "failed with {status}; run it by hand to see why"
        ))));
    }
    let text = String::from_utf8_lossy(&output);
    let lease = match text.trim() {
        json if json.starts_with('{') => {
            serde_json::from_str::<Value>(json).ok().and_then(|body| token::of_json(&body))
        }
        text => token::lease(text, None),
    };
    lease.ok_or_else(|| LoginError::refused(named("printed neither a token nor JSON with an access_token")))
}

/// The status and the output, if the program ends before the deadline.
fn finish(child: &mut Child, deadline: Instant) -> Option<(ExitStatus, Vec<u8>)> {
    let (stdout, (sender, printed)) = (child.stdout.take()?, mpsc::sync_channel(1));
    let read = move || {
        let mut output = Vec::new();
        let read = stdout.take(LONGEST_OUTPUT).read_to_end(&mut output);
        let is_whole = read.is_ok_and(|length| (length as u64) < LONGEST_OUTPUT);
        // Nobody listens after the deadline.
        let _ = sender.send(if is_whole { output } else { Vec::new() });
    };
    std::thread::Builder::new().name("token-command".to_owned()).spawn(read).ok()?;
    let output = printed.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok()?;
    loop {
        match child.try_wait().ok()? {
            Some(status) => return Some((status, output)),
            None if Instant::now() >= deadline => return None,
            None => std::thread::sleep(EXIT_POLL_INTERVAL),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Vec<String> {
        ["sh", "-c", script].map(str::to_owned).into()
    }

    #[test]
    fn a_program_prints_a_token_or_a_token_response() {
        for (script, seconds) in [("echo t1", 300), (r#"echo '{"access_token":"t1","expires_in":"40"}'"#, 40)]
        {
            let lease = run(&shell(script)).expect("a token");
            assert_eq!((lease.value.expose(), lease.lifetime.as_secs()), ("t1", seconds));
        }
    }

    #[test]
    fn failures_do_not_quote_the_output() {
        for (command, part) in [
            (shell("echo canary; echo canary >&2; exit 3"), "failed with exit status: 3"),
            (shell("echo the canary"), "printed neither"),
            (shell("true"), "printed neither"),
            (vec!["/no/such/program".to_owned()], "can't be started"),
        ] {
            let text = run(&command).err().expect("a failure").to_string();
            assert!(text.contains(part) && !text.contains("canary"), "{text}");
        }
    }

    #[test]
    fn a_program_that_hangs_is_ended() {
        let error = run_within(&shell("exec sleep 600"), Duration::from_millis(20)).err().expect("a failure");
        assert!(error.is_temporary() && error.to_string().contains("did not finish"), "{error}");
    }
}
