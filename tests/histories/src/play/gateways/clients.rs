//! Applications that know only the address of the gateway, and run from the beginning of a history to its end.

use std::cell::{Cell, RefCell};
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, ensure};
use strait_client::{
    ClientConfig, Consumer, ConsumerConfig, ConsumerRecord, Delivery, Producer, ProducerConfig,
    ProducerError, ProducerRecord, TopicPartition,
};
use strait_wire::batch::{self, DecompressionLimit};
use tokio::sync::Notify;
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep, timeout};

use crate::check::{
    Arrival, Ending, Facts, Fate, LogId, RecordId, Sent, Transaction, UNCOMMITTED_READER, Written,
};
use crate::history::{Group, Topic};
use crate::play::clients::{ID_HEADER, record_id};
use crate::play::stage::Stage;
use crate::world::{Lines, Reply};

const PARTITIONS: [(Topic, i32); 3] = [(Topic::Orders, 0), (Topic::Orders, 1), (Topic::Events, 0)];
/// That of franz-go, which is the shortest among common clients.
const REQUEST_TIMEOUT: (&str, &str) = ("request.timeout.ms", "10000");
pub(super) const SESSION_TIMEOUT: (&str, &str) = ("session.timeout.ms", "15000");
/// The longest pauses between writes. Clients write seldom at rest, because the flow's work for each record takes most of the CPU.
const PAUSE_AT_REST_MS: u64 = 5_000;
const PAUSE_IN_HURRY_MS: u64 = 300;
const HURRY: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(500);
pub(super) const RETRY: Duration = Duration::from_millis(200);

/// What all clients share.
pub(super) struct Clients {
    config: ClientConfig,
    facts: Rc<RefCell<Facts>>,
    lines: Rc<Lines>,
    began: Instant,
    hurries_until: Cell<Instant>,
    woken: Notify,
    /// How long the next transaction stays open. The producer takes the value when that transaction has records.
    pub(super) open_time: Cell<Option<Duration>>,
    /// Of each member of the group.
    pub(super) generations: Vec<Cell<i32>>,
    pub(super) may_write: Cell<bool>,
    pub(super) may_read: Cell<bool>,
    /// The records of idempotent producers that have no result yet.
    pub(super) pending: Cell<usize>,
}

impl Clients {
    pub(super) fn new(stage: &Stage, members: usize) -> Rc<Self> {
        Rc::new(Self {
            config: stage.world.gateway_client(),
            facts: Rc::clone(&stage.shared_facts),
            lines: Rc::clone(&stage.world.lines),
            began: stage.began,
            hurries_until: Cell::new(stage.began),
            woken: Notify::new(),
            open_time: Cell::new(None),
            generations: vec![Cell::new(-1); members],
            may_write: Cell::new(true),
            may_read: Cell::new(true),
            pending: Cell::new(0),
        })
    }

    /// Makes the producers write often for a while, so that requests are in flight when something happens.
    pub(super) fn hurry(&self) {
        self.hurries_until.set(Instant::now() + HURRY);
        self.woken.notify_waiters();
    }

    async fn pause(&self) {
        let is_hurried = Instant::now() < self.hurries_until.get();
        let longest = if is_hurried { PAUSE_IN_HURRY_MS } else { PAUSE_AT_REST_MS };
        drop(timeout(Duration::from_millis(fastrand::u64(..longest)), self.woken.notified()).await);
    }

    pub(super) fn note_incident(&self, client: &str, incident: impl Display) {
        let incident = (self.began.elapsed(), format!("{client} {incident}"));
        self.facts.borrow_mut().gateways.incidents.push(incident);
    }

    /// Takes in what the instances have forwarded since the last call.
    pub(super) fn note_arrivals(&self) -> Result<()> {
        let facts = &mut *self.facts.borrow_mut();
        for forwarded in self.lines.take_forwarded() {
            let (gateway, site, at) = (forwarded.gateway, forwarded.site, forwarded.at - self.began);
            let unanswered = Arrival { gateway, site, at, offset: None };
            for entry in batch::closed_batches(forwarded.records) {
                let batch::Entry::Closed(batch) = entry? else { continue };
                let records = batch::open(&batch, DecompressionLimit(1 << 30))?;
                // The instances' own records have no id.
                for (index, id) in (0..).zip(records.iter().filter_map(|record| record_id(&record.headers))) {
                    let arrival = match forwarded.reply {
                        Reply::None => Some(unanswered),
                        Reply::Appended { offset } => {
                            Some(Arrival { offset: Some(offset + index), ..unanswered })
                        }
                        Reply::Refused => None,
                    };
                    facts.note_arrival(id, unanswered, arrival);
                }
            }
        }
        Ok(())
    }

