//! Filters and header changes. Each depends on the record alone, because recovery counts the records that pass.

use bytes::Bytes;
use strait_wire::batch::{Header, Record};

use super::SchemaParts;

/// What a flow does to the records of one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordRules {
    /// Unless this is empty, a record must meet one of these.
    pub keep_if: Vec<Condition>,
    /// A record must meet none of these.
    pub drop_if: Vec<Condition>,
    pub drop_headers: Vec<Bytes>,
    /// Appended after `drop_headers` were removed.
    pub add_headers: Vec<(Bytes, HeaderValue)>,
    /// The parts whose schema ids are translated.
    pub schema_parts: SchemaParts,
}

/// A record meets a condition if everything that is set holds for it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Condition {
    /// The name of a header, and the value that it must have, if any.
    pub header: Option<(Bytes, Option<Bytes>)>,
    pub key_prefix: Option<Bytes>,
    pub is_tombstone: Option<bool>,
}

/// The value of an added header.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HeaderValue {
    Constant(Bytes),
    /// In decimal digits.
    SourceOffset,
}

impl Condition {
    /// Tombstones often lack the headers of the records that they delete, and a dropped one would keep its key alive at the target.
    /// So unless the condition mentions tombstones, its header counts as `for_tombstones` for them.
    fn is_met_by(&self, record: &Record, for_tombstones: bool) -> bool {
        let is_tombstone = record.value.is_none();
        let has_header = |(name, value): &(Bytes, Option<Bytes>)| {
            if is_tombstone && self.is_tombstone.is_none() {
                return for_tombstones;
            }
            record
                .headers
                .iter()
                .any(|header| header.key == name && (value.is_none() || header.value == *value))
        };
        let has_prefix = |prefix: &Bytes| record.key.as_ref().is_some_and(|key| key.starts_with(prefix));
        self.is_tombstone.is_none_or(|wanted| wanted == is_tombstone)
            && self.key_prefix.as_ref().is_none_or(has_prefix)
            && self.header.as_ref().is_none_or(has_header)
    }

    fn write_to(&self, out: &mut Vec<u8>) {
        let (name, value) =
            self.header.as_ref().map_or((None, None), |(name, value)| (Some(name), value.as_ref()));
        for part in [name, value, self.key_prefix.as_ref()] {
            out.extend(part.map_or(u64::MAX, |part| part.len() as u64).to_be_bytes());
            out.extend(part.into_iter().flatten());
        }
        out.push(self.is_tombstone.map_or(2, u8::from));
    }
}

impl RecordRules {
    /// Whether batches can pass closed.
    pub fn is_empty(&self) -> bool {
        self.keep_if.is_empty()
            && self.drop_if.is_empty()
            && self.drop_headers.is_empty()
            && self.add_headers.is_empty()
            && self.schema_parts == SchemaParts::default()
    }

    /// Gives a record the headers of its copy, or returns false if it is not copied. Schema ids stay as they are.
    pub fn apply(&self, record: &mut Record) -> bool {
        let is_wanted = self.keep_if.is_empty() || self.keep_if.iter().any(|one| one.is_met_by(record, true));
        if !is_wanted || self.drop_if.iter().any(|one| one.is_met_by(record, false)) {
            return false;
        }
        record.headers.retain(|header| !self.drop_headers.contains(&header.key));
        for (name, value) in &self.add_headers {
            let value = match value {
                HeaderValue::Constant(value) => value.clone(),
                HeaderValue::SourceOffset => record.offset.to_string().into(),
            };
            record.headers.push(Header { key: name.clone(), value: Some(value) });
        }
        true
    }

    /// Identifies the filter in stored positions, so it must be the same in every version. It is 0 without a filter, and else positive.
    pub fn filter_hash(&self) -> i32 {
        if self.keep_if.is_empty() && self.drop_if.is_empty() {
            return 0;
        }
        let mut bytes = Vec::new();
        for conditions in [&self.keep_if, &self.drop_if] {
            bytes.extend((conditions.len() as u64).to_be_bytes());
            conditions.iter().for_each(|condition| condition.write_to(&mut bytes));
        }
        let fnv_1a = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
        (bytes.iter().fold(0x811c_9dc5, fnv_1a) >> 1).max(1).cast_signed()
    }
}
