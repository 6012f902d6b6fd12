//! Where a partition with `offsets = "same"` does not, or does not yet, have the offsets of its source.

use serde::Serialize;
use strait_replicator_core::copy::Alignment;
use utoipa::ToSchema;

/// How the offsets of a remote partition compare with those of its source.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SameOffsetsStatus {
    /// Offsets that must still be filled before the next record can be written.
    pub padding_offsets: i64,
    /// The records that have another offset at the target, oldest first.
    pub shifted: Vec<ShiftedRange>,
    /// Holes of a compacted topic hold fillers, which the target's log cleaner has not removed yet.
    pub has_copies: bool,
    #[serde(skip)]
    pub alignment: Alignment,
}

/// Source offsets whose records have other offsets at the target.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct ShiftedRange {
    pub first_offset: i64,
    pub last_offset: i64,
    /// The largest difference between a target offset and its source offset.
    pub shift: i64,
}

impl SameOffsetsStatus {
    pub(crate) fn new(alignment: &Alignment, padding_offsets: i64) -> Self {
        let shifted = alignment.late.iter().map(|late| ShiftedRange {
            first_offset: late.first_offset,
            last_offset: late.last_offset,
            shift: late.shift,
        });
        // Padding that has reached its goal is not finished before the fillers are deleted.
        let padding_offsets = padding_offsets.max(alignment.is_padding.into());
        let has_copies = alignment.last_copy.is_some();
        Self { padding_offsets, shifted: shifted.collect(), has_copies, alignment: alignment.clone() }
    }
}
