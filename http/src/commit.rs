//! The commit that the running program was built from.
//!
//! The program passes it in when it starts. If a library were compiled with it, every commit would recompile that
//! library and all that depend on it.

use std::sync::OnceLock;

static COMMIT: OnceLock<&'static str> = OnceLock::new();

/// Sets the commit that metrics and REST report. Only the first call has an effect.
pub fn set_commit(commit: &'static str) {
    COMMIT.get_or_init(|| commit);
}

/// Returns the commit, if the build knew it.
pub fn commit() -> Option<&'static str> {
    COMMIT.get().copied()
}
