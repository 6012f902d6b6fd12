//! Each line that the replicator logs at level ERROR has a stable code, which docs/troubleshooting.md explains.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use crate::support;

/// The code of each `error!` in a file of Rust, or `None` if its first field is not `code`.
fn logged_codes(source: &str) -> Vec<Option<&str>> {
    source
        .match_indices("error!(")
        .filter(|(at, _)| !source[..*at].ends_with('_'))
        .map(|(at, call)| {
            let rest = source[at + call.len()..].trim_start().strip_prefix("code = \"")?;
            rest.split_once('"').map(|(code, _)| code)
        })
        .collect()
}

/// The first column of the table under "Error codes".
fn documented_codes() -> BTreeSet<String> {
    include_str!("../../docs/troubleshooting.md")
        .lines()
        .skip_while(|line| *line != "### Error codes")
        .skip(1)
        .take_while(|line| !line.starts_with('#'))
        .filter_map(|line| line.strip_prefix("| `")?.split_once('`'))
        .map(|(code, _)| code.to_owned())
        .collect()
}

#[test]
fn a_planted_error_without_a_code_is_found() {
    let source = "error!(\n    code = \"fenced\", flow); tracing::error!(flow); compile_error!(\"no\");";
    assert_eq!(logged_codes(source), [Some("fenced"), None]);
}

#[test]
fn every_logged_error_has_a_documented_code() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = ["gateway", "http", "replicator", "src"]
        .into_iter()
        .flat_map(|folder| support::files::below(folder, &[]).expect("the project's files"))
        .filter(|path| path.extension().is_some_and(|extension| extension == "rs"));
    let mut logged = BTreeSet::new();
    for path in files {
        let source = fs::read_to_string(root.join(&path)).expect("a file of Rust");
        let codes = logged_codes(&source);
        assert!(!codes.contains(&None), "{}: begin each `error!` with `code = \"NAME\"`", path.display());
        logged.extend(codes.into_iter().flatten().map(str::to_owned));
    }
    assert_eq!(logged, documented_codes(), "the codes in the source and in docs/troubleshooting.md");
}
