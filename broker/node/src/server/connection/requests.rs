//! From frames to responses. A client that does not wait for responses has several Produce requests here at once. A single node
//! answers them together, since one long write costs the file system less than its parts.
//!
//! In a cluster each request is answered before the next one is handled, as Kafka mutes a connection (`Processor`). A leader
//! change then leaves at most one batch for each connection and partition in doubt. With five, the new leader would forget the
//! first when the producer sends a sixth, and would refuse its retries with `OUT_OF_ORDER_SEQUENCE_NUMBER` until they expire.

use std::io;
use std::sync::{Arc, OnceLock};

use strait_broker_core::quota::QuotaKind;
use strait_server::{Frame, MemoryShare, WriteHalf};
use strait_wire::api_key::ApiKey;
use strait_wire::codec::{Decoder, RequestHeader};
use tokio::time::Instant;

use super::{Connection, write};
use crate::api::dispatch::{self, Reply, RequestError};
use crate::api::read_header;
use crate::request::{RequestContext, ThreadTime};

/// Most requests that are answered together, and most bytes in them: with more, writes of usual batches get no cheaper.
const MOST_REQUESTS: usize = 16;
const MOST_BYTES: usize = 2 << 20;

/// A request that waits for its handler.
pub(super) struct ReceivedRequest {
    context: RequestContext,
    key: ApiKey,
    pub(super) body: Decoder,
    memory: Option<MemoryShare>,
}

/// Requests that are handled together.
pub(super) struct RequestBatch {
    requests: Vec<ReceivedRequest>,
    /// The frame after them can't be read.
    malformed: Option<String>,
}

impl Connection {
    /// What a frame brings, or why it can't be read.
    pub(super) fn received(&self, frame: Frame) -> Result<(RequestHeader, ReceivedRequest), String> {
        let (request_bytes, mut body) = (frame.bytes.len(), Decoder::new(frame.bytes));
        let header = read_header(&mut body);
        let header = header.map_err(|error| format!("malformed request header: {error}"))?;
        let (context, key) = (self.context(&header, request_bytes), ApiKey(header.api_key));
        Ok((header, ReceivedRequest { context, key, body, memory: frame.memory }))
    }

    /// The request, and Produce requests that came after it where it is one. Where there are quotas each may have to wait
    /// for what the one before used.
    pub(super) async fn with_following(&mut self, first: ReceivedRequest) -> RequestBatch {
        let (key, mut left) = (first.key, MOST_BYTES.saturating_sub(first.context.request_bytes));
        let mut together = RequestBatch { requests: vec![first], malformed: None };
        let quotas = [QuotaKind::ProducerByteRate, QuotaKind::RequestPercentage];
        let is_alone = key != ApiKey::PRODUCE
            || self.node.cluster.is_some()
            || quotas.iter().any(|kind| self.node.quotas.has(*kind));
        // A stream that fails here fails again at the next frame, and what came before is answered.
        while !is_alone
            && together.requests.len() < MOST_REQUESTS
            && let Ok(Some(frame)) = self.frames.next_of(key, left).await
        {
            left = left.saturating_sub(frame.bytes.len());
            match self.received(frame) {
                Ok((_, request)) => together.requests.push(request),
                Err(reason) => {
                    together.malformed = Some(reason);
                    break;
                }
            }
        }
        together
    }

    /// The replies in order, and the context of the first request. None where the client disconnected before.
    pub(super) async fn replies(&mut self, together: RequestBatch) -> Option<(RequestContext, Vec<Reply>)> {
        let RequestBatch { requests, malformed } = together;
        let (mut contexts, mut bodies, mut memory) = (Vec::new(), Vec::new(), Vec::new());
        for request in requests {
            contexts.push((request.context, request.key));
            bodies.push(request.body);
            memory.push(request.memory);
        }
        let (first, key) = contexts.first()?;
        let answer = async {
            if bodies.len() > 1 {
                return dispatch::dispatch_produce(contexts.iter().map(|(context, _)| context).zip(bodies))
                    .await;
            }
            match bodies.pop() {
                Some(body) => vec![dispatch::dispatch(first, key.0, body).await],
                None => Vec::new(),
            }
        };
        let began = Instant::now();
        let answered = tokio::select! {
            biased;
            answered = first.metered(answer) => answered,
            () = self.frames.closed() => return None,
        };
        contexts.iter().for_each(|(_, key)| self.node.request_durations.observe(key.0, began.elapsed()));
        let replies = contexts.iter().zip(answered).map(|((context, key), answered)| {
            answered.unwrap_or_else(|error| Reply::Close(refusal(context, *key, &error)))
        });
        let replies = replies.chain(malformed.map(Reply::Close)).collect();
        contexts.into_iter().next().map(|(context, _)| (context, replies))
    }

    /// Sends the replies, up to one that closes the connection. Returns for how long the client is throttled; none when the
    /// connection is to be closed.
    pub(super) async fn send(
        &mut self,
        context: &RequestContext,
        replies: Vec<Reply>,
    ) -> io::Result<Option<i32>> {
        let (mut all_segments, mut all_files, mut shares) = (Vec::new(), Vec::new(), Vec::new());
        let (mut longest_ms, mut end) = (0, None);
        for reply in replies {
            match reply {
                Reply::Frame { segments, files, throttle_ms, share } => {
                    all_segments.extend(segments);
                    all_files.extend(files);
                    shares.extend(share);
                    longest_ms = throttle_ms.max(longest_ms);
                }
                Reply::Nothing { throttle_ms } => longest_ms = throttle_ms.max(longest_ms),
                Reply::Close(reason) => {
                    end = Some(reason);
                    break;
                }
            }
        }
        if !all_segments.is_empty() {
            let sent = write::write_answer(&mut self.writer, all_segments, &all_files, self.idle);
            context.metered(sent).await?;
            drop(shares);
            context.note_thread_time();
        }
        match end {
            None => Ok(Some(longest_ms)),
            Some(reason) => self.close(reason).map(|()| None),
        }
    }

    pub(super) fn context(&self, header: &RequestHeader, request_bytes: usize) -> RequestContext {
        RequestContext {
            node: Arc::clone(&self.node),
            version: header.api_version,
            correlation_id: header.correlation_id,
            client_id: header.client_id.clone().unwrap_or_default(),
            session: Arc::clone(&self.session),
            request_bytes,
            sends_files: matches!(self.writer, WriteHalf::Plain(_)),
            thread_time: ThreadTime::default(),
            exemption: OnceLock::new(),
        }
    }
}

fn refusal(context: &RequestContext, key: ApiKey, error: &RequestError) -> String {
    let RequestContext { client_id, version, .. } = context;
    format!("client id `{client_id}`, {key}, version {version}: {error}")
}
