//! The calls by which a driver proves that both logs still lead up to the position: probes of the source, and reads of the target.

use strait_wire::batch::{ClosedBatch, Entry};
use strait_wire::message::fetch::PartitionData;

use super::PartitionReplicator;
use crate::copy::fetch_response::entries_of;
use crate::copy::identity::Identities;
use crate::copy::partition::continuity::Proof;
use crate::copy::partition::outcome::Interruption;
use crate::copy::partition::read_back::{Subject, TargetRead};
use crate::copy::position::{Fingerprint, TargetFingerprint, Truncation};
use crate::copy::state::PartitionState;
use crate::rewrite::{AbortedTransactions, LeftOut};

/// A probe is given up after so many turns without a batch, because tiered storage may never return it.
const MOST_PROBE_TURNS: u32 = 300;

impl PartitionReplicator {
    /// The driver has started, or has another connection to the source or another leader than before.
    pub fn doubt_source(&mut self) {
        (self.continuity.proof, self.continuity.doubts_target) = (Proof::Doubted, true);
    }

    /// Whether batches may be taken in without a call of [`Self::admit_response`].
    pub fn is_source_proven(&self) -> bool {
        self.continuity.proof == Proof::Complete
    }

    /// Whether a proof that no new record needs yet waits for [`Self::take_turn`].
    pub fn wants_turn(&self) -> bool {
        matches!(self.continuity.proof, Proof::Postponed | Proof::Probing { .. })
            || self.phase.window().is_some_and(|window| window.read_back.last_record.is_some())
    }

    /// The driver gives each such partition a turn while it is fetched, at most ten times a second. Returns true if a probe is given up.
    pub fn take_turn(&mut self) -> bool {
        let Some(window) = self.phase.window_mut() else { return false };
        if window.read_back.last_record.is_some() {
            window.read_back.ask(Subject::LastRecord);
        }
        match &mut self.continuity.proof {
            Proof::Postponed if window.fetch_offset == 0 => self.continuity.proof = Proof::Complete,
            Proof::Postponed => self.continuity.proof = Proof::PROBE,
            Proof::Probing { turns: MOST_PROBE_TURNS, .. } => return self.on_probe_failed(),
            Proof::Probing { turns, .. } => *turns += 1,
            Proof::Doubted | Proof::Complete => {}
        }
        false
    }

    /// The offset of the probe, if that is the next fetch. It has no leader epoch.
    pub(super) fn probed_offset(&self) -> Option<i64> {
        let Proof::Probing { missing_epoch, .. } = self.continuity.proof else { return None };
        let last = self.phase.window()?.fetch_offset - 1;
        let hashed = self.last_fetched().and_then(|known| known.record).filter(|_| missing_epoch.is_none());
        Some(hashed.map_or(last, |(offset, _)| offset.min(last)).max(0))
    }

    fn last_fetched(&self) -> Option<Fingerprint> {
        self.copied.fetched.before(self.phase.window()?.fetch_offset, self.position())
    }

    /// The source has rejected the fetch, or cannot read its batch. Returns whether it was a probe, which then has nothing to compare.
    pub fn on_probe_failed(&mut self) -> bool {
        let Proof::Probing { missing_epoch, .. } = self.continuity.proof else { return false };
        self.continuity.proof = Proof::Complete;
        missing_epoch.into_iter().for_each(|suspected| self.on_truncation(suspected));
        true
    }

    /// The source lacks the leader epoch that was fetched last, and an earlier one reaches the fetch offset. That is the `suspected`
    /// truncation, unless the log cleaner has removed the epoch.
    pub(crate) fn on_missing_epoch(&mut self, suspected: Truncation) {
        if self.rules.write.source_is_compacted && self.continuity.truncation.is_none() {
            self.continuity.proof = Proof::Probing { turns: 0, missing_epoch: Some(suspected) };
        } else {
            self.on_truncation(suspected);
        }
    }

