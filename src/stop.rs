//! When a command that runs in the foreground shall end.

use std::io::{self, IsTerminal};
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Completes on SIGTERM, SIGINT, SIGHUP, or when the time is over.
pub(crate) async fn stop_requested(stop_after: Option<Duration>) {
    tokio::select! {
        () = received(SignalKind::hangup()) => {}
        () = asked_to_stop(stop_after) => {}
    }
}

/// The same for a daemon, which does not end on a SIGHUP; `on_hangup` is what is logged then.
pub(crate) async fn daemon_stop_requested(stop_after: Option<Duration>, on_hangup: &str) {
    tokio::select! {
        () = terminal_closed(on_hangup) => {}
        () = asked_to_stop(stop_after) => {}
    }
}

async fn asked_to_stop(stop_after: Option<Duration>) {
    let time_over = async {
        match stop_after {
            Some(time) => tokio::time::sleep(time).await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        () = received(SignalKind::terminate()) => {}
        () = received(SignalKind::interrupt()) => {}
        () = time_over => {}
    }
}

/// Completes on a SIGHUP that comes since the terminal is closed in which the daemon runs.
async fn terminal_closed(on_hangup: &str) {
    let had_terminal = io::stdin().is_terminal();
    let Some(mut hangups) = watched(SignalKind::hangup()) else { return std::future::pending().await };
    while hangups.recv().await.is_some() {
        if had_terminal && !io::stdin().is_terminal() {
            tracing::info!("the terminal is closed, stopping");
            return;
        }
        tracing::info!("SIGHUP: {on_hangup}");
    }
    std::future::pending().await
}

async fn received(kind: SignalKind) {
    match watched(kind) {
        Some(mut signal) => {
            signal.recv().await;
        }
        None => std::future::pending().await,
    }
}

fn watched(kind: SignalKind) -> Option<Signal> {
    let watched = signal(kind);
    watched
        .inspect_err(|error| tracing::warn!(%error, signal = kind.as_raw_value(), "failed to install a signal handler"))
        .ok()
}
