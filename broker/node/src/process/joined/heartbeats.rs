//! Registration and heartbeats, on a thread of their own: a slow disk must not get the broker fenced.

use std::sync::Arc;
use std::time::{Duration, Instant};

use strait_broker_core::lifecycle::{Lifecycle, LifecycleError, Progress, Step};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::broker_heartbeat::BrokerHeartbeatRequest;
use strait_wire::message::broker_registration::BrokerRegistrationRequest;
use tokio::sync::{oneshot, watch};

use super::error::Reason;
use crate::quorum::{ControllerConnection, QuorumError};
use crate::settings::Settings;
use crate::settings::cluster_keys::{
    BROKER_HEARTBEAT_INTERVAL_MS, BROKER_SESSION_TIMEOUT_MS, INITIAL_BROKER_REGISTRATION_TIMEOUT_MS,
};
use crate::state::cluster::{Cluster, Registration};
use crate::system::clock::monotonic_ms;

/// First `metadata.version` with cordoned directories, 4.3-IV0.
const CORDONS: i16 = 30;

struct Heartbeats {
    settings: Arc<Settings>,
    cluster: Arc<Cluster>,
    controller: ControllerConnection,
    registration: BrokerRegistrationRequest,
    lifecycle: Lifecycle,
    started: Instant,
    /// Of the last request; the same is logged once.
    problem: Option<String>,
}

/// Starts the thread. The future completes with the controlled shutdown, and ends the thread when it is dropped.
pub(super) fn spawn(
    settings: &Arc<Settings>,
    cluster: &Arc<Cluster>,
    registration: BrokerRegistrationRequest,
    progress: watch::Receiver<Progress>,
) -> Result<impl Future<Output = Result<(), Reason>> + use<>, Reason> {
    let interval_ms = settings.number(BROKER_HEARTBEAT_INTERVAL_MS);
    let heartbeats = Heartbeats {
        settings: Arc::clone(settings),
        cluster: Arc::clone(cluster),
        controller: cluster.quorum.connection("heartbeat", settings.millis(BROKER_SESSION_TIMEOUT_MS) / 2),
        lifecycle: Lifecycle::new(
            registration.broker_id,
            interval_ms,
            settings.number(INITIAL_BROKER_REGISTRATION_TIMEOUT_MS),
        ),
        registration,
        started: Instant::now(),
        problem: None,
    };
    let (mut outcome, ended) = oneshot::channel();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let work = cluster.tasks.finite("heartbeats", async move {
        tokio::select! {
            ended = heartbeats.run(progress) => drop(outcome.send(ended)),
            () = outcome.closed() => {}
        }
    });
    std::thread::Builder::new().name("heartbeats".to_owned()).spawn(move || runtime.block_on(work))?;
    Ok(async { Ok(ended.await.map_err(|_| Reason::TaskEnded)??) })
}

impl Heartbeats {
    async fn run(mut self, mut progress: watch::Receiver<Progress>) -> Result<(), LifecycleError> {
        loop {
            let sent = *progress.borrow();
            let problem = match self.lifecycle.next(sent) {
                Step::Register => self.register().await?,
                Step::Heartbeat(request) => self.heartbeat(request).await?,
                Step::Stop => return Ok(()),
            };
            self.publish(problem);
            let pause = Duration::from_millis(self.lifecycle.pause_ms(sent).unsigned_abs());
            // A shutdown ends the pause.
            let _ = tokio::time::timeout(
                pause,
                progress.wait_for(|now| now.wants_shutdown != sent.wants_shutdown),
            )
            .await;
        }
    }

    async fn register(&mut self) -> Result<Option<String>, LifecycleError> {
        match self.controller.call(&self.registration).await {
            Ok(response) => {
                self.lifecycle.registered(&response, self.now_ms()).map(|()| problem(response.error_code))
            }
            Err(error) => self.failed(&error),
        }
    }

    async fn heartbeat(
        &mut self,
        mut request: BrokerHeartbeatRequest,
    ) -> Result<Option<String>, LifecycleError> {
        // From the heartbeat on that unfences, when settings from the metadata are in force.
        if !request.want_fence && self.cluster.image().metadata_version() >= CORDONS {
            let cordoned = self.registration.log_dirs.iter().filter(|_| self.settings.is_cordoned());
            request.cordoned_log_dirs = Some(cordoned.copied().collect());
        }
        let sent_ms = monotonic_ms();
        match self.controller.call(&request).await {
            Ok(response) => {
                if response.error_code == 0 {
                    self.cluster.confirm_session(sent_ms);
                }
                self.lifecycle.heartbeat_answered(&response).map(|()| problem(response.error_code))
            }
            Err(error) => self.failed(&error),
        }
    }

    fn failed(&mut self, error: &QuorumError) -> Result<Option<String>, LifecycleError> {
        let reason = error.to_string();
        self.lifecycle.failed(&reason, self.now_ms()).map(|()| Some(reason))
    }

    fn publish(&mut self, problem: Option<String>) {
        match &problem {
            Some(reason) if problem != self.problem => tracing::warn!(reason, "waiting for the controller"),
            _ => {}
        }
        self.problem = problem;
        let now = Registration { state: self.lifecycle.state(), epoch: self.lifecycle.epoch() };
        if self.cluster.registration.send_replace(now) != now {
            tracing::info!(state = ?now.state, broker_epoch = now.epoch, "broker state changed");
        }
    }

    fn now_ms(&self) -> i64 {
        i64::try_from(self.started.elapsed().as_millis()).unwrap_or(i64::MAX)
    }
}

fn problem(code: i16) -> Option<String> {
    match ErrorCode(code) {
        ErrorCode::NONE => None,
        ErrorCode::DUPLICATE_BROKER_REGISTRATION => Some(
            "the previous broker with this node.id is still registered, and its session has not expired yet"
                .to_owned(),
        ),
        code => Some(code.to_string()),
    }
}
