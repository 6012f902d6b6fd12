//! Sends the requests of the core's `EndSearch` (`flow/copy/target_end.rs`).

use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{EndQuestion, EndSearch, PartitionState, Round, TargetEnd, marker_epoch};
use strait_wire::error_code::ErrorCode;

use super::copy::Copy;
use super::positions::place_name;
use crate::bug::Bug;
use crate::network::Lost;

const SCAN_BYTES: usize = 1 << 20;

impl Copy {
    pub(super) fn read_target_ends(self: &Rc<Self>) {
        let now = self.now();
        for (index, copied) in self.partitions.borrow_mut().iter_mut().enumerate() {
            let Some(question) = copied.replicator.poll_end_question(now) else { continue };
            let (copy, place) = (self.clone(), copied.place.clone());
            if self.context.flow.has(Bug::ResendsWithoutLook) && !copied.replicator.adopts_sequences() {
                let sequences = copied.replicator.position().sequences.clone();
                let end = TargetEnd {
                    sequences,
                    log_end: question.from,
                    batches: Some(Vec::new()),
                    ..TargetEnd::default()
                };
                self.context.spawn(async move { copy.on_target_end(index, question, Ok(end)) });
                continue;
            }
            self.context.spawn(async move {
                let end = copy.search(&place, question).await;
                copy.on_target_end(index, question, end);
            });
        }
    }

    /// Writes the markers that retire the partition's producer ids, and returns whether the target allows them.
    async fn retire(&self, place: &TopicPartition, serial: u16) -> Result<bool, Lost> {
        let flow = &self.context.flow;
        self.context
            .note(|| format!("{} retires serial {serial}: {}", place_name(place), flow.allows_markers));
        if !flow.allows_markers || flow.has(Bug::IgnoresLateRequests) {
            return Ok(flow.has(Bug::IgnoresLateRequests));
        }
        for identity in Vec::from_iter(self.producers.identities().retiring(serial)) {
            let (place, round) = (place.clone(), Round { batch: None, markers: 1, delete_below: None });
            let markers = (identity, marker_epoch(self.context.executor.unix_ms()));
            let written = self
                .context
                .produces
                .submit(move |cluster, reply| cluster.write_round(place, &round, markers, reply));
            written.await?.map_err(|_| Lost)?;
        }
        Ok(true)
    }

    async fn search(&self, place: &TopicPartition, question: EndQuestion) -> Result<TargetEnd, Lost> {
        let has_retired = question.retires && self.retire(place, question.producer_serial).await?;
        let (target, of) = (&self.context.produces, place.clone());
        let log_end = target.call(move |cluster| cluster.partition(&of).listed_end()).await?.ok_or(Lost)?;
        let of = place.clone();
        let producers = target.call(move |cluster| {
            let known = cluster.partition(&of).producers.iter();
            known.map(|(id, entry)| (id, entry.last_sequence())).collect::<Vec<(i64, i32)>>()
        });
        let mut search = EndSearch::new(question, self.producers.identities(), log_end, producers.await?);
        if question.needs_extent {
            let of = place.clone();
            let extent =
                target.call(move |cluster| (cluster.partition(&of).start, cluster.partition(&of).end()));
            let (log_start, leader_end) = extent.await?;
            search.on_extent(log_start, leader_end);
        }
        while let Some(offset) = search.next_offset() {
            let of = place.clone();
            let data = target.call(move |cluster| cluster.fetch(&of, offset, -1, false, SCAN_BYTES)).await?;
            if ErrorCode(data.error_code).is_ok() {
                // A new leader may have less than the end that its predecessor reported.
                search.on_records(data.records.unwrap_or_default().into_bytes()).map_err(|_| Lost)?;
            } else if !search.on_log_start(data.log_start_offset) {
                return Err(Lost);
            }
        }
        Ok(TargetEnd { has_retired, ..search.finish() })
    }

    fn on_target_end(self: &Rc<Self>, index: usize, question: EndQuestion, end: Result<TargetEnd, Lost>) {
        let (now, place) = (self.now(), self.place(index));
        let Ok(end) = end else {
            let state = PartitionState::Unreachable { detail: "no answer".to_owned() };
            self.with(index, |copied| copied.replicator.on_end_unanswered(question));
            return self.with(index, |copied| copied.replicator.on_end_not_found(question, state, now));
        };
        let Some(effect) = self.with(index, |copied| copied.replicator.on_end_found(question, &end, now))
        else {
            return;
        };
        self.context.note(|| format!("{} ends at {}, {:?}", place_name(&place), end.log_end, end.sequences));
        self.context.flow.report_repeats(&place, effect.repeated);
        if effect.must_store_position {
            self.publisher.borrow_mut().store_position(index, &mut self.partitions.borrow_mut());
        }
        self.apply_loss_rules(index, |rules| rules.on_target_end(&end));
    }
}
