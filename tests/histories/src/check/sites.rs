//! A flow runs on the workers at its target's site, if there are any.

use super::facts::Facts;
use super::failure::{Failure, Symptom};

pub(super) fn check(facts: &Facts) -> Option<Failure> {
    let sites = &facts.setup.worker_sites;
    facts.status.flows.iter().find_map(|(daemon, flow)| {
        let site = sites.get(*daemon).filter(|site| **site != flow.target && sites.contains(&flow.target))?;
        let detail =
            || format!("daemon-{daemon} at {site} runs {}, although a worker is at its target", flow.pair());
        (flow.state == "running").then(|| Failure::new(Symptom::WrongSite, detail()))
    })
}
