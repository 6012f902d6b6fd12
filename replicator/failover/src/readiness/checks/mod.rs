//! The checks. Each shows the differences of its kind, and adds what is no difference between the clusters.

// Whether clusters answer, their clocks and disks.
mod clusters;
// The topics that the flow asks for.
mod topics;
// How far the copy is, and what holds it up.
mod copy;
// The clients of a gateway.
mod gateways;
// Groups, ACLs, quotas and users.
mod synced;
// The state that applications keep in changelogs.
mod changelogs;
// The way back, and credentials.
mod access;
// Verifications and drills.
mod rehearsed;
// Equal offsets.
mod same_offsets;

use super::facts::Facts;
use super::{Check, CheckResult, Level};
use crate::differences::{Difference, State};
pub(crate) use access::expiry;

/// What a check says of one thing.
struct Finding {
    level: Level,
    found: String,
    fix: String,
    /// It is a difference that a person can accept.
    is_acceptable: bool,
}

/// Findings that a check names; of the others there is only the number.
const NAMED: usize = 3;

/// The checks that say nothing about the direction that clients have left.
const OF_A_RUNNING_COPY: [Check; 7] = [
    Check::Lag,
    Check::Partitions,
    Check::Groups,
    Check::Permissions,
    Check::Schemas,
    Check::Transactions,
    Check::OtherWriters,
];

/// What a check found wrong.
#[derive(Default)]
struct Findings(Vec<Finding>);

impl Findings {
    fn failure(&mut self, found: String, fix: impl Into<String>) {
        self.0.push(Finding { level: Level::Failure, found, fix: fix.into(), is_acceptable: false });
    }

    fn warning(&mut self, found: String, fix: impl Into<String>) {
        self.0.push(Finding { level: Level::Warning, found, fix: fix.into(), is_acceptable: false });
    }

    /// What can't be known is a warning, never ok.
    fn unknown(&mut self, what: &str, reason: &str) {
        self.warning(format!("{what} not known: {reason}"), "remove the cause, and evaluate readiness again");
    }

    fn show(&mut self, difference: &Difference) {
        let Difference { found, fix, accept_with, .. } = difference;
        let level = match difference.state {
            State::Blocking | State::BlocksMove => Level::Failure,
            State::Warning | State::Unknown => Level::Warning,
            State::Accepted | State::UntilMove | State::Lag | State::LeftOut => return,
        };
        let fix = if level == Level::Failure { difference.advice() } else { fix.clone() };
        self.0.push(Finding { level, found: found.clone(), fix, is_acceptable: accept_with.is_some() });
    }

    /// The worst first; `otherwise` is what is found where nothing is wrong.
    fn result(mut self, check: Check, otherwise: String) -> CheckResult {
        self.0.sort_by_key(|finding| std::cmp::Reverse(finding.level));
        let Some(worst) = self.0.first() else {
            return CheckResult {
                check,
                level: Level::Ok,
                found: otherwise,
                fix: String::new(),
                is_acceptable: false,
            };
        };
        let level = worst.level;
        let mut found: Vec<&str> = self.0.iter().take(NAMED).map(|finding| finding.found.as_str()).collect();
        let more = format!("and {} more", self.0.len().saturating_sub(NAMED));
        if self.0.len() > NAMED {
            found.push(&more);
        }
        let mut fixes: Vec<&str> = Vec::new();
        for finding in self.0.iter().take(NAMED).filter(|finding| finding.level == level) {
            if !fixes.contains(&finding.fix.as_str()) {
                fixes.push(&finding.fix);
            }
        }
        let is_acceptable = self.0.iter().all(|finding| finding.level != level || finding.is_acceptable);
        CheckResult { check, level, found: found.join("; "), fix: fixes.join("; "), is_acceptable }
    }
}

/// Carries out one check.
pub(super) fn check(check: Check, facts: &Facts, differences: &[Difference]) -> CheckResult {
    let mut findings = Findings::default();
    let inactive = facts.next_step_if_inactive.as_ref();
    if let Some(next_step) = inactive.filter(|_| OF_A_RUNNING_COPY.contains(&check)) {
        let found = format!("this flow copies nothing, because clients have moved to {}", facts.target.alias);
        findings.warning(found, next_step);
        return findings.result(check, String::new());
    }
    let otherwise = match check {
        Check::TargetHealthy => clusters::target(facts, &mut findings),
        Check::SourceReachable => clusters::source(facts, &mut findings),
        Check::RemoteTopics => topics::remote_topics(facts, &mut findings),
        Check::Lag => copy::lag(facts, &mut findings),
        Check::Partitions => copy::partitions(facts, &mut findings),
        Check::Losses => "no loss or difference is open".to_owned(),
        Check::Groups => synced::groups(facts, &mut findings),
        Check::Permissions => synced::permissions(facts, differences, &mut findings),
        Check::Schemas => synced::schemas(facts),
        Check::Transactions => copy::transactions(facts, &mut findings),
        Check::Verification => rehearsed::verification(facts, &mut findings),
        Check::Clocks => clusters::clocks(facts, &mut findings),
        Check::Headroom => clusters::headroom(facts, &mut findings),
        Check::OtherWriters => "the audit knows of no other writer at the target".to_owned(),
        Check::ReverseFlow => access::reverse_flow(facts, &mut findings),
        Check::Credentials => access::credentials(facts, &mut findings),
        Check::SameOffsets => same_offsets::check(facts, &mut findings),
        Check::Gateways => gateways::check(facts, &mut findings),
        Check::Drill => rehearsed::drill(facts, &mut findings),
    };
    // They come last, because a check names only a few findings, and the differences have a list of their own.
    differences.iter().filter(|one| one.kind.check() == Some(check)).for_each(|one| findings.show(one));
    findings.result(check, otherwise)
}
