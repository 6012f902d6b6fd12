//! Record batches: closed (with a decoded header only), with a new producer or offset, and decoded to records.

// Errors.
mod error;
// The header.
mod header;
// CRC-32C.
mod crc;
// Batches with encoded records.
mod closed;
// A new offset and leader epoch.
mod assign;
// A new producer.
mod stamp;
// Decoded records.
mod record;
// Records that are not copied.
mod varint;
mod view;
// Compression.
mod compress;
// Decompression into reused memory.
mod decompressor;
mod lz4_frame;
// New batches.
mod builder;
// Removal of records.
mod retain;
// Commit and abort markers.
mod control;
// Message formats 0 and 1.
mod legacy;
// LZ4 frames of format 0.
mod lz4_header;

pub use assign::AssignedBatch;
pub use builder::{BatchBuilder, reencode};
pub use closed::{BatchIter, ClosedBatch, Entry, closed_batches};
pub use compress::{Compression, DecompressionLimit};
pub use control::{ControlKind, ControlRecord, control_record, marker_in};
pub use crc::crc32c;
pub use decompressor::Decompressor;
pub use error::{BatchError, CorruptBatchError, RecordTooLargeError};
pub use header::{Attributes, BatchHeader, HEADER_LENGTH};
pub use legacy::LegacyMessageSet;
pub use record::{Header, Record, open};
pub use stamp::{Stamp, StampedBatch};
pub use view::RecordView;
