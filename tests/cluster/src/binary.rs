//! Which executable is tested.

use std::env;
use std::path::PathBuf;

/// The executable under test: `STRAIT_BIN`, or the one that was built with the same profile as this test.
///
/// Cargo does not rebuild it for a test of another package, so run single tests with `tests/run only`, which does.
pub fn path() -> PathBuf {
    if let Some(path) = env::var_os("STRAIT_BIN") {
        return path.into();
    }
    let test = env::current_exe().expect("the path of this test");
    let built = test.ancestors().map(|folder| folder.join("strait")).find(|path| path.is_file());
    built.expect("the executable strait, which `tests/run only` builds")
}
