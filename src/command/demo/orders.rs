//! A producer of the topic `orders`, and the group `billing` that reads it. Both use east or the gateway.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use strait_client::{
    ClientConfig, Cluster, Consumer, ConsumerConfig, ConsumerRecord, Delivery, IsolationLevel, ListOffsetsAt,
    Producer, ProducerConfig, ProducerRecord,
};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

use super::tally::Tally;

pub(super) const TOPIC: &str = "orders";
pub(super) const GROUP: &str = "billing";

const TICKS_PER_SECOND: u32 = 20;
const RETRY: Duration = Duration::from_millis(500);
const CLOSE_LIMIT: Duration = Duration::from_secs(5);
/// How long the consumer may take for the remaining orders. A very short demo ends before the group has formed.
const LAST_READ_LIMIT: Duration = Duration::from_secs(30);
const MOST_UNACKNOWLEDGED: usize = 1_000_000;
/// Tells the orders of this run from others in the topic, such as those of an earlier demo in the same folder.
const RUN_HEADER: &str = "demo-run";
const FRUITS: [&str; 5] = ["apples", "cherries", "figs", "pears", "plums"];

/// Both clients.
pub(super) struct Orders {
    run: Arc<Run>,
    /// The producer's task and then the consumer's, each with what stops it.
    tasks: [(watch::Sender<bool>, JoinHandle<()>); 2],
}

/// What the clients share.
pub(super) struct Run {
    id: String,
    bootstrap: String,
    tally: Mutex<Tally>,
}

/// An order's number, when it was sent, and its outcome.
type Sent = (u64, Instant, Delivery);

/// Begins to write and to read.
pub(super) fn start(bootstrap: &str, rate: u32) -> Orders {
    let id = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis().to_string();
    let run = Arc::new(Run { id, bootstrap: bootstrap.to_owned(), tally: Mutex::default() });
    let [(stop_writing, writing), (stop_reading, reading)] = [false; 2].map(watch::channel);
    let writing = tokio::spawn(Arc::clone(&run).write(rate, writing));
    let reading = tokio::spawn(Arc::clone(&run).read(reading));
    Orders { run, tasks: [(stop_writing, writing), (stop_reading, reading)] }
}

impl Orders {
    pub(super) fn run(&self) -> Arc<Run> {
        Arc::clone(&self.run)
    }

    /// Ends the producer, and then the consumer once it has read and committed the remaining orders.
    pub(super) async fn stop(self) {
        for (stop, task) in self.tasks {
            stop.send_replace(true);
            if let Err(error) = task.await {
                tracing::warn!(%error, "a task of the demo failed");
            }
        }
    }
}

impl Run {
    pub(super) fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn client(&self, id: &str) -> ClientConfig {
        ClientConfig {
            bootstrap: vec![self.bootstrap.clone()],
            client_id: id.to_owned(),
            ..ClientConfig::default()
        }
    }

    async fn write(self: Arc<Self>, rate: u32, stopped: watch::Receiver<bool>) {
        let (sent, mut outcomes) = mpsc::channel::<Sent>(MOST_UNACKNOWLEDGED);
        let counting = async {
            while let Some((number, sent_at, delivery)) = outcomes.recv().await {
                match delivery.await {
                    Ok(_) => self.tally().on_acknowledged(number, sent_at.elapsed()),
                    Err(error) => tracing::debug!(%error, "a sample order of the demo was not acknowledged"),
                }
            }
        };
        tokio::join!(self.keep_writing(rate, sent, stopped), counting);
    }

    async fn keep_writing(&self, rate: u32, sent: mpsc::Sender<Sent>, mut stopped: watch::Receiver<bool>) {
        while !*stopped.borrow() {
            match Producer::new(self.client("shop"), ProducerConfig::default()) {
                Ok(producer) => {
                    self.write_until_stopped(&producer, rate, &sent, &mut stopped).await;
                    producer.close(CLOSE_LIMIT).await;
                }
                Err(error) => {
                    tracing::debug!(%error, "the demo failed to start producing its sample orders, retrying");
                    sleep(RETRY).await;
                }
            }
        }
    }

