//! Whether Strait can copy back, and how long its credentials last.

use super::Findings;
use crate::readiness::Level;
use crate::readiness::facts::{Credential, Facts, ReverseFlow};
use crate::readiness::text::{between, counted, some_of};
use crate::way_back::WayBack;

const DAY_MS: i64 = 24 * 3_600 * 1_000;
/// Certificates that end sooner are a warning, then a failure.
const ENDING_WARNING_MS: i64 = 30 * DAY_MS;
const ENDING_FAILURE_MS: i64 = 7 * DAY_MS;

pub(super) fn reverse_flow(facts: &Facts, findings: &mut Findings) -> String {
    let ReverseFlow { is_original, is_derived, way_back, lacks } = &facts.reverse;
    let id = format!("{}--{}", facts.target.alias, facts.source.alias);
    match lacks {
        Err(reason) => findings.unknown(&format!("whether Strait has the permissions for {id} is"), reason),
        Ok(lacks) if !lacks.is_empty() => findings.failure(
            format!("Strait lacks permissions that {id} needs: {}", some_of(lacks)),
            "grant them to Strait's principal; docs/security.md lists what a failover needs",
        ),
        Ok(_) => {}
    }
    match way_back {
        WayBack::Unfit { reason } => {
            findings.failure(
                format!("the reverse flow {id} would not replicate records back to the source: {reason}"),
                match is_original {
true => format!("give {id} the topics and names that it had when clients moved; if you change its file, restart the daemon"),
false => format!("run `strait flow delete {id}`; Strait then creates a suitable reverse flow when it is needed"),
},
            );
            String::new()
        }
        WayBack::TwoWay => {
            format!(
                "{id} replicates in the opposite direction under prefixed topic names, so producers keep their topic names"
            )
        }
        WayBack::Inverse if *is_derived => {
            format!(
                "Strait creates the reverse flow {id} automatically, which copies each remote topic back into its source topic"
            )
        }
        WayBack::Inverse => format!("{id} copies each remote topic back into its source topic"),
    }
}

pub(super) fn credentials(facts: &Facts, findings: &mut Findings) -> String {
    let mut first: Option<(i64, &str)> = None;
    let mut count = 0;
    for cluster in [&facts.source, &facts.target] {
        if let Some(outage) = cluster.outage.as_ref().filter(|outage| outage.is_login_refused) {
            let found = format!("{} refuses the login: {}", cluster.alias, outage.error);
            findings.failure(
                found,
                format!(
                    "replace the credentials in clusters.{}: files are read again without a restart",
                    cluster.alias
                ),
            );
        }
        for credential in &cluster.credentials {
            count += 1;
            let name = format!("{} for {}", credential.name, cluster.alias);
            match &credential.ends_at_ms {
                Err(reason) => {
                    findings.failure(format!("{name} can't be used: {reason}"), "correct or replace the file")
                }
                Ok(None) => {}
                Ok(Some(ends_at_ms)) => {
                    judge(credential, &name, *ends_at_ms, facts.now_ms, findings);
                    if first.is_none_or(|(known, _)| *ends_at_ms < known) {
                        first = Some((*ends_at_ms, &credential.name));
                    }
                }
            }
        }
    }
    match first {
        Some((ends_at_ms, name)) => {
            format!(
                "{}; the first to expire is {name}, in {}",
                counted(count, "certificate or token"),
                between(facts.now_ms, ends_at_ms)
            )
        }
        None if !facts.source.answers() || !facts.target.answers() => {
            "no certificate or token has a known expiry".to_owned()
        }
        None => "both clusters accept the login, and no certificate or token has a known expiry".to_owned(),
    }
}

fn judge(credential: &Credential, name: &str, ends_at_ms: i64, now_ms: i64, findings: &mut Findings) {
    let fix = "renew it: files are read again without a restart";
    match expiry(name, ends_at_ms, now_ms).filter(|_| !credential.is_renewed || ends_at_ms <= now_ms) {
        Some((Level::Failure, found)) => findings.failure(found, fix),
        Some((_, found)) => findings.warning(found, fix),
        None => {}
    }
}

/// How urgent the end of a credential is, with the words for it. `None` while it is far off.
pub(crate) fn expiry(name: &str, ends_at_ms: i64, now_ms: i64) -> Option<(Level, String)> {
    let ending = || format!("{name} expires in {}", between(now_ms, ends_at_ms));
    match ends_at_ms.saturating_sub(now_ms) {
        ..=0 => Some((Level::Failure, format!("{name} expired {} ago", between(ends_at_ms, now_ms)))),
        1..ENDING_FAILURE_MS => Some((Level::Failure, ending())),
        ENDING_FAILURE_MS..ENDING_WARNING_MS => Some((Level::Warning, ending())),
        _ => None,
    }
}
