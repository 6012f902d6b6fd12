//! Constants of Kafka that concern single records.

pub(super) use strait_replicator_core::topic_plan::AGE_LIMITS;

pub(super) const NO_PRODUCER_ID: i64 = -1;
