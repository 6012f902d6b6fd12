//! One producer's or consumer's session, which notes everything that the client is told.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};
use bytes::Bytes;
use strait_client::{
    ClientConfig, Consumer, ConsumerConfig, Header, Producer, ProducerConfig, ProducerRecord, TopicPartition,
};
use tokio::time::{Instant, sleep};

use super::member::Member;
use crate::check::{Excuse, Facts, Fate, LogId, RecordId, Written};
use crate::history::{Group, Records, Site, Topic, Write};
use crate::world::{LARGEST_BATCH_BYTES, VALUE_PREFIX};

pub(super) const ID_HEADER: &str = "id";
/// The age of `Records::Old`.
pub(super) const OLD: Duration = Duration::from_secs(2 * 86_400);
/// A flow carries a reset out within this time, and may copy further records before that.
const RESET_TIME: Duration = Duration::from_secs(1);
/// Few keys, so that each is written often.
const KEYS: usize = 3;

pub(super) fn record_id(headers: &[Header]) -> Option<RecordId> {
    let header = headers.iter().find(|header| header.key == ID_HEADER)?;
    std::str::from_utf8(header.value.as_ref()?).ok()?.parse().ok()
}

pub(super) struct Writing {
    pub(super) write: Write,
    /// The id and the text of the schema of its values.
    pub(super) schema: Option<(i64, String)>,
    pub(super) site: Site,
    pub(super) name: String,
    pub(super) partitions: usize,
    pub(super) client: ClientConfig,
    pub(super) facts: Rc<RefCell<Facts>>,
    pub(super) began: Instant,
    /// Whether the cluster is one that clients should have left.
    pub(super) is_stray: bool,
    /// Where the producers of its topic were when it began.
    pub(super) active: Site,
    pub(super) is_at_standby: bool,
}

impl Writing {
    /// Returns the error that ended the session early, which the brokers may well have caused.
    pub(super) async fn run(self) -> Result<()> {
        let Write { count, records, over_seconds, .. } = self.write;
        let (stay, first_id) = (self.facts.borrow().stay, self.facts.borrow().records.len());
        let is_transaction = matches!(records, Records::Committed | Records::Aborted);
        let mut config = ProducerConfig::from_properties([
            ("max.block.ms", "4000"),
            ("request.timeout.ms", "4000"),
            ("delivery.timeout.ms", "6000"),
        ])?;
        if is_transaction {
            config
                .set("transactional.id", &format!("app-{first_id}-{}", self.began.elapsed().as_millis()))?;
        }
        let producer = Producer::new(self.client.clone(), config)?;
        if is_transaction {
            producer.init_transactions().await?;
            producer.begin_transaction()?;
        }
        let time = Duration::from_secs(over_seconds);
        let rounds = if is_transaction { 1 } else { count.min(1 + 4 * over_seconds as usize) };
        let mut delivered = Vec::new();
        for round in 0..rounds {
            let mut deliveries = Vec::new();
            for index in count * round / rounds..count * (round + 1) / rounds {
                let (id, record) = self.next_record(stay, index + 1 == count);
                deliveries.push((id, producer.send(record).await?));
            }
            for (id, delivery) in deliveries {
                let offset = delivery.await?.offset.context("an acknowledgement without an offset")?;
                self.facts.borrow_mut().decide(
                    id,
                    offset,
                    if is_transaction { Fate::Unknown } else { Fate::Acknowledged },
                );
                delivered.push((id, offset));
            }
            sleep(time / rounds as u32).await;
        }
        let settle = |fate| {
            delivered.iter().for_each(|&(id, offset)| self.facts.borrow_mut().decide(id, offset, fate))
        };
        match records {
            Records::Committed => producer.commit_transaction().await.map(|()| settle(Fate::Acknowledged))?,
            Records::Aborted => producer.abort_transaction().await.map(|()| settle(Fate::Aborted))?,
            _ => {}
        }
        Ok(())
    }

