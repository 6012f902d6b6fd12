//! Reads and writes the placements of pairs. A cluster can hold an outdated copy, so the newest one that this daemon has ever read counts.

use std::collections::BTreeMap;

use strait_failover::operation::Operation;
use strait_failover::placement::earlier::Stored;
use strait_failover::placement::{Placement, Reading, UnknownSide, Wanted};
use strait_failover::switch_point::SwitchPoint;
use strait_replicator_flow::configuration::Flow;

use super::desired::{EXISTENCE, Existence, existence};
use super::documents::Document;
use super::moved_names::{check_names_stay, check_topics_stay};
use super::{Control, ControlError, Known, earlier};

/// The newest operation of a flow.
pub(crate) const OPERATION: &Document<Operation> = &Document::converted("operation", earlier::operation);
/// A failover that awaits its approval while another operation runs.
pub(crate) const WAITING: &Document<Operation> =
    &Document::converted("operation-waiting", earlier::operation);
/// The topics that the last moves along a flow have opened at its target.
pub(crate) const SWITCH_POINT: &Document<SwitchPoint> = &Document::new("pair-switch-point");
/// It belongs to the pair of clusters.
pub(super) const STORED: &Document<Stored> = &Document::new(Placement::DOCUMENT);
const PLACEMENT: &Document<Placement> = &Document::new(Placement::DOCUMENT);

impl Known {
    /// Takes in the placements that the clusters store now.
    pub(super) fn update_placements(&mut self) {
        for (pair, stored) in self.stored_placements.all() {
            if let Ok(Stored::Current(stored)) = stored
                && self.newest.get(pair).is_none_or(|newest| stored.is_newer_than(newest))
            {
                self.newest.insert(pair.clone(), (**stored).clone());
            }
        }
        let damaged = self.stored_placements.all().filter(|(_, stored)| stored.is_err());
        let mut placements = BTreeMap::from_iter(damaged.map(|(pair, _)| (pair.clone(), None)));
        let readable = self.newest.clone().into_iter().chain(earlier::placements(self));
        placements.extend(readable.map(|(pair, placement)| (pair, Some(placement))));
        self.placements = placements;
    }

    fn placement(&self, flow: &Flow) -> Option<&Placement> {
        self.placements.get(&flow.pair_id())?.as_ref()
    }

    fn reading(&self, alias: &str, flow: &Flow) -> Reading {
        match self.stored_placements.at(alias, &flow.pair_id()) {
            None => Reading::Unread,
            Some(Err(_)) => Reading::Damaged,
            Some(Ok(_)) => Reading::Read,
        }
    }

    /// The newest placement, if a cluster that has been read lacks it.
    fn lacking_at(&self, alias: &str, flow: &Flow) -> Option<&Placement> {
        let newest = self.placement(flow)?;
        // What an earlier release has stored is spread over both clusters, so its conversion is final only when both have been read.
        let is_final = self.newest.get(&flow.pair_id()) == Some(newest)
            || [&flow.source, &flow.target].iter().all(|alias| self.reading(alias, flow) == Reading::Read);
        let lacks = match self.stored_placements.at(alias, &flow.pair_id())? {
            Ok(Some(Stored::Current(stored))) => newest.is_newer_than(&stored),
            Ok(Some(Stored::Earlier(_))) => true,
            // A failover replaces a damaged record, unless that may belong to a later operation.
            Err(_) => {
                let stored = [flow.id(), flow.reversed().id()]
                    .map(|id| self.operations.at(alias, &id).and_then(Result::ok).flatten());
                newest.request().is_some_and(|request| request.operation.is_emergency())
                    && stored
                        .iter()
                        .flatten()
                        .all(|operation| operation.started_at_ms <= newest.decided_at_ms())
            }
            // A cluster that is only a source need not let Strait write to it.
            Ok(None) => {
                newest.has_closed_a_side()
                    || [&flow.source, &flow.target].contains(&&alias.to_owned())
                        && newest.is_halted(newest.other(alias))
            }
        };
        (is_final && lacks).then_some(newest)
    }
}

impl Control {
    /// What the placement of its pair means for a flow, even for a way back that does not exist yet.
    pub fn wanted(&self, id: &str) -> Wanted {
        self.known().applied.get(id).cloned().unwrap_or_default()
    }

    /// Where the clients of a flow's clusters work. `None` means that nobody has ever asked for a move.
    pub(crate) fn placement(&self, flow: &Flow) -> Result<Option<Placement>, UnknownSide> {
        let known = self.known();
        let ends = [&flow.source, &flow.target].map(|alias| (alias.as_str(), known.reading(alias, flow)));
        let placement = Placement::resolve(known.placement(flow), ends)?;
        let is_damaged = |one: &Flow| matches!(known.operations.at(&one.target, &one.id()), Some(Err(_)));
        match [flow.clone(), flow.reversed()].iter().find(|one| placement.is_none() && is_damaged(one)) {
            Some(damaged) => Err(UnknownSide::DamagedOperation(damaged.id())),
            None => Ok(placement.cloned()),
        }
    }

