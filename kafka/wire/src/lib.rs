//! The Kafka protocol: encoding and decoding of messages and record batches, without I/O.

// `#[derive(Message)]` refers to this crate by its name.
extern crate self as strait_wire;

// Identifiers.
pub mod ids;
// API keys and error codes.
pub mod api_key;
pub mod error_code;
// Encoding and decoding.
pub mod codec;
// Record batches in a message.
pub mod record_data;
// Schemas of all messages.
pub mod schema;
// One file for each API key.
pub mod message;
// Subscriptions and assignments of consumers.
pub mod consumer_protocol;
// Principals of forwarded requests.
pub mod principal;
// Records of the metadata log.
pub mod metadata_record;
// Record batches, records, compression.
pub mod batch;
// Records of MirrorMaker 2.
pub mod mm2;
