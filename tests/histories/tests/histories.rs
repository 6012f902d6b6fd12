//! The simulation of the whole product. `STRAIT_HISTORIES` is the number of seeds, 100 by default.

use std::process::Command;

/// Returns what the simulation has printed.
fn run(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_strait-histories")).args(arguments).output();
    let output = output.expect("the simulation starts");
    let printed = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{printed}");
    println!("{printed}");
    printed.into_owned()
}

#[test]
fn random_histories_have_only_known_failures() {
    run(&["search", "--count", &std::env::var("STRAIT_HISTORIES").unwrap_or_else(|_| "100".to_owned())]);
}

#[test]
fn histories_with_schemas_have_no_failure() {
    run(&["search", "--first", "5000000", "--count", "4"]);
}

#[test]
fn histories_with_restored_topics_have_no_failure() {
    run(&["search", "--first", "6000000", "--count", "4"]);
}

#[test]
fn histories_with_a_conversion_and_a_retirement_have_no_failure() {
    run(&["search", "--first", "7000000", "--count", "2"]);
}

#[test]
fn histories_with_workers_at_two_sites_have_no_failure() {
    run(&["search", "--first", "8000000", "--count", "2"]);
}

#[test]
fn histories_with_gateways_have_no_failure() {
    run(&["search", "--first", "10000000", "--count", "4"]);
}

#[test]
fn a_history_repeats_exactly() {
    run(&["search", "--count", "3", "--twice", "--jobs", "1"]);
}

/// Faults may make a consumer fail, so a random history would also pass if a kind of group could never read.
#[test]
fn each_kind_of_group_reads_at_both_sides() {
    let story = run(&["play", "saved/each-kind-of-group-reads-at-both-sides.json", "--changes"]);
    assert!(!story.contains("failed"), "{story}");
    for group in ["billing", "search", "archive"] {
        assert!(story.contains(&format!("{group} in orders-0 at west")), "{story}");
    }
}

/// These histories would also pass if their moves took another course.
#[test]
fn moves_are_stopped_only_where_their_histories_expect_it() {
    for (name, told, is_stopped) in [
        ("retention-is-raised-before-the-move-back", "The operator sets retention.ms", false),
        ("hook-hears-of-an-abort-that-changed-no-acl", "last heard writes_opened for east", true),
    ] {
        let story = run(&["play", &format!("saved/{name}.json")]);
        assert_eq!(story.contains(told), is_stopped, "{story}");
    }
}

#[test]
fn saved_histories_have_only_known_failures() {
    let entries = std::fs::read_dir("saved").expect("the folder of saved histories");
    let files = Vec::from_iter(entries.map(|entry| entry.expect("an entry").path().display().to_string()));
    assert!(!files.is_empty());
    run(&Vec::from_iter(["search"].into_iter().chain(files.iter().map(String::as_str))));
}
