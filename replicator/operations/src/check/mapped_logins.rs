//! Reads the gateway's logins file, and tries each user's credentials at both clusters.

use std::collections::BTreeMap;
use std::fs::File;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use strait_client::{ClientConfig, Connection};
use strait_replicator_flow::configuration::{Configuration, Flow, Gateway, MappedUser};
use tokio::time::timeout;

use super::connections::Connected;
use super::report::{Finding, Level, some_of};

const CHECK: &str = "gateway";
const LOGINS_AT_ONCE: usize = 8;
/// For all logins at one cluster.
const TIME_LIMIT: Duration = Duration::from_secs(60);

pub(super) async fn check<'a>(
    configuration: &Configuration,
    gateway: &Gateway,
    flow: &Flow,
    connected: impl Fn(&str) -> Option<&'a Connected>,
) -> Vec<Finding> {
    let Some(file) = &gateway.logins_file else { return Vec::new() };
    // Only the gateway's machines need the file.
    if let Err(error) = File::open(file) {
        let reason = format!("{} can't be read here: {error}", file.display());
        return vec![Finding::untested(&flow.id(), CHECK, "the gateway's logins", &reason)];
    }
    let users = match gateway.read_logins(configuration) {
        Ok(users) => users,
        Err(reason) => {
            let found = format!("the gateway will not start, because of {reason}");
            return vec![
                Finding::new(Level::Failure, &flow.id(), CHECK, found)
                    .with_fix(format!("Correct {}.", file.display())),
            ];
        }
    };
    let has_certificates = gateway.tls.as_ref().is_some_and(|tls| tls.client_ca_file.is_some());
    let mut findings = Vec::new();
    for alias in [&flow.source, &flow.target] {
        let untested = |reason: String| Finding::untested(alias, CHECK, "the mapped logins", &reason);
        findings.push(match connected(alias) {
            Some(connected) => timeout(TIME_LIMIT, try_logins(&users, alias, connected, has_certificates))
                .await
                .unwrap_or_else(|_| untested(format!("they took more than {TIME_LIMIT:?}"))),
            None => untested(format!("{alias} did not answer")),
        });
    }
    findings
}

/// If the gateway's clients have certificates, Strait's own stands in for theirs.
async fn try_logins(
    users: &BTreeMap<String, MappedUser>,
    alias: &str,
    connected: &Connected,
    has_certificates: bool,
) -> Finding {
    let mut attempts = Vec::new();
    for (name, cluster) in users.iter().filter_map(|(name, user)| Some((name, user.clusters.get(alias)?))) {
        let (address, ClientConfig { security, transport, .. }) =
            (connected.connection.address(), cluster.client_config());
        attempts.push(async move {
            let config = ClientConfig { security, transport, ..connected.config.clone() };
            let opened = match has_certificates {
                true => Connection::open(&config, address).await,
                false => Connection::open_for(&config, address, None).await,
            };
            opened.err().map(|error| format!("{name} ({error})"))
        });
    }
    let failures: Vec<Option<String>> = stream::iter(attempts).buffered(LOGINS_AT_ONCE).collect().await;
    let failures = Vec::from_iter(failures.iter().filter_map(Option::as_deref));
    if failures.is_empty() {
        return Finding::new(
            Level::Ok,
            alias,
            CHECK,
            "the mapped credentials of all the gateway's users work".to_owned(),
        );
    }
    let found =
        format!("the mapped credentials of these users of the gateway do not work: {}", some_of(&failures));
    let fix =
        format!("Correct their clusters.{alias} in gateway.logins_file, or create these logins at {alias}.");
    Finding::new(Level::Failure, alias, CHECK, found).with_fix(fix)
}
