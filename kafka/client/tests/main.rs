//! The client against a scripted broker, against key stores and settings of Kafka's tools, and against Apache Kafka.

mod apache_kafka;
mod fake_broker;
mod security;
mod settings;
