//! Uses every public item of `strait-client`, `strait-wire`, `strait-broker` and `strait-replicator` the way a program
//! written against a released version may: it builds and destructures structs whole, matches enums exhaustively, calls
//! functions and implements traits. The code is only compiled, never run.
//!
//! If this program stops compiling, so do the programs of users. Change the library, not this program, as
//! "The promise to Rust programs" in CONTRIBUTING.md describes.

// Nothing calls this code, and it spells out what idiomatic code would leave to inference.
#![allow(unused, deprecated, irrefutable_let_patterns, non_local_definitions, clippy::all)]

mod usage;

/// Version 0.2.0, commit 3a32f65.
#[rustfmt::skip]
mod v0_2_0 {
    mod broker;
    mod client;
    mod replicator;
    mod wire;
}

/// Version 0.3.0, commit 23e5c886.
#[rustfmt::skip]
mod v0_3_0 {
    mod broker;
    mod client;
    mod replicator;
    mod wire;
}
