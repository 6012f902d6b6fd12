//! A broker's registration with the controllers, from its start to its controlled shutdown (`BrokerLifecycleManager`).
//! The caller sends what [`Lifecycle::next`] gives, reports the response, and waits for [`Lifecycle::pause_ms`].

use strait_wire::error_code::ErrorCode;
use strait_wire::message::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use strait_wire::message::broker_registration::BrokerRegistrationResponse;

/// Between requests while the broker waits for the controller to change something.
const SHORT_PAUSE_MS: i64 = 100;

/// What the controller last confirmed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BrokerState {
    #[default]
    Unregistered,
    /// Registered, but leads nothing and is hidden from clients.
    Fenced,
    Running,
    /// Other brokers lead its partitions.
    ShutDown,
}

/// The state of the broker at the time of a request.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// The last metadata record that is in force, with all logs open; -1 before the first.
    pub applied_offset: i64,
    pub wants_shutdown: bool,
}

/// The next request.
#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    Register,
    Heartbeat(BrokerHeartbeatRequest),
    /// None: the broker may close its logs.
    Stop,
}

/// The broker can't be a member of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LifecycleError {
    #[error("another running broker already uses node.id {0}: stop that broker, or choose another node.id")]
    DuplicateId(i32),
    #[error(
        "the controller rejected this broker's registration with {0}: run `strait tools cluster check --join` to find the cause"
    )]
    Refused(ErrorCode),
    #[error(
        "the broker could not register with the controller within initial.broker.registration.timeout.ms: {0}"
    )]
    TimedOut(String),
    #[error(
        "the controller no longer recognizes this broker: broker {0} was unregistered, or another process has registered with the same node.id"
    )]
    Replaced(i32),
}

/// Why clients should not be sent to a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotReady {
    #[error("the broker has not registered with the controllers yet")]
    Unregistered,
    #[error("the controllers have fenced the broker")]
    Fenced,
    #[error("the broker is shutting down")]
    ShuttingDown,
    #[error("no controller has answered a heartbeat for {} s, so the broker may be fenced", .silence_ms / 1_000)]
    Unconfirmed { silence_ms: i64 },
}

/// What a broker knows about its standing in the cluster.
#[derive(Clone, Copy, Debug)]
pub struct Standing {
    pub state: BrokerState,
    /// Whether the metadata lists the broker as unfenced. It can be newer or older than `state`.
    pub is_listed: bool,
    /// The time since the broker sent the last heartbeat that a controller accepted.
    pub silence_ms: i64,
    pub session_timeout_ms: i64,
}

impl Standing {
    /// Checks whether the broker is a working member. A broker that is cut off from the controllers is never told that they
    /// have fenced it, so it is not ready once its session must have ended.
    ///
    /// # Errors
    /// The reason why it is not.
    pub fn check_ready(self) -> Result<(), NotReady> {
        match self.state {
            BrokerState::Unregistered => Err(NotReady::Unregistered),
            BrokerState::ShutDown => Err(NotReady::ShuttingDown),
            BrokerState::Fenced => Err(NotReady::Fenced),
            BrokerState::Running if !self.is_listed => Err(NotReady::Fenced),
            BrokerState::Running if self.silence_ms > self.session_timeout_ms => {
                Err(NotReady::Unconfirmed { silence_ms: self.silence_ms })
            }
            BrokerState::Running => Ok(()),
        }
    }
}

/// One process's registration.
#[derive(Clone, Debug)]
pub struct Lifecycle {
    broker_id: i32,
    heartbeat_interval_ms: i64,
    registration_deadline_ms: i64,
    state: BrokerState,
    epoch: i64,
    has_failed: bool,
}

impl Lifecycle {
    pub fn new(broker_id: i32, heartbeat_interval_ms: i64, registration_deadline_ms: i64) -> Self {
        let (state, epoch) = (BrokerState::Unregistered, -1);
        Self { broker_id, heartbeat_interval_ms, registration_deadline_ms, state, epoch, has_failed: false }
    }

