//! The record of a position, and its bytes.

use std::sync::Arc;

use bytes::Bytes;
use strait_wire::ids::Uuid;

use super::StateRecordError;
use super::codec::{Reader, Writer};
use crate::copy::{
    Alignment, EmptiedTarget, Fingerprint, LateRange, LeftPosition, NoticedLoss, PendingDeletion,
    ProducerRuns, TargetFingerprint, Truncation, TruncationKind,
};
use crate::offset_map::OffsetMap;

/// The index of each is its code.
const TRUNCATION_KINDS: [TruncationKind; 4] = [
    TruncationKind::Shortened,
    TruncationKind::ShortenedEarlier,
    TruncationKind::Replaced,
    TruncationKind::ReplacedEarlier,
];

/// How far a partition is copied. [`Position`](crate::copy::Position) explains the fields that it has too.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredPosition {
    /// The owner's generation that wrote it: one of an earlier owner, written later, does not count.
    pub generation: i64,
    pub source_topic_id: Uuid,
    pub leader_epoch: i32,
    /// Next to copy.
    pub source_offset: i64,
    /// Everything copied is below it.
    pub target_offset: i64,
    /// Sequence of the next record, by origin cluster id.
    pub sequences: Vec<(String, i32)>,
    /// The newest part of the offset map; empty if it is unknown.
    pub map: Bytes,
    /// `None` if it is unknown.
    pub remote_topic: Option<Arc<str>>,
    pub fingerprint: Option<Box<Fingerprint>>,
    pub target_fingerprint: Option<TargetFingerprint>,
    pub sequence_shift: i32,
    pub filter_hash: i32,
    pub producer_serial: u16,
    pub has_late_requests: bool,
    pub is_redirected: bool,
    /// Empty if there is none.
    pub layout: Box<[u8]>,
    pub outlives_source: bool,
    pub noticed_loss: NoticedLoss,
    pub emptied: Option<EmptiedTarget>,
    /// It is boxed because readers keep many positions, and few have one.
    pub alignment: Option<Box<Alignment>>,
    pub producers: ProducerRuns,
    pub deletion: Option<Box<PendingDeletion>>,
}

impl StoredPosition {
    /// The newest part of the offset map. One that cannot be read begins at the position.
    pub fn offset_map(&self) -> OffsetMap {
        let new = || OffsetMap::new(self.source_offset, self.target_offset);
        let stored = (!self.map.is_empty()).then(|| OffsetMap::restore(&self.map).ok());
        let mut map = stored.flatten().unwrap_or_else(new);
        map.advance(self.source_offset);
        map
    }

    pub(super) fn write(&self, out: &mut Writer) {
        out.i64(self.generation);
        out.uuid(self.source_topic_id);
        out.i32(self.leader_epoch);
        out.i64(self.source_offset);
        out.i64(self.target_offset);
        out.count(self.sequences.len());
        for (origin, sequence) in &self.sequences {
            out.string(origin);
            out.i32(*sequence);
        }
        out.bytes(&self.map);
        out.option(self.remote_topic.as_deref(), Writer::string);
        out.option(self.fingerprint.as_deref(), |out, batch| {
            out.i64(batch.first_offset);
            out.i64(batch.last_offset);
            out.i32(batch.crc.cast_signed());
            out.option(batch.max_timestamp, Writer::i64);
            out.option(batch.record, |out, (offset, hash)| {
                out.i64(offset);
                out.i32(hash.cast_signed());
            });
        });
        out.option(self.target_fingerprint, |out, record| {
            out.i64(record.offset);
            out.option(record.producer_id, Writer::i64);
        });
        out.i32(self.sequence_shift);
        out.i32(self.filter_hash);
        out.i16(self.producer_serial.cast_signed());
        out.bool(self.has_late_requests);
        out.bool(self.is_redirected);
        out.bytes(&self.layout);
        out.bool(self.outlives_source);
        write_loss(out, self.noticed_loss);
        out.option(self.emptied, |out, emptied| {
            let refills_from = match emptied {
                EmptiedTarget::RefillBetween(from, _) => Some(from),
                EmptiedTarget::ReportUntil(_) => None,
            };
            out.option(refills_from, Writer::i64);
            out.i64(emptied.end());
        });
        out.option(self.alignment.as_deref(), write_alignment);
        out.bytes(self.producers.bytes());
        out.option(self.deletion.as_deref(), |out, deletion| {
            out.i64(deletion.at_ms);
            out.i64(deletion.below);
        });
    }

