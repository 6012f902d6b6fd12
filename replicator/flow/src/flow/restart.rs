//! How one flow makes another read its state again, on whichever worker that runs.

use strait_replicator_core::state_record::{Key, Setting, Value};

use crate::clock::unix_ms;

/// The record that `strait flow restart` writes.
pub(super) fn restart_record(flow: &str) -> (Key, Value) {
    let setting = Setting { value: "true".to_owned(), at_ms: unix_ms(), ..Setting::default() };
    (Key::Setting { flow: flow.to_owned(), name: "restart".to_owned() }, Value::Setting(setting))
}
