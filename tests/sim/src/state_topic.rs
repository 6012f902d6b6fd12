//! The state topic of a cluster, read and written as the daemon does (`state_topic/read.rs`, `state_topic/write.rs`). What its
//! records mean is decided by `State` of the core.

use std::cell::Cell;
use std::rc::Rc;

use bytes::Bytes;
use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{Loss, PartitionLedger};
use strait_replicator_core::rewrite::AbortedTransactions;
use strait_replicator_core::state_record::{Isolation, Key, State, Value};
use strait_wire::batch::{BatchBuilder, Compression, DecompressionLimit, Entry, Stamp, closed_batches, open};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::PartitionData;

use crate::bug::Bug;
use crate::cluster::{Cluster, state_partition};
use crate::executor::Executor;
use crate::network::{Link, Lost};

const OPEN_LIMIT: DecompressionLimit = DecompressionLimit(16 << 20);
const FETCH_BYTES: usize = 1 << 20;
/// A write is repeated for so long.
const WRITE_DEADLINE_MS: u64 = 60_000;
const WRITE_BACKOFF_MS: u64 = 200;

/// What one reader knows of the topic.
#[derive(Default)]
pub(crate) struct StateView {
    pub(crate) state: State,
    next_offset: i64,
}

/// The state topic behind a link.
#[derive(Clone)]
pub(crate) struct StateTopic {
    executor: Executor,
    link: Rc<Link>,
    /// Positions arrive once more, after others.
    repeats: bool,
    /// A position was sent without a response.
    pub(crate) has_unanswered_position: Rc<Cell<bool>>,
}

impl StateTopic {
    pub(crate) fn new(executor: &Executor, link: Link, bug: Option<Bug>) -> Self {
        let repeats = bug == Some(Bug::PositionsArriveAgain);
        Self {
            executor: executor.clone(),
            link: Rc::new(link),
            repeats,
            has_unanswered_position: Rc::default(),
        }
    }

    /// Reads up to what is the end at the call.
    pub(crate) async fn catch_up(&self, view: &mut StateView, isolation: Isolation) -> Result<(), Lost> {
        let end = self.link.call(|cluster| cluster.partition(&state_partition()).high_watermark).await?;
        while view.next_offset < end {
            let (from, is_committed) = (view.next_offset, isolation == Isolation::Committed);
            let read = self
                .link
                .call(move |cluster| cluster.fetch(&state_partition(), from, -1, is_committed, FETCH_BYTES));
            take_in(view, read.await?, isolation);
            if view.next_offset == from {
                self.executor.sleep(50).await;
            }
        }
        Ok(())
    }

    /// Writes records and waits until the target has them.
    pub(crate) async fn write(&self, records: &[(Key, Value)]) -> Result<(), Lost> {
        let deadline = self.executor.now() + WRITE_DEADLINE_MS;
        while let Err(lost) = self.write_once(records).await {
            if self.executor.now() >= deadline {
                return Err(lost);
            }
            self.executor.sleep(WRITE_BACKOFF_MS).await;
        }
        Ok(())
    }

    /// Writes records as `write` does, but tries only once.
    pub(crate) async fn write_once(&self, records: &[(Key, Value)]) -> Result<(), Lost> {
        self.produce(records).await?.map(drop).map_err(|_| Lost)
    }

    async fn produce(&self, records: &[(Key, Value)]) -> Result<Result<i64, ErrorCode>, Lost> {
        let now_ms = self.executor.unix_ms();
        let mut builder = BatchBuilder::new(Compression::None, now_ms);
        for (key, value) in records {
            builder.push(now_ms, Some(&key.encode()), Some(&value.encode()), &[]);
        }
        let batch = builder.finish(Stamp::NONE, 0).expect("some records").restamp(Stamp::NONE);
        let has_position = records.iter().any(|(key, _)| matches!(key, Key::Position { .. }));
        let repeats = self.repeats && has_position;
        let act = move |cluster: &mut Cluster, reply| {
            if repeats {
                cluster.write_again(state_partition(), batch.clone());
            }
            cluster.produce(state_partition(), &batch, None, reply);
        };
        let produced = self.link.submit(act).await;
        self.has_unanswered_position.update(|before| before || has_position && produced.is_err());
        produced
    }
}

/// What a cluster's state topic holds outside of transactions, read without the network.
pub(crate) fn stored_state(cluster: &Cluster) -> State {
    let mut view = StateView::default();
    take_in(
        &mut view,
        cluster.fetch(&state_partition(), 0, -1, false, usize::MAX),
        Isolation::OutsideTransactions,
    );
    view.state
}

/// A flow's ledger for one partition, as the check of a run reads it.
pub(crate) fn ledger_of(state: &State, flow: &str, place: &TopicPartition) -> PartitionLedger {
    let mut ledger = PartitionLedger::default();
    for entry in state.iter() {
        if let (
            Key::Loss { flow: of, topic, partition, first_offset, .. },
            Value::Loss { reason, last_offset, at_ms, .. },
        ) = entry
            && (of.as_str(), topic, *partition) == (flow, &place.topic, place.partition)
        {
            let reason = reason.parse().expect("a reason of ours");
            ledger.add(Loss::new(reason, (*first_offset, *last_offset)), *at_ms);
        }
    }
    ledger
}

fn take_in(view: &mut StateView, data: PartitionData, isolation: Isolation) {
    let mut aborted = AbortedTransactions::of(&data);
    let bytes = data.records.map_or_else(Bytes::new, |records| records.into_bytes());
    for entry in closed_batches(bytes) {
        let Ok(Entry::Closed(batch)) = entry else { panic!("the state topic has whole batches") };
        if isolation.counts(&batch, &mut aborted).expect("a marker can be read") {
            let records = open(&batch, OPEN_LIMIT).expect("the state topic has whole batches");
            for record in records.into_iter().filter(|record| record.offset >= view.next_offset) {
                let key = Key::decode(record.key.unwrap_or_default()).expect("a key of ours");
                view.state
                    .apply(key, record.value.map(|value| Value::decode(value).expect("a value of ours")));
            }
        }
        view.next_offset = view.next_offset.max(batch.header().next_offset());
    }
}