    /// The newest placement that this daemon has read, even if a cluster that does not answer may have a newer one.
    pub(crate) fn newest_placement(&self, flow: &Flow) -> Option<Placement> {
        self.known().placement(flow).cloned()
    }

    /// Changes the newest placement of a flow's pair, and stores it at a cluster. The caller has just read that cluster.
    pub(crate) async fn change_placement(
        &self,
        alias: &str,
        flow: &Flow,
        change: impl FnOnce(&mut Placement),
    ) -> Result<(), ControlError> {
        self.write_document_if(alias, &flow.pair_id(), PLACEMENT, |known| {
            let before =
                known.placement(flow).cloned().unwrap_or_else(|| Placement::new(&flow.source, &flow.target));
            let after = before.changed(change);
            let stored = known.stored_placements.at(alias, &flow.pair_id()).and_then(Result::ok).flatten();
            (stored != Some(Stored::Current(Box::new(after.clone())))).then_some(after)
        })
        .await
    }

    /// Carries the placement of a flow's pair to a cluster that has an older one, after the changes on which the way back depends.
    pub(crate) async fn spread_placement(&self, alias: &str, flow: &Flow) -> Result<(), ControlError> {
        if let Some(placement) = self.newest_placement(flow) {
            self.spread_changes(alias, &placement).await?;
        }
        if self.known().lacking_at(alias, flow).is_none() {
            return Ok(());
        }
        self.read_documents_at(alias, &flow.id()).await?;
        self.write_document_if(alias, &flow.pair_id(), PLACEMENT, |known| {
            known.lacking_at(alias, flow).cloned()
        })
        .await
    }

    /// The operation of a flow that runs, or ran last. A damaged one is logged as an error.
    pub(crate) fn operation(&self, flow: &str) -> Option<Operation> {
        let stored = self.known().operations.all().rfind(|(owner, _)| *owner == flow)?.1.clone();
        self.unless_damaged(stored)
    }

    /// Fails if a change of a flow would leave the records of its moved clients without a way back.
    pub(super) fn check_moved_topics_stay(&self, before: &Flow, after: &Flow) -> Result<(), ControlError> {
        let (id, wanted) = (before.id(), self.wanted(&before.id()));
        check_names_stay(before, after, &wanted)?;
        let is_away = self
            .newest_placement(before)
            .is_some_and(|placement| placement.home() == before.source && placement.is_left(&before.source));
        // A user's own way back has its own selection.
        let has_own_way_back =
            self.flow(&before.reversed().id()).is_some_and(|opposite| !opposite.wanted.is_derived);
        match self.intact_document(&id, SWITCH_POINT).filter(|_| is_away && !has_own_way_back) {
            Some(opened) => check_topics_stay(before, after, &wanted, opened.ends.keys()),
            None => Ok(()),
        }
    }

    /// Fails while a move needs the flow. Nobody would continue that move, so both sides could stay closed, or the opposite
    /// flow could stay held.
    pub(super) fn check_not_moving(&self, flow: &Flow) -> Result<(), ControlError> {
        let stored = [flow.id(), flow.reversed().id()].into_iter().filter_map(|id| self.operation(&id));
        let newest = stored.max_by_key(|operation| operation.started_at_ms);
        let Some(operation) = newest.filter(|one| self.flow(&one.flow).is_some()) else { return Ok(()) };
        if operation.state.has_ended() {
            let (id, opposite) = (flow.id(), flow.reversed().id());
            let holds_opposite = operation.flow == id
                && self.wanted(&id).has_unsent
                && self.flow(&opposite).is_some()
                && self.wanted(&opposite).is_held
                && !self.is_derived(&opposite);
            return match holds_opposite {
                false => Ok(()),
                true => Err(ControlError::Conflict(format!(
                    "flow {id} cannot be deleted yet, because {opposite} copies again only after `strait failover reverse {id}`. If {} will \
                     not return, delete {opposite} first",
                    flow.source
                ))),
            };
        }
        Err(ControlError::Conflict(format!(
            "flow {} cannot be deleted during a {}; wait for its end, or run `strait failover abort {}`",
            flow.id(),
            operation.kind.as_str(),
            operation.flow
        )))
    }

    /// Whether a flow exists only as the way back of another one.
    pub fn is_derived(&self, id: &str) -> bool {
        self.wanted(id).is_derived
    }

    /// Whether Strait has derived either flow of a pair.
    pub(crate) fn has_derived_flow(&self, flow: &Flow) -> bool {
        self.is_derived(&flow.id()) || self.is_derived(&flow.reversed().id())
    }

    /// Brings a derived flow back if a user has deleted it.
    pub(crate) async fn undelete(&self, flow: &Flow) -> Result<(), ControlError> {
        let id = flow.id();
        let stored = self.known().changes.get(&flow.target).and_then(|flows| flows.get(&id)).map(existence);
        if stored != Some(Some(Existence::Deleted)) {
            return Ok(());
        }
        self.write_parts((&flow.target, &id), Vec::new(), vec![EXISTENCE.to_owned()]).await
    }
}
