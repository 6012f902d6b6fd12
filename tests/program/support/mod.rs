//! What several tests of the program share.

pub(crate) mod demo;
pub(crate) mod files;
pub(crate) mod server;
pub(crate) mod terminal;
