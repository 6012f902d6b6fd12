//! The compression of MirrorMaker 2's producer.

use super::Draft;
use crate::import::settings::Reader;

/// Where a setting of the producer can be, the strongest first.
const PREFIXES: [&str; 3] = ["producer.override.", "target.producer.", "producer."];
/// Those of `compression_level`.
const LEVELS: (i64, i64) = (1, 9);

pub(super) fn translate(reader: &mut Reader<'_>, draft: &mut Draft) {
    let Some(name) = producer_key(reader, "compression.type") else { return };
    match reader.text(&name).map(|text| text.to_ascii_lowercase()).as_deref() {
        None => {}
        Some("none") => reader.note(&name, "batches keep the codec that they have at the source"),
        Some(codec @ ("gzip" | "snappy" | "lz4" | "zstd")) => {
            draft.set(reader, "compression", &name, codec);
            level(reader, codec, draft);
        }
        // Files with such a value ran before the key had an effect.
        Some(other) => {
            reader.note(&name, format!("`{other}` is not one of none, gzip, snappy, lz4 and zstd"))
        }
    }
}

fn level(reader: &mut Reader<'_>, codec: &str, draft: &mut Draft) {
    let name = producer_key(reader, &format!("compression.{codec}.level"));
    let Some(name) = name.filter(|_| matches!(codec, "gzip" | "zstd")) else { return };
    // With these the codecs take their defaults.
    let is_default = |level: &i64| matches!((codec, level), ("gzip", -1) | ("zstd", 0));
    let Some(level) = reader.number(&name).filter(|level| !is_default(level)) else { return };
    let nearest = level.clamp(LEVELS.0, LEVELS.1);
    if nearest != level {
        reader.note(
            &name,
            format!(
                "level {nearest} is used instead, because Strait supports the compression levels {} to {}",
                LEVELS.0, LEVELS.1
            ),
        );
    }
    draft.set(reader, "compression_level", &name, nearest);
}

fn producer_key(reader: &Reader<'_>, key: &str) -> Option<String> {
    PREFIXES.iter().map(|prefix| format!("{prefix}{key}")).find(|name| reader.raw(name).is_some())
}
