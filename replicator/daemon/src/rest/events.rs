//! `GET /v1/events`: what happens, as server-sent events.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Sse;
use axum::response::sse::{Event, KeepAlive};
use futures_util::Stream;
use futures_util::stream::unfold;
use serde::Serialize;
use serde_json::{Value, json};
use strait_http::{Audit, Problem};
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::{DaemonStatus, FlowState};
use strait_replicator_operations::control::Control;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, broadcast, mpsc, watch};
use tokio::time::{Interval, MissedTickBehavior, interval};
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;

/// Between looks at the flows' states.
const INTERVAL: Duration = Duration::from_millis(250);
/// Without events a comment is sent, so that both sides notice when the other is gone.
const HEARTBEAT: Duration = Duration::from_secs(15);
const MOST_CLIENTS: usize = 64;
/// Published events that a client may be behind.
const MOST_WAITING: usize = 256;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(follow_events))
}

/// What is published to all that listen.
#[derive(Clone, Debug)]
struct Published {
    kind: &'static str,
    data: Arc<Value>,
}

/// Events, and places for those that listen.
#[derive(Clone, Debug)]
pub(crate) struct Events {
    published: broadcast::Sender<Published>,
    places: Arc<Semaphore>,
    stopped: watch::Receiver<bool>,
}

impl Events {
    /// With what the audit log gets from here on, and changes of flows. They end when `stopped` becomes true.
    pub(crate) fn new(stopped: watch::Receiver<bool>, audit: &Audit, control: &Control) -> Self {
        let places = Arc::new(Semaphore::new(MOST_CLIENTS));
        let events = Self { published: broadcast::Sender::new(MOST_WAITING), places, stopped };
        let (sender, mut entries) = mpsc::channel(MOST_WAITING);
        audit.forward(sender);
        let published = events.clone();
        tokio::spawn(async move {
            while let Some(entry) = entries.recv().await {
                published.publish("audit", &entry);
            }
        });
        let (published, mut changes) = (events.clone(), control.changes());
        tokio::spawn(async move {
            loop {
                match changes.recv().await {
                    Ok(change) => published.publish("change", &change),
                    Err(RecvError::Lagged(events)) => {
                        published.publish("missed", &json!({ "events": events }))
                    }
                    Err(RecvError::Closed) => return,
                }
            }
        });
        events
    }

    /// Sends an event to all that listen now.
    pub(crate) fn publish(&self, kind: &'static str, data: &impl Serialize) {
        let data = serde_json::to_value(data).unwrap_or_default();
        // An error means that nobody listens.
        let _ = self.published.send(Published { kind, data: Arc::new(data) });
    }
}

/// The data of `event: flow`: a flow's state, at first and whenever it changes.
#[derive(Serialize, ToSchema)]
struct FlowEvent {
    flow: String,
    #[schema(value_type = FlowState)]
    state: &'static str,
    /// Null for the state at first.
    #[schema(value_type = Option<FlowState>)]
    previous_state: Option<&'static str>,
    last_error: Option<String>,
    /// When it was noticed, milliseconds since 1970.
    at_ms: i64,
}

/// One that listens.
struct Client {
    status: DaemonStatus,
    known: BTreeMap<String, StateName>,
    /// At most one for each flow.
    waiting: VecDeque<FlowEvent>,
    ticks: Interval,
    published: broadcast::Receiver<Published>,
    stopped: watch::Receiver<bool>,
    _place: OwnedSemaphorePermit,
}

impl Client {
    /// Waits for something to tell; none when the daemon stops.
    async fn next(&mut self) -> Option<Event> {
        loop {
            if let Some(event) = self.waiting.pop_front() {
                return Some(event_of("flow", &event));
            }
            tokio::select! {
                _ = self.ticks.tick() => self.look(),
                published = self.published.recv() => match published {
                    Ok(Published { kind, data }) => return Some(event_of(kind, &*data)),
                    Err(RecvError::Lagged(events)) => return Some(event_of("missed", &json!({ "events": events }))),
                    // The daemon ends.
                    Err(RecvError::Closed) => return None,
                },
                () = end(&mut self.stopped) => return None,
            }
        }
    }

    /// Compares the flows' states with those that were told.
    fn look(&mut self) {
        let states = self.status.states();
        for (flow, state) in &states {
            let before = self.known.get(flow);
            if before == Some(state) {
                continue;
            }
            self.waiting.push_back(FlowEvent {
                flow: flow.clone(),
                state: state.as_str(),
                previous_state: before.map(|before| before.as_str()),
                last_error: self.status.summary(flow).and_then(|flow| flow.last_error),
                at_ms: unix_ms(),
            });
        }
        self.known = states;
    }
}

async fn end(stopped: &mut watch::Receiver<bool>) {
    // An error means that the sender is gone: stop too.
    let _ = stopped.wait_for(|stopped| *stopped).await;
}

fn event_of(kind: &str, data: &impl Serialize) -> Event {
    let data = serde_json::to_string(data).unwrap_or_default();
    Event::default().event(kind).data(data)
}

/// Follows what happens
///
/// Server-sent events: `flow` with a flow's state, at first for each flow and then whenever it changes; `change` with each change to a flow;
/// `audit` with each new entry of the audit log; `missed` when the caller was too slow for some of these. A comment comes every 15 seconds when
/// nothing else does. At most 64 callers are served.
#[utoipa::path(
    get, path = "/v1/events", tag = "daemon",
    responses(
        (status = 200, description = "Events; the schema is that of the data of `flow`.", body = FlowEvent, content_type = "text/event-stream"),
        (status = 503, description = "The limit of 64 event streams is reached."),
    )
)]
async fn follow_events(
    State(events): State<Events>,
    State(status): State<DaemonStatus>,
) -> Result<Sse<impl Stream<Item = Result<Event, Infallible>>>, Problem> {
    let place = events.places.try_acquire_owned().map_err(|_| {
        let detail = format!("the limit of {MOST_CLIENTS} event streams is reached; close one and try again");
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "too-many-followers", "Too many event streams", detail)
    })?;
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let client = Client {
        status,
        known: BTreeMap::new(),
        waiting: VecDeque::new(),
        ticks,
        published: events.published.subscribe(),
        stopped: events.stopped,
        _place: place,
    };
    let stream = unfold(client, async |mut client| client.next().await.map(|event| (Ok(event), client)));
    Ok(Sse::new(stream).keep_alive(KeepAlive::new().interval(HEARTBEAT)))
}
