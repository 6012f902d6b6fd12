//! Finds the commit that the program is built from, and passes it to the compiler as `BUILD_COMMIT`.
//!
//! Only the root package has this script, so a new commit recompiles none of the libraries. Uncommitted changes are not
//! reported, because noticing them would mean running again after every edit.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-env-changed=STRAIT_COMMIT");
    let given = env::var("STRAIT_COMMIT").ok().filter(|commit| !commit.is_empty());
    if let Some(commit) = given.or_else(commit_of_checkout) {
        println!("cargo::rustc-env=BUILD_COMMIT={commit}");
    }
}

fn commit_of_checkout() -> Option<String> {
    // A source archive may be unpacked inside another repository, whose commit says nothing about Strait.
    if !Path::new(".git").exists() {
        return None;
    }
    for path in files_that_change_with_the_commit() {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    git(&["rev-parse", "--short=12", "HEAD"])
}

/// Returns only paths that exist, because Cargo would take a missing one as changed in every build.
fn files_that_change_with_the_commit() -> Vec<PathBuf> {
    let existing =
        |name: &str| git(&["rev-parse", "--git-path", name]).map(PathBuf::from).filter(|path| path.exists());
    // A packed branch has no file of its own, but the reflog shows when it moves. Without a reflog, the next commit
    // creates that file below `refs`. A repository in the reftable format has neither.
    let branch = git(&["symbolic-ref", "--quiet", "HEAD"])
        .and_then(|branch| [branch.as_str(), "logs/HEAD", "reftable", "refs"].into_iter().find_map(existing));
    existing("HEAD").into_iter().chain(branch).collect()
}

fn git(arguments: &[&str]) -> Option<String> {
    // Naming the repository overrides a `GIT_DIR` that a hook of another repository has set.
    let output = Command::new("git").arg("--git-dir=.git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}
