//! What one instance makes of the state topics of both clusters: where clients work, and whether it may forward their writes.
//!
//! It *renews* its lease at a cluster by writing its presence there and then reading that state topic to its end. One cluster is enough
//! to keep the lease, because a planned move writes to both. But a failover writes to only one, so an instance that has been away must
//! hear from both, or from another instance that has been there all along.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use strait_failover::gateways::{Board, Directive, LAST_TERM, Order, Phase, Presence, Records};
use strait_failover::placement::Placement;
use strait_replicator_core::lease::{Lease, LeaseTerms, Moment};

use crate::gate::{Gate, Now};
use crate::route::Route;
use crate::succession::OwnPair;

/// After a longer time without any instance, a cluster that answers alone may have been given up meanwhile.
const LONGEST_BREAK: Duration = Duration::from_secs(60);
/// An instance that regains its lease at one cluster waits this long for the other, which may know of a failover.
const SECOND_OPINION: Duration = Duration::from_secs(2);
/// Another instance's records are removed when they have not changed for this long.
const ABANDONED: Duration = Duration::from_secs(120);

/// Whether clients may read a topic although its offsets differ.
type MayRead = Box<dyn Fn(&str) -> bool + Send>;

/// What an instance has to store at a cluster beside its presence.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Renewal {
    /// Names and texts, in the order in which to write them.
    pub written: Vec<(String, String)>,
    /// The instances whose records are no longer needed, once this one has taken over what their clients have used.
    pub gone: Vec<String>,
}

/// What is known of one cluster.
#[derive(Default)]
struct Side {
    alias: String,
    cluster_id: Option<String>,
    active: Option<Placement>,
    /// When the last successful renewal began.
    renewed_at: Option<Now>,
    /// The last renewal of each other instance, and since when it has been the last.
    others: BTreeMap<String, (u64, Now)>,
    /// The records of the gateways of other pairs. They matter only until the instance serves.
    other_pairs: Vec<Records>,
}

/// The knowledge of one instance. Sides are numbered as in a [`Board`]: the flow's source is 0.
pub struct Agreement {
    instance: String,
    sides: [Side; 2],
    board: Board,
    may_read: MayRead,
    /// The cluster that the operator has named at the start.
    assumed: Option<String>,
    /// The newest that was ever read, even if the clusters have lost it since.
    directive: Option<Directive>,
    /// Why the newest directive cannot be followed.
    damage: Option<String>,
    route: Option<Arc<Route>>,
    is_certain: bool,
    lease: Option<Lease<Now>>,
    lapses: u64,
    /// When the lease was regained, for as long as the other cluster is awaited.
    regained_at: Option<Now>,
    confirmed: Option<Order>,
}

impl Agreement {
    pub fn new(
        instance: String,
        aliases: [String; 2],
        assumed: Option<String>,
        may_read: impl Fn(&str) -> bool + Send + 'static,
    ) -> Self {
        Self {
            instance,
            sides: aliases.map(|alias| Side { alias, ..Side::default() }),
            board: Board::default(),
            may_read: Box::new(may_read),
            assumed,
            directive: None,
            damage: None,
            route: None,
            is_certain: false,
            lease: None,
            lapses: 0,
            regained_at: None,
            confirmed: None,
        }
    }

    pub fn board(&self) -> &Board {
        &self.board
    }

    /// Takes what the gateways of other pairs have stored at a cluster. It must come before [`Self::on_read`], until there is a route.
    pub fn on_other_pairs(&mut self, side: usize, records: Vec<Records>) {
        self.sides[side].other_pairs = records;
    }

    /// A cluster has been read to its end.
    pub fn on_read(
        &mut self,
        side: usize,
        records: Records,
        active: Option<Placement>,
        cluster_id: Option<String>,
    ) {
        (self.board.0[side], self.sides[side].active, self.sides[side].cluster_id) =
            (records, active, cluster_id);
        self.follow();
    }

    /// The instance began to write its presence at `began`, and has then read that cluster.
    pub fn on_renewed(&mut self, side: usize, began: Now, now: Now) {
        if self.lease.is_none_or(|lease| !lease.is_valid_at(now)) {
            (self.lapses, self.regained_at) = (self.lapses + 1, Some(now));
            self.is_certain &= self.lease.is_some_and(|lease| now.since(lease.renewed_at()) <= LONGEST_BREAK);
        }
        if self.lease.is_none_or(|lease| lease.renewed_at().monotonic_ms <= began.monotonic_ms) {
            self.lease = Some(Lease::new(LeaseTerms::GATEWAY, began));
        }
        self.sides[side].renewed_at = Some(began);
        let has_both = (0..2).all(|side| self.reaches(side, now));
        self.regained_at.take_if(|at| has_both || now.since(*at) >= SECOND_OPINION);
        // A renewal that took longer than the lease lasts proves nothing about the present.
        if self.reaches(side, now) {
            self.is_certain |= has_both
                || self.regained_at.is_none() && (self.is_vouched_for(side, now) || self.is_as_assumed());
        }
        self.follow();
    }

