//! Shows how far long work is, and the time left: as a bar on a terminal, and as an occasional line elsewhere.

use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use crate::output;

const STEPS: u64 = 1_000_000;
/// Between lines where there is no terminal. Work that ends sooner prints none.
const LINE_INTERVAL: Duration = Duration::from_secs(10);
/// A longer estimate says only that the work has almost stopped.
const LONGEST_ESTIMATE: Duration = Duration::from_secs(30 * 24 * 3_600);

/// Removes its bar when it is dropped.
pub(crate) struct Progress {
    bar: ProgressBar,
    last_line_at: Instant,
}

impl Progress {
    pub(crate) fn new() -> Self {
        let style = ProgressStyle::with_template("[{bar:24}] {wide_msg}").expect("a valid template");
        let bar = ProgressBar::new(STEPS).with_style(style.progress_chars("#."));
        Self { bar: bar.with_finish(ProgressFinish::AndClear), last_line_at: Instant::now() }
    }

    /// `fraction` is from 0 to 1, and `detail` says the same in the work's own units.
    pub(crate) fn show(&mut self, fraction: f64, detail: &str) {
        let done = STEPS.min((fraction * STEPS as f64) as u64);
        self.bar.set_position(done);
        self.bar.tick();
        let line = format!("{:3}%  {}  {detail}", done * 100 / STEPS, time_left(self.bar.eta()));
        if self.bar.is_hidden() && self.last_line_at.elapsed() >= LINE_INTERVAL {
            self.last_line_at = Instant::now();
            output::tell(&line);
        }
        self.bar.set_message(output::escaped(&line));
    }
}

/// The bar estimates zero until the work has advanced.
fn time_left(estimate: Duration) -> String {
    if estimate.is_zero() || estimate > LONGEST_ESTIMATE {
        return "time left unknown".to_owned();
    }
    format!("about {} left", humantime::format_duration(Duration::from_secs(estimate.as_secs() + 1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_is_unknown_until_the_work_advances() {
        let mut progress = Progress::new();
        progress.show(f64::NAN, "x");
        assert_eq!(progress.bar.message(), "  0%  time left unknown  x");
        assert_eq!(time_left(Duration::from_millis(19_500)), "about 20s left");
        assert_eq!(time_left(Duration::MAX), "time left unknown");
    }
}
