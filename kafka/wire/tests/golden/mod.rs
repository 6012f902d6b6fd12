//! Bytes of Apache Kafka: segments of brokers and requests of Java clients. README.md describes how they were captured.

// Log segments in formats 0, 1 and 2.
mod segments;
// Requests and responses.
mod wire;
