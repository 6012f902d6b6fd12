//! The producers among a gateway's clients: whether they have open transactions, and how they continue at the other cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use strait_client::{ClientError, Cluster, ErrorCode, TransactionCoordinator, TransactionDescription};
use strait_failover::gateways::{Arrival, LastBatch, MOST_SEQUENCES, Producer, Term, Usage};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_wire::message::describe_transactions::DescribeTransactionsRequest;

use crate::failover::gateway::unfit_topics;
use crate::failover::operations::outcome::NotDone;
use crate::failover::operations::progress::{Place, places_of};
use crate::failover::operations::successors::Successors;

/// The number of transactional ids that are asked about at a time.
const AT_ONCE: usize = 64;
const IN_ONE_REQUEST: usize = 2_000;
/// The states in which a transactional id has no open transaction, and all its markers are written.
const ENDED: [&str; 4] = ["Empty", "CompleteCommit", "CompleteAbort", "Dead"];

/// A transactional id at its coordinator.
struct Described {
    state: String,
    timeout_ms: i32,
    producer: Producer,
}

/// The ids of the gateway's clients that have an open transaction.
pub(super) async fn open(cluster: &Cluster, usage: &Usage) -> Result<Vec<String>, ClientError> {
    if usage.transactional_ids.is_empty() {
        return Ok(Vec::new());
    }
    let open =
        cluster.list_transactions().await?.into_iter().filter(|one| !ENDED.contains(&one.state.as_str()));
    Ok(open.map(|one| one.transactional_id).filter(|id| usage.transactional_ids.contains_key(id)).collect())
}

/// Aborts the open transactions of the gateway's clients.
pub(super) async fn abort_open(cluster: &Cluster, usage: &Usage) -> Result<(), ClientError> {
    abort(cluster, open(cluster, usage).await?).await
}

/// Aborts transactions as the successor of their producer does.
pub(super) async fn abort(cluster: &Cluster, ids: Vec<String>) -> Result<(), ClientError> {
    let abort = |id: String| async move {
        let coordinator = TransactionCoordinator::new(cluster.clone(), &id);
        let timeout_ms = coordinator.describe().await?.timeout_ms;
        coordinator.init_producer_id(Duration::from_millis(timeout_ms.unsigned_abs().into())).await.map(drop)
    };
    stream::iter(ids).map(abort).buffer_unordered(AT_ONCE).try_collect().await
}

/// Fails if Strait may not describe one of the ids, which a listing would leave out in silence. It also starts the coordinators of a
/// cluster that has never had a transaction.
pub(super) async fn check_access(cluster: &Cluster, alias: &str, usage: &Usage) -> Result<(), NotDone> {
    describe_each(cluster, usage.transactional_ids.keys().cloned().collect()).await.map(drop).map_err(|(id, error)| match error.is_unauthorized() {
        true => NotDone::lasting(format!(
            "the gateway's clients use the transactional id {id}, on which Strait needs Describe and Write at {alias}: {error}"
        )),
        false => NotDone::at_cluster(alias, &error),
    })
}

/// Those of these ids that the cluster knows, each with a request of its own.
async fn describe_each(
    cluster: &Cluster,
    ids: Vec<String>,
) -> Result<Vec<(String, Described)>, (String, ClientError)> {
    let described = ids.into_iter().map(|id| async move {
        match TransactionCoordinator::new(cluster.clone(), &id).describe().await {
            Ok(TransactionDescription { state, timeout_ms, identity, .. }) => Ok(Some((
                id,
                Described { state, timeout_ms, producer: (identity.producer_id, identity.producer_epoch) },
            ))),
            Err(ClientError::Broker { error, .. }) if error.code == ErrorCode::TRANSACTIONAL_ID_NOT_FOUND => {
                Ok(None)
            }
            Err(error) => Err((id, error)),
        }
    });
    let described: Vec<_> = stream::iter(described).buffer_unordered(AT_ONCE).try_collect().await?;
    Ok(described.into_iter().flatten().collect())
}

/// The ids of the gateway's clients that the cluster knows. Those that it lists are described many at a time.
async fn describe_all(
    cluster: &Cluster,
    usage: &Usage,
) -> Result<BTreeMap<String, Described>, (String, ClientError)> {
    let mut described = BTreeMap::new();
    let Some(first) = usage.transactional_ids.keys().next() else { return Ok(described) };
    describe_listed(cluster, usage, &mut described).await.map_err(|error| (first.clone(), error))?;
    let others =
        Vec::from_iter(usage.transactional_ids.keys().filter(|id| !described.contains_key(*id)).cloned());
    described.extend(describe_each(cluster, others).await?);
    Ok(described)
}