    fn next_record(&self, producer: &str, (topic, partition): (Topic, i32)) -> (RecordId, ProducerRecord) {
        let (facts, at) = (&mut *self.facts.borrow_mut(), self.began.elapsed());
        let (id, log) =
            (facts.records.len(), LogId { site: facts.active_site(), name: topic.to_string(), partition });
        let record = ProducerRecord::new(&log.name, format!("the value of record {id}"));
        facts.records.push(Written::new(topic, log, facts.stay, at));
        facts.gateways.sends.insert(id, Sent { producer: producer.to_owned(), at, ..Sent::default() });
        (id, record.with_partition(partition).with_header(ID_HEADER, id.to_string()))
    }

    async fn await_delivery(
        &self,
        id: RecordId,
        delivery: Delivery,
        fate: Fate,
    ) -> Result<(), ProducerError> {
        let offset = delivery.await?.offset;
        self.note_arrivals().expect("batches that a producer has encoded");
        self.facts.borrow_mut().note_acknowledgement(id, self.began.elapsed(), offset, fate);
        Ok(())
    }

    /// Does not wait for acknowledgements, so that several batches are in flight.
    pub(super) async fn write(self: Rc<Self>, name: String) -> Result<()> {
        let producer =
            Producer::new(self.config.clone(), ProducerConfig::from_properties([REQUEST_TIMEOUT])?)?;
        while self.may_write.get() {
            let partition = PARTITIONS[fastrand::usize(..PARTITIONS.len())];
            for _ in 0..fastrand::usize(1..=2) {
                let (id, record) = self.next_record(&name, partition);
                let (sent, clients, name) = (producer.send(record).await, Rc::clone(&self), name.clone());
                self.pending.set(self.pending.get() + 1);
                spawn_local(async move {
                    if let Err(error) =
                        async { clients.await_delivery(id, sent?, Fate::Acknowledged).await }.await
                    {
                        clients.note_incident(&name, format_args!("failed to send record {id}: {error}"));
                    }
                    clients.pending.set(clients.pending.get() - 1);
                });
            }
            self.pause().await;
        }
        producer.flush().await;
        Ok(())
    }

    /// Starts a new producer after a fatal error, as an application's supervisor would.
    pub(super) async fn write_transactions(self: Rc<Self>, name: String) -> Result<()> {
        let config = ProducerConfig::from_properties([REQUEST_TIMEOUT, ("transactional.id", &name)])?;
        while self.may_write.get() {
            let producer = Producer::new(self.config.clone(), config.clone())?;
            let session = async {
                producer.init_transactions().await?;
                while self.may_write.get() {
                    self.run_transaction(&producer, &name).await?;
                    self.pause().await;
                }
                Ok::<(), ProducerError>(())
            };
            if let Err(error) = session.await {
                self.note_incident(&name, format_args!("had to be restarted: {error}"));
                sleep(RETRY).await;
            }
        }
        Ok(())
    }

    async fn run_transaction(&self, producer: &Producer, name: &str) -> Result<(), ProducerError> {
        producer.begin_transaction()?;
        let (began, mut records) = (self.began.elapsed(), Vec::new());
        let ending = match self.fill_transaction(producer, name, &mut records).await {
            Ok(()) if fastrand::u8(..5) > 0 => self.commit(producer, name).await,
            Ok(()) => self.abort(producer, name).await.map(|()| Ending::Aborted),
            Err(error) => {
                self.note_incident(name, format_args!("had to abort a transaction: {error}"));
                self.abort(producer, name).await.map(|()| Ending::Aborted)
            }
        };
        let time = began..=self.began.elapsed();
        if let Some(error) = ending.as_ref().err().filter(|error| error.is_fatal()) {
            self.facts.borrow_mut().gateways.fatal_errors.push((time.clone(), error.to_string()));
        }
        let transaction = Transaction { records, time, ending: *ending.as_ref().unwrap_or(&Ending::Unknown) };
        self.facts.borrow_mut().note_transaction(transaction);
        ending.map(drop)
    }

    async fn fill_transaction(
        &self,
        producer: &Producer,
        name: &str,
        records: &mut Vec<RecordId>,
    ) -> Result<(), ProducerError> {
        let left_out = fastrand::usize(..PARTITIONS.len());
        for (_, partition) in PARTITIONS.into_iter().enumerate().filter(|(index, _)| *index != left_out) {
            let (id, record) = self.next_record(name, partition);
            records.push(id);
            self.await_delivery(id, producer.send(record).await?, Fate::Unknown).await?;
            sleep(self.open_time.take().unwrap_or(Duration::from_millis(fastrand::u64(..100)))).await;
        }
        Ok(())
    }

