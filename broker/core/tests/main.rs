//! The broker's rules against recordings of Apache Kafka, and the simulation of replicas.

mod internal_records;
mod producer_trace;
mod replicas;
mod schema;
mod validation_trace;
