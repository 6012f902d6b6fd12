//! Rounds of partitions that keep their offsets (`flow/copy/rounds.rs`, `flow/same_offsets/round.rs`).

use std::rc::Rc;

use strait_replicator_core::copy::{RequestRoom, RoundOutcome, RoundRoom, marker_epoch};
use strait_wire::error_code::ErrorCode;

use super::copy::Copy;
use super::positions::place_name;
use crate::network::Lost;

/// Few enough that padding and long gaps take several rounds.
const OFFSETS: i64 = 300;

impl Copy {
    pub(super) fn start_rounds(self: &Rc<Self>) {
        let Some(markers) = self.identities.borrow().of_markers() else { return };
        let request = RequestRoom { bytes: usize::MAX, is_target_slow: false };
        let room = RoundRoom { request, offsets: OFFSETS, unix_ms: self.context.executor.unix_ms() };
        let markers = (markers, marker_epoch(room.unix_ms));
        for index in self.indexes() {
            let round =
                self.partitions.borrow_mut()[index].replicator.take_round(&self.identities.borrow(), room);
            let (Some(round), place) = (round, self.place(index)) else { continue };
            self.context.flow.check_writer(self.generation);
            let records = round.batch.as_ref().map_or(0, |batch| batch.records);
            let sent =
                format!("{} round of {records} records and {} markers", place_name(&place), round.markers);
            self.context.note(|| sent.clone());
            let has_acknowledged_batch = records > 0 && round.markers == 0;
            let ended = self
                .context
                .rounds
                .submit(move |cluster, reply| cluster.write_round(place, &round, markers, reply));
            let copy = self.clone();
            self.context.spawn(async move {
                let outcome = match ended.await {
                    Ok(Ok(log_end)) => RoundOutcome::Ended { log_end },
                    Ok(Err(ErrorCode::NETWORK_EXCEPTION)) | Err(Lost) => RoundOutcome::Unknown,
                    Ok(Err(code)) if has_acknowledged_batch => RoundOutcome::BatchRefused(code),
                    Ok(Err(code)) => RoundOutcome::Refused(code),
                };
                copy.context.note(|| format!("{sent}: {outcome:?}"));
                let now = copy.now();
                let has_stopped = copy.with(index, |copied| {
                    let was_stopped = copied.replicator.state().is_stopped();
                    copied.replicator.on_round(outcome, now);
                    !was_stopped && copied.replicator.state().is_stopped()
                });
                if has_stopped {
                    copy.apply_loss_rules(index, |rules| rules.on_record_refused());
                }
            });
        }
    }
}
