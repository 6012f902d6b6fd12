//! What a flow's keys and a remote topic's configs mean for fillers.

use std::sync::Arc;

use strait_replicator_core::copy::{Abilities, SameOffsetRules};
use strait_wire::batch::Compression;

use crate::configuration::{Flow, GapPadding};

/// The codec of fillers in a topic that has none of its own.
pub fn padding_codec(flow: &Flow) -> Compression {
    let is_refused = flow.recompression().is_some_and(|codec| codec.compression == Compression::None);
    if is_refused { Compression::None } else { Compression::Zstd }
}

/// The codec that a topic's `compression.type` names. It is `None` for `producer`.
pub fn stored_codec(compression_type: &str) -> Option<Compression> {
    let name = if compression_type == "uncompressed" { "none" } else { compression_type };
    let codecs =
        [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
    codecs.into_iter().find(|codec| codec.name() == name)
}

/// The rules for a remote topic that has the [`stored_codec`] `codec`.
pub fn offset_rules(
    flow: &Flow,
    abilities: Arc<Abilities>,
    may_delete: bool,
    codec: Option<Compression>,
) -> SameOffsetRules {
    SameOffsetRules {
        abilities,
        may_delete,
        deletes_older_records: flow.retention_gap_padding == GapPadding::Fillers,
        required_codec: codec.or(Some(padding_codec(flow)).filter(|codec| *codec == Compression::None)),
    }
}