    /// Whether the instance holds a lease from this cluster.
    pub fn reaches(&self, side: usize, now: Now) -> bool {
        self.sides[side].renewed_at.is_some_and(|at| Lease::new(LeaseTerms::GATEWAY, at).is_valid_at(now))
    }

    fn is_vouched_for(&self, side: usize, now: Now) -> bool {
        let is_recent = |presence: &Presence| {
            u128::from(now.unix_ms.abs_diff(presence.at_ms)) <= LONGEST_BREAK.as_millis()
        };
        self.board.0[side].presences().any(|(instance, presence)| {
            instance != self.instance && presence.is_certain && is_recent(&presence)
        })
    }

    /// The operator's word counts for the start alone, and cannot overrule what is stored, because only a move begins a term.
    fn is_as_assumed(&self) -> bool {
        let stored = self
            .directive
            .as_ref()
            .map(|directive| directive.cluster.as_str())
            .or_else(|| self.active()?.writes_at(None));
        self.route.is_none()
            && self.assumed.as_deref().is_some_and(|assumed| stored.is_none_or(|stored| stored == assumed))
    }

    fn active(&self) -> Option<&Placement> {
        self.sides
            .iter()
            .filter_map(|side| side.active.as_ref())
            .reduce(|one, other| if other.is_newer_than(one) { other } else { one })
    }

    fn follow(&mut self) {
        self.damage = None;
        match self.board.directive() {
            Ok(Some(newest)) if self.directive.as_ref().is_none_or(|known| known.order < newest.order) => {
                self.lapses += u64::from(newest.abandons_writes);
                self.directive = Some(newest)
            }
            Ok(_) => {}
            Err(damaged) => self.damage = Some(damaged.to_string()),
        }
        let Some(directive) = &self.directive else { return };
        let is_due = match &self.route {
            Some(route) => route.term != directive.term,
            None => self.is_certain && self.regained_at.is_none() && self.inheritance().is_none(),
        };
        match is_due.then(|| self.board.arrival(directive.arrival.as_ref())) {
            Some(_) if directive.term.number() > LAST_TERM => {
                self.damage = Some(format!("the gateway supports at most {LAST_TERM} moves"))
            }
            Some(Ok(arrival)) => self.route = Some(Arc::new(Route::new(directive, arrival, &self.may_read))),
            Some(Err(damaged)) => self.damage = Some(damaged.to_string()),
            None => {}
        }
    }

    /// `None` until the instance knows where clients work.
    pub fn route(&self) -> Option<&Arc<Route>> {
        self.route.as_ref()
    }

    /// Whether a switch is being prepared or carried out, so that the next directive is urgent.
    pub fn is_switching(&self) -> bool {
        self.directive.as_ref().is_some_and(|directive| directive.phase != Phase::Serving)
    }

    /// Why writes wait, whatever the directive says.
    pub fn doubt(&self, now: Now) -> Option<String> {
        let [source, target] = [0, 1].map(|side| &self.sides[side].alias);
        if !(0..2).any(|side| self.reaches(side, now)) {
            return Some(format!("this instance can reach neither {source} nor {target}"));
        }
        let silent = if self.reaches(0, now) { target } else { source };
        match (&self.damage, &self.directive) {
            (Some(damage), _) => Some(damage.clone()),
            _ if self.regained_at.is_some() => {
                Some(format!("this instance is waiting for {silent} to answer"))
            }
            (_, Some(directive)) if !self.is_certain && self.route.is_none() && self.assumed.is_some() => {
                Some(format!(
                    "the last switch has taken clients to {}, and --assume cannot overrule that; to change clusters, run `strait move`",
                    directive.cluster
                ))
            }
            _ if !self.is_certain => Some(format!(
                "{silent} does not answer, and no instance has been running lately, so clients may have failed over to it; if you know \
                 where they work, restart the gateway with --assume CLUSTER"
            )),
            (_, Some(directive)) if self.active().is_some_and(|record| directive.is_overtaken_by(record)) => {
                Some(format!(
                    "a move is taking clients away from {}, and no daemon has directed the gateway yet",
                    directive.cluster
                ))
            }
            (_, None) => Some("this instance has yet to store where clients work".to_owned()),
            _ => None,
        }
    }

