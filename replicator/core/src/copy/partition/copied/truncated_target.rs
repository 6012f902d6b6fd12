//! Where a partition continues after the target has lost records that it had acknowledged.

use super::super::rules::Delivery;
use super::Copied;
use crate::copy::identity::Origin;
use crate::copy::position::{Beyond, Position, Sequence, Sequences, TargetEnd, beyond};
use crate::offset_map::{Located, Translation};
use crate::offsets::Downstream;

impl Copied {
    /// Takes the target's end for what was written. Returns the source offset that follows it if that is known, and moves there.
    pub(in crate::copy::partition) fn accept_truncated_target(
        &mut self,
        tail: &TargetEnd,
        delivery: Delivery,
    ) -> Option<i64> {
        let from = self.source_of_tail(tail);
        let sequence = tail.sequences.iter().next();
        // If the position stays, batches that the target accepted beyond it after its loss must still be counted off.
        let written = match beyond(&Position { target_offset: 0, ..self.position.clone() }, tail) {
            Beyond::Records(written) if from.is_none() => written.iter().map(|(_, records)| records).sum(),
            Beyond::Records(_) | Beyond::Truncated { .. } => 0,
        };
        self.position.sequences = match (delivery, sequence, from) {
            (Delivery::AtLeastOnce, ..) => Sequences::default(),
            (Delivery::Once, ..) if written > 0 => self.position.sequences.clone(),
            (Delivery::Once, Some(_), _) => tail.sequences.iter().collect(),
            // A target that does not know the producer accepts any sequence. If it is empty, the next look at its end
            // restarts the sequences.
            (Delivery::Once, None, from) => {
                let sequence = from.map_or(Sequence::FIRST, |from| self.position.gap_free_sequence(from));
                [(Origin::SOURCE, sequence)].into_iter().collect()
            }
        };
        self.position.target_offset = (tail.log_end - written).max(0);
        (self.position.marker_follows, self.position.continues_by_sequence) = (false, false);
        self.is_changed = true;
        self.restart_map();
        from.inspect(|from| self.jump_to(*from))
    }

    /// What of the source follows the target's last record, after it lost some.
    fn source_of_tail(&self, tail: &TargetEnd) -> Option<i64> {
        if tail.log_end == 0 {
            // All is copied again: from where copying began, if the map reaches back so far.
            let begin = self.map.begin();
            return Some(if begin.target == 0 { begin.source } else { 0 });
        }
        let is_counted =
            self.position.is_gap_free() && tail.sequences.iter().all(|(origin, _)| origin == Origin::SOURCE);
        let behind = |missing: i64| Some(self.position.source_offset - missing).filter(|from| *from >= 0);
        if is_counted && let Some((_, sequence)) = tail.sequences.iter().next() {
            return behind(self.position.sequences.get(Origin::SOURCE).since(sequence));
        }
        match self.map.locate_back(Downstream::offset(tail.log_end)) {
            Located::Known(Translation::Exact(source)) => Some(source.value()),
            _ if is_counted => behind(self.position.target_offset - tail.log_end),
            Located::Known(_) | Located::InChunk(_) => None,
        }
    }
}
