//! Shows how far long work is, and the time left: as a bar on a terminal, and as an occasional line elsewhere.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::{output, screen};

const BAR_WIDTH: usize = 24;
/// The estimate follows the speed of this recent time.
const WINDOW: Duration = Duration::from_secs(30);
/// Between lines where there is no terminal. Work that ends sooner prints none.
const LINE_INTERVAL: Duration = Duration::from_secs(10);
/// A longer estimate says only that the work has almost stopped.
const LONGEST_ESTIMATE: Duration = Duration::from_secs(30 * 24 * 3_600);

/// Removes its bar when it is dropped.
pub(crate) struct Progress {
    /// The fractions that were done within the window, the oldest first.
    samples: VecDeque<(Instant, f64)>,
    last_line_at: Instant,
}

impl Progress {
    pub(crate) fn new() -> Self {
        Self { samples: VecDeque::new(), last_line_at: Instant::now() }
    }

    /// `fraction` is from 0 to 1, and `detail` says the same in the work's own units.
    pub(crate) fn show(&mut self, fraction: f64, detail: &str) {
        let now = Instant::now();
        let line = self.line(now, fraction, detail);
        if screen::is_terminal() {
            // The work does not depend on its bar.
            let _ = screen::show(&line);
        } else if now - self.last_line_at >= LINE_INTERVAL {
            self.last_line_at = now;
            output::tell(&line);
        }
    }

    fn line(&mut self, now: Instant, fraction: f64, detail: &str) -> String {
        let fraction = if fraction.is_finite() { fraction.clamp(0.0, 1.0) } else { 0.0 };
        self.samples.retain(|(at, _)| now - *at <= WINDOW);
        self.samples.push_back((now, fraction));
        let left = self.samples.front().and_then(|(since, before)| {
            let seconds = (1.0 - fraction) * (now - *since).as_secs_f64() / (fraction - before);
            Duration::try_from_secs_f64(seconds.ceil())
                .ok()
                .filter(|left| fraction > *before && *left <= LONGEST_ESTIMATE)
        });
        let left = left.map_or("time left unknown".to_owned(), |left| {
            format!("about {} left", humantime::format_duration(left))
        });
        let filled = "#".repeat((fraction * BAR_WIDTH as f64) as usize);
        format!("[{filled:.<BAR_WIDTH$}] {:3.0}%  {left}  {detail}", (fraction * 100.0).floor())
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if screen::is_terminal() {
            let _ = screen::show("");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_is_estimated_only_while_the_work_advances() {
        let (mut progress, begun) = (Progress::new(), Instant::now());
        let mut at = |seconds, fraction| progress.line(begun + Duration::from_secs(seconds), fraction, "x");
        assert_eq!(at(0, 0.25), "[######..................]  25%  time left unknown  x");
        assert_eq!(at(10, 0.5), "[############............]  50%  about 20s left  x");
        assert!(at(40, 0.5).contains("unknown"));
        assert!(at(41, 0.4).contains("unknown"));
        assert!(at(42, f64::NAN).contains("  0%"));
    }
}
