//! Tests of the `strait` executable that need no Apache Kafka, and checks of the repository's own files.

mod access;
mod check;
mod command_line;
mod configuration;
mod control_commands;
mod demo;
mod deploy;
mod documentation;
mod documented_commands;
mod error_codes;
mod export;
mod gateway;
mod import;
mod init;
mod layering;
mod logins;
mod open_files;
mod rest_input;
mod status;
mod support;
mod visible_commands;
mod wording;
