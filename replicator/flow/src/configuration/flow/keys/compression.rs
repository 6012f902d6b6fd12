//! The keys `compression` and `compression_level`.

use strait_replicator_core::rewrite::Codec;

use super::{Compression, Flow};

impl Flow {
    /// The codec that all batches get, or `None` if each keeps the one that it has at the source.
    pub(crate) fn recompression(&self) -> Option<Codec> {
        let level = self.compression_level.map(i32::from);
        self.compression.codec().map(|compression| Codec { compression, level })
    }
}

/// Drops the level of `none`.
pub(super) fn settle(flow: &mut Flow) {
    if flow.compression == Compression::None {
        flow.compression_level = None;
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use strait_wire::batch;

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
}
