//! Positions as Strait stored them up to 0.4.0.
//!
//! Their list of sequences also has the fields that were added over time, under names that begin with `#`. Most of these have
//! their values in the name, as numbers with colons between them. Version 0 of the record has no offset map.

use bytes::Bytes;

use crate::copy::{
    Alignment, EmptiedTarget, LateRange, Layout, LeftPosition, NoticedLoss, ProducerRuns, Truncation,
    TruncationKind,
};
use crate::state_record::codec::Reader;
use crate::state_record::{StateRecordError, StoredPosition};

const TRUNCATIONS: [(&str, TruncationKind); 4] = [
    ("#shortened:", TruncationKind::Shortened),
    ("#shortened-earlier:", TruncationKind::ShortenedEarlier),
    ("#replaced:", TruncationKind::Replaced),
    ("#replaced-earlier:", TruncationKind::ReplacedEarlier),
];

pub(in crate::state_record) fn position(input: &mut Reader<'_>) -> Result<StoredPosition, StateRecordError> {
    let (generation, source_topic_id, leader_epoch) = (input.i64()?, input.uuid()?, input.i32()?);
    let (source_offset, target_offset) = (input.i64()?, input.i64()?);
    let listed = input.list(|input| Ok((input.str()?, input.i32()?)))?;
    let (fields, sequences): (Vec<_>, Vec<_>) =
        listed.into_iter().partition(|(name, _)| name.starts_with('#'));
    let fields = Fields(fields);
    Ok(StoredPosition {
        generation,
        source_topic_id,
        leader_epoch,
        source_offset,
        target_offset,
        sequences: sequences.into_iter().map(|(origin, sequence)| (origin.to_owned(), sequence)).collect(),
        map: if input.version == 0 { Bytes::new() } else { Bytes::copy_from_slice(input.bytes()?) },
        remote_topic: fields.after("#to:").next().map(|(topic, _)| topic.into()),
        fingerprint: None,
        target_fingerprint: None,
        sequence_shift: fields.value("#shift"),
        filter_hash: fields.value("#filter"),
        producer_serial: 0,
        has_late_requests: false,
        is_redirected: false,
        // In a stretch, records with consecutive offsets followed a transaction. Its `#marker` is found like another writer's.
        layout: if fields.has("#stretch") {
            Layout::default().encode(&[])[..].into()
        } else {
            Box::default()
        },
        outlives_source: fields.has("#outlives"),
        noticed_loss: fields.noticed_loss(),
        emptied: fields.emptied(),
        alignment: fields.has("#same").then(|| Box::new(fields.alignment())),
        producers: ProducerRuns::default(),
        deletion: None,
    })
}

/// The entries of the list that are no sequences.
struct Fields<'a>(Vec<(&'a str, i32)>);

impl Fields<'_> {
    fn value(&self, wanted: &str) -> i32 {
        self.0.iter().find(|(name, _)| *name == wanted).map_or(0, |(_, value)| *value)
    }

    fn has(&self, name: &str) -> bool {
        self.value(name) != 0
    }

    /// The rest of each name that has this prefix, and its value.
    fn after(&self, prefix: &str) -> impl Iterator<Item = (&str, i32)> {
        self.0.iter().filter_map(move |(name, value)| Some((name.strip_prefix(prefix)?, *value)))
    }

    fn all_numbers<const N: usize>(&self, prefix: &str) -> impl Iterator<Item = [i64; N]> {
        self.after(prefix).filter_map(|(text, _)| {
            text.split(':').map(|number| number.parse().ok()).collect::<Option<Vec<i64>>>()?.try_into().ok()
        })
    }

    fn numbers<const N: usize>(&self, prefix: &str) -> Option<[i64; N]> {
        self.all_numbers(prefix).next()
    }

    fn offset(&self, prefix: &str) -> Option<i64> {
        self.numbers(prefix).map(|[offset]| offset)
    }

    fn noticed_loss(&self) -> NoticedLoss {
        let at_source = TRUNCATIONS.into_iter().find_map(|(prefix, kind)| {
            let [offset, leader_epoch] = self.numbers(prefix)?;
            Some(Truncation { offset, leader_epoch: leader_epoch.try_into().ok()?, kind })
        });
        NoticedLoss { lost_from: self.offset("#lost:"), short_end: self.offset("#short:"), at_source }
    }

    fn emptied(&self) -> Option<EmptiedTarget> {
        let refill = self.after("#refill:").find_map(|(range, _)| {
            let (from, end) = range.split_once('-').unwrap_or(("0", range));
            Some(EmptiedTarget::RefillBetween(from.parse().ok()?, end.parse().ok()?))
        });
        refill.or_else(|| self.offset("#unreturned:").map(EmptiedTarget::ReportUntil))
    }

    fn alignment(&self) -> Alignment {
        let late =
            |[first_offset, last_offset, shift]: [i64; 3]| LateRange { first_offset, last_offset, shift };
        Alignment {
            is_padding: self.has("#padding"),
            has_no_fillers: self.has("#no-fillers"),
            padded: self.numbers("#padded:").map(|[from, to]| (from, to)),
            late: self.all_numbers("#late:").map(late).collect(),
            last_copy: self.offset("#copy:"),
            left_position: self.numbers("#left:").and_then(|[source_offset, sequence]| {
                Some(LeftPosition { source_offset, sequence: sequence.try_into().ok()? })
            }),
        }
    }
}