async fn describe_listed(
    cluster: &Cluster,
    usage: &Usage,
    described: &mut BTreeMap<String, Described>,
) -> Result<(), ClientError> {
    let mut by_coordinator = BTreeMap::<i32, Vec<String>>::new();
    for one in cluster.list_transactions().await? {
        if usage.transactional_ids.contains_key(&one.transactional_id) {
            by_coordinator.entry(one.coordinator).or_default().push(one.transactional_id);
        }
    }
    for (coordinator, ids) in by_coordinator {
        let connection = cluster.connection_to(coordinator).await?;
        for some in ids.chunks(IN_ONE_REQUEST) {
            let request = DescribeTransactionsRequest { transactional_ids: some.to_vec() };
            let states = connection.call(&request).await?.transaction_states.into_iter();
            described.extend(states.filter(|one| ErrorCode(one.error_code).is_ok()).map(|one| {
                let producer = (one.producer_id, one.producer_epoch);
                (
                    one.transactional_id,
                    Described {
                        state: one.transaction_state,
                        timeout_ms: one.transaction_timeout_ms,
                        producer,
                    },
                )
            }));
        }
    }
    Ok(())
}

fn not_carried((id, error): (String, ClientError)) -> String {
    format!("failed to carry the transactional id {id} across: {error}")
}

/// Gets the producers at the new cluster before clients are held.
pub(super) async fn prepare(
    (old, new): (&Cluster, &Cluster),
    usage: &Usage,
    successors: &Successors,
) -> Result<(), String> {
    let described = describe_all(old, usage).await.map_err(not_carried)?.into_iter();
    let given = described.map(|(id, one)| async move {
        successors.of(new, &id, one.timeout_ms).await.map(drop).map_err(|error| not_carried((id, error)))
    });
    stream::iter(given).buffer_unordered(AT_ONCE).try_collect().await
}

/// Gives each transactional id a producer at the new cluster, and notes how far all producers had come. No transaction may be open at
/// the old cluster, and all its records must have been copied.
pub(super) async fn carry(
    (old, new): (&Cluster, &Cluster),
    (flow, usage): (&Flow, &Usage),
    (term, before): (Term, &Arrival),
    successors: &Successors,
    arrival: &mut Arrival,
) -> Result<(), String> {
    let described = async { describe_all(old, usage).await.map_err(not_carried) };
    let (described, sequences) = tokio::try_join!(described, last_batches(old, flow))?;
    // Short-lived producers can leave very many ids behind. Those that were issued last are the most likely to be running.
    let all = sequences
        .iter()
        .rev()
        .flat_map(|(producer, places)| places.iter().map(move |(place, last)| (*producer, place, *last)));
    all.take(MOST_SEQUENCES)
        .for_each(|(producer, place, last)| arrival.note_last_batch(term, producer, place, last));
    arrival.sequences_at_ms = unix_ms();
    let sequences = &sequences;
    let carried =
        described.into_iter().map(|(id, Described { state, timeout_ms, producer: old })| async move {
            let real = successors
                .of(new, &id, timeout_ms)
                .await
                .map_err(|error| not_carried((id.clone(), error)))?;
            let last_committed = ["CompleteAbort", "CompleteCommit"]
                .contains(&state.as_str())
                .then(|| state == "CompleteCommit");
            let used =
                sequences.get(&old).into_iter().flatten().map(|(place, last)| (place.clone(), last.sequence));
            Ok::<_, String>(
                before
                    .carry_transaction((&id, term), (old, real), last_committed, used)
                    .map(|entry| (id, entry)),
            )
        });
    let carried: Vec<_> = stream::iter(carried).buffer_unordered(AT_ONCE).try_collect().await?;
    arrival.transactions = carried.into_iter().flatten().collect();
    Ok(())
}

/// The last batch of each producer in each partition that the flow copies. A producer may have been idle for longer than the gateway
/// remembers its topics.
async fn last_batches(
    cluster: &Cluster,
    flow: &Flow,
) -> Result<BTreeMap<Producer, Vec<(Place, LastBatch)>>, String> {
    let metadata = cluster.refresh(None).await.map_err(|error| error.to_string())?;
    let unfit = unfit_topics(flow, metadata.topics.keys());
    let topics = Vec::from_iter(metadata.topics.keys().filter(|topic| !unfit.contains_key(*topic)).cloned());
    let described = cluster
        .describe_producers(&places_of(cluster, &topics).await)
        .await
        .map_err(|error| error.to_string())?;
    let mut sequences = BTreeMap::<Producer, Vec<_>>::new();
    for (place, producers) in described {
        let producers = producers.map_err(|error| {
            format!("failed to describe the producers of {}-{}: {error}", place.0, place.1)
        })?;
        for one in producers.into_iter().filter(|one| one.last_sequence >= 0) {
            let Ok(epoch) = i16::try_from(one.producer_epoch) else { continue };
            let last = LastBatch::new(one.last_sequence, one.last_timestamp);
            sequences.entry((one.producer_id, epoch)).or_default().push((place.clone(), last));
        }
    }
    Ok(sequences)
}
