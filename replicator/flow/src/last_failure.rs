//! A failure that comes again with each try is logged once, and then each minute with how often it came.

use std::fmt::Display;
use std::time::Duration;

use tokio::time::Instant;

/// After this time a failure that lasts is logged again.
const SAID_AGAIN_AFTER: Duration = Duration::from_secs(60);
/// Different texts of one failure that are logged within that time.
const TEXTS: usize = 3;

/// The last failure of something that is tried again and again.
#[derive(Clone, Debug, Default)]
pub struct LastFailure {
    /// Logged since `begun_at`; empty while it works.
    said: Vec<String>,
    begun_at: Option<Instant>,
    /// Failures since then that were not logged.
    unsaid: u64,
    /// What is to be logged of the last one that was logged.
    news: String,
}

impl LastFailure {
    /// The failure as a text, if it is to be said now.
    pub fn news(&mut self, failure: &impl Display) -> Option<&str> {
        self.news_at(failure, Instant::now())
    }

    fn news_at(&mut self, failure: &impl Display, now: Instant) -> Option<&str> {
        let text = failure.to_string();
        let mut unsaid = 0;
        if self.begun_at.is_none_or(|begun_at| now.duration_since(begun_at) >= SAID_AGAIN_AFTER) {
            unsaid = std::mem::take(&mut self.unsaid);
            self.begun_at = Some(now);
            self.said.clear();
        }
        if self.said.len() == TEXTS || self.said.contains(&text) {
            self.unsaid += 1;
            return None;
        }
        self.news.clone_from(&text);
        if unsaid > 0 {
            self.news = format!("{text} ({unsaid} more failures since this was last logged)");
        }
        self.said.push(text);
        Some(&self.news)
    }

    /// It works again; whether it did not before.
    pub fn end(&mut self) -> bool {
        std::mem::take(self).begun_at.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_news_until_another_or_none_comes() {
        let mut last = LastFailure::default();
        assert_eq!(last.news(&"a"), Some("a"));
        assert_eq!(last.news(&"a"), None);
        assert_eq!(last.news(&"b"), Some("b"));
        assert!(last.end());
        assert!(!last.end());
        assert_eq!(last.news(&"b"), Some("b"));
    }

    #[test]
    fn what_lasts_is_said_each_minute_with_a_count() {
        let (mut last, begun) = (LastFailure::default(), Instant::now());
        let said = |last: &mut LastFailure, tenths: u64| {
            // Each try has a text of its own, as with the port of a connection in it.
            let text = format!("try {tenths}");
            last.news_at(&text, begun + Duration::from_millis(100 * tenths)).map(str::to_owned)
        };
        let lines: Vec<String> = (0..=1_200).filter_map(|tenths| said(&mut last, tenths)).collect();
        assert_eq!(lines.len(), 7, "{lines:?}");
        assert_eq!(lines[3], "try 600 (597 more failures since this was last logged)");
    }
}
