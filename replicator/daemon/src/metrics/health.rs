//! The model of health, on which the alerts rest.

use std::collections::{BTreeMap, BTreeSet};

use strait_health::Health;
use strait_http::{Families, Kind};

pub(super) fn collect_problems(health: &Health, families: &mut Families) {
    for problem in health.problems() {
        let labels = [
            ("flow", problem.flow.as_str()),
            ("code", problem.code.into()),
            ("subject", problem.subject.as_str()),
        ];
        families.add(
            "strait_problem",
            "1 for each problem that `strait status` lists.",
            Kind::Gauge,
            &labels,
            1.0,
        );
    }
}

/// A flow whose topics have moved one by one has both of its clusters.
pub(super) fn collect_active_clusters(health: &Health, families: &mut Families) {
    let active =
        health.topic_sets.iter().filter_map(|set| Some((set.flow.as_str(), set.producers_at.as_deref()?)));
    for (flow, cluster) in BTreeSet::from_iter(active) {
        let help = "1 for the cluster at which the producers of the flow's topics work.";
        families.add(
            "strait_active_cluster",
            help,
            Kind::Gauge,
            &[("flow", flow), ("cluster", cluster)],
            1.0,
        );
    }
}

pub(super) fn collect_verdicts(health: &Health, families: &mut Families) {
    let mut verdicts = BTreeMap::new();
    for set in &health.topic_sets {
        let worst = verdicts.entry(set.flow.as_str()).or_insert(set.verdict);
        *worst = set.verdict.max(*worst);
    }
    for (flow, verdict) in verdicts {
        let help = "1 for the verdict on the flow's least protected topics.";
        families.add(
            "strait_protection",
            help,
            Kind::Gauge,
            &[("flow", flow), ("verdict", verdict.into())],
            1.0,
        );
    }
}
