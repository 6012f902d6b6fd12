//! Gives lost and refused records to the core's `LossRules`, and carries out what those ask for (`flow/copy/losses.rs`,
//! `flow/copy/loss_records.rs`, `flow/copy/requests.rs`).

use std::rc::Rc;

use strait_replicator_core::copy::{
    EpochEnd, Loss, LossAction, LossRules, PartitionState, RejectedFetch, TargetRead,
};
use strait_replicator_core::state_record::{Key, Value};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::PartitionData;

use super::copy::Copy;
use super::positions::{name_of, place_name};
use crate::bug::Bug;

/// Far less than the daemon reads, so that a comparison often takes several reads.
const READ_BYTES: usize = 4_000;

impl Copy {
    /// Gives an event of a partition to the rules.
    pub(super) fn apply_loss_rules(
        self: &Rc<Self>,
        index: usize,
        event: impl FnOnce(&mut LossRules<'_>) -> Vec<LossAction>,
    ) {
        let (policies, now_ms) = (self.policies.get(), self.now());
        let actions = self.with(index, |copied| {
            let (replicator, left_out) = (&mut copied.replicator, copied.rewriter.left_out());
            event(&mut LossRules { replicator, left_out, ledger: &copied.ledger, policies, now_ms })
        });
        for action in actions {
            self.context.note(|| format!("{}: {action:?}", place_name(&self.place(index))));
            self.carry_out(index, action);
        }
    }

    pub(super) fn poll_loss_rules(self: &Rc<Self>) {
        for index in self.indexes() {
            if self.partitions.borrow()[index].replicator.needs_loss_rules() {
                self.apply_loss_rules(index, |rules| rules.poll());
            }
        }
    }

    fn carry_out(self: &Rc<Self>, index: usize, action: LossAction) {
        let copy = self.clone();
        match action {
            LossAction::Record(loss) => {
                let entry = self.ledger_entry(index, loss);
                self.publisher.borrow_mut().record_loss(entry);
            }
            LossAction::StorePosition => {
                self.publisher.borrow_mut().store_position(index, &mut self.partitions.borrow_mut());
            }
            LossAction::SetAside { loss, to_dead_letter_topic, .. } => {
                self.with(index, |copied| copied.is_setting_aside = true);
                self.context.spawn(async move { copy.set_aside(index, loss, to_dead_letter_topic).await });
            }
            LossAction::ReadTarget(read) => {
                self.context.spawn(async move { copy.read_target(index, read).await });
            }
            LossAction::ReportRepeats(records) => {
                self.context.flow.report_repeats(&self.place(index), records)
            }
            // The operator sees a stop in the partition's state, and each broker of the model knows the leaders.
            LossAction::ReportStop(_)
            | LossAction::ReportCopiedAgain { .. }
            | LossAction::RefreshMetadata => {}
        }
    }

    fn ledger_entry(&self, index: usize, loss: Loss) -> (Key, Value) {
        let (flow, place, at_ms) = (&self.context.flow, self.place(index), self.context.executor.unix_ms());
        self.with(index, |copied| copied.ledger.add(loss, at_ms));
        loss.record(&flow.id, &flow.source_id, &name_of(&place), at_ms)
    }

    async fn set_aside(self: &Rc<Self>, index: usize, loss: Loss, to_dead_letter_topic: bool) {
        let (entry, place) = (self.ledger_entry(index, loss), self.place(index));
        let mut needs_dead_letter = to_dead_letter_topic;
        while needs_dead_letter {
            let letter = (place.clone(), loss.first_offset);
            let sent = self.context.produces.call(move |cluster| cluster.dead_letters.insert(letter));
            needs_dead_letter = sent.await.is_err();
        }
        let written = self.context.state.write(&[entry]).await;
        self.with(index, |copied| copied.is_setting_aside = false);
        if written.is_ok() {
            self.apply_loss_rules(index, |rules| rules.on_set_aside(loss));
        }
    }

    async fn read_target(&self, index: usize, read: TargetRead) {
        let (place, bytes) = (self.place(index), (read.max_bytes() as usize).min(READ_BYTES) - 1);
        let fetched = self
            .context
            .produces
            .call(move |cluster| cluster.fetch(&place, read.offset, -1, read.is_committed(), bytes));
        let is_answer =
            |data: &PartitionData| data.high_watermark > read.offset || !ErrorCode(data.error_code).is_ok();
        let (fetched, now) = (fetched.await.ok().filter(is_answer), self.now());
        self.with(index, |copied| match fetched {
            Some(mut data) => {
                data.records.take_if(|_| self.context.flow.has(Bug::CountsAcrossTruncation));
                copied.replicator.on_target_read(read, &data, &self.identities.borrow());
            }
            None => {
                let state = PartitionState::Unreachable { detail: "no answer".to_owned() };
                copied.replicator.on_target_read_failed(read, state, now);
            }
        });
    }

    /// The source rejected a fetch: asks where its log begins and ends.
    pub(super) async fn ask_source_range(
        self: &Rc<Self>,
        index: usize,
        fetch_offset: i64,
        epoch_end: Option<EpochEnd>,
    ) {
        self.with(index, |copied| copied.is_asking = true);
        let place = self.place(index);
        let range = self.context.fetches.call(move |cluster| {
            let partition = cluster.partition(&place);
            (partition.start, partition.high_watermark, partition.leader_epoch)
        });
        let range = range.await;
        self.with(index, |copied| copied.is_asking = false);
        let Ok((log_start, log_end, leader_epoch)) = range else { return };
        let (flow, now) = (&self.context.flow, self.now());
        if log_start > fetch_offset {
            flow.history.allow_repeats(&self.place(index));
        }
        if let Some(end) = epoch_end.filter(|_| flow.has(Bug::MovesBeforeDrain)) {
            return self.with(index, |copied| {
                copied.replicator.move_to(end.end_offset);
                copied.replicator.resume(now);
            });
        }
        let rejected = RejectedFetch {
            fetch_offset,
            epoch_end,
            log_start,
            log_end,
            is_end_unsound: false,
            leader_epoch,
        };
        self.apply_loss_rules(index, |rules| rules.on_rejected_fetch(rejected));
    }

    /// Takes in what the operator has changed or asked for.
    pub(super) fn follow_operator(self: &Rc<Self>) {
        let flow = &self.context.flow;
        let has_new_policies = self.policies.replace(flow.policies.get()) != flow.policies.get();
        for index in self.indexes() {
            if has_new_policies {
                self.apply_loss_rules(index, |rules| rules.on_policies_changed());
            }
            let (place, is_free, refused) = {
                let copied = &self.partitions.borrow()[index];
                let is_free =
                    !copied.is_asking && !copied.is_setting_aside && copied.replicator.takes_requests();
                (copied.place.clone(), is_free, copied.replicator.refused())
            };
            if !is_free || !self.owns_flow() {
                continue;
            }
            let reset = flow.resets.borrow().get(&place).copied();
            if let Some(offset) = reset {
                self.with(index, |copied| copied.is_resetting = true);
                self.apply_loss_rules(index, |rules| rules.reset(offset));
                self.publisher.borrow_mut().store_position(index, &mut self.partitions.borrow_mut());
            } else if flow.skips.borrow_mut().remove(&place)
                && let Some(refused) = refused
            {
                self.apply_loss_rules(index, |rules| rules.skip((refused.offset, refused.offset)));
            }
        }
    }

    /// A reset is done once its position is stored.
    pub(super) fn on_position_stored(&self, index: usize) {
        if self.with(index, |copied| std::mem::take(&mut copied.is_resetting)) {
            self.context.flow.resets.borrow_mut().remove(&self.place(index));
        }
    }
}
