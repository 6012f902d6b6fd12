//! The keys `compression` and `compression_level`.
//!
//! The released enum [`Compression`] is exhaustive, so it cannot get a variant for `compression = "none"`. A [`Flow`]
//! holds that value as `Compression::Source` with level 0, which no file can give, and this module translates.

use serde::Deserialize;
use serde::de::Error;
use serde_json::Value;
use strait_replicator_core::rewrite::Codec;
use strait_wire::batch;

use super::{Compression, Flow};
use crate::configuration::key::{Key, Kind, TableReader, json_of};

const NONE: &str = "none";
const FIELDS_OF_NONE: (Compression, Option<u16>) = (Compression::Source, Some(0));

pub(super) const KIND: Kind = Kind::Enum(&["source", NONE, "gzip", "snappy", "lz4", "zstd"]);

impl Flow {
    /// The codec that all batches get, or `None` if each keeps the one that it has at the source.
    pub(crate) fn recompression(&self) -> Option<Codec> {
        if is_none(self) {
            return Some(batch::Compression::None.into());
        }
        let level = self.compression_level.map(i32::from);
        self.compression.codec().map(|compression| Codec { compression, level })
    }
}

fn is_none(flow: &Flow) -> bool {
    (flow.compression, flow.compression_level) == FIELDS_OF_NONE
}

pub(super) fn is_of_type(value: &Value) -> bool {
    value == NONE || Compression::deserialize(value).is_ok()
}

/// Reads both keys. A key that is not given keeps its value.
pub(super) fn take(flow: &mut Flow, values: &mut TableReader) -> Result<(), serde_json::Error> {
    let (mut name, mut level) = spelled(flow);
    values.take("compression", &mut name)?;
    values.take("compression_level", &mut level)?;
    if level == FIELDS_OF_NONE.1 {
        return Err(Error::custom("`compression_level`: 0 is not allowed, only 1 to 9"));
    }
    let wrong = |error| Error::custom(format!("`compression`: {error}, or `{NONE}`"));
    (flow.compression, flow.compression_level) =
        if name == NONE { FIELDS_OF_NONE } else { (Compression::deserialize(name).map_err(wrong)?, level) };
    Ok(())
}

fn spelled(flow: &Flow) -> (Value, Option<u16>) {
    if is_none(flow) { (NONE.into(), None) } else { (json_of(&flow.compression), flow.compression_level) }
}

/// The value of one of the two keys as a file has it, or `None` for other keys.
pub(super) fn value(flow: &Flow, key: &Key) -> Option<Value> {
    match key.name() {
        "compression" => Some(spelled(flow).0),
        "compression_level" => Some(json_of(&spelled(flow).1)),
        _ => None,
    }
}

pub(super) fn is_changed(flow: &Flow, other: &Flow, key: &Key) -> Option<bool> {
    Some(value(flow, key)? != value(other, key)?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn with(flow: &Flow, name: &str, value: Value) -> Flow {
        flow.with_settings([(name.to_owned(), value)].into_iter().collect()).expect("a valid setting")
    }

    #[test]
    fn none_is_read_shown_and_changed_like_any_other_codec() {
        let file = json!({ "source": "east", "target": "west", "compression": "none" });
        let none: Flow = serde_json::from_value(file).expect("a flow");
        assert_eq!(none.recompression(), Some(batch::Compression::None.into()));
        let changed = Flow::new("east", "west").changed_keys(&none);
        assert_eq!(Vec::from_iter(changed.iter().map(|key| key.name())), ["compression"]);
        let shown = none.values().into_iter().filter(|(key, _)| key.name().starts_with("compression"));
        assert_eq!(Vec::from_iter(shown.map(|(_, value)| value)), [json!("none"), Value::Null]);

        assert_eq!(with(&none, "compression_level", json!(3)), none);
        assert_eq!(with(&none, "compression", json!("source")).recompression(), None);
        let zstd = with(&none, "compression", json!("zstd"));
        assert_eq!(zstd.recompression(), Some(batch::Compression::Zstd.into()));
        assert_eq!(with(&zstd, "compression", json!("none")), none);
    }

    #[test]
    fn level_zero_is_refused() {
        let file = json!({ "source": "east", "target": "west", "compression_level": 0 });
        assert!(serde_json::from_value::<Flow>(file).is_err());
    }
}
