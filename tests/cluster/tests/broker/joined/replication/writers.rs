//! Producers that each write to one broker, whether it leads or not, so that a former leader gets records to the last.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use strait_wire::batch::{ClosedBatch, Stamp};
use strait_wire::message::produce::ProduceRequest;

use super::topic::{PRODUCE_VERSION, Topic, batch};

const PACE: Duration = Duration::from_millis(20);
/// Requests that are sent together.
const IN_FLIGHT: usize = 2;

pub(super) struct Acknowledged {
    acks: i16,
    offset: i64,
    batch: ClosedBatch,
}

/// Writes to all `brokers` with each of `acks` during a scenario.
pub(super) fn during(
    topic: &Topic<'_>,
    brokers: &[i32],
    acks: &[i16],
    scenario: impl FnOnce() -> Result<()>,
) -> Result<Vec<Acknowledged>> {
    let is_over = &AtomicBool::new(false);
    let write = |broker, acks| {
        let mut acknowledged = Vec::new();
        // A paused broker does not answer in time.
        while write_until(topic, broker, acks, is_over, &mut acknowledged).is_err()
            && !is_over.load(Ordering::Relaxed)
        {
            thread::sleep(PACE);
        }
        acknowledged
    };
    thread::scope(|scope| {
        let kinds = brokers.iter().flat_map(|broker| acks.iter().map(|acks| (*broker, *acks)));
        let writers: Vec<_> = kinds.map(|(broker, acks)| scope.spawn(move || write(broker, acks))).collect();
        let outcome = scenario();
        is_over.store(true, Ordering::Relaxed);
        outcome.map(|()| writers.into_iter().flat_map(|writer| writer.join().expect("no panic")).collect())
    })
}

fn write_until(
    topic: &Topic<'_>,
    broker: i32,
    acks: i16,
    is_over: &AtomicBool,
    acknowledged: &mut Vec<Acknowledged>,
) -> Result<()> {
    let mut wire = topic.connect(broker)?;
    while !is_over.load(Ordering::Relaxed) {
        let value = format!("{broker} {acks} {:0100}", acknowledged.len());
        let batches =
            (1..=IN_FLIGHT).map(|records| batch(&value, records, Stamp::NONE)).collect::<Result<Vec<_>>>()?;
        wire.tell_all(
            &batches.iter().map(|batch| topic.request(acks, batch)).collect::<Vec<_>>(),
            PRODUCE_VERSION,
        )?;
        for batch in batches {
            let answer = &wire.answer::<ProduceRequest>(PRODUCE_VERSION)?.responses[0].partition_responses[0];
            acknowledged.extend((answer.error_code == 0).then_some(Acknowledged {
                acks,
                offset: answer.base_offset,
                batch,
            }));
        }
        thread::sleep(PACE);
    }
    Ok(())
}

/// How many batches were acknowledged with `acks`, and how many of them the log does not have at their offset.
pub(super) fn count_lost(acknowledged: &[Acknowledged], acks: i16, log: &[ClosedBatch]) -> (usize, usize) {
    let stored: BTreeMap<_, _> =
        log.iter().map(|batch| (batch.header().base_offset, batch.payload())).collect();
    let written = acknowledged.iter().filter(|one| one.acks == acks);
    (
        written.clone().count(),
        written.filter(|one| stored.get(&one.offset) != Some(&one.batch.payload())).count(),
    )
}
