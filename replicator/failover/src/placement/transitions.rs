//! The only ways in which a placement changes.

use super::{Course, MoveTimes, Opposite, Phase, Placement, Request, Site};
use crate::aside::BlockingTransaction;
use crate::operation::{Operation, OperationKind, Side, Superseded};
use crate::reconcile::{Action, MOST_ATTEMPTS};
use crate::topic_set::TopicSet;
use crate::way_back::CopiedTopics;

impl Placement {
    /// The placement that replaces this one. All transitions are made inside `change`.
    pub fn changed(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut changed = self.clone();
        change(&mut changed);
        if changed != *self {
            changed.generation = changed.generation.max(self.generation.saturating_add(1));
            let copies = |placement: &Self| {
                [self.home(), self.away()].map(|source| {
                    let copied = if placement.is_halted(source) {
                        TopicSet::NONE
                    } else {
                        placement.copied_from(source)
                    };
                    (copied, placement.has_derived_way_back())
                })
            };
            if copies(&changed) != copies(self) {
                changed.copies_generation = changed.generation;
            }
        }
        assert_eq!(changed.broken_invariant(), None, "{changed:?}");
        changed
    }

    /// Lets a failover begin where an unfinished request, or an earlier move, has left the clients. `source` is the cluster that it leaves.
    pub fn hand_over(&self, failover: &mut Operation, source: &str) {
        let at_source = self.at(source);
        let topic = at_source.names().first().filter(|_| !at_source.is_open_ended()).map(String::as_str);
        let side = |cluster: &str| if cluster == source { Side::Source } else { Side::Target };
        failover.supersedes = self.request.as_ref().map(|request| Superseded {
            id: request.operation.id.clone(),
            writes: self.writes_at(topic).map(side),
            groups: side(self.groups_at(topic)),
        });
    }

    /// Makes this the request that the pair carries out, in place of any other.
    pub fn begin(&mut self, mut request: Request) {
        let Operation { kind, options, started_at_ms, .. } = request.operation;
        let (is_outbound, destination) =
            (kind.leaves() == Side::Source, self.other(&request.origin).to_owned());
        if is_outbound && request.operation.topics.is_empty() {
            // A request that this one replaces may have moved further topics since.
            request.topics = request.topics.with(&self.at(&request.origin));
        }
        if is_outbound == (request.origin == self.home.alias) || !self.is_tentative() {
            self.generation = self.generation.max(started_at_ms);
        }
        if is_outbound == (request.origin == self.home.alias)
            && let Some(opposite) = request.opposite.clone()
            && (kind != OperationKind::Reverse || !matches!(self.opposite, Opposite::TwoWay { .. }))
        {
            self.opposite = match (opposite, self.way_back_names()) {
                (Opposite::Own(_), Some(names)) => Opposite::Own(names.clone()),
                (opposite, _) => opposite,
            };
        }
        request.finds_unopened = self.site(&destination).must_open.is_some();
        if !is_outbound {
            let standby = self.site_mut(&destination);
            (standby.wants_copy, standby.attempts.0) =
                (options.reverse, standby.attempts.0.saturating_add(1));
        }
        let keeps_both_flows = request.operation.keeps_both_flows;
        (self.home.is_resumed, self.away.is_resumed) = (keeps_both_flows, keeps_both_flows);
        // A failover opens a side in any case, so whichever side the replaced request has closed can stay closed.
        (self.phase, self.request) = (Phase::Serving, Some(request));
    }

    /// Enters the phase that [`crate::reconcile::next`] has named.
    pub fn enter(&mut self, phase: Phase, now_ms: i64) {
        let Some(request) = self.request.as_mut() else { return };
        match (self.phase, phase) {
            (Phase::Serving, Phase::Leaving) => {
                request.leaving_since_ms = Some(now_ms);
                self.generation = self.generation.max(request.operation.started_at_ms);
            }
            (Phase::Leaving, Phase::Opening) => {
                request.course = Course::Moved;
                request.halted.clear();
                let request = request.clone();
                self.begin_term(&request, now_ms);
            }
            (Phase::Opening, Phase::MovingGroups) | (Phase::MovingGroups, Phase::Serving) => {}
            (from, to) => unreachable!("no transition leads from {from:?} to {to:?}"),
        }
        self.phase = phase;
    }

