//! The result of a check.

use serde::Serialize;

/// A finding lists this many names.
const NAMES_SHOWN: usize = 5;

/// How serious a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Level {
    Ok,
    /// The flows work, but something is degraded or could not be tested.
    Warning,
    /// A configured feature or a failover does not work.
    Failure,
}

/// One thing that was tested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    pub level: Level,
    /// The alias of a cluster, or the id of a flow.
    pub subject: String,
    /// `connection`, `broker`, `topics`, `schemas`, `permissions`, `offsets`, `features`, `service` or `gateway`.
    pub check: &'static str,
    pub found: String,
    /// A command or an instruction that removes the problem.
    pub fix: Option<String>,
}

/// A topic that a flow would copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MatchingTopic {
    pub flow: String,
    pub topic: String,
    pub remote_topic: String,
    pub partitions: usize,
}

/// Everything that a check found.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Report {
    pub findings: Vec<Finding>,
    pub topics: Vec<MatchingTopic>,
}

impl Finding {
    pub(super) fn new(level: Level, subject: &str, check: &'static str, found: String) -> Self {
        Self { level, subject: subject.to_owned(), check, found, fix: None }
    }

    /// A test that could not run. `what` completes "could not test".
    pub(super) fn untested(subject: &str, check: &'static str, what: &str, reason: &str) -> Self {
        Self::new(Level::Warning, subject, check, format!("could not test {what}, because {reason}"))
    }

    pub(super) fn with_fix(self, fix: String) -> Self {
        Self { fix: Some(fix), ..self }
    }
}

/// The first names of a list, and how many more it has.
pub(super) fn some_of(names: &[&str]) -> String {
    match names.split_at(names.len().min(NAMES_SHOWN)) {
        (shown, []) => shown.join(", "),
        (shown, more) => format!("{} and {} more", shown.join(", "), more.len()),
    }
}

impl Report {
    /// The number of findings at this level.
    pub fn count(&self, level: Level) -> usize {
        self.findings.iter().filter(|finding| finding.level == level).count()
    }
}