    pub fn state(&self) -> BrokerState {
        self.state
    }

    /// The broker epoch, which is the offset of the registration in the metadata log; -1 before it.
    pub fn epoch(&self) -> i64 {
        self.epoch
    }

    pub fn next(&self, progress: Progress) -> Step {
        match self.state {
            BrokerState::Unregistered if !progress.wants_shutdown => Step::Register,
            BrokerState::Unregistered | BrokerState::ShutDown => Step::Stop,
            BrokerState::Fenced | BrokerState::Running => Step::Heartbeat(BrokerHeartbeatRequest {
                broker_id: self.broker_id,
                broker_epoch: self.epoch,
                current_metadata_offset: progress.applied_offset,
                want_fence: progress.applied_offset < self.epoch,
                want_shut_down: progress.wants_shutdown,
                ..Default::default()
            }),
        }
    }

    /// How long to wait before the next request.
    pub fn pause_ms(&self, progress: Progress) -> i64 {
        match self.state {
            BrokerState::ShutDown => 0,
            BrokerState::Running if !progress.wants_shutdown && !self.has_failed => {
                self.heartbeat_interval_ms
            }
            _ => SHORT_PAUSE_MS.min(self.heartbeat_interval_ms),
        }
    }

    /// Takes the response to a registration. The id is in use until the session of the process before has ended.
    ///
    /// # Errors
    /// A refusal that no retry changes, or any after the deadline.
    pub fn registered(
        &mut self,
        response: &BrokerRegistrationResponse,
        now_ms: i64,
    ) -> Result<(), LifecycleError> {
        match ErrorCode(response.error_code) {
            ErrorCode::NONE => {
                (self.state, self.epoch, self.has_failed) =
                    (BrokerState::Fenced, response.broker_epoch, false);
                Ok(())
            }
            ErrorCode::DUPLICATE_BROKER_REGISTRATION if now_ms >= self.registration_deadline_ms => {
                Err(LifecycleError::DuplicateId(self.broker_id))
            }
            code @ (ErrorCode::INCONSISTENT_CLUSTER_ID
            | ErrorCode::INVALID_REGISTRATION
            | ErrorCode::UNSUPPORTED_VERSION
            | ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => Err(LifecycleError::Refused(code)),
            code => self.failed(code.name(), now_ms),
        }
    }

    /// Takes the response to a heartbeat.
    ///
    /// # Errors
    /// The registration is gone.
    pub fn heartbeat_answered(&mut self, response: &BrokerHeartbeatResponse) -> Result<(), LifecycleError> {
        self.has_failed = response.error_code != 0;
        self.state = match ErrorCode(response.error_code) {
            ErrorCode::NONE if response.should_shut_down => BrokerState::ShutDown,
            ErrorCode::NONE if response.is_fenced => BrokerState::Fenced,
            ErrorCode::NONE => BrokerState::Running,
            ErrorCode::STALE_BROKER_EPOCH | ErrorCode::BROKER_ID_NOT_REGISTERED => {
                return Err(LifecycleError::Replaced(self.broker_id));
            }
            _ => self.state,
        };
        Ok(())
    }

    /// A request got no response. A registered broker keeps serving without controllers.
    ///
    /// # Errors
    /// The time for the registration is over.
    pub fn failed(&mut self, reason: &str, now_ms: i64) -> Result<(), LifecycleError> {
        self.has_failed = true;
        match self.state == BrokerState::Unregistered && now_ms >= self.registration_deadline_ms {
            true => Err(LifecycleError::TimedOut(reason.to_owned())),
            false => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RUNS: Progress = Progress { applied_offset: 40, wants_shutdown: false };
    const STOPS: Progress = Progress { wants_shutdown: true, ..RUNS };

    fn after(code: ErrorCode, now_ms: i64) -> Result<Lifecycle, LifecycleError> {
        let mut lifecycle = Lifecycle::new(7, 2_000, 60_000);
        let response =
            BrokerRegistrationResponse { error_code: code.0, broker_epoch: 40, throttle_time_ms: 0 };
        lifecycle.registered(&response, now_ms).map(|()| lifecycle)
    }

    fn response(code: ErrorCode, should_shut_down: bool) -> BrokerHeartbeatResponse {
        BrokerHeartbeatResponse {
            error_code: code.0,
            is_fenced: false,
            should_shut_down,
            ..Default::default()
        }
    }

    #[test]
    fn a_broker_stays_fenced_until_it_has_applied_its_registration() {
        let lifecycle = after(ErrorCode::NONE, 0).unwrap();
        for (applied_offset, fenced) in [(-1, true), (39, true), (40, false)] {
            let step = lifecycle.next(Progress { applied_offset, ..RUNS });
            assert!(matches!(step, Step::Heartbeat(sent) if sent.want_fence == fenced), "{applied_offset}");
        }
    }

    #[test]
    fn only_refusals_that_may_pass_are_retried() {
        let duplicate = ErrorCode::DUPLICATE_BROKER_REGISTRATION;
        let waiting = after(duplicate, 59_999).unwrap();
        assert_eq!((waiting.next(RUNS), waiting.next(STOPS)), (Step::Register, Step::Stop));
        assert_eq!(after(duplicate, 60_000).unwrap_err(), LifecycleError::DuplicateId(7));
        assert!(matches!(after(ErrorCode::UNSUPPORTED_VERSION, 0), Err(LifecycleError::Refused(_))));
        assert!(matches!(after(ErrorCode::REQUEST_TIMED_OUT, 60_000), Err(LifecycleError::TimedOut(_))));
    }

    #[test]
    fn only_an_unfenced_broker_with_a_live_session_is_ready() {
        let running = Standing {
            state: BrokerState::Running,
            is_listed: true,
            silence_ms: 9_000,
            session_timeout_ms: 9_000,
        };
        for (standing, expected) in [
            (running, Ok(())),
            (Standing { state: BrokerState::Unregistered, ..running }, Err(NotReady::Unregistered)),
            (Standing { state: BrokerState::Fenced, ..running }, Err(NotReady::Fenced)),
            (Standing { state: BrokerState::ShutDown, ..running }, Err(NotReady::ShuttingDown)),
            (Standing { is_listed: false, ..running }, Err(NotReady::Fenced)),
            (Standing { silence_ms: 9_001, ..running }, Err(NotReady::Unconfirmed { silence_ms: 9_001 })),
        ] {
            assert_eq!(standing.check_ready(), expected, "{standing:?}");
        }
    }

    #[test]
    fn a_shutdown_waits_for_the_controller() {
        let mut lifecycle = after(ErrorCode::NONE, 0).unwrap();
        lifecycle.heartbeat_answered(&response(ErrorCode::NONE, false)).unwrap();
        assert_eq!((lifecycle.pause_ms(RUNS), lifecycle.pause_ms(STOPS)), (2_000, SHORT_PAUSE_MS));
        assert!(matches!(lifecycle.next(STOPS), Step::Heartbeat(sent) if sent.want_shut_down));
        lifecycle.heartbeat_answered(&response(ErrorCode::NONE, true)).unwrap();
        assert_eq!(lifecycle.next(STOPS), Step::Stop);
    }

    #[test]
    fn a_broker_outlives_the_controllers_but_not_its_registration() {
        let mut lifecycle = after(ErrorCode::NONE, 0).unwrap();
        assert_eq!(lifecycle.failed("connection refused", i64::MAX), Ok(()));
        let stale = response(ErrorCode::STALE_BROKER_EPOCH, false);
        assert_eq!(lifecycle.heartbeat_answered(&stale), Err(LifecycleError::Replaced(7)));
    }
}
