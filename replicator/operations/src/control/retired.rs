//! Remembers the flows that have ended because a cluster was retired, so that nobody takes them for missing.

use std::collections::BTreeSet;

use strait_failover::gateways::owner_of;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;

use super::documents::Document;
use super::{Control, ControlError, Known};

/// The ids of both directions. It belongs to the pair, and is stored at the cluster that remains.
const RETIRED: &Document<[String; 2]> = &Document::new("retired");

impl Known {
    /// The pairs that a cluster has left behind, and that have no flow again.
    fn retired_at(&self, alias: &str) -> impl Iterator<Item = (&String, [String; 2])> {
        self.changes.get(alias).into_iter().flatten().filter_map(|(pair, settings)| {
            let flows = RETIRED.find(pair, [settings].into_iter()).ok()??;
            (!flows.iter().any(|id| self.applied.contains_key(id))).then_some((pair, flows))
        })
    }
}

impl Control {
    /// Notes at the source of a flow that its target is retired.
    pub(crate) async fn note_retired(&self, flow: &Flow) -> Result<(), ControlError> {
        self.write_document_at(&flow.source, &flow.pair_id(), RETIRED, &[flow.id(), flow.reversed().id()])
            .await
    }

    /// The flows of all pairs of which a cluster is retired.
    pub fn retired_flows(&self) -> BTreeSet<String> {
        let known = self.known();
        known.changes.keys().flat_map(|alias| known.retired_at(alias)).flat_map(|(_, flows)| flows).collect()
    }

    /// Both directions of the retired pair to which a flow belonged.
    pub(crate) fn retired_pair(&self, flow: &str) -> Option<[String; 2]> {
        let known = self.known();
        let mut pairs =
            known.changes.keys().flat_map(|alias| known.retired_at(alias)).map(|(_, flows)| flows);
        pairs.find(|flows| flows.iter().any(|id| id == flow))
    }

    /// Whether the source of a flow stores anything about the flow's pair.
    pub(crate) fn has_history(&self, flow: &Flow) -> bool {
        let (known, owners) = (self.known(), [flow.id(), flow.reversed().id(), flow.pair_id()]);
        known
            .changes
            .get(&flow.source)
            .is_some_and(|stored| owners.iter().any(|owner| stored.contains_key(owner)))
    }

    /// The instances of a gateway that serve at a cluster for a pair without a flow. No move reaches them.
    pub(crate) fn instances_of_retired_pairs(&self, alias: &str) -> Vec<String> {
        let in_use = BTreeSet::from_iter(self.flows().values().map(|one| owner_of(&one.flow.pair_id())));
        let (known, now_ms) = (self.known(), unix_ms());
        let records = known.gateways.get(alias).into_iter().flatten();
        let presences = records
            .filter(|(owner, _)| !in_use.contains(*owner))
            .flat_map(|(_, records)| records.presences());
        let serving = presences.filter(|(_, one)| {
            !one.is_stopped && one.is_recent_at(now_ms) && one.cluster.as_deref() == Some(alias)
        });
        serving.map(|(instance, _)| instance.to_owned()).collect()
    }
}
