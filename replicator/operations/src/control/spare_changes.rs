//! A flow's changes are stored at its target. Once clients have moved there, the way back depends on them too, and is needed most when
//! that cluster is lost. So the flow's source keeps a spare copy, which counts until the target has been read, or has got it back.

use std::collections::BTreeMap;

use strait_failover::placement::Placement;
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::configuration::{Flow, Kind};

use super::desired::{EXISTENCE, Settings, is_override};
use super::documents::Document;
use super::{Control, ControlError, Known};

/// By name: the value, its author, the reason and the time.
type Rows = BTreeMap<String, (String, String, String, i64)>;

/// It belongs to the pair of clusters.
const SPARE: &Document<Rows> = &Document::new("spare-changes");

fn configured(placement: &Placement) -> Flow {
    Flow::new(placement.home(), placement.away())
}

impl Known {
    /// The flows whose target cannot tell their changes, each with the spare copy.
    pub(super) fn spare_changes(&self) -> impl Iterator<Item = (Flow, Settings)> {
        let flows = self.placements.values().flatten().map(configured);
        flows.filter_map(|flow| self.needed_spare(&flow).map(|settings| (flow, settings)))
    }

    /// A target has the placement of its pair, unless it has lost its state topic.
    fn has_kept_state(&self, flow: &Flow) -> bool {
        !matches!(self.stored_placements.at(&flow.target, &flow.pair_id()), None | Some(Ok(None)))
    }

    fn needed_spare(&self, flow: &Flow) -> Option<Settings> {
        let is_needed = !self.has_kept_state(flow) && self.rows_at_target(flow).is_empty();
        let rows = is_needed.then(|| self.spare_rows(flow)).filter(|rows| !rows.is_empty())?;
        Some(
            rows.into_iter()
                .map(|(name, (value, changed_by, reason, at_ms))| {
                    (name, Setting { value, changed_by, reason, at_ms })
                })
                .collect(),
        )
    }

    /// A damaged copy is as good as none, and is replaced.
    fn spare_rows(&self, flow: &Flow) -> Rows {
        let pair = flow.pair_id();
        let stored = self.changes.get(&flow.source).and_then(|owners| owners.get(&pair));
        SPARE.find(&pair, stored.into_iter()).ok().flatten().unwrap_or_default()
    }

    /// Passwords are left out, because they were entrusted to the target alone.
    fn rows_at_target(&self, flow: &Flow) -> Rows {
        let is_secret = |name: &str| {
            Flow::KEYS
                .iter()
                .any(|key| key.is_named(name) && matches!(key.kind, Kind::Secret | Kind::Secrets))
        };
        let stored =
            self.changes.get(&flow.target).and_then(|flows| flows.get(&flow.id())).into_iter().flatten();
        let changes = stored.filter(|(name, _)| *name == EXISTENCE || is_override(name) && !is_secret(name));
        changes
            .map(|(name, one)| {
                (name.clone(), (one.value.clone(), one.changed_by.clone(), one.reason.clone(), one.at_ms))
            })
            .collect()
    }
}

impl Control {
    /// Brings the spare copy of a pair up to date if this cluster keeps it, or gives the changes back to a target that has lost them.
    pub(super) async fn spread_changes(
        &self,
        alias: &str,
        placement: &Placement,
    ) -> Result<(), ControlError> {
        let flow = &configured(placement);
        if alias == flow.target {
            let lost = || {
                let known = self.known();
                known.needed_spare(flow).filter(|_| known.changes.contains_key(alias))
            };
            if lost().is_some() {
                self.read_documents_at(alias, &flow.id()).await?;
            }
            let Some(settings) = lost() else { return Ok(()) };
            return self.write_parts((alias, &flow.id()), Vec::from_iter(settings), Vec::new()).await;
        }
        let outdated = |known: &Known| {
            let is_due = alias == flow.source
                && placement.has_closed_a_side()
                && known.has_kept_state(flow)
                && known.changes.contains_key(alias);
            is_due.then(|| known.rows_at_target(flow)).filter(|rows| *rows != known.spare_rows(flow))
        };
        if outdated(&self.known()).is_none() {
            return Ok(());
        }
        self.write_document_if(alias, &flow.pair_id(), SPARE, outdated).await
    }
}
