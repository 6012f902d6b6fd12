//! Fetch (1), versions 4 to 17, in a cluster to 18. The response waits for `min.bytes`, an error, or `max.wait.ms`.

// One partition.
mod partition;
// All partitions of a request, with its session.
mod targets;
// Consumer or follower.
mod reader;

use std::time::Duration;

use strait_broker_core::quota::QuotaKind;
use strait_wire::message::fetch::{FetchRequest, FetchResponse};
use tokio::time::{Instant, timeout_at};

use crate::api::response::HandlerResponse;
use crate::request::RequestContext;
use crate::settings::broker_keys;
use crate::state::memory::ResponseShare;

use partition::Budget;
use reader::Reader;
use targets::{Fetch, Fetched};

/// The longest wait of a Fetch, whatever the client requests.
const LONGEST_WAIT: Duration = Duration::from_secs(60 * 60);

pub(crate) async fn handle(
    context: &RequestContext,
    request: FetchRequest,
) -> HandlerResponse<FetchResponse> {
    let reader = Reader::of(context, &request);
    if reader.is_exempt() {
        context.exempt_from_quotas();
    }
    let limits = Limits::of(context, &request);
    let mut fetch = match targets::fetch(context, reader, request) {
        Ok(fetch) => fetch,
        Err(error) => return FetchResponse { error_code: error.0, ..Default::default() }.into(),
    };
    let (fetched, share) = wait(context, &mut fetch, &limits).await;
    let bytes = fetched.iter().map(|(_, read)| read.size()).sum();
    match throttle_ms(context, bytes) {
        0 => {
            let is_consumer = fetch.reader.follower.is_none();
            let (response, files) = fetch.respond(context, fetched);
            if is_consumer {
                context.node.fetched.count(bytes, files.iter().map(|file| file.length).sum());
            }
            HandlerResponse::Large(response, files, share)
        }
        throttle_ms => fetch.put_off(context, throttle_ms).into(),
    }
}

/// For how long the client is throttled, before it gets any records.
fn throttle_ms(context: &RequestContext, bytes: usize) -> i32 {
    let by_bytes = context.used(QuotaKind::ConsumerByteRate, bytes);
    let throttle_ms = by_bytes.max(context.request_throttle_ms());
    if throttle_ms > 0 {
        context.gave_back(QuotaKind::ConsumerByteRate, bytes);
    }
    throttle_ms
}

struct Limits {
    min_bytes: usize,
    max_bytes: usize,
    deadline: Instant,
}

impl Limits {
    fn of(context: &RequestContext, request: &FetchRequest) -> Self {
        let largest = context.node.settings.size(broker_keys::FETCH_MAX_BYTES);
        let max_bytes = usize::try_from(request.max_bytes).unwrap_or(0).min(largest);
        let max_bytes = max_bytes.min(context.largest(QuotaKind::ConsumerByteRate));
        let wait = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0)).min(LONGEST_WAIT);
        Self {
            min_bytes: usize::try_from(request.min_bytes).unwrap_or(0).min(max_bytes),
            max_bytes,
            deadline: Instant::now() + wait,
        }
    }
}

async fn wait(context: &RequestContext, fetch: &mut Fetch, limits: &Limits) -> (Fetched, ResponseShare) {
    let first = Read::of(context, fetch, limits);
    if first.is_enough {
        return (first.fetched, first.share);
    }
    // Memory is not held while waiting.
    drop(first);
    // Before the next read, so that nothing that comes after it is missed.
    let (waiter, _waiting) = fetch.watch();
    loop {
        let Read { fetched, share, is_enough } = Read::of(context, fetch, limits);
        // A change that has already come would win against the deadline below.
        if is_enough || Instant::now() >= limits.deadline {
            return (fetched, share);
        }
        let is_over = tokio::select! {
            changed = timeout_at(limits.deadline, waiter.changed()) => changed.is_err(),
            () = context.node.stopped() => true,
        };
        if is_over {
            return (fetched, share);
        }
    }
}

/// What all partitions gave at one moment.
struct Read {
    fetched: Fetched,
    share: ResponseShare,
    /// The response need not wait for more.
    is_enough: bool,
}

impl Read {
    fn of(context: &RequestContext, fetch: &mut Fetch, limits: &Limits) -> Self {
        let mut share = context.node.response_memory.take_up_to(limits.max_bytes);
        let mut budget = Budget::new(if fetch.reader.is_exempt() { limits.max_bytes } else { share.bytes() });
        let fetched = fetch.read(context, &mut budget);
        // Where memory is short, any batch is enough.
        let enough = limits.min_bytes.min(share.bytes().max(1));
        share.resize(budget.used);
        let is_enough =
            budget.used >= enough || fetched.iter().any(|(_, read)| read.is_error()) || fetch.is_empty();
        Self { fetched, share, is_enough }
    }
}