    async fn write_until_stopped(
        &self,
        producer: &Producer,
        rate: u32,
        sent: &mpsc::Sender<Sent>,
        stopped: &mut watch::Receiver<bool>,
    ) {
        let mut ticks = interval(Duration::from_secs(1) / TICKS_PER_SECOND);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut due = 0_u32;
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                _ = stopped.wait_for(|stopped| *stopped) => return,
            }
            due += rate;
            while due >= TICKS_PER_SECOND {
                due -= TICKS_PER_SECOND;
                let number = self.tally().on_sent();
                // Its delivery is not waited for here: a broker that is away gets it later.
                match producer.send(self.order(number)).await {
                    Ok(delivery) => drop(sent.send((number, Instant::now(), delivery)).await),
                    Err(error) => {
                        tracing::debug!(%error, "the demo failed to produce a sample order");
                        return sleep(RETRY).await;
                    }
                }
            }
        }
    }

    fn order(&self, number: u64) -> ProducerRecord {
        let fruit = FRUITS[(number % FRUITS.len() as u64) as usize];
        let value = format!("{{\"order\":{number},\"item\":\"{fruit}\",\"pieces\":{}}}", 1 + number % 7);
        let record = ProducerRecord::new(TOPIC, value).with_key(format!("customer-{}", number % 100));
        record.with_header(RUN_HEADER, self.id.clone())
    }

    /// `None` unless the record is an order of this run.
    fn number_of(&self, record: &ConsumerRecord) -> Option<u64> {
        let run = record.headers.iter().find(|header| header.key == RUN_HEADER)?;
        let value = record.value.as_ref().filter(|_| run.value.as_deref() == Some(self.id.as_bytes()))?;
        serde_json::from_slice::<serde_json::Value>(value).ok()?["order"].as_u64()
    }

    async fn read(self: Arc<Self>, stopped: watch::Receiver<bool>) {
        let reading = async {
            while let Err(error) = self.read_until_stopped(&stopped).await {
                tracing::debug!(%error, "the demo failed to consume its sample orders, retrying");
                sleep(RETRY).await;
            }
        };
        let time_over = async {
            drop(stopped.clone().wait_for(|stopped| *stopped).await);
            sleep(LAST_READ_LIMIT).await;
        };
        tokio::select! {
            () = reading => {}
            () = time_over => {}
        }
    }

    async fn read_until_stopped(&self, stopped: &watch::Receiver<bool>) -> anyhow::Result<()> {
        let settings =
            [("group.id", GROUP), ("auto.offset.reset", "earliest"), ("auto.commit.interval.ms", "500")];
        let mut consumer = Consumer::new(self.client(GROUP), ConsumerConfig::from_properties(settings)?)?;
        consumer.subscribe(&[TOPIC])?;
        loop {
            let records = consumer.poll(Duration::from_millis(200)).await?;
            for number in records.iter().filter_map(|record| self.number_of(record)) {
                self.tally().on_read(number);
            }
            // The producer has stopped before.
            if !*stopped.borrow() || !records.is_empty() {
                continue;
            }
            let positions: Option<i64> = consumer.assignment().iter().map(|one| consumer.position(one)).sum();
            let ends = timeout(CLOSE_LIMIT, end_offsets(&self.client(GROUP), TOPIC)).await.ok().flatten();
            if ends.is_some() && positions >= ends {
                self.tally().on_end();
            } else if self.tally().awaited() > 0 {
                continue;
            }
            return Ok(consumer.close(CLOSE_LIMIT).await?);
        }
    }
}

/// The sum of the end offsets of a topic's partitions.
pub(super) async fn end_offsets(cluster: &ClientConfig, topic: &str) -> Option<i64> {
    let cluster = Cluster::connect(cluster.clone()).await.ok()?;
    let metadata = cluster.refresh(Some(&[topic.to_owned()])).await.ok()?;
    let partitions: Vec<(String, i32)> = metadata
        .topics
        .get(topic)?
        .partitions
        .keys()
        .map(|partition| (topic.to_owned(), *partition))
        .collect();
    let ends =
        cluster.list_offsets(&partitions, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted).await;
    ends.ok()?.into_iter().map(|(_, end)| end.ok().map(|at| at.offset)).sum()
}
