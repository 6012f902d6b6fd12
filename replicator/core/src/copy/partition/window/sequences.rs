//! Writing by sequence: each origin's batches are numbered, and the target accepts one only directly after the one before.

use strait_wire::batch::Stamp;

use crate::copy::identity::{Identities, Identity, Origin};
use crate::copy::partition::in_flight::Sent;
use crate::copy::position::{Position, Sequence};

/// What is known of one origin's writes in this window.
#[derive(Clone, Copy, Debug)]
struct Track {
    origin: Origin,
    next_sequence: Sequence,
    /// The target acknowledged a batch under this producer id.
    is_acknowledged: bool,
    /// No batch that can be the producer's last one at the target has a `max_timestamp` below this.
    oldest_timestamp: i64,
}

/// Stamps the batches. An origin begins with the sequence that the position has for it.
#[derive(Debug, Default)]
pub(in crate::copy::partition) struct SequenceWriter {
    tracks: Vec<Track>,
}

impl SequenceWriter {
    /// The stamp of a batch that is sent now.
    pub(in crate::copy::partition) fn stamp(
        &mut self,
        sent: &Sent,
        position: &Position,
        identities: &Identities,
    ) -> Stamp {
        let Identity { producer_id, producer_epoch } = identities
            .of(sent.origin)
            .expect("a batch is queued when its identity is known")
            .with_serial(position.producer_serial);
        let index = self.tracks.iter().position(|track| track.origin == sent.origin).unwrap_or_else(|| {
            let (origin, next_sequence) = (sent.origin, position.sequences.get(sent.origin));
            self.tracks.push(Track {
                origin,
                next_sequence,
                is_acknowledged: false,
                oldest_timestamp: i64::MAX,
            });
            self.tracks.len() - 1
        });
        let track = &mut self.tracks[index];
        let base_sequence = track.next_sequence.value();
        track.next_sequence = track.next_sequence.advance(sent.records);
        track.oldest_timestamp = track.oldest_timestamp.min(sent.max_timestamp);
        Stamp { producer_id, producer_epoch, base_sequence, transactional: false }
    }

    /// `is_last` means that no later batch is in flight. A batch without a producer has no sequence to advance.
    pub(super) fn on_acked(&mut self, sent: &Sent, is_last: bool, position: &mut Position) {
        let Some(track) = self.tracks.iter_mut().find(|track| track.origin == sent.origin) else { return };
        track.is_acknowledged = true;
        if is_last {
            track.oldest_timestamp = sent.max_timestamp;
        }
        position.sequences.advance(sent.origin, sent.records);
    }

    pub(in crate::copy::partition) fn next_sequence(&self, origin: Origin, position: &Position) -> Sequence {
        self.track(origin).map_or(position.sequences.get(origin), |track| track.next_sequence)
    }

    /// Whether the target will check the sequence of the next batch. Kafka expires a producer by the timestamp of its
    /// last batch and then accepts any sequence, so it would write a batch even if it had refused the one before.
    pub(super) fn is_proven(&self, origin: Origin, old_before_ms: i64) -> bool {
        self.track(origin)
            .is_some_and(|track| track.is_acknowledged && track.oldest_timestamp >= old_before_ms)
    }

    /// Whether records that came from a third cluster were sent.
    pub(in crate::copy::partition) fn has_other_origins(&self) -> bool {
        self.tracks.iter().any(|track| track.origin != Origin::SOURCE)
    }

    fn track(&self, origin: Origin) -> Option<&Track> {
        self.tracks.iter().find(|track| track.origin == origin)
    }
}
