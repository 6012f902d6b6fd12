//! The simulation of the whole product. `STRAIT_HISTORIES` is the number of seeds, 100 by default.

use std::process::Command;

fn search(arguments: &[&str]) {
    // Cargo's variable for this path has a hyphen in its name, so the shell of tests/compile drops it.
    let test = std::env::current_exe().expect("the path of this test");
    let executable = test.ancestors().nth(2).expect("the profile's folder").join("strait-histories");
    let output = Command::new(executable).arg("search").args(arguments).output();
    let output = output.expect("the simulation starts");
    let printed = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{printed}");
    println!("{printed}");
}

#[test]
fn random_histories_have_only_known_failures() {
    search(&["--count", &std::env::var("STRAIT_HISTORIES").unwrap_or_else(|_| "100".to_owned())]);
}

#[test]
fn a_history_repeats_exactly() {
    search(&["--count", "3", "--twice", "--jobs", "1"]);
}