    fn begin_term(&mut self, request: &Request, now_ms: i64) {
        let (Request { operation, origin, topics, .. }, options) = (request, request.operation.options);
        let (destination, is_outbound) =
            (self.other(origin).to_owned(), operation.kind.leaves() == Side::Source);
        let had_others = !self.at(&destination).without(topics).is_empty();
        self.term = self.term.saturating_add(1);
        self.times.note(topics, now_ms);
        self.at_away = if destination == self.away.alias {
            self.at_away.with(topics)
        } else {
            self.at_away.without(topics)
        };
        self.is_by_way_back = is_outbound && destination == self.home.alias;
        if self.is_by_way_back && !request.is_along_way_back && self.at_away.is_empty() {
            // Both flows are a user's, so the one along which clients have last moved counts as the configured one.
            std::mem::swap(&mut self.home, &mut self.away);
            (self.at_away, self.is_by_way_back) = (TopicSet::ALL, false);
            self.opposite = request.opposite.clone().unwrap_or_default();
        }
        self.denies_writes =
            options.deny_writes && (self.denies_writes || !had_others || !is_outbound || self.is_by_way_back);

        let is_failover = !request.is_planned();
        let keeps_copy =
            operation.keeps_both_flows || is_failover && self.opposite == Opposite::TwoWay { renames: true };
        if !keeps_copy {
            self.unfed = self.unfed.with(topics);
        }
        let is_two_way = matches!(self.opposite, Opposite::TwoWay { renames: false });
        let left = self.site_mut(origin);
        (left.must_open, left.attempts) = (None, (0, 0));
        left.wants_copy = options.reverse || !is_outbound || is_failover && is_two_way;
        if is_failover {
            (left.has_unsent, left.unsent_records, left.is_unexamined) = (true, None, true);
            left.is_lost |= operation.topics.is_empty() && !keeps_copy;
            left.must_close |= options.deny_writes;
        }
        let has_all = self.at(origin).is_empty();
        let reached = self.site_mut(&destination);
        reached.must_open = Some(Box::new(operation.clone()));
        reached.blocked_by.clear();
        if has_all {
            (reached.is_lost, reached.is_unexamined, reached.must_close) = (false, false, false);
        }
    }

    /// Notes that an action of the request is done, or was given up if it is not `confirmed`.
    pub fn note(&mut self, action: Action, is_confirmed: bool) {
        let Some(request) = self.request.as_mut() else { return };
        if action.is_marked() {
            request.marks.insert(action);
        }
        request.is_preparing_sides |= action == Action::PrepareClosing && request.operation.holds_clients();
        request.has_closed |= action == Action::Close;
        request.has_tried_opening |= action == Action::Open;
        let (origin, has_moved) = (request.origin.clone(), request.course == Course::Moved);
        let unopened =
            (action == Action::OpenRegistry && !is_confirmed).then(|| Box::new(request.operation.clone()));
        let destination = self.other(&origin).to_owned();
        match action {
            Action::OpenRegistry if !is_confirmed => {
                self.site_mut(if has_moved { &destination } else { &origin }).must_open = unopened;
            }
            Action::Open if is_confirmed => self.confirm_open(&destination),
            Action::Reopen if is_confirmed => self.confirm_open(&origin),
            Action::CloseStandby if is_confirmed => self.confirm_closed(&destination),
            _ => {}
        }
    }

    /// Notes that an attempt at an action has failed.
    pub fn note_attempt(&mut self, action: Action) {
        if let Some(request) = &mut self.request {
            request.has_tried_opening |= action == Action::Open;
        }
    }

    pub fn confirm_open(&mut self, cluster: &str) {
        self.site_mut(cluster).must_open = None;
    }

    pub fn confirm_closed(&mut self, cluster: &str) {
        self.site_mut(cluster).must_close = false;
    }

    /// Lets clients stay where they are, unless it is too late for that. `is_untouched` says that the origin is known to be still open.
    pub fn abort(&mut self, because: String, is_untouched: bool) {
        let Some(request) =
            self.request.as_mut().filter(|one| one.course == Course::Asked && one.can_abort().is_ok())
        else {
            return;
        };
        request.course = Course::Aborted { because };
        request.halted.clear();
        let (origin, operation) = (request.origin.clone(), Box::new(request.operation.clone()));
        if self.phase == Phase::Leaving && !is_untouched {
            self.site_mut(&origin).must_open = Some(operation);
        }
        self.phase = Phase::Serving;
    }

