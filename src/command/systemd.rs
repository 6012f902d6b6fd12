//! What systemd is told of a daemon that it started with `Type=notify`; without systemd nothing is sent.

use std::time::Duration;

use sd_notify::NotifyState;

/// Between resets of the watchdog, whatever the unit has.
const SHORTEST: Duration = Duration::from_millis(10);

/// The daemon does its work.
pub(super) fn ready() {
    send(&[NotifyState::Ready]);
}

/// Completes with `stop`, which systemd is told.
pub(super) async fn stopping(stop: impl Future<Output = ()>) {
    stop.await;
    send(&[NotifyState::Stopping]);
}

/// The configuration is read again until this is dropped.
pub(super) struct Reloading;

impl Reloading {
    pub(super) fn begin() -> Self {
        match NotifyState::monotonic_usec_now() {
            Ok(now) => send(&[NotifyState::Reloading, now]),
            Err(error) => {
                tracing::warn!(%error, "failed to notify systemd of the reload, because the clock can't be read")
            }
        }
        Self
    }
}

impl Drop for Reloading {
    fn drop(&mut self) {
        ready();
    }
}

/// Resets systemd's watchdog, if the unit has one, twice within its time, but only while nothing hangs. Systemd restarts
/// a daemon whose watchdog is not reset.
pub(super) async fn keep_watchdog(hanging: impl Fn() -> Vec<String>) {
    let Some(limit) = sd_notify::watchdog_enabled().filter(|limit| !limit.is_zero()) else {
        return std::future::pending().await;
    };
    loop {
        match hanging() {
            threads if threads.is_empty() => send(&[NotifyState::Watchdog]),
            threads => tracing::error!(
                code = "thread_hangs",
                threads = threads.join(", "),
                "some threads have stopped responding; if they stay unresponsive for {limit:?}, systemd restarts the daemon"
            ),
        }
        tokio::time::sleep((limit / 2).max(SHORTEST)).await;
    }
}

fn send(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::warn!(%error, "failed to send a status notification to systemd");
    }
}
