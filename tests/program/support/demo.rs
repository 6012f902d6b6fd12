//! A running `strait demo`.

use std::path::Path;
use std::process::Child;
use std::time::{Duration, Instant};

const LIMIT: Duration = Duration::from_secs(120);

/// Waits until the demo in a folder has written which processes run.
pub(crate) fn wait_running(folder: &Path, demo: &mut Child) {
    let begun = Instant::now();
    while !folder.join("running.json").exists() {
        assert!(demo.try_wait().expect("its state").is_none(), "the demo ended early");
        assert!(begun.elapsed() < LIMIT, "the demo does not start");
        std::thread::sleep(Duration::from_millis(20));
    }
}
