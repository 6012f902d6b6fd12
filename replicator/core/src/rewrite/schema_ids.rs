//! The schema ids that serializers put into records: a zero byte and four bytes in front of a key or value, or in a header.

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use strait_wire::batch::Record;

/// For each id of the source's registry, the id of the same schema in the target's.
pub type SchemaIds = BTreeMap<i32, i32>;

const KEY_HEADER: &[u8] = b"__key_schema_id";
const VALUE_HEADER: &[u8] = b"__value_schema_id";

/// The parts of a record that a serializer of a schema registry wrote.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SchemaParts {
    pub key: bool,
    pub value: bool,
}

impl SchemaParts {
    /// Replaces the ids of a record. The error is an id that has no counterpart.
    pub fn translate(self, record: &mut Record, counterpart: impl Fn(i32) -> Option<i32>) -> Result<(), i32> {
        let Record { key, value, headers, .. } = record;
        for (is_named, part, header_name) in [(self.key, key, KEY_HEADER), (self.value, value, VALUE_HEADER)]
        {
            if !is_named {
                continue;
            }
            // With a value in this header, the part has no prefix. A GUID in it is the same in both registries.
            let header = headers.iter_mut().rfind(|header| header.key == header_name);
            let header = header.filter(|header| header.value.is_some());
            if let Some(bytes) = header.map_or(part, |header| &mut header.value) {
                replace_id(bytes, &counterpart)?;
            }
        }
        Ok(())
    }

    /// Sets the ids to 0, so that a record and its translated copy are equal.
    pub fn erase(self, record: &mut Record) {
        let erased = self.translate(record, |_| Some(0));
        debug_assert!(erased.is_ok(), "every id has a counterpart");
    }
}

fn replace_id(bytes: &mut Bytes, counterpart: impl Fn(i32) -> Option<i32>) -> Result<(), i32> {
    let Some(&[0, id @ ..]) = bytes.first_chunk::<5>() else { return Ok(()) };
    let id = i32::from_be_bytes(id);
    let translated = counterpart(id).ok_or(id)?;
    if translated != id {
        let mut changed = BytesMut::from(bytes.as_ref());
        changed[1..5].copy_from_slice(&translated.to_be_bytes());
        *bytes = changed.freeze();
    }
    Ok(())
}
