//! A member of `billing` with the consumer protocol (KIP-848). It sends its own heartbeats, and has a consumer read what it is assigned.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use strait_client::{Consumer, CoordinatorKey, ErrorCode, TopicPartition};
use strait_wire::message::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use tokio::time::{Instant, sleep};

use super::clients::{Clients, RETRY};
use super::coordinator::call;
use crate::history::{GATEWAY_TOPICS, Group};
use crate::play::member::{COMMIT_VERSION, LEAVING_EPOCH, commit_request};

const HEARTBEAT_VERSION: i16 = 1;
const COMMIT_INTERVAL: Duration = Duration::from_secs(2);

struct Member {
    consumer: Consumer,
    /// Each heartbeat has all fields, as after a lost response.
    heartbeat: ConsumerGroupHeartbeatRequest,
    heartbeat_at: Instant,
    commit_at: Instant,
}

pub(super) async fn read_as_member(clients: Rc<Clients>, number: usize) -> Result<()> {
    let group = Group::Billing.to_string();
    let heartbeat = ConsumerGroupHeartbeatRequest {
        group_id: group.clone(),
        member_id: format!("member-{number}"),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(GATEWAY_TOPICS.map(|topic| topic.to_string()).to_vec()),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    let consumer = clients.consumer_of(&group, &[("enable.auto.commit", "false")])?;
    let mut member = Member { consumer, heartbeat, heartbeat_at: Instant::now(), commit_at: Instant::now() };
    while clients.may_read.get() {
        let before = member.consumer.assignment();
        if let Err(error) = member.do_what_is_due().await {
            clients.note_incident(&group, format_args!("rebalanced, because {error:#}"));
            member.lose_partitions()?;
        } else if member.consumer.assignment() != before {
            clients.note_incident(&group, format_args!("rebalanced to {:?}", member.consumer.assignment()));
        }
        if member.consumer.assignment().is_empty() {
            clients.generations[number].set(-1);
            sleep(RETRY).await;
        } else {
            clients.generations[number].set(member.heartbeat.member_epoch);
            let records = clients.poll(&mut member.consumer, &group).await;
            clients.note_read(&group, &records);
        }
    }
    member.commit().await?;
    member.heartbeat.member_epoch = LEAVING_EPOCH;
    member.send_heartbeat().await.map(drop)
}

impl Member {
    fn key(&self) -> CoordinatorKey {
        CoordinatorKey::Group(self.heartbeat.group_id.clone())
    }

    async fn do_what_is_due(&mut self) -> Result<()> {
        if Instant::now() >= self.heartbeat_at {
            let response = self.send_heartbeat().await?;
            self.heartbeat.member_epoch = response.member_epoch;
            self.heartbeat_at =
                Instant::now() + Duration::from_millis(response.heartbeat_interval_ms.unsigned_abs().into());
            if let Some(assignment) = response.assignment {
                self.take(assignment.topic_partitions).await?;
            }
        }
        if Instant::now() >= self.commit_at {
            self.commit().await?;
        }
        Ok(())
    }

    async fn send_heartbeat(&self) -> Result<ConsumerGroupHeartbeatResponse> {
        let request = (&self.heartbeat, HEARTBEAT_VERSION);
        let (code, response) =
            call(self.consumer.cluster(), &self.key(), request, |response| vec![response.error_code]).await?;
        ensure!(code.is_ok(), "a heartbeat got {code}");
        Ok(response)
    }

    /// Commits before it gives up partitions, and acknowledges a change with its next heartbeat.
    async fn take(&mut self, assigned: Vec<TopicPartitions>) -> Result<()> {
        let by_id = |topics: &[TopicPartitions]| {
            let partitions =
                topics.iter().flat_map(|one| one.partitions.iter().map(|index| (one.topic_id, *index)));
            BTreeSet::from_iter(partitions)
        };
        let wanted = by_id(&assigned);
        if wanted == by_id(self.heartbeat.topic_partitions.as_deref().unwrap_or_default()) {
            return Ok(());
        }
        let metadata =
            self.consumer.cluster().refresh(self.heartbeat.subscribed_topic_names.as_deref()).await?;
        let named = wanted.into_iter().map(|(id, partition)| {
            let found = metadata.topics.iter().find(|(_, topic)| topic.id == id);
            Ok((found.with_context(|| format!("no topic has the assigned id {id}"))?.0.clone(), partition))
        });
        let named = named.collect::<Result<Vec<TopicPartition>>>()?;
        self.commit().await?;
        self.consumer.assign(&named)?;
        (self.heartbeat.topic_partitions, self.heartbeat_at) = (Some(assigned), Instant::now());
        Ok(())
    }

    async fn commit(&mut self) -> Result<()> {
        self.commit_at = Instant::now() + COMMIT_INTERVAL;
        let request = commit_request(&self.heartbeat, &self.consumer);
        if request.topics.is_empty() {
            return Ok(());
        }
        let (code, _) = call(self.consumer.cluster(), &self.key(), (&request, COMMIT_VERSION), |response| {
            response.topics.iter().flat_map(|topic| &topic.partitions).map(|one| one.error_code).collect()
        })
        .await?;
        // The next heartbeat brings the new epoch.
        ensure!(code.is_ok() || code == ErrorCode::STALE_MEMBER_EPOCH, "a commit got {code}");
        Ok(())
    }

    fn lose_partitions(&mut self) -> Result<()> {
        (self.heartbeat.member_epoch, self.heartbeat.topic_partitions) = (0, Some(Vec::new()));
        self.heartbeat_at = Instant::now();
        Ok(self.consumer.assign(&[])?)
    }
}
