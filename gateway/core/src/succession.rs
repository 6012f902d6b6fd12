//! Which gateway of another pair a new one continues.
//!
//! A gateway's records belong to its pair, but its clients keep running when it gets another standby. They have producer ids and leader
//! epochs of the last term, and the ids of the first cluster. So an instance looks at what other pairs have left at its clusters.

use strait_failover::gateways::{Board, Directive, Phase, Presence, Records};
use strait_failover::placement::Placement;

/// What the instance knows of its own pair.
pub(crate) struct OwnPair<'a> {
    pub(crate) board: &'a Board,
    pub(crate) directive: Option<&'a Directive>,
    pub(crate) placement: Option<&'a Placement>,
    /// The alias of the cluster at which it would begin to serve.
    pub(crate) cluster: &'a str,
}

fn last_serving(board: &Board) -> Option<Presence> {
    board.presences().into_values().filter(|one| one.cluster.is_some()).max_by_key(|one| one.at_ms)
}

impl OwnPair<'_> {
    /// The records to store before the instance serves. `others` are those of other pairs, each with the alias of the cluster that has them.
    pub(crate) fn inheritance<'a>(
        &self,
        others: impl Iterator<Item = (&'a str, &'a Records)>,
    ) -> Option<Vec<(String, String)>> {
        let candidates = others.filter_map(|(alias, records)| {
            let board = Board([records.clone(), Records::default()]);
            let directive = board.directive().ok()?.filter(|directive| directive.cluster == alias)?;
            self.continues(&directive, &board).then_some((directive, board))
        });
        let (theirs, board) = candidates.max_by_key(|(directive, _)| (directive.term, directive.order))?;
        let later = self.directive.map(|own| own.followed_by(Phase::Serving, 0).order);
        let order = theirs.order.max(later.unwrap_or_default());
        Some(board.legacy(&Directive { order, phase: Phase::Serving, abandons_writes: false, ..theirs }))
    }

    fn continues(&self, theirs: &Directive, board: &Board) -> bool {
        match self.directive {
            // The pair is in use again. If it has served since the other's last move, the two gateways have different clients.
            Some(own) => {
                theirs.cluster == self.cluster
                    && theirs.term > own.term
                    && last_serving(self.board)
                        .is_none_or(|last| last.at_ms < theirs.order.operation_started_at_ms)
            }
            None if theirs.cluster == self.cluster => true,
            // The pair has moved before the instances were restarted. A daemon then directs them to follow.
            None => self.placement.is_some_and(|placement| {
                theirs.is_overtaken_by(placement)
                    && last_serving(board).is_some_and(|last| last.counts_at(placement.decided_at_ms()))
            }),
        }
    }
}
