//! Groups and transactions whose coordinator changes between Strait and Kafka.

use std::collections::BTreeSet;
use std::thread;

use anyhow::{Result, anyhow, ensure};
use rdkafka::producer::{BaseRecord, Producer};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::mixed::MixedCluster;
use strait_cluster_tests::{admin, reader, topic};
use strait_wire::message::delete_groups::DeleteGroupsRequest;
use strait_wire::message::describe_transactions::DescribeTransactionsRequest;
use strait_wire::message::list_groups::ListGroupsRequest;

use super::workload::Workload;
use super::{PATIENCE, Run, STRAIT};
use crate::joined::load::numbers;
use crate::joined::load::transactional_copy::{Transactional, producer};
use crate::joined::partitions::{self, INTERNAL, call, eventually};

/// Each reads the other's records: no member loses its partitions, and no transaction fails.
pub(super) fn move_under_load(run: &mut Run) -> Result<()> {
    partitions::lead(&run.cluster, &INTERNAL, STRAIT)?;
    let mut load = Workload::start(run, "coordinators")?;
    for _ in 0..run.rounds {
        for id in [1, STRAIT, 2, STRAIT] {
            for topic in INTERNAL {
                partitions::lead(&run.cluster, &[topic], id)?;
                load.advance()?;
            }
        }
    }
    let outcome = load.finish(&run.cluster)?;
    ensure!(outcome.revocations.iter().all(|count| *count == 0), "members have lost their partitions");
    ensure!(outcome.transactions.failed.is_empty(), "transactions have failed");
    delete_groups(&run.cluster)
}

/// Kafka loads the tombstones that Strait has written.
fn delete_groups(cluster: &MixedCluster) -> Result<()> {
    let deleted = ["coordinators-classic", "coordinators-consumer", "coordinators-copy"];
    let request = DeleteGroupsRequest { groups_names: deleted.map(str::to_owned).into() };
    let response = call(cluster.broker(STRAIT), &request)?;
    ensure!(response.results.iter().all(|result| result.error_code == 0), "{response:?}");
    let listed = |id| -> Result<BTreeSet<String>> {
        Ok(call(cluster.broker(id), &ListGroupsRequest::default())?
            .groups
            .into_iter()
            .map(|group| group.group_id)
            .collect())
    };
    let left = listed(STRAIT)?;
    partitions::lead(cluster, &INTERNAL, 1)?;
    eventually("Kafka has the same groups", || {
        ensure!(listed(1)? == left);
        Ok(())
    })
}

/// A commit is decided while its partition has too few replicas. The next coordinator writes the marker, and fences the producer.
pub(super) fn complete_what_another_prepared(run: &mut Run) -> Result<()> {
    const NAME: &str = "prepared";
    let cluster = &run.cluster;
    partitions::create(cluster, NAME, 1, &[2, 1])?;
    for (first, next) in [(STRAIT, 1), (1, STRAIT)] {
        partitions::prefer(cluster, &INTERNAL, next)?;
        partitions::lead(cluster, &INTERNAL, first)?;
        let late = producer(&cluster.addresses(), NAME)?;
        write(&late, NAME)?;
        cluster.broker(2).signal("STOP")?;
        partitions::wait_for(cluster.broker(first), "the ISR has shrunk", &[NAME], |one| {
            one.isr_nodes == [1]
        })?;
        late.commit_transaction(PATIENCE)?;
        wait_for_state(cluster.broker(first), NAME, "PrepareCommit")?;
        match first {
            STRAIT => cluster.broker(STRAIT).kill().and_then(|()| cluster.broker(STRAIT).restart())?,
            _ => partitions::lead(cluster, &INTERNAL, next)?,
        }
        wait_for_state(cluster.broker(next), NAME, "PrepareCommit")?;
        cluster.broker(2).signal("CONT")?;
        wait_for_state(cluster.broker(next), NAME, "CompleteCommit")?;
        partitions::in_sync(cluster, &[])?;
        write(&late, NAME)?;
        drop(producer(&cluster.addresses(), NAME)?);
        let refusal = late.commit_transaction(PATIENCE).map_err(|error| error.to_string());
        ensure!(
            refusal.as_ref().is_err_and(|error| error.contains("fenced")),
            "a late producer got {refusal:?}"
        );
    }
    let mut committed = 0;
    reader::every(cluster.broker(1), NAME, |_| committed += 1)?;
    ensure!(committed == 2, "{committed} records of 2 committed and 2 fenced transactions");
    admin::delete(cluster.broker(STRAIT), NAME)
}

fn write(producer: &Transactional, topic: &str) -> Result<()> {
    producer.begin_transaction()?;
    producer.send(BaseRecord::<str, str>::to(topic).payload("record")).map_err(|(error, _)| error)?;
    Ok(producer.flush(PATIENCE)?)
}

fn wait_for_state(coordinator: &Kafka, id: &str, state: &str) -> Result<()> {
    eventually(&format!("the transaction is in {state}"), || {
        let response =
            call(coordinator, &DescribeTransactionsRequest { transactional_ids: vec![id.to_owned()] })?;
        ensure!(response.transaction_states[0].transaction_state == state, "{response:?}");
        Ok(())
    })
}

/// Kafka's `TransactionalMessageCopier`, whose leaders add partitions for it (`transaction.version` 2), while coordinators
/// move and brokers are killed.
pub(super) fn serve_kafkas_copier(run: &mut Run) -> Result<()> {
    let (cluster, bootstrap) = (&run.cluster, run.cluster.addresses());
    for topic in ["copier-in", "copier-out"] {
        partitions::create(cluster, topic, 3, &[1, 2, STRAIT])?;
    }
    let mut input = numbers::start(&bootstrap, "copier-in", 3);
    input.reach(2_000)?;
    let history = input.stop()?;
    let arguments = format!(
        "--broker-list {bootstrap} --input-topic copier-in --input-partition 0 --output-topic copier-out --group-mode \
         --use-group-metadata --consumer-group copier --transactional-id copier --transaction-size 5 --enable-random-aborts"
    );
    let arguments: Vec<_> = arguments.split_whitespace().collect();
    let written = || topic::ends(cluster.broker(1), "copier-out").map(|ends| ends.values().sum::<i64>());
    thread::scope(|scope| {
        let copier = scope.spawn(|| {
            cluster.broker(1).tool("org.apache.kafka.tools.TransactionalMessageCopier", &arguments)
        });
        for (coordinator, killed) in [(STRAIT, STRAIT), (1, STRAIT), (STRAIT, 2)] {
            partitions::lead(cluster, &INTERNAL, coordinator)?;
            let mut before = None;
            eventually("the copier writes", || {
                let now = written()?;
                ensure!(copier.is_finished() || now > *before.get_or_insert(now) + 100, "it is at {now}");
                Ok(())
            })?;
            eprintln!("copier: killing broker {killed}, copy finished: {}", copier.is_finished());
            cluster.broker(killed).kill()?;
            cluster.broker(killed).restart()?;
            partitions::in_sync(cluster, &[])?;
        }
        copier.join().map_err(|_| anyhow!("the copier's thread has panicked"))?
    })?;
    history.check(&bootstrap, "copier-out")?;
    let hanging = cluster
        .tools(&["TransactionsCommand find-hanging --topic copier-out --max-transaction-timeout 0"])?;
    ensure!(!hanging[0].contains("copier-out"), "{hanging:?}");
    Ok(())
}
