//! Phrases that a Kafka engineer would have to learn first, each with the words to write instead. docs/glossary.md has the terms.

use std::fs;
use std::path::Path;

use crate::support;

/// What must not stand in code, comments, messages, help texts and pages, whatever its letter case and however its lines are broken.
const BANNED: &[(&str, &str)] = &[
    ("rule of access", "ACL"),
    ("rules of access", "ACLs"),
    ("access rules", "ACLs"),
    ("leave to write", "WRITE permission"),
    ("sign of life", "lease renewal, heartbeat"),
    ("signs of life", "lease renewals, heartbeats"),
    ("goes on", "continues, resumes"),
    ("go on", "continue, resume"),
    ("made again", "recreated"),
    ("anew", "again, restart, recreate"),
    ("by itself", "automatically, alone"),
    ("by themselves", "automatically"),
    ("further up", "upstream"),
    ("falls silent", "stops answering"),
    ("is no topic name", "invalid topic name"),
    ("nothing wrong", "valid"),
    ("allowed is", "expected"),
    ("allowed are", "expected"),
    ("class of others", "custom class"),
    ("classes of others", "custom classes"),
    ("stands in place of", "overrides"),
    ("stands open", "is in plain text"),
    ("is no json", "is not JSON"),
    ("parted by commas", "separated by commas"),
    ("can't be brought in line", "can't be synced"),
    ("further on at the target", "ahead at the target"),
    ("ended badly", "failed"),
];

/// What others wrote or a program made, and this file.
const OTHERS: &[&str] =
    &["target", ".git", "Cargo.lock", "tests/golden", "tests/released", "tests/program/wording.rs"];

struct Finding {
    line: usize,
    phrase: &'static str,
    instead: &'static str,
}

/// Looks for phrases across the ends of lines: what begins a comment's next line, or continues a text, is not read.
fn findings(text: &str) -> Vec<Finding> {
    let mut words = String::new();
    let mut starts = vec![];
    for line in text.lines() {
        starts.push(words.len());
        let line = line.trim().trim_start_matches(['/', '!', '#', '*', '>']).trim_end_matches('\\').trim();
        words.push_str(&line.to_lowercase());
        words.push(' ');
    }
    let mut found = vec![];
    for (phrase, instead) in BANNED {
        for (at, _) in words.match_indices(phrase) {
            let is_word = |letter: Option<char>| letter.is_some_and(char::is_alphanumeric);
            let is_part = is_word(words[..at].chars().next_back())
                || is_word(words[at + phrase.len()..].chars().next());
            if !is_part {
                let line = starts.partition_point(|start| *start <= at);
                found.push(Finding { line, phrase, instead });
            }
        }
    }
    found
}

#[test]
fn planted_phrases_are_found() {
    let code = "fn copy() {\n    // The flow\n    // goes\n    // on.\n}\n";
    let page = "# ACLs\n\nThe Rules of\naccess are compared.\n";
    let help = "    /// Prints what a flow does by itself\n    #[arg(long)]\n    all: bool,\n";
    let message = "bail!(\"topic `{name}` was made \\\n      again\")";
    let other = "A stride further upwards, and a string: undergoes one.";
    let found = |text| findings(text).iter().map(|one| (one.line, one.phrase)).collect::<Vec<_>>();
    assert_eq!(found(code), [(3, "goes on")]);
    assert_eq!(found(page), [(3, "rules of access")]);
    assert_eq!(found(help), [(1, "by itself")]);
    assert_eq!(found(message), [(1, "made again")]);
    assert_eq!(found(other), []);
}

#[test]
fn texts_use_the_words_of_kafka() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut report = String::new();
    for path in support::files::below("", OTHERS).expect("the project's files") {
        // Archives and recorded bytes are no texts.
        let Ok(text) = fs::read_to_string(root.join(&path)) else { continue };
        for Finding { line, phrase, instead } in findings(&text) {
            report.push_str(&format!("{}:{line}: \"{phrase}\": write {instead}\n", path.display()));
        }
    }
    assert!(report.is_empty(), "{report}");
}
