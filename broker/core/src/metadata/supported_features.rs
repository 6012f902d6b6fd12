//! The feature levels that this broker can serve as a member of an Apache Kafka cluster.

use strait_wire::message::broker_registration::Feature;

/// `metadata.version` 4.0-IV3 to 4.4-IV2. Share groups and streams groups are not served.
const RANGES: [(&str, i16, i16); 7] = [
    ("eligible.leader.replicas.version", 0, 1),
    ("group.version", 0, 1),
    ("kraft.version", 0, 1),
    ("metadata.version", 25, 33),
    ("share.version", 0, 0),
    ("streams.version", 0, 0),
    ("transaction.version", 0, 2),
];

/// The features of this broker's registration.
pub fn supported_features() -> Vec<Feature> {
    let feature = |(name, min, max): (&str, i16, i16)| Feature {
        name: name.to_owned(),
        min_supported_version: min,
        max_supported_version: max,
    };
    RANGES.map(feature).into()
}
