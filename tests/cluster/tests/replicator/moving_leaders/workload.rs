//! Producers of numbered records, which note the numbers that the source has committed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, SystemTime};

use anyhow::Result;
use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use strait_cluster_tests::reader;
use strait_cluster_tests::writer::Writer;

use super::site::{PARTITIONS, Site};

const RECORDS_PER_ROUND: u64 = 60;
/// Limits the load, and waits for nothing.
const PAUSE: Duration = Duration::from_millis(200);
const OLD: Duration = Duration::from_secs(3 * 24 * 3_600);

/// The numbers of records, by partition and in the order of the log.
pub(super) type Numbers = [Vec<u64>; PARTITIONS];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    /// Every third transaction is aborted.
    Transactional,
    /// Every fifth record has one of a few keys, so that the cleaner leaves gaps all over the log.
    Compacted,
    /// The target expires the producer of such records at once.
    Old,
}

impl Kind {
    pub(super) const ALL: [Self; 4] = [Self::Plain, Self::Transactional, Self::Compacted, Self::Old];

    pub(super) fn topic(self) -> &'static str {
        match self {
            Self::Plain => "orders",
            Self::Transactional => "transfers",
            Self::Compacted => "customers",
            Self::Old => "history",
        }
    }

    pub(super) fn remote_topic(self) -> String {
        format!("east.{}", self.topic())
    }
}

pub(super) struct Workload {
    pub(super) kind: Kind,
    pub(super) committed: Numbers,
    writer: Writer,
    next: u64,
}

impl Workload {
    /// Creates the topic. A compacted or an old one begins with a backlog.
    pub(super) fn create(site: &Site, kind: Kind, backlog: u64) -> Self {
        let compacted =
            [("cleanup.policy", "compact"), ("segment.ms", "5000"), ("min.cleanable.dirty.ratio", "0.01")];
        site.create_topic(
            kind.topic(),
            if kind == Kind::Compacted { &compacted } else { &[("retention.ms", "-1")] },
        );
        let (address, settings) = (site.broker().address(), [("batch.size", "8192")]);
        let writer = match kind {
            Kind::Transactional => Writer::transactional(&address, kind.topic(), &settings),
            Kind::Plain | Kind::Compacted | Kind::Old => Writer::open(&address, &settings),
        };
        let mut workload =
            Self { kind, committed: Numbers::default(), writer: writer.expect("a producer"), next: 0 };
        if matches!(kind, Kind::Compacted | Kind::Old) {
            workload.write(backlog, true).expect("a backlog");
        }
        workload
    }

    pub(super) fn write_until(&mut self, is_over: &AtomicBool) {
        for round in (0_u64..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
            self.write(RECORDS_PER_ROUND, self.kind != Kind::Transactional || round % 3 != 0)
                .expect("written");
            thread::sleep(PAUSE);
        }
    }

    fn write(&mut self, records: u64, is_committed: bool) -> Result<()> {
        if self.kind == Kind::Transactional {
            self.writer.begin()?;
        }
        let age = if self.kind == Kind::Old { OLD } else { Duration::ZERO };
        let time_ms = i64::try_from((SystemTime::UNIX_EPOCH.elapsed()? - age).as_millis())?;
        for number in self.next..self.next + records {
            let partition = number as usize % PARTITIONS;
            let key = if number.is_multiple_of(5) { number % 100 } else { number };
            let (key, value) = (key.to_string(), format!("{number:0100}"));
            let record = BaseRecord::<str, str>::to(self.kind.topic()).partition(partition as i32);
            self.writer.send(record.key(&key).payload(&value).timestamp(time_ms))?;
            self.committed[partition].extend(is_committed.then_some(number));
        }
        self.next += records;
        match (self.kind, is_committed) {
            (Kind::Transactional, true) => self.writer.commit(),
            (Kind::Transactional, false) => self.writer.abort(),
            _ => self.writer.flush().map(drop),
        }
    }
}

/// What a consumer of committed records finds in a topic.
pub(super) fn read(site: &Site, topic: &str) -> Result<Numbers> {
    let mut numbers = Numbers::default();
    reader::every(site.broker(), topic, |record| {
        let number = String::from_utf8_lossy(record.payload().unwrap_or_default()).parse().expect("a number");
        numbers[record.partition() as usize].push(number);
    })?;
    Ok(numbers)
}
