//! Whether the instances of a gateway could take their clients to the target. What those clients depend on is among the differences.

use super::Findings;
use crate::gateways::LAST_TERM;
use crate::readiness::facts::Facts;
use crate::readiness::text::counted;

pub(super) fn check(facts: &Facts, findings: &mut Findings) -> String {
    let target = &facts.target.alias;
    let gateway = match &facts.gateway {
        Some(Ok(gateway)) => gateway,
        Some(Err(reason)) => {
            findings
                .failure(reason.clone(), "restart the gateway's instances with the same version of Strait and the same flows as the daemons");
            return String::new();
        }
        None => return String::new(),
    };
    for (cluster, id) in &gateway.brokers_without_port {
        findings.failure(
            format!("the gateway has no port for broker {id} of {cluster}, so its clients cannot reach that broker"),
            "give gateway.broker_ids as many ids as that cluster has brokers, and restart the instances",
        );
    }
    for instance in &gateway.cut_off_instances {
        findings.failure(
            format!("the gateway instance {instance} cannot reach {target}"),
            "see that instance's log",
        );
    }
    if gateway.has_overflowed {
        findings.failure(
            "the gateway's clients have used more topics, groups, members or transactional ids than Strait can track".to_owned(),
            "move with --force; clients that Strait does not know rejoin their groups, and abort one transaction",
        );
    }
    // The last term is kept for a failover.
    if gateway.next_term >= LAST_TERM {
        findings.failure(
            format!("the gateway has reached its limit of {LAST_TERM} moves"),
            "give both clusters new aliases, and restart the gateway's clients",
        );
    }
    for instance in &gateway.silent_instances {
        findings.warning(
            format!("the gateway instance {instance} is silent, so a move first waits 8 s for it"),
            "check that instance; if it is gone, another one that runs for 2 min removes it from the list",
        );
    }
    format!(
        "the clients of {} use {}, with equal names and offsets",
        counted(gateway.instances, "gateway instance"),
        counted(gateway.topics, "topic")
    )
}
