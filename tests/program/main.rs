//! Tests of the `strait` executable that need no Apache Kafka, and checks of the repository's own files.

mod access;
mod command_line;
mod configuration;
mod control_commands;
mod demo;
mod deploy;
mod documentation;
mod documented_commands;
mod error_codes;
mod import;
mod layering;
mod logins;
mod rest_input;
mod support;
mod wording;
