//! `strait check` without clusters.

use serde_json::Value;

use crate::support::server::unreachable_pair;
use crate::support::terminal::Terminal;

#[test]
fn each_test_that_cannot_run_is_named() {
    let terminal = Terminal::new(|_| Value::Null);
    terminal.write("strait.toml", &(unreachable_pair() + "offsets = 'same'"));
    terminal.expect("check --offline", 0, &["strait.toml: valid"]);
    let untested = [
        "could not test Strait's permissions, because west did not answer",
        "could not test whether the target has enough brokers and offers transactions",
        "could not test whether the target can preserve source offsets",
        "topics and groups were not tested",
        "permissions for a failover were not tested",
    ];
    terminal.expect("check --no-failover", 3, &untested);
}