    pub fn gate(&self, now: Now) -> Gate {
        let phase = self
            .directive
            .as_ref()
            .filter(|_| self.doubt(now).is_none())
            .map_or(Phase::Holding, |directive| directive.phase);
        self.route.as_ref().map_or(Gate::CLOSED, |route| Gate {
            term: route.term,
            phase,
            order: self.directive.as_ref().map(|directive| directive.order).unwrap_or_default(),
            lease: self.lease,
            lapses: self.lapses,
        })
    }

    /// Confirms the newest directive if it has been carried out. `writes` is the number in flight, counted after connections got the
    /// present [`Gate`]. Returns the newest directive that is confirmed.
    pub fn confirm(&mut self, writes: usize) -> Option<Order> {
        let is_done = |directive: &&Directive| {
            self.damage.is_none()
                && (directive.phase != Phase::Holding || directive.abandons_writes || writes == 0)
        };
        self.confirmed =
            self.directive.as_ref().filter(is_done).map(|directive| directive.order).or(self.confirmed);
        self.confirmed
    }

    /// What the instance says about itself, as far as that is known here.
    pub fn presence(&self, now: Now) -> Presence {
        let (cluster, term) =
            self.route.as_ref().map(|route| (route.cluster().to_owned(), route.term)).unzip();
        Presence {
            // An instance whose own lease has been gone for long must not vouch for others with its first write.
            is_certain: self.is_certain
                && self.lease.is_some_and(|lease| now.since(lease.renewed_at()) <= LONGEST_BREAK),
            at_ms: now.unix_ms,
            confirmed: self.confirmed,
            cluster,
            term,
            reaches: (0..2)
                .filter(|side| self.reaches(*side, now))
                .map(|side| self.sides[side].alias.clone())
                .collect(),
            ..Presence::default()
        }
    }

    /// What to store at a cluster with the next presence: the directive if it lacks that, or the first one.
    pub fn renewal(&mut self, side: usize, now: Now) -> Renewal {
        let written = self.inheritance().unwrap_or_else(|| {
            let directive = self.directive.clone().or_else(|| self.first_directive());
            directive.map(|directive| self.board.lacking(side, &directive)).unwrap_or_default()
        });
        let (known, mut gone) = (std::mem::take(&mut self.sides[side].others), Vec::new());
        for (instance, presence) in
            self.board.0[side].presences().filter(|(instance, _)| *instance != self.instance)
        {
            let seen = known
                .get(instance)
                .copied()
                .filter(|(renewal, _)| *renewal == presence.renewal)
                .unwrap_or((presence.renewal, now));
            // The monotonic clock alone, because this instance has not been looking while its machine was suspended.
            let is_abandoned =
                self.reaches(side, now) && now.monotonic_ms.since(seen.1.monotonic_ms) >= ABANDONED;
            if self.is_certain && (presence.is_stopped || is_abandoned) {
                gone.push(instance.to_owned());
            }
            self.sides[side].others.insert(instance.to_owned(), seen);
        }
        Renewal { written, gone }
    }

    /// The side at which a gateway without a directive begins, once that is certain.
    fn first_side(&self) -> Option<&Side> {
        let assumed =
            self.assumed.as_deref().filter(|_| self.sides.iter().any(|side| side.renewed_at.is_none()));
        let alias = self
            .active()
            .map_or(assumed.or(Some(&self.sides[0].alias)), |placement| placement.writes_at(None))?;
        let side = self.sides.iter().find(|side| side.alias == alias && side.renewed_at.is_some())?;
        (self.is_certain && self.damage.is_none()).then_some(side)
    }

    fn first_directive(&self) -> Option<Directive> {
        self.first_side().map(|side| Directive::first(side.alias.clone(), side.cluster_id.clone()))
    }

    /// The records with which this pair continues the gateway of another one, if it has yet to store them.
    fn inheritance(&self) -> Option<Vec<(String, String)>> {
        if self.route.is_some() || !self.is_certain || self.damage.is_some() {
            return None;
        }
        let directive = self.directive.as_ref();
        let cluster = directive.map(|own| &own.cluster).or_else(|| Some(&self.first_side()?.alias))?;
        let others = self
            .sides
            .iter()
            .flat_map(|side| side.other_pairs.iter().map(|records| (side.alias.as_str(), records)));
        OwnPair { board: &self.board, directive, placement: self.active(), cluster }.inheritance(others)
    }
}

#[cfg(test)]
mod tests;
