//! The protocol against recorded bytes, Kafka's schemas and a second implementation.
//! `mutation` is a binary of its own, because it measures memory with its own allocator.

mod generate;
mod golden;
mod oracle;
mod schema;
mod versions;
