//! Warns of feature levels that this version does not know.

use strait_broker_core::metadata::{ClusterImage, unknown_levels};

/// The command continues, because an incomplete backup is better than none when the controllers are lost.
pub(super) fn warn_of_unknown_levels(image: &ClusterImage) {
    for problem in unknown_levels(image) {
        tracing::warn!("{problem}. The metadata that Strait reads may be incomplete; upgrade Strait");
    }
}