    async fn commit(&self, producer: &Producer, name: &str) -> Result<Ending, ProducerError> {
        loop {
            let Err(error) = producer.commit_transaction().await else { return Ok(Ending::Committed) };
            self.note_incident(name, format_args!("failed to commit: {error}"));
            if error.is_abortable() {
                return self.abort(producer, name).await.map(|()| Ending::Refused);
            } else if error.is_fatal() {
                return Err(error);
            }
            sleep(RETRY).await;
        }
    }

    async fn abort(&self, producer: &Producer, name: &str) -> Result<(), ProducerError> {
        loop {
            match producer.abort_transaction().await {
                Err(error) if !error.is_fatal() => {
                    self.note_incident(name, format_args!("failed to abort: {error}"))
                }
                result => return result,
            }
            sleep(RETRY).await;
        }
    }

    fn consumer(&self, properties: &[(&str, &str)]) -> Result<Consumer> {
        let common = [
            REQUEST_TIMEOUT,
            ("auto.offset.reset", "earliest"),
            ("allow.auto.create.topics", "false"),
            ("fetch.max.wait.ms", "2000"),
        ];
        let config = ConsumerConfig::from_properties(common.into_iter().chain(properties.iter().copied()))?;
        Ok(Consumer::new(self.config.clone(), config)?)
    }

    pub(super) fn consumer_of(&self, group: &str, properties: &[(&str, &str)]) -> Result<Consumer> {
        self.consumer(&[&[("group.id", group), ("isolation.level", "read_committed")], properties].concat())
    }

    /// With the classic protocol.
    pub(super) async fn read_as_member(self: Rc<Self>, member: usize, is_static: bool) -> Result<()> {
        let (group, instance) = (Group::Billing.to_string(), format!("instance-{member}"));
        let mut properties = vec![SESSION_TIMEOUT, ("auto.commit.interval.ms", "2000")];
        properties.extend(is_static.then_some(("group.instance.id", instance.as_str())));
        let mut consumer = self.consumer_of(&group, &properties)?;
        consumer.subscribe(&[&Topic::Orders.to_string(), &Topic::Events.to_string()])?;
        while self.may_read.get() {
            self.note_read(&group, &self.poll(&mut consumer, &group).await);
            let generation = consumer.group_metadata()?.generation_id;
            if self.generations[member].replace(generation) != generation {
                self.note_incident(&group, format_args!("rebalanced to generation {generation}"));
            }
        }
        Ok(consumer.close(Duration::from_secs(5)).await?)
    }

    pub(super) async fn read_alone(self: Rc<Self>) -> Result<()> {
        let mut consumer = self.consumer(&[("isolation.level", "read_uncommitted")])?;
        consumer.assign(&PARTITIONS.map(|(topic, partition)| (topic.to_string(), partition)))?;
        while self.may_read.get() {
            self.note_read(UNCOMMITTED_READER, &self.poll(&mut consumer, UNCOMMITTED_READER).await);
        }
        Ok(())
    }

    pub(super) async fn poll(&self, consumer: &mut Consumer, name: &str) -> Vec<ConsumerRecord> {
        match consumer.poll(POLL).await {
            Ok(records) => {
                // From now on, the checker expects this reader to get every record.
                self.note_read(name, &[]);
                records
            }
            Err(error) => {
                self.note_incident(name, format_args!("failed to poll: {error}"));
                sleep(RETRY).await;
                Vec::new()
            }
        }
    }

    pub(super) fn note_read(&self, name: &str, records: &[ConsumerRecord]) {
        let repeats = {
            let mut facts = self.facts.borrow_mut();
            let read = facts.gateways.read.entry(name.to_owned()).or_default();
            let ids = records.iter().filter_map(|record| record_id(&record.headers));
            Vec::from_iter(ids.filter(|id| !read.insert(*id)))
        };
        if let Some(first) = repeats.first() {
            self.note_incident(
                name,
                format_args!("read {} records again, from record {first} on", repeats.len()),
            );
        }
    }

    /// Writes a record with a new producer, and reads it with a new consumer.
    pub(super) async fn probe(&self, name: &str) -> Result<RecordId> {
        let producer =
            Producer::new(self.config.clone(), ProducerConfig::from_properties([REQUEST_TIMEOUT])?)?;
        let (id, record) = self.next_record(name, (Topic::Events, 0));
        self.await_delivery(id, producer.send(record).await?, Fate::Acknowledged).await?;
        let (mut consumer, partition): (_, TopicPartition) =
            (self.consumer(&[])?, (Topic::Events.to_string(), 0));
        consumer.assign(std::slice::from_ref(&partition))?;
        let offset = self.facts.borrow().records[id].offset;
        consumer.seek(&partition, offset.unwrap_or_default())?;
        loop {
            if let Some(first) = consumer.poll(POLL).await?.first() {
                ensure!(
                    record_id(&first.headers) == Some(id),
                    "offset {offset:?} has another record than {id}"
                );
                return Ok(id);
            }
        }
    }
}
