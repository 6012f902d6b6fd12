//! Connects a client to its broker. While that is not possible, the client waits: franz-go fails records if a connection closes before
//! its first response.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use strait_client::{BoxedStream, open_stream_for};
use strait_gateway_core::{Action, Session, SessionSettings};
use strait_server::{Frame, Frames, write_all};
use strait_wire::api_key::ApiKey;
use tokio::io::{ReadHalf, WriteHalf};
use tokio::sync::SetOnce;
use tokio::time::{sleep, timeout};

use super::requests::next_frame;
use super::{Accepted, Client, Closed, Link};
use crate::instance::{CurrentRoute, lock};
use crate::metrics::Reason;
use crate::tls::CertifiedClient;

/// Clients give a connection up within this time.
const PATIENCE: Duration = Duration::from_secs(60);
/// A broker whose machine is lost refuses nothing, and another one may be there.
const ATTEMPT_LIMIT: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

pub(super) type FromBroker = Frames<ReadHalf<BoxedStream>>;
pub(super) type ToBroker = WriteHalf<BoxedStream>;

/// A client with its broker.
pub(super) struct Greeted<'a> {
    pub(super) link: Link<'a>,
    pub(super) broker: (FromBroker, ToBroker),
    /// The client's first request, unless it has been answered.
    pub(super) first: Option<Frame>,
}

/// No broker is asked before the client has sent a request.
pub(super) async fn greet<'a>(accepted: &Accepted<'a>, client: &mut Client) -> Result<Greeted<'a>, Closed> {
    let first = next_frame(accepted.instance, &mut client.frames, None).await?;
    let mut last_failure = "the gateway does not know where clients work".to_owned();
    let connecting =
        Box::pin(timeout(PATIENCE, connect(accepted, &first, client.certified.as_ref(), &mut last_failure)));
    let connected = tokio::select! {
        connected = connecting => connected,
        () = client.frames.closed() => Ok(Err(Closed::BY_CLIENT)),
    };
    let (mut greeted, response) =
        connected.unwrap_or_else(|_| Err(Closed::new(Reason::Broker, last_failure)))?;
    match response {
        Some(response) => {
            accepted.instance.counters.on_request(first.bytes.len());
            client.outbox.push(response, None);
            client
                .outbox
                .flush(|| false)
                .await
                .map_err(|error| Closed::of_client(&error, Reason::Protocol))?;
        }
        None => greeted.first = Some(first),
    }
    Ok(greeted)
}

type Connected<'a> = (Greeted<'a>, Option<Vec<bytes::Bytes>>);

async fn connect<'a>(
    accepted: &Accepted<'a>,
    first: &Frame,
    certified: Option<&CertifiedClient>,
    last_failure: &mut String,
) -> Result<Connected<'a>, Closed> {
    let (traffic, mut turn) = (&accepted.instance.traffic, accepted.turn);
    loop {
        let route = traffic.route_after(None).await;
        let switched = traffic.route_after(Some(route.0.term()));
        let attempted = tokio::select! {
            attempted = timeout(ATTEMPT_LIMIT, attempt(accepted, (route, turn), first, certified)) => attempted,
            _ = switched => continue,
        };
        let failure = match attempted {
            Ok(Err(Closed(Some((Reason::Broker, failure))))) => failure,
            Ok(result) => return result,
            Err(_) => format!("the broker did not answer within {ATTEMPT_LIMIT:?}"),
        };
        if *last_failure != failure {
            tracing::info!(peer = %accepted.peer, broker = accepted.broker, failure, "failed to connect a client to its broker, retrying");
        }
        (*last_failure, turn) = (failure, turn.wrapping_add(1));
        sleep(RETRY_INTERVAL).await;
    }
}

/// ApiVersions changes nothing, so it can be sent again to another broker. Any other first request is left to the caller.
async fn attempt<'a>(
    accepted: &Accepted<'a>,
    (route, turn): (CurrentRoute, usize),
    first: &Frame,
    certified: Option<&CertifiedClient>,
) -> Result<Connected<'a>, Closed> {
    let (instance, brokers) = (accepted.instance, accepted.instance.brokers_of(&route.0));
    let mut settings = SessionSettings::new(
        Arc::clone(&brokers.shown),
        Arc::clone(&brokers.own_topics),
        Arc::clone(&route.0),
    );
    (settings.offer, settings.has_sasl) = (lock(&instance.usage).offer(), instance.has_sasl);
    settings.maps_logins = instance.logins.is_some();
    let mut session = Session::new(settings);
    let incoming = session.read(first.bytes.clone())?;

    if let Some(broker) = accepted.broker {
        brokers.look_for(broker).await;
    }
    let address = brokers
        .choose(accepted.broker, turn)
        .ok_or_else(|| Closed::new(Reason::Broker, format!("{} has not answered yet", brokers.alias)))?;
    let stream =
        open_stream_for(&brokers.config, &address, certified.map(CertifiedClient::identity).transpose()?)
            .await;
    let (reader, mut writer) = tokio::io::split(stream.map_err(|error| Closed::new(Reason::Broker, error))?);
    let mut frames = Frames::of_responses(
        reader,
        instance.memory.responses.limit(),
        Arc::clone(&instance.memory.responses),
    );

    let response =
        match (incoming.key() == ApiKey::API_VERSIONS).then(|| session.on_request(&incoming)).transpose()? {
            Some(Action::Forward(segments, Some(expected))) => {
                write_all(&mut writer, segments, None).await.map_err(|error| Closed::of_broker(&error))?;
                let frame = frames.next().await.map_err(|error| Closed::of_broker(&error))?;
                let frame = frame.ok_or_else(|| {
                    Closed::new(Reason::Broker, format!("{address} has closed the connection"))
                })?;
                Some(session.on_response(expected, frame.bytes)?.segments)
            }
            _ => None,
        };
    let link = Link { instance, route, address, session: Mutex::new(session), user: SetOnce::new() };
    Ok((Greeted { link, broker: (frames, writer), first: None }, response))
}
