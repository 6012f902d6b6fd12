//! Constants of Kafka that concern single records.

/// The configs by which a topic refuses old records. Kafka 4.0 has removed the second one.
pub(super) const AGE_LIMITS: [&str; 2] =
    ["message.timestamp.before.max.ms", "message.timestamp.difference.max.ms"];
pub(super) const NO_PRODUCER_ID: i64 = -1;
