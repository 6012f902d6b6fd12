//! Reads and writes the records through which operations and gateways agree. Each instance of a gateway writes every second, so these
//! are kept apart from the settings, a change of which makes the daemon look at all flows.

use strait_failover::gateways::{Board, owner_of};
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;

use super::{Control, ControlError};

impl Control {
    /// What the flow's source and target have about their gateway, as it was read last.
    pub(crate) fn gateway_board(&self, flow: &Flow) -> Board {
        let (known, owner) = (self.known(), owner_of(&flow.pair_id()));
        Board([&flow.source, &flow.target].map(|alias| {
            known.gateways.get(alias).and_then(|by_owner| by_owner.get(&owner)).cloned().unwrap_or_default()
        }))
    }

    /// Writes records of the flow's gateway to a cluster in this order, removes others, and reads that cluster to its end.
    pub(crate) async fn write_gateway_records(
        &self,
        (alias, flow): (&str, &Flow),
        written: Vec<(String, String)>,
        removed: Vec<String>,
    ) -> Result<(), ControlError> {
        let setting = |(name, value)| (name, Setting { value, at_ms: unix_ms(), ..Setting::default() });
        self.write_parts(
            (alias, &owner_of(&flow.pair_id())),
            written.into_iter().map(setting).collect(),
            removed,
        )
        .await
    }
}