    /// Takes in a successful response of the source. Returns the offset from which its records are taken in, or `None` if they are
    /// dropped. `is_current` means that the fetch was at [`Self::next_offset`].
    pub fn admit_response(&mut self, data: &PartitionData, is_current: bool) -> Option<i64> {
        let fetch_offset = self.phase.window()?.fetch_offset;
        if self.is_source_proven() {
            return Some(fetch_offset);
        }
        let first = entries_of(data).next();
        match self.continuity.proof {
            _ if !is_current => return None,
            Proof::Probing { missing_epoch, .. } => {
                let is_usable = match first? {
                    Ok(Entry::Closed(batch)) => self.on_probed(&batch, fetch_offset, missing_epoch),
                    Ok(Entry::Legacy(_)) | Err(_) => !self.on_probe_failed(),
                };
                return is_usable.then_some(fetch_offset);
            }
            _ if fetch_offset <= data.log_start_offset => self.continuity.proof = Proof::Complete,
            _ if first.is_none() => self.continuity.proof = Proof::Postponed,
            _ if self.last_fetched().is_none() => self.continuity.proof = Proof::Complete,
            _ => self.continuity.proof = Proof::PROBE,
        }
        (self.continuity.proof != Proof::PROBE).then_some(fetch_offset)
    }

    /// Returns whether the rest of the response is taken in.
    fn on_probed(
        &mut self,
        batch: &ClosedBatch,
        fetch_offset: i64,
        missing_epoch: Option<Truncation>,
    ) -> bool {
        let (header, limit) = (batch.header(), self.rules.settings.decompression_limit);
        let known = self.last_fetched().map(|known| self.copied.fetched.complete(known, limit));
        let is_refuted = known
            .is_some_and(|known| known.is_refuted_by(batch, self.rules.write.source_is_compacted, limit));
        let truncation = missing_epoch
            .filter(|suspected| header.partition_leader_epoch <= suspected.leader_epoch)
            .or(is_refuted.then_some(Truncation::somewhere_before(fetch_offset)));
        if let Some(truncation) = truncation {
            self.on_truncation(truncation);
            return false;
        }
        self.continuity.proof = Proof::Complete;
        let (position, is_intact) = (&mut self.copied.position, batch.verify_crc().is_ok());
        let Some(window) = self.phase.window_mut() else { return false };
        if let Some(suspected) = missing_epoch.filter(|suspected| suspected.offset == fetch_offset) {
            // The source accepts its own epoch for this offset, and can still report a truncation against it.
            window.fetched_epoch = suspected.leader_epoch;
        }
        let lacks_hash = known.is_none_or(|known| known.record.is_none());
        if lacks_hash
            && is_intact
            && position.source_offset == fetch_offset
            && header.base_offset < fetch_offset
        {
            position.fingerprint = Some(Fingerprint::opening(batch, limit));
            if position.leader_epoch < 0 {
                position.leader_epoch = header.partition_leader_epoch;
                window.fetch_from(position);
            }
            self.copied.store_again();
        }
        // An operator may have moved the partition past a damaged batch, which must not stop it again.
        is_intact && header.next_offset() >= fetch_offset
    }

