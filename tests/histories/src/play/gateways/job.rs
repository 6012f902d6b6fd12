//! A job that commits its offsets in transactions. A record counts as read when the transaction with its offset has been committed.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use strait_client::{
    Consumer, ConsumerRecord, CoordinatorKey, ProducerIdentity, TransactionCoordinator, TransactionResult,
};
use strait_wire::message::add_offsets_to_txn::AddOffsetsToTxnRequest;
use strait_wire::message::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use tokio::time::sleep;

use super::clients::{Clients, RETRY, SESSION_TIMEOUT};
use super::coordinator::call;
use crate::history::{JOB_GROUP, Topic};

const TRANSACTIONAL_ID: &str = "app-job";
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(60);
/// The first version of both requests with which the coordinator checks the member.
const VERSION: i16 = 3;

struct Job {
    clients: Rc<Clients>,
    consumer: Consumer,
    coordinator: TransactionCoordinator,
    generation: i32,
}

pub(super) async fn run(clients: Rc<Clients>) -> Result<()> {
    let mut consumer = clients.consumer_of(JOB_GROUP, &[SESSION_TIMEOUT, ("enable.auto.commit", "false")])?;
    consumer.subscribe(&[&Topic::Orders.to_string(), &Topic::Events.to_string()])?;
    let coordinator = TransactionCoordinator::new(consumer.cluster().clone(), TRANSACTIONAL_ID);
    let mut job = Job { clients, consumer, coordinator, generation: -1 };
    while let Err(error) = job.work().await {
        job.clients.note_incident(JOB_GROUP, format_args!("had to start over: {error:#}"));
        sleep(RETRY).await;
    }
    Ok(job.consumer.close(Duration::from_secs(5)).await?)
}

impl Job {
    async fn work(&mut self) -> Result<()> {
        let identity = self.coordinator.init_producer_id(TRANSACTION_TIMEOUT).await?;
        self.rewind().await?;
        while self.clients.may_read.get() {
            let records = self.clients.poll(&mut self.consumer, JOB_GROUP).await;
            let generation = self.consumer.group_metadata()?.generation_id;
            if ![-1, generation].contains(&std::mem::replace(&mut self.generation, generation)) {
                self.clients.note_incident(JOB_GROUP, format_args!("rebalanced to generation {generation}"));
            }
            if records.is_empty() {
                continue;
            }
            self.send_offsets(identity, &records).await?;
            if fastrand::u8(..5) == 0 {
                self.coordinator.end(identity, TransactionResult::Abort).await?;
                self.rewind().await?;
            } else {
                // A commit that fails may have succeeded.
                self.clients.note_read(JOB_GROUP, &records);
                self.coordinator.end(identity, TransactionResult::Commit).await?;
            }
        }
        Ok(())
    }

    async fn send_offsets(&self, identity: ProducerIdentity, records: &[ConsumerRecord]) -> Result<()> {
        let (cluster, member) = (self.consumer.cluster(), self.consumer.group_metadata()?);
        let ProducerIdentity { producer_id, producer_epoch } = identity;
        let (transactional_id, group_id) = (TRANSACTIONAL_ID.to_owned(), member.group_id);
        let (of_producer, of_group) =
            (CoordinatorKey::Transaction(transactional_id.clone()), CoordinatorKey::Group(group_id.clone()));
        let add = AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id };
        let (code, _) =
            call(cluster, &of_producer, (&add, VERSION), |response| vec![response.error_code]).await?;
        ensure!(code.is_ok(), "AddOffsetsToTxn got {code}");

        let mut topics = BTreeMap::<&str, BTreeMap<i32, _>>::new();
        for record in records {
            let next = TxnOffsetCommitRequestPartition {
                partition_index: record.partition,
                committed_offset: record.offset + 1,
                committed_leader_epoch: record.leader_epoch.unwrap_or(-1),
                committed_metadata: None,
            };
            topics.entry(&record.topic).or_default().insert(record.partition, next);
        }
        let topics = topics.into_iter().map(|(name, partitions)| TxnOffsetCommitRequestTopic {
            name: name.to_owned(),
            partitions: partitions.into_values().collect(),
        });
        let commit = TxnOffsetCommitRequest {
            transactional_id: add.transactional_id,
            group_id: add.group_id,
            producer_id,
            producer_epoch,
            generation_id: member.generation_id,
            member_id: member.member_id,
            group_instance_id: member.group_instance_id,
            topics: topics.collect(),
        };
        let (code, _) = call(cluster, &of_group, (&commit, VERSION), |response| {
            response.topics.iter().flat_map(|topic| &topic.partitions).map(|one| one.error_code).collect()
        })
        .await?;
        ensure!(code.is_ok(), "TxnOffsetCommit got {code}");
        Ok(())
    }

    /// Continues at the offsets that the cluster has.
    async fn rewind(&mut self) -> Result<()> {
        let found = self.consumer.cluster().committed_offsets(&[JOB_GROUP.to_owned()]).await?;
        let committed = found.into_iter().next().context("the response lacks the group")?.1?;
        for partition in self.consumer.assignment() {
            let offset = committed.get(&partition.0).and_then(|topic| topic.get(&partition.1));
            self.consumer.seek(&partition, offset.map_or(0, |committed| committed.offset.max(0)))?;
        }
        Ok(())
    }
}
