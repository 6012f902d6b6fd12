//! The two ways in which a partition's records get their offsets at the target, behind the calls that both have.

use super::appending::Appending;
use super::copied::Copied;
use super::end_verdict::{EndVerdict, SequenceBasis, began_at_first_sequence, judge};
use super::late_requests::LateRequests;
use super::outcome::{Interruption, Outgoing, Wants};
use super::rules::{Delivery, Rules};
use super::same_offsets::{Doubt, SameOffsets};
use super::uncounted::{RemoteLog, Uncounted};
use super::window::{RequestRoom, Window};
use crate::copy::identity::Identities;
use crate::copy::position::{Position, TargetEnd};
use crate::rewrite::Prepared;

/// Queues and sends a partition's batches.
#[derive(Debug)]
pub(super) enum Writer {
    Appending(Appending),
    SameOffsets(Box<SameOffsets>),
}

impl Writer {
    pub(super) fn appending_mut(&mut self) -> Option<&mut Appending> {
        if let Self::Appending(appending) = self { Some(appending) } else { None }
    }

    pub(super) fn same_offsets(&self) -> Option<&SameOffsets> {
        if let Self::SameOffsets(same) = self { Some(same) } else { None }
    }

    pub(super) fn same_offsets_mut(&mut self) -> Option<&mut SameOffsets> {
        if let Self::SameOffsets(same) = self { Some(same) } else { None }
    }

    /// `None` unless the partition keeps its offsets.
    pub(super) fn remote(&self) -> Option<RemoteLog> {
        self.same_offsets().map(SameOffsets::remote)
    }

    /// Queues an item that the target does not have yet.
    pub(super) fn enqueue(
        &mut self,
        item: Prepared,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        match self {
            Self::Appending(appending) => appending.enqueue(item, window, copied, rules),
            Self::SameOffsets(same) => same.enqueue(item, window, copied, rules),
        }
    }

    pub(super) fn wants(&self, window: &Window, position: &Position, rules: &Rules) -> Wants {
        match self {
            Self::Appending(_) => Appending::wants(window, rules),
            Self::SameOffsets(same) => same.wants(window, position, rules),
        }
    }

    /// Sends the batch that the partition wants to send.
    pub(super) fn send(
        &mut self,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
        identities: &Identities,
        room: RequestRoom,
    ) -> Result<Option<Outgoing>, Interruption> {
        match self {
            Self::Appending(appending) => appending.send(window, copied, rules, identities, room),
            Self::SameOffsets(same) => Ok(same.send(window, &copied.position, rules, identities, room)?),
        }
    }

    /// The window has taken in an acknowledgement.
    pub(super) fn on_acked(
        &mut self,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        match self {
            Self::Appending(appending) => {
                window.settle_skipped(copied);
                appending.clear_queued(window, copied, rules)
            }
            Self::SameOffsets(same) => Ok(same.on_acked(window, copied)?),
        }
    }

    /// A batch got no response, and may still arrive.
    pub(super) fn on_unanswered(&mut self, rules: &Rules) {
        match self {
            Self::Appending(_) if rules.settings.delivery == Delivery::AtLeastOnce => {}
            Self::Appending(appending) => appending.late = LateRequests::pending(),
            Self::SameOffsets(same) => same.doubt = Doubt::RAISED,
        }
    }

    /// Nobody has to wait for an earlier request any more. `were_any` means that some got no response.
    pub(super) fn end_wait_for_late_requests(&mut self, were_any: bool) {
        match self {
            Self::Appending(appending) if were_any => appending.late.end_wait(),
            Self::Appending(appending) => appending.late = LateRequests::default(),
            Self::SameOffsets(same) => same.doubt = Doubt::None,
        }
    }

    /// The target's end is read now.
    pub(super) fn on_reading_end(&mut self, now_ms: u64) {
        match self {
            Self::Appending(appending) => appending.late.on_reading_end(now_ms),
            Self::SameOffsets(same) => same.doubt.on_reading_end(now_ms),
        }
    }

    /// Takes in the end that a recovery has read. The position takes the target's sequences over if it has none of its own.
    pub(super) fn on_target_end(
        &mut self,
        tail: &TargetEnd,
        copied: &mut Copied,
        rules: &Rules,
        is_new_at_target: bool,
    ) -> EndVerdict {
        let basis = match self {
            Self::Appending(appending) => {
                if let Some(verdict) = appending.on_target_end(tail, copied, rules, is_new_at_target) {
                    return verdict;
                }
                if copied.adopts_sequences { SequenceBasis::Adopted } else { SequenceBasis::Exact }
            }
            Self::SameOffsets(same) => {
                if let Some(verdict) = same.on_target_end(tail, copied, rules, is_new_at_target) {
                    return verdict;
                }
                if rules.write.source_is_compacted { SequenceBasis::LowerBound } else { SequenceBasis::Exact }
            }
        };
        copied.accept_uncountable(tail, rules.settings.delivery);
        if let Some(offset) = copied.lost_from() {
            // The log may have grown beyond the position again.
            return EndVerdict::truncated(
                &copied.position,
                copied.position.target_offset - offset.min(tail.log_end),
            );
        }
        match began_at_first_sequence(&copied.position, tail) {
            Some(true) => copied.restart_sequences(),
            Some(false) => {}
            None => return EndVerdict::SearchLogLater,
        }
        judge(&copied.position, basis, tail)
    }

    /// The target has the `written` records beyond the position. Returns what the partition counts off.
    pub(super) fn on_counted(
        &mut self,
        mut written: Uncounted,
        tail: &TargetEnd,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Uncounted {
        if let Self::SameOffsets(same) = self {
            return same.on_counted(written, tail, copied, rules);
        }
        let Position { source_offset, target_offset, layout, .. } = &copied.position;
        match (layout, tail.extent) {
            // The target has deleted offsets beyond the position, and forgotten the flow's producer. Those may have had markers or
            // other writers' records, so counting them could skip records.
            (Some(_), Some(extent)) if tail.sequences.is_empty() => {
                copied.add_repeated(extent.log_start - target_offset)
            }
            (Some(layout), _) => written.locate(layout, *source_offset),
            (None, _) => {}
        }
        if written.total() == 0 {
            copied.position.target_offset = copied.position.target_offset.max(tail.log_end);
        }
        written
    }
}