    fn next_record(&self, first_stay: u32, is_last: bool) -> (RecordId, ProducerRecord) {
        let (mut facts, Write { topic, records, .. }) = (self.facts.borrow_mut(), self.write);
        let id = facts.records.len();
        let (key, partition) = ((id % KEYS) as u8, (id % self.partitions) as i32);
        let log = LogId { site: self.site, name: self.name.clone(), partition };
        let has_outlasted_move = facts.topics[&topic].producers_at != self.active;
        let stay = if has_outlasted_move { first_stay } else { facts.stay };
        let mut written = Written::new(topic, log, stay, self.began.elapsed());
        (written.key, written.is_private) = (key, id % 5 == 4);
        written.may_repeat = facts.topics[&topic].reset_at.is_some_and(|at| written.at < at + RESET_TIME);
        let is_oversized = is_last && records == Records::Oversized;
        written.is_tombstone = topic.is_compacted() && id % 7 == 6 && !is_oversized;
        (written.is_oversized, written.is_at_standby) = (is_oversized, self.is_at_standby);
        let mut value = format!("{VALUE_PREFIX}{id}").into_bytes();
        if let Some((schema_id, text)) = &self.schema {
            value = [&schema_id.to_be_bytes()[3..], &value].concat();
            facts.schemas.of_records.insert(id, text.clone());
        }
        if is_oversized {
            value.extend(std::iter::repeat_with(|| fastrand::u8(..)).take(LARGEST_BATCH_BYTES + 50_000));
        }
        let mut record =
            ProducerRecord::new(&self.name, value).with_partition(partition).with_key(format!("key-{key}"));
        record = record.with_header(ID_HEADER, id.to_string());
        if written.is_private {
            record = record.with_header("private", Bytes::new());
        }
        record.value.take_if(|_| written.is_tombstone);
        if records == Records::Old {
            record.timestamp_ms = (SystemTime::now() - OLD)
                .duration_since(UNIX_EPOCH)
                .ok()
                .map(|since| since.as_millis() as i64);
        }
        facts.records.push(written);
        if self.is_stray || has_outlasted_move {
            facts.excuse(Excuse::UnstoppableWriter, id);
        }
        (id, record)
    }
}

pub(super) struct Reading {
    pub(super) group: Group,
    pub(super) topic: Topic,
    pub(super) site: Site,
    pub(super) partitions: Vec<TopicPartition>,
    pub(super) count: usize,
    pub(super) stays: Duration,
    pub(super) client: ClientConfig,
    pub(super) facts: Rc<RefCell<Facts>>,
    pub(super) began: Instant,
}

impl Reading {
    const COMMIT_INTERVAL: Duration = Duration::from_secs(5);
    const POLL: Duration = Duration::from_millis(700);
    const JOIN_LIMIT: Duration = Duration::from_secs(15);

    pub(super) async fn run(self) -> Result<()> {
        let isolation_level = if self.group == Group::Search { "read_uncommitted" } else { "read_committed" };
        let mut consumer = Consumer::new(
            self.client.clone(),
            ConsumerConfig::from_properties([
                ("group.id", self.group.to_string().as_str()),
                ("auto.offset.reset", "earliest"),
                ("isolation.level", isolation_level),
                ("enable.auto.commit", "false"),
                ("allow.auto.create.topics", "false"),
                ("default.api.timeout.ms", "5000"),
                ("max.poll.records", &self.count.min(500).to_string()),
            ])?,
        )?;
        match self.group {
            Group::Billing => {
                consumer.subscribe(&Vec::from_iter(self.partitions.iter().map(|(name, _)| name.as_str())))?
            }
            Group::Search | Group::Archive => consumer.assign(&self.partitions)?,
        }
        if self.group != Group::Archive {
            let readers = &mut self.facts.borrow_mut().readers;
            readers
                .entry((self.group, self.topic))
                .or_default()
                .known_since
                .get_or_insert_with(SystemTime::now);
        }
        let member = match self.group {
            Group::Search => Some(Member::join(&consumer, self.group).await?),
            Group::Billing | Group::Archive => None,
        };
        let (began, mut left) = (Instant::now(), self.count);
        while left > 0 && began.elapsed() < Self::JOIN_LIMIT {
            let is_placed = self.partitions.iter().all(|partition| consumer.position(partition).is_some());
            let records = consumer.poll(Self::POLL).await?;
            if records.is_empty() && is_placed {
                break;
            }
            left = left.saturating_sub(records.len());
            let readers = &mut self.facts.borrow_mut().readers;
            readers
                .entry((self.group, self.topic))
                .or_default()
                .read
                .extend(records.iter().filter_map(|record| record_id(&record.headers)));
        }
        match &member {
            Some(member) => member.commit(&consumer).await?,
            None => consumer.commit().await?,
        }
        {
            let facts = &mut *self.facts.borrow_mut();
            let reader = facts.readers.entry((self.group, self.topic)).or_default();
            let now = self.began.elapsed();
            let has_paused = reader.committed.is_none_or(|(at, _)| now > at + Self::COMMIT_INTERVAL);
            if self.group == Group::Archive && has_paused {
                reader.resumed_at = Some(SystemTime::now());
            }
            reader.known_since.get_or_insert_with(SystemTime::now);
            facts.note_commit((self.group, self.topic), self.site, now);
        }
        sleep(self.stays).await;
        if let Some(member) = member {
            member.leave().await?;
        }
        Ok(consumer.close(Duration::from_secs(5)).await?)
    }
}
