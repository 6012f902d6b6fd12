//! Whether a flow's target has the transactions that old records and compacted topics need.

use std::time::Duration;

use strait_client::{ClientConfig, ClientError, Cluster, CoordinatorKey};
use strait_replicator_flow::configuration::{Delivery, Flow};
use strait_replicator_flow::flow::offers_transactions;

use super::connections::Connected;
use super::report::{Finding, Level};
use super::services::Service;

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
        // These services manage the transaction log themselves, and do not describe their brokers.
        true if target.service == Some(Service::MskServerless) => return None,
        true if target.service == Some(Service::EventHubs) => {
            let found = format!("{}; in the standard tier, {effect} copied", depends_on_tier(&flow.target));
            let fix = format!("{}.", flow.advice_without_transactions());
            return Some(Finding::new(Level::Warning, &flow.id(), "transactions", found).with_fix(fix));
        }
        true => {
            let (wanted, brokers) = match missing_replicas(flow, target).await {
                Ok(wanted) => (wanted?, target.broker_ids.len()),
                Err(reason) => return Some(untested(flow, &reason)),
            };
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

/// The flow that a move derives from `flow` uses transactions, whatever the `delivery` of `flow` is.
pub(super) fn on_way_back(flow: &Flow, source: &Connected) -> Option<Finding> {
    let cause = match offers_transactions(&source.connection) {
        false => format!("{} does not offer transactions", flow.source),
        true if source.service == Some(Service::EventHubs) => depends_on_tier(&flow.source),
        true => return None,
    };
    let back = flow.reversed().id();
    let found = format!(
        "{cause}; without them, {back} cannot copy compacted topics and old records back after a move"
    );
    let fix = format!(
        "To copy without transactions, run `strait flow update {back} delivery=at_least_once` after the first move."
    );
    Some(Finding::new(Level::Warning, &flow.id(), "transactions", found).with_fix(fix))
}

fn depends_on_tier(alias: &str) -> String {
    format!(
        "{alias} is Azure Event Hubs, which supports transactions only in the premium and dedicated tiers"
    )
}

fn untested(flow: &Flow, reason: &str) -> Finding {
    let what = format!("whether {} can create its transaction log", flow.target);
    let fix = format!(
        "Make sure that {} has at least as many brokers as {REPLICATION_FACTOR} asks for.",
        flow.target
    );
    Finding::untested(&flow.id(), "transactions", &what, reason).with_fix(fix)
}

/// The replication factor of the transaction log, if the target has neither that log nor enough brokers for it.
/// An error says why that is not known.
async fn missing_replicas(flow: &Flow, target: &Connected) -> Result<Option<usize>, String> {
    if !target.is_complete {
        return Err("not all brokers are reachable".to_owned());
    }
    let failed = |error: ClientError| format!("a request failed: {error}");
    let config = ClientConfig { operation_timeout: TIME_LIMIT, ..target.config.clone() };
    let cluster = Cluster::connect(config).await.map_err(failed)?;
    let metadata = cluster.refresh(Some(&[TRANSACTION_LOG.to_owned()])).await.map_err(failed)?;
    if metadata.topics.get(TRANSACTION_LOG).is_some_and(|topic| topic.error.is_ok()) {
        return Ok(None);
    }
    let broker = *metadata.brokers.keys().next().ok_or("the cluster lists no broker")?;
    let configs = cluster.describe_broker_configs(broker, &[REPLICATION_FACTOR]).await.map_err(|error| {
        format!(
            "Strait failed to read the broker's configs, which needs DescribeConfigs on the cluster: {error}"
        )
    })?;
    let wanted: usize = configs
        .get(REPLICATION_FACTOR)
        .and_then(|value| value.parse().ok())
        .ok_or_else(|| format!("the broker does not report {REPLICATION_FACTOR}"))?;
    if wanted <= target.broker_ids.len() {
        return Ok(None);
    }
    // Some brokers, such as Strait's own, coordinate transactions without that log. Asking creates nothing, since brokers are lacking.
    let key = CoordinatorKey::Transaction(format!("strait-{}-check", flow.id()));
    Ok(cluster.find_coordinator(&key).await.is_err().then_some(wanted))
}