    /// Ends the request. `is_by_person` says that somebody has asked for its abort, so that Strait does not repeat it.
    pub fn end(&mut self, is_by_person: bool, now_ms: i64) {
        let Some(request) = self.request.as_mut() else { return };
        request.has_ended = true;
        request.halted.clear();
        if request.aborted_because().is_some() {
            let (is_declined, origin) =
                (is_by_person && request.operation.kind == OperationKind::Reverse, request.origin.clone());
            let standby = self.other(&origin).to_owned();
            let (attempts, aborted_at_ms) = &mut self.site_mut(&standby).attempts;
            (*attempts, *aborted_at_ms) = (if is_declined { MOST_ATTEMPTS } else { *attempts }, now_ms);
        }
    }

    /// Counts a stored change of the request.
    pub fn revise(&mut self, revision: u64) {
        if let Some(request) = &mut self.request {
            request.revision = revision;
        }
    }

    /// Notes that the keeper has lost data. A move whose destination has not begun to open is then no longer known to be exact.
    pub fn note_lost_journal(&mut self) {
        let because = format!("{} has lost the operation", self.keeper().unwrap_or_default());
        let Some(request) = &mut self.request else { return };
        request.has_lost_journal = true;
        if request.is_planned() {
            self.abort(because, false);
        }
    }

    /// Stops the flow that leaves a cluster for as long as the request needs, or lets it continue.
    pub fn halt(&mut self, source: &str, is_halted: bool) {
        let Some(request) = &mut self.request else { return };
        match is_halted {
            true => request.halted.insert(source.to_owned()),
            false => request.halted.remove(source),
        };
    }

    /// Lets a cluster get the copy of all topics that work at the other one.
    pub fn feed(&mut self, standby: &str) {
        let active = self.other(standby).to_owned();
        self.unfed = self.unfed.without(&self.at(&active));
        self.halt(&active, false);
        let site = self.site_mut(standby);
        (site.is_lost, site.is_unexamined) = (false, false);
    }

    /// Makes the way back exist.
    pub fn derive_way_back(&mut self, names: CopiedTopics) {
        self.opposite = if self.has_own_way_back() { Opposite::Own(names) } else { Opposite::Derived(names) };
    }

    /// Lets the flow that leaves a cluster run without any preparation. If its clients are away, that lasts until the next request.
    pub fn resume(&mut self, source: &str) {
        if !self.at(source).is_empty() {
            let standby = self.other(source).to_owned();
            self.feed(&standby);
        }
        let site = self.site_mut(source);
        (site.is_resumed, site.has_unsent, site.unsent_records) = (true, false, None);
        self.halt(source, false);
    }

    /// Notes what a cluster has that the other one lacks.
    pub fn note_unsent(&mut self, cluster: &str, has_unsent: bool, records: Option<u64>) {
        let site = self.site_mut(cluster);
        (site.has_unsent, site.unsent_records) = (has_unsent, records.filter(|_| has_unsent));
    }

    pub fn note_blocked(&mut self, cluster: &str, blocked_by: Vec<BlockingTransaction>) {
        self.site_mut(cluster).blocked_by = blocked_by;
    }

    /// Notes the ids of the clusters, as far as they are known.
    pub fn note_ids(&mut self, id_of: impl Fn(&str) -> Option<String>) {
        for site in [&mut self.home, &mut self.away] {
            site.cluster_id = id_of(&site.alias).or(site.cluster_id.take());
        }
    }

    pub(super) fn site_mut(&mut self, cluster: &str) -> &mut Site {
        if cluster == self.home.alias { &mut self.home } else { &mut self.away }
    }
}

impl MoveTimes {
    fn note(&mut self, moved: &TopicSet, now_ms: i64) {
        if moved.is_open_ended() {
            let staying = moved
                .names()
                .iter()
                .map(|topic| (topic.clone(), self.topics.get(topic).copied().unwrap_or(self.others_ms)));
            *self = Self { topics: staying.collect(), others_ms: now_ms };
        } else {
            self.topics.extend(moved.names().iter().map(|topic| (topic.clone(), now_ms)));
        }
    }
}
