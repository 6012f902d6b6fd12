//! From a request's bytes to its handler, and from the handler's response to a frame. What is not in the table of served
//! requests closes the connection, since the format of its response is unknown.

use bytes::Bytes;
use strait_broker_log::FileRange;
use strait_wire::codec::{DecodeError, Decoder, EncodeError, Message, Request, response_frame};
use strait_wire::message;
use strait_wire::message::produce::ProduceRequest;

use crate::api::{self, HandlerResponse, forward, served_requests, served_version};
use crate::request::RequestContext;
use crate::state::memory::ResponseShare;

/// What follows a request.
#[derive(Debug)]
pub(crate) enum Reply {
    /// A frame in segments, the file ranges for its empty segments, and its share of the memory for responses. The client
    /// is throttled for so many milliseconds after it.
    Frame { segments: Vec<Bytes>, files: Vec<FileRange>, throttle_ms: i32, share: Option<ResponseShare> },
    /// There is no response, and the client is throttled for so many milliseconds.
    Nothing { throttle_ms: i32 },
    /// The connection is closed.
    Close(String),
}

/// A request that can't be answered.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    #[error("this broker does not support version {version} of API key {key}")]
    NotServed { key: i16, version: i16 },
    #[error("malformed request: {0}")]
    Decode(#[from] DecodeError),
    #[error("cannot encode the response: {0}")]
    Encode(#[from] EncodeError),
}

/// The field of a response with the throttle time.
macro_rules! throttle_time {
    ($response:ident) => {
        Some(&mut $response.throttle_time_ms)
    };
    ($response:ident no_throttle_time) => {{
        let _ = $response;
        None
    }};
}

macro_rules! handlers {
    ($($file:ident::$request:ident, $min:literal to $max:literal $(, $without:ident)?;)*) => {
        async fn answer(context: &RequestContext, key: i16, mut body: Decoder) -> Result<Reply, RequestError> {
            match key {
                $(key if key == <message::$file::$request as Request>::KEY.0 => {
                    let request = message::$file::$request::decode(context.version, &mut body)?;
                    drop(body);
                    // Boxed: the longest future of all handlers would be held for each connection.
                    let answer: HandlerResponse<<message::$file::$request as Request>::Response> =
                        if const { forward::is_forwarded(<message::$file::$request as Request>::KEY) }
                            && let Some(cluster) = &context.node.cluster
                        {
                            Box::pin(forward::handle(context, cluster, request)).await
                        } else {
                            Box::pin(api::$file::handle(context, request)).await.into()
                        };
                    reply::<message::$file::$request>(context, answer, |response| {
                        throttle_time!(response $($without)?)
                    })
                })*
                key => Err(RequestError::NotServed { key, version: context.version }),
            }
        }
    };
}

served_requests!(handlers);

/// Writes the throttle time into a response: that of the request quota, or a longer one that the handler set.
fn throttle(context: &RequestContext, field: Option<&mut i32>) -> i32 {
    let by_requests = context.request_throttle_ms();
    let Some(field) = field else { return by_requests };
    *field = by_requests.max(*field);
    *field
}

/// The frame of a response. `throttle_time` gives the field of its response with the throttle time.
fn reply<R: Request>(
    context: &RequestContext,
    mut answer: HandlerResponse<R::Response>,
    throttle_time: impl FnOnce(&mut R::Response) -> Option<&mut i32>,
) -> Result<Reply, RequestError> {
    let throttle_ms = match &mut answer {
        HandlerResponse::Response(response) | HandlerResponse::Large(response, ..) => {
            throttle(context, throttle_time(response))
        }
        HandlerResponse::Nothing { throttle_ms } => *throttle_ms,
        HandlerResponse::Close(_) => 0,
    };
    let frame = |response, files, share| {
        let segments = response_frame::<R>(response, context.version, context.correlation_id)?;
        Ok::<_, RequestError>(Reply::Frame { segments, files, throttle_ms, share })
    };
    Ok(match answer {
        HandlerResponse::Response(response) => frame(&response, Vec::new(), None)?,
        HandlerResponse::Large(response, files, share) => frame(&response, files, Some(share))?,
        HandlerResponse::Nothing { .. } => Reply::Nothing { throttle_ms },
        HandlerResponse::Close(reason) => Reply::Close(reason),
    })
}

/// Answers one request.
pub(crate) async fn dispatch(
    context: &RequestContext,
    key: i16,
    body: Decoder,
) -> Result<Reply, RequestError> {
    if api::api_versions::is_from_the_future(key, context.version) {
        let segments = api::api_versions::unsupported(context.correlation_id)?;
        return Ok(Reply::Frame { segments, files: Vec::new(), throttle_ms: 0, share: None });
    }
    admit(context, key)?;
    answer(context, key, body).await
}

/// Answers consecutive Produce requests. Those after one that can't be answered are ignored.
pub(crate) async fn dispatch_produce(
    requests: impl Iterator<Item = (&RequestContext, Decoder)>,
) -> Vec<Result<Reply, RequestError>> {
    let (mut contexts, mut decoded, mut refused) = (Vec::new(), Vec::new(), None);
    for (context, body) in requests {
        match decode_produce(context, body) {
            Ok(request) => {
                contexts.push(context);
                decoded.push((context, request));
            }
            Err(error) => {
                refused = Some(Err(error));
                break;
            }
        }
    }
    let answers = Box::pin(api::produce::handle_all(decoded)).await;
    let replies = contexts.into_iter().zip(answers).map(|(context, answer)| {
        reply::<ProduceRequest>(context, answer, |response| Some(&mut response.throttle_time_ms))
    });
    replies.chain(refused).collect()
}

fn decode_produce(context: &RequestContext, mut body: Decoder) -> Result<ProduceRequest, RequestError> {
    admit(context, ProduceRequest::KEY.0)?;
    Ok(ProduceRequest::decode(context.version, &mut body)?)
}

/// Counts a request that is served.
fn admit(context: &RequestContext, key: i16) -> Result<(), RequestError> {
    let version = context.version;
    served_version(key, version).ok_or(RequestError::NotServed { key, version })?;
    context.node.requests.count(key);
    Ok(())
}
