//! The producers among a gateway's clients: whether they have open transactions, and how they continue at the other cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use strait_client::{ClientError, Cluster, ErrorCode, TransactionCoordinator, TransactionDescription};
use strait_failover::gateways::{Arrival, LastBatch, MOST_SEQUENCES, Producer, Term, Usage};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;

use crate::failover::gateway::unfit_topics;
use crate::failover::operations::outcome::NotDone;
use crate::failover::operations::progress::{Place, places_of};

/// The number of transactional ids that are asked about at a time.
const AT_ONCE: usize = 64;
/// The states in which a transactional id has no open transaction, and all its markers are written.
const ENDED: [&str; 4] = ["Empty", "CompleteCommit", "CompleteAbort", "Dead"];

/// The ids of the gateway's clients that have an open transaction.
pub(super) async fn open(cluster: &Cluster, usage: &Usage) -> Result<Vec<String>, ClientError> {
    if usage.transactional_ids.is_empty() {
        return Ok(Vec::new());
    }
    let open =
        cluster.list_transactions().await?.into_iter().filter(|one| !ENDED.contains(&one.state.as_str()));
    Ok(open.map(|one| one.transactional_id).filter(|id| usage.transactional_ids.contains_key(id)).collect())
}

/// Aborts the open transactions of the gateway's clients, as the successor of a producer does.
pub(super) async fn abort_open(cluster: &Cluster, usage: &Usage) -> Result<(), ClientError> {
    let abort = |id: String| async move {
        let coordinator = TransactionCoordinator::new(cluster.clone(), &id);
        let timeout_ms = coordinator.describe().await?.timeout_ms;
        coordinator.init_producer_id(Duration::from_millis(timeout_ms.unsigned_abs().into())).await.map(drop)
    };
    stream::iter(open(cluster, usage).await?).map(abort).buffer_unordered(AT_ONCE).try_collect().await
}

/// Fails if Strait may not describe one of the ids, which a listing would leave out in silence. It also starts the coordinators of a
/// cluster that has never had a transaction.
pub(super) async fn check_access(cluster: &Cluster, alias: &str, usage: &Usage) -> Result<(), NotDone> {
    describe_all(cluster, usage).await.map(drop).map_err(|(id, error)| match error.is_unauthorized() {
        true => NotDone::lasting(format!(
            "the gateway's clients use the transactional id {id}, on which Strait needs Describe and Write at {alias}: {error}"
        )),
        false => NotDone::at_cluster(alias, &error),
    })
}

/// The ids that the cluster knows.
async fn describe_all(
    cluster: &Cluster,
    usage: &Usage,
) -> Result<BTreeMap<String, TransactionDescription>, (String, ClientError)> {
    let described =
        Vec::from_iter(usage.transactional_ids.keys().cloned()).into_iter().map(|id| async move {
            match TransactionCoordinator::new(cluster.clone(), &id).describe().await {
                Ok(description) => Ok(Some((id, description))),
                Err(ClientError::Broker { error, .. })
                    if error.code == ErrorCode::TRANSACTIONAL_ID_NOT_FOUND =>
                {
                    Ok(None)
                }
                Err(error) => Err((id, error)),
            }
        });
    let described: Vec<_> = stream::iter(described).buffer_unordered(AT_ONCE).try_collect().await?;
    Ok(described.into_iter().flatten().collect())
}

/// Gives each transactional id a producer at the new cluster, and notes how far all producers had come. No transaction may be open at
/// the old cluster, and all its records must have been copied.
pub(super) async fn carry(
    (old, new): (&Cluster, &Cluster),
    (flow, usage): (&Flow, &Usage),
    (term, before): (Term, &Arrival),
    arrival: &mut Arrival,
) -> Result<(), String> {
    let failed =
        |id: &str, error: ClientError| format!("failed to carry the transactional id {id} across: {error}");
    let described = async { describe_all(old, usage).await.map_err(|(id, error)| failed(&id, error)) };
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
    let carried = described.into_iter().map(
        |(id, TransactionDescription { state, timeout_ms, identity, .. })| async move {
            let timeout = Duration::from_millis(timeout_ms.unsigned_abs().into());
            let given = TransactionCoordinator::new(new.clone(), &id)
                .init_producer_id(timeout)
                .await
                .map_err(|error| failed(&id, error))?;
            let [old, real] = [identity, given].map(|one| (one.producer_id, one.producer_epoch));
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
        },
    );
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
