//! Whether a flow's target has the transactions that old records and compacted topics need.

use std::time::Duration;

use strait_client::{ClientConfig, Cluster, CoordinatorKey};
use strait_replicator_flow::configuration::{Delivery, Flow};
use strait_replicator_flow::flow::offers_transactions;

use super::connections::Connected;
use super::report::{Finding, Level};

const REPLICATION_FACTOR: &str = "transaction.state.log.replication.factor";
const TRANSACTION_LOG: &str = "__transaction_state";
const TIME_LIMIT: Duration = Duration::from_secs(3);

pub(super) async fn check(flow: &Flow, target: &Connected) -> Option<Finding> {
    let (level, effect) = match flow.delivery {
        Delivery::AtLeastOnce => return None,
        Delivery::Transactions => (Level::Failure, "no records are"),
        _ => (Level::Warning, "compacted topics and records that are older than 12 hours are not"),
    };
    let (cause, remedy) = match offers_transactions(&target.connection) {
        false => (format!("{} does not offer transactions", flow.target), String::new()),
        true => {
            let (wanted, brokers) = (missing_replicas(flow, target).await?, target.brokers);
            let cause = format!(
                "{} cannot create its transaction log, because {REPLICATION_FACTOR} is {wanted} and the number of brokers is {brokers}",
                flow.target
            );
            (cause, format!("Lower {REPLICATION_FACTOR} at the brokers. "))
        }
    };
    let fix = format!("{remedy}{}.", flow.advice_without_transactions());
    Some(
        Finding::new(level, &flow.id(), "transactions", format!("{cause}, so {effect} copied")).with_fix(fix),
    )
}

/// The replication factor of the transaction log, if the target is known to have neither that log nor enough brokers for it.
async fn missing_replicas(flow: &Flow, target: &Connected) -> Option<usize> {
    let config = Some(target).filter(|target| target.is_complete)?.config.clone();
    let cluster = Cluster::connect(ClientConfig { operation_timeout: TIME_LIMIT, ..config }).await.ok()?;
    let metadata = cluster.refresh(Some(&[TRANSACTION_LOG.to_owned()])).await.ok()?;
    if metadata.topics.get(TRANSACTION_LOG).is_some_and(|topic| topic.error.is_ok()) {
        return None;
    }
    let configs = cluster
        .describe_broker_configs(*metadata.brokers.keys().next()?, &[REPLICATION_FACTOR])
        .await
        .ok()?;
    let wanted = configs.get(REPLICATION_FACTOR)?.parse().ok().filter(|wanted| *wanted > target.brokers)?;
    // Some brokers, such as Strait's own, coordinate transactions without that log. Asking creates nothing, since brokers are lacking.
    let key = CoordinatorKey::Transaction(format!("strait-{}-check", flow.id()));
    cluster.find_coordinator(&key).await.is_err().then_some(wanted)
}
