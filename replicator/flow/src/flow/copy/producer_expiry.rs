//! What the target remembers, asked at the start of a flow.

use std::time::Duration;

use futures_util::future::join_all;
use strait_client::{ClientError, Cluster};
use strait_replicator_core::copy::{self, DEFAULT_PRODUCER_EXPIRATION_MS};
use tracing::{debug, warn};

use crate::configuration::Flow;

/// Since Kafka 3.4; before, producers were forgotten with transactional ids.
const PRODUCER_EXPIRATION: &str = "producer.id.expiration.ms";
const TRANSACTIONAL_EXPIRATION: &str = "transactional.id.expiration.ms";
/// Bound of the questions: a broker that is down must not hold up the flow.
const TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, thiserror::Error)]
enum ProbeError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error("the target did not answer within {TIMEOUT:?}")]
    Timeout(#[from] tokio::time::error::Elapsed),
}

/// The age in milliseconds from which on a record is old, by the shortest expiration of any broker.
/// A flow without a producer id gets 0.
pub(in crate::flow) async fn old_after_ms(flow: &Flow, target: &Cluster) -> i64 {
    if !flow.has_producer_id() {
        return 0;
    }
    let flow = flow.id();
    let expiration_ms = match expiration_ms(target).await {
        Ok(found) => found.unwrap_or(DEFAULT_PRODUCER_EXPIRATION_MS),
        Err(error) => {
            warn!(
                flow, %error, assumed_ms = DEFAULT_PRODUCER_EXPIRATION_MS,
                "failed to read {PRODUCER_EXPIRATION} from the target, so Strait assumes the value in assumed_ms; if the target's value is \
                 lower, a restart of the flow may duplicate records at the target"
            );
            DEFAULT_PRODUCER_EXPIRATION_MS
        }
    };
    let old_after_ms = copy::old_after_ms(expiration_ms);
    debug!(
        flow,
        expiration_ms,
        old_after_ms,
        "records older than this age are sent one batch at a time, because the target may expire their producer id"
    );
    old_after_ms
}

/// Fails only if no broker answers.
async fn expiration_ms(target: &Cluster) -> Result<Option<i64>, ProbeError> {
    let ask = |id| async move {
        let names = [PRODUCER_EXPIRATION, TRANSACTIONAL_EXPIRATION];
        let values = tokio::time::timeout(TIMEOUT, target.describe_broker_configs(id, &names)).await??;
        let value = values.get(PRODUCER_EXPIRATION).or_else(|| values.get(TRANSACTIONAL_EXPIRATION));
        Ok::<Option<i64>, ProbeError>(value.and_then(|value| value.parse().ok()))
    };
    let ids = Vec::from_iter(target.metadata().await.brokers.keys().copied());
    let mut answers = join_all(ids.into_iter().map(ask)).await;
    match answers.iter().any(Result::is_ok) {
        true => Ok(answers.into_iter().flatten().flatten().min()),
        false => answers.pop().unwrap_or(Ok(None)),
    }
}
