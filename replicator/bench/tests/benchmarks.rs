//! The executable of the benchmarks. This test also makes Cargo build it for the tests with clusters.

use std::process::Command;

#[test]
fn a_benchmark_outside_a_checkout_says_what_it_needs() {
    let program = env!("CARGO_BIN_EXE_strait-bench");
    let folder = tempfile::tempdir().expect("a folder");
    let output = Command::new(program).arg("idle").current_dir(&folder).output().expect("it runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && said.contains("need a checkout"), "{said}");
}
