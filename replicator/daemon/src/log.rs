//! The log of the process, which the program that embeds the daemon sets up.

/// Lets REST read the log and change its filter.
pub trait ProcessLog: Send + Sync {
    /// The filter that the process started with, such as `info`.
    fn initial_filter(&self) -> String;

    /// Checks a filter without applying it. The error says what is wrong.
    fn check_filter(&self, filter: &str) -> Result<(), String>;

    /// Applies a filter that has been checked, or the initial one.
    fn set_filter(&self, filter: &str) -> Result<(), String>;

    /// The newest lines of the log, the oldest first.
    fn recent_lines(&self) -> Vec<String>;
}