    pub(super) fn read(input: &mut Reader<'_>) -> Result<Self, StateRecordError> {
        Ok(Self {
            generation: input.i64()?,
            source_topic_id: input.uuid()?,
            leader_epoch: input.i32()?,
            source_offset: input.i64()?,
            target_offset: input.i64()?,
            sequences: input.list(|input| Ok((input.string()?, input.i32()?)))?,
            map: Bytes::copy_from_slice(input.bytes()?),
            remote_topic: input.option(|input| Ok(input.str()?.into()))?,
            fingerprint: input.option(|input| {
                Ok(Box::new(Fingerprint {
                    first_offset: input.i64()?,
                    last_offset: input.i64()?,
                    crc: input.i32()?.cast_unsigned(),
                    max_timestamp: input.option(Reader::i64)?,
                    record: input.option(|input| Ok((input.i64()?, input.i32()?.cast_unsigned())))?,
                }))
            })?,
            target_fingerprint: input.option(|input| {
                Ok(TargetFingerprint { offset: input.i64()?, producer_id: input.option(Reader::i64)? })
            })?,
            sequence_shift: input.i32()?,
            filter_hash: input.i32()?,
            producer_serial: input.i16()?.cast_unsigned(),
            has_late_requests: input.bool()?,
            is_redirected: input.bool()?,
            layout: input.bytes()?.into(),
            outlives_source: input.bool()?,
            noticed_loss: read_loss(input)?,
            emptied: input.option(|input| {
                Ok(match input.option(Reader::i64)? {
                    Some(from) => EmptiedTarget::RefillBetween(from, input.i64()?),
                    None => EmptiedTarget::ReportUntil(input.i64()?),
                })
            })?,
            alignment: input.option(read_alignment)?.map(Box::new),
            producers: ProducerRuns::from_bytes(input.bytes()?),
            deletion: input
                .option(|input| Ok(Box::new(PendingDeletion { at_ms: input.i64()?, below: input.i64()? })))?,
        })
    }
}

fn write_loss(out: &mut Writer, loss: NoticedLoss) {
    out.option(loss.lost_from, Writer::i64);
    out.option(loss.short_end, Writer::i64);
    out.option(loss.at_source, |out, truncation| {
        out.i64(truncation.offset);
        out.i32(truncation.leader_epoch);
        out.u8(TRUNCATION_KINDS.iter().take_while(|kind| **kind != truncation.kind).count() as u8);
    });
}

fn read_loss(input: &mut Reader<'_>) -> Result<NoticedLoss, StateRecordError> {
    Ok(NoticedLoss {
        lost_from: input.option(Reader::i64)?,
        short_end: input.option(Reader::i64)?,
        at_source: input.option(|input| {
            Ok(Truncation {
                offset: input.i64()?,
                leader_epoch: input.i32()?,
                kind: input.code(|code| TRUNCATION_KINDS.get(usize::try_from(code).ok()?).copied())?,
            })
        })?,
    })
}

fn write_alignment(out: &mut Writer, alignment: &Alignment) {
    out.bool(alignment.is_padding);
    out.bool(alignment.has_no_fillers);
    out.option(alignment.padded, |out, (from, to)| {
        out.i64(from);
        out.i64(to);
    });
    out.count(alignment.late.len());
    for late in &alignment.late {
        out.i64(late.first_offset);
        out.i64(late.last_offset);
        out.i64(late.shift);
    }
    out.option(alignment.last_copy, Writer::i64);
    out.option(alignment.left_position, |out, left| {
        out.i64(left.source_offset);
        out.i32(left.sequence);
    });
}

fn read_alignment(input: &mut Reader<'_>) -> Result<Alignment, StateRecordError> {
    Ok(Alignment {
        is_padding: input.bool()?,
        has_no_fillers: input.bool()?,
        padded: input.option(|input| Ok((input.i64()?, input.i64()?)))?,
        late: input.list(|input| {
            Ok(LateRange { first_offset: input.i64()?, last_offset: input.i64()?, shift: input.i64()? })
        })?,
        last_copy: input.option(Reader::i64)?,
        left_position: input
            .option(|input| Ok(LeftPosition { source_offset: input.i64()?, sequence: input.i32()? }))?,
    })
}
