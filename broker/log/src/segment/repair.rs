//! Repairs batches of which a single byte is wrong, where its value can be computed: fields that no checksum covers, the
//! checksum itself, and any byte of a marker. Without its marker a transaction would stay open, and hide all after it.

use strait_wire::batch::{ClosedBatch, ControlKind, HEADER_LENGTH, crc32c, marker_in};

const MAGIC: u8 = 2;
/// Bytes before the length counts.
const BEFORE_LENGTH: usize = 12;
const LENGTH_AT: usize = 8;
const MAGIC_AT: usize = 16;
const CRC_AT: usize = 17;
/// Where the bytes under the checksum begin.
const CHECKED_FROM: usize = 21;
/// Markers are shorter. In more bytes another change could have the same checksum.
const LONGEST_MARKER: usize = 128;

/// The batch that `bytes`, from its begin to its end, were before the damage. Its offset and epoch may still be wrong.
pub(super) fn repaired(bytes: &[u8]) -> Option<ClosedBatch> {
    let mut bytes = bytes.to_vec();
    let length = i32::try_from(bytes.len().checked_sub(BEFORE_LENGTH)?).ok()?;
    if bytes.len() < HEADER_LENGTH {
        return None;
    }
    bytes[LENGTH_AT..LENGTH_AT + 4].copy_from_slice(&length.to_be_bytes());
    bytes[MAGIC_AT] = MAGIC;
    let stored = u32::from_be_bytes(*bytes[CRC_AT..].first_chunk()?);
    let computed = crc32c(&bytes[CHECKED_FROM..]);
    let wrong_bytes = (stored ^ computed).to_be_bytes().iter().filter(|byte| **byte != 0).count();
    if wrong_bytes > 1 {
        return repaired_marker(bytes, stored);
    }
    bytes[CRC_AT..CHECKED_FROM].copy_from_slice(&computed.to_be_bytes());
    ClosedBatch::new(bytes.into()).ok()
}

/// The only marker with this checksum that differs in one byte.
fn repaired_marker(mut bytes: Vec<u8>, crc: u32) -> Option<ClosedBatch> {
    if bytes.len() > LONGEST_MARKER {
        return None;
    }
    let mut found = None;
    for at in CHECKED_FROM..bytes.len() {
        let before = bytes[at];
        for value in (0..=u8::MAX).filter(|value| *value != before) {
            bytes[at] = value;
            if crc32c(&bytes[CHECKED_FROM..]) == crc && found.replace(bytes.clone()).is_some() {
                return None;
            }
        }
        bytes[at] = before;
    }
    ClosedBatch::new(found?.into()).ok().filter(is_marker)
}

fn is_marker(batch: &ClosedBatch) -> bool {
    marker_in(batch)
        .ok()
        .flatten()
        .is_some_and(|marker| matches!(marker.kind, ControlKind::Abort | ControlKind::Commit))
}
