//! The records of our compacted state topic: versioned binary keys and values, decoded within the bytes present.
//! An unknown version is an error, never a guess. Layout: version i16, kind u8, fields; numbers big-endian,
//! a string is its length as the shortest LEB128 and its UTF-8 bytes.

mod acl;
pub(crate) mod codec;
mod earlier;
mod feed;
mod isolation;
mod key;
mod position;
mod principal;
mod remote_topic;
mod rewind;
mod setting;
mod state;
mod value;

pub use feed::StoredFeed;
pub use isolation::Isolation;
pub use key::Key;
pub(crate) use key::PRODUCER_SEPARATOR;
pub use position::StoredPosition;
pub use remote_topic::RemoteTopic;
pub use rewind::Corrections;
pub use setting::Setting;
pub use state::{Owner, State};
pub use value::Value;

/// The version of keys, and of values that did not change since the first.
pub const VERSION: i16 = 0;
/// The version of positions, owners and losses. A daemon that does not know it stops at the first claim on a shard, before it can misread a position.
const NEWEST_VERSION: i16 = 2;
/// The version of records that a reader can do without: if it does not know their kind, it takes them for another writer's.
const OPTIONAL_VERSION: i16 = LAST_VERSION_OF_STRAIT + 1;

const KIND_PRODUCER: u8 = 1;
const KIND_POSITION: u8 = 2;
const KIND_OWNER: u8 = 3;
const KIND_LOSS: u8 = 4;
const KIND_TRANSACTIONAL_PRODUCER: u8 = 5;
const KIND_MAP_CHUNK: u8 = 6;
const KIND_ACL: u8 = 7;
const KIND_WORKER: u8 = 8;
/// Also of the values of both.
const KIND_QUOTA: u8 = 9;
const KIND_USER: u8 = 10;
const KIND_REMOTE_TOPIC: u8 = 11;
const KIND_SETTING: u8 = 12;
const KIND_CLEAN_STOP: u8 = 13;
const KIND_FEED: u8 = 14;
/// The kinds that have [`OPTIONAL_VERSION`].
const OPTIONAL_KINDS: [u8; 4] = [KIND_REMOTE_TOPIC, KIND_SETTING, KIND_CLEAN_STOP, KIND_FEED];

/// Why the bytes are no record of ours.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StateRecordError {
    #[error(
        "Strait's state record has version {version}, but this program reads only versions up to {NEWEST_VERSION}: a newer Strait wrote \
         the record, so upgrade this Strait instance"
    )]
    UnknownVersion { version: i16 },
    #[error(
        "Strait's state record is of kind {kind}, which does not exist in version {version} of the format"
    )]
    UnknownKind { kind: u8, version: i16 },
    #[error(
        "Strait's state record is truncated: {needed} bytes are needed at byte {at}, but only {remaining} are left"
    )]
    Truncated { at: usize, needed: u64, remaining: usize },
    #[error("Strait's state record is malformed: it has {remaining} unexpected trailing bytes at byte {at}")]
    TrailingBytes { at: usize, remaining: usize },
    #[error(
        "Strait's state record is malformed: the length at byte {at} is not encoded in its shortest form"
    )]
    MalformedLength { at: usize },
    #[error("Strait's state record is malformed: the string at byte {at} is not UTF-8")]
    NotUtf8 { at: usize },
    #[error("Strait's state record has the unknown code {code} at byte {at}")]
    UnknownCode { at: usize, code: i8 },
    #[error("Strait's state record is malformed: its JSON document does not have the expected form")]
    DamagedDocument,
}

/// Versions that a newer Strait may write. They are counted from 0, so bytes that begin with another byte are not Strait's.
const LAST_VERSION_OF_STRAIT: i16 = 255;

impl StateRecordError {
    /// Whether a newer Strait may have written it: nothing of it is guessed then, and it is not left out.
    pub fn is_of_newer_strait(&self) -> bool {
        match self {
            Self::UnknownVersion { version } => (0..=LAST_VERSION_OF_STRAIT).contains(version),
            Self::UnknownKind { .. } => true,
            Self::Truncated { .. }
            | Self::TrailingBytes { .. }
            | Self::MalformedLength { .. }
            | Self::NotUtf8 { .. }
            | Self::UnknownCode { .. }
            | Self::DamagedDocument => false,
        }
    }
}

#[cfg(test)]
mod tests;