    /// These batches of a fetch from `fetch_offset` are about to be taken in.
    pub(crate) fn note_batches<'a>(
        &mut self,
        fetch_offset: i64,
        batches: impl Iterator<Item = &'a ClosedBatch> + Clone,
        left_out: &LeftOut,
    ) {
        if self.keeps_offsets() {
            let headers = batches.clone().map(ClosedBatch::header);
            let whole = headers.filter(|header| !left_out.touches(header.base_offset, header.last_offset()));
            self.copied.producers.on_fetched(fetch_offset, whole);
        }
        self.copied.fetched.extend(fetch_offset, batches);
    }

    /// The position is about to be stored. Returns the size of the batch that was kept for the hash of its last record.
    pub(crate) fn settle_fingerprint(&mut self, may_open: bool) -> Option<usize> {
        let limit = may_open.then_some(self.rules.settings.decompression_limit);
        self.copied.fetched.settle(&mut self.copied.position, limit)
    }

    pub(crate) fn poll_target_read(&mut self) -> Option<TargetRead> {
        self.phase.window_mut()?.read_back.poll(self.generation)
    }

    /// The read has failed: the partition shows `state`, and starts over from the target's end.
    pub fn on_target_read_failed(&mut self, read: TargetRead, state: PartitionState, now_ms: u64) {
        if read.generation == self.generation {
            self.on_target_end_failed(now_ms, state);
        }
    }

    /// Takes in what was read. A response without records stands for an offset that is out of range or damaged.
    pub fn on_target_read(&mut self, read: TargetRead, data: &PartitionData, identities: &Identities) {
        let closed = |entry| if let Ok(Entry::Closed(batch)) = entry { Some(batch) } else { None };
        let batches = Vec::from_iter(entries_of(data).filter_map(closed));
        let (limit, keeps_offsets) = (self.rules.settings.decompression_limit, self.keeps_offsets());
        let by_offset = keeps_offsets && self.rules.write.source_is_compacted;
        let Some(window) = self.phase.window_mut().filter(|_| read.generation == self.generation) else {
            return;
        };
        let read_back = &mut window.read_back;
        if !read_back.on_response(read, !batches.is_empty()) {
            return;
        }
        match read.subject {
            Subject::LastRecord => {
                read_back.last_record = None;
                batches.first().into_iter().for_each(|batch| self.on_last_record(read.offset, batch));
            }
            Subject::Counted => read_back.add_copies(&batches, identities, by_offset, limit),
            Subject::Unexplained => {
                let found = read_back.find_next(&batches, AbortedTransactions::of(data), identities, limit);
                read_back.finish();
                found.into_iter().for_each(|(offset, is_own)| self.on_next_record_found(offset, is_own));
            }
        }
    }

    fn on_last_record(&mut self, offset: i64, batch: &ClosedBatch) {
        let found = TargetFingerprint::at(offset, batch.header());
        match self.position().target_fingerprint {
            None => {
                self.copied.position.target_fingerprint = found;
                self.copied.store_again();
            }
            Some(known) if known.offset != offset || found == Some(known) => {}
            Some(_) if found.is_none() && self.rules.write.source_is_compacted => {}
            Some(_) => {
                self.copied.position.noticed_loss.lost_from = Some(offset);
                self.interrupt_before_others(Interruption::ReadEnd);
            }
        }
    }

    /// The target already has a record that was about to be written.
    fn on_next_record_found(&mut self, target_offset: i64, is_own: bool) {
        let source_offset = self.position().source_offset;
        if is_own {
            return self.on_truncation(Truncation::somewhere_before(source_offset));
        }
        if self.rules.is_standby {
            // A producer that got no response before a move sends the same record again at the other cluster. The audit reports other tools.
            return;
        }
        let detail = format!(
            "the remote partition already has records from source offset {source_offset} on, for example at its offset {target_offset}: \
             another tool has continued the copy, or the target has lost the latest position of this partition. Run `strait repair \
             recopy`, or run `strait repair reset` with `--to-offset` and the first source offset that the target lacks"
        );
        self.interrupt_before_others(Interruption::Stop(PartitionState::Diverged { detail }));
    }

    /// Takes the position back before the records of others, so that the next look at the target's end meets them again.
    fn interrupt_before_others(&mut self, interruption: Interruption) {
        if let Some(offset) = self.phase.window().and_then(|window| window.read_back.passed_from) {
            self.copied.position.target_offset = offset;
            if self.copied.map.end().target > offset {
                self.copied.restart_map();
            }
            self.copied.store_again();
        }
        self.event(|this| this.interrupt(interruption));
    }
}
