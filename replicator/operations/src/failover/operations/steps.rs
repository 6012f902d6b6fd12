//! What the actions of an operation work with: its flows, narrowed to the topics that it moves, and its connections.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{OnceLock, PoisonError};
use std::time::Duration;

use strait_client::Cluster;
use strait_failover::operation::{Direction, Operation, OperationKind, Options, Side};
use strait_failover::placement::Placement;
use strait_failover::scale::Scale;
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::CopiedTopics;
use strait_replicator_core::acl_plan::TopicAcl;
use strait_replicator_core::group::landing::Landing;
use strait_replicator_core::state_record::Key;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::OwnerLiveness;
use strait_replicator_flow::state_topic::Isolation;
use tokio::sync::{Mutex, OnceCell};
use tokio::time::Instant;

use super::directives::Roll;
use super::group_progress::GroupProgress;
use super::known_state::KnownState;
use super::offset_map::{OffsetMap, OffsetMaps};
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, application_topics, remote_set, selection_of};
use super::seating::Seating;
use super::successors::Successors;
use crate::control::{Author, Document, Edit, How};
use crate::failover::FailoverContext;
use crate::failover::way_back::{Reverse, narrowed};

/// How long a request waits for the lists of topics.
pub(super) const LISTING_LIMIT: Duration = Duration::from_secs(5);

/// The wide denials for a side, with the ACLs, the closed topics and all topics for which they were worked out.
pub(super) struct WideDenials {
    pub(super) facts: (BTreeSet<TopicAcl>, Vec<String>, Vec<String>),
    pub(super) denials: BTreeSet<TopicAcl>,
}

/// The steps of one operation, with connections of their own.
pub(super) struct Steps {
    pub(super) context: FailoverContext,
    /// The id of the flow.
    pub(super) id: String,
    /// The operation as it was asked for. Its state and steps are not kept up to date.
    pub(super) asked: Operation,
    clusters: Mutex<BTreeMap<String, Cluster>>,
    /// Set once the source, or the target, has proved to be the cluster that the flow knows.
    identified: [OnceCell<()>; 2],
    /// By alias.
    states: std::sync::Mutex<BTreeMap<String, KnownState>>,
    /// Set once a planned move has had the ACLs synced for the last time.
    pub(super) last_acl_sync: OnceCell<()>,
    /// Set once the schemas have been copied after the switch of a gateway.
    pub(super) last_schema_pass: OnceCell<()>,
    /// Set once the saved records of compacted topics have been produced again, with what was done.
    pub(super) compacted_replay: OnceCell<Option<String>>,
    /// Set once the reverse flow has got its positions. Those that it still lacks then are no reason to stop it again.
    pub(super) reverse_prepared: OnceCell<()>,
    /// Where the flow's copy of each remote partition ended when a failover began. A held flow no longer shows that.
    pub(super) copied_before_hold: OnceLock<BTreeMap<Place, Option<i64>>>,
    /// Since when a jump has had only partitions left that take no markers.
    pub(super) jump_stuck_since: Mutex<Option<Instant>>,

    pub(super) liveness: OwnerLiveness,
    pub(super) group_progress: GroupProgress,
    pub(super) offset_maps: OffsetMaps,
    /// The landings of the offsets that precede the offset map. Each is sought only once.
    pub(super) earlier_landings: Mutex<BTreeMap<(Place, i64), Landing>>,
    /// The log starts of the active side before which a planned move has found nothing to delete.
    pub(super) expired_starts: Mutex<Offsets>,
    /// Below these offsets, it has found only copies among the erased records at its destination.
    pub(super) only_copies_until: Mutex<Offsets>,
    /// Below these offsets of the copies, it has found no records of other producers.
    pub(super) searched_for_strays: Mutex<Offsets>,
    pub(super) roll: Roll,
    pub(super) seating: Seating,
    pub(super) successors: Successors,
    pub(super) wide_denials: Mutex<Option<WideDenials>>,
    /// The transactional ids of the gateway's clients whose transactions this move has aborted.
    pub(super) aborted_transactions: Mutex<BTreeSet<String>>,
}

impl Steps {
    pub(super) fn new(context: FailoverContext, operation: &Operation) -> Self {
        Self {
            context,
            id: operation.flow.clone(),
            asked: operation.clone(),
            clusters: Mutex::default(),
            identified: Default::default(),
            states: std::sync::Mutex::default(),
            last_acl_sync: OnceCell::new(),
            last_schema_pass: OnceCell::new(),
            compacted_replay: OnceCell::new(),
            reverse_prepared: OnceCell::new(),
            copied_before_hold: OnceLock::new(),
            jump_stuck_since: Mutex::default(),

            liveness: OwnerLiveness::default(),
            group_progress: GroupProgress::default(),
            offset_maps: OffsetMaps::default(),
            earlier_landings: Mutex::default(),
            expired_starts: Mutex::default(),
            only_copies_until: Mutex::default(),
            searched_for_strays: Mutex::default(),
            roll: Roll::default(),
            seating: Seating::default(),
            successors: Successors::default(),
            wide_denials: Mutex::default(),
            aborted_transactions: Mutex::default(),
        }
    }

    /// For work between operations on the topics that are at a flow's target. It does not check the ids of the clusters.
    pub(super) fn watching(context: FailoverContext, flow: &str, at_target: &TopicSet) -> Self {
        let mut reverse = Operation::new(flow, OperationKind::Reverse, Options::default(), 0);
        if !at_target.is_open_ended() {
            reverse.topics.clone_from(at_target.names());
        }
        reverse.begin_with(at_target, []);
        Self { identified: [(); 2].map(OnceCell::from), ..Self::new(context, &reverse) }
    }

    /// Whether the groups of a failover's topics were at the target before it began.
    pub(super) fn have_groups_arrived(&self) -> bool {
        self.asked.supersedes.as_ref().is_some_and(|before| before.groups == Side::Target)
    }

    /// The placement of the pair, for as long as it has this operation as its request.
    pub(super) fn placement(&self) -> Result<Placement, NotDone> {
        let placement = self.context.control.newest_placement(&self.configured_flow()?);
        placement
            .filter(|placement| self.is_request_of(placement))
            .ok_or_else(|| NotDone::lasting("a failover has replaced the operation"))
    }

    fn is_request_of(&self, placement: &Placement) -> bool {
        placement.pending().is_some_and(|request| request.operation.id == self.asked.id)
    }

    /// Changes that placement, and stores it at the flow's target.
    pub(super) async fn change_placement(&self, change: impl FnOnce(&mut Placement)) -> Result<(), NotDone> {
        let (control, flow) = (&self.context.control, self.configured_flow()?);
        control.read_documents(&self.id).await.map_err(NotDone::not_yet)?;
        let changed = control.change_placement(&flow.target, &flow, |placement| {
            if self.is_request_of(placement) {
                change(placement);
            }
        });
        changed.await.map_err(NotDone::not_yet)?;
        self.placement().map(drop)
    }

    /// Whether it is known which records only the source of `leg` had when clients left it.
    pub(super) fn is_examined(&self, leg: &Leg) -> bool {
        let wanted = self.context.control.wanted(&leg.flow.id());
        !wanted.has_unsent || wanted.unsent_records.is_some()
    }

    /// The flow as it is configured now.
    pub(super) fn configured_flow(&self) -> Result<Flow, NotDone> {
        self.context
            .applied_flow(&self.id)
            .ok_or_else(|| NotDone::lasting(format!("there is no flow {}", self.id)))
    }

    /// The flow with exactly the topics that the operation moves.
    pub(super) fn flow(&self) -> Result<Flow, NotDone> {
        let flow = self.configured_flow()?;
        let wanted = self.context.control.wanted(&self.id);
        Ok(match self.asked.kind.leaves() == Side::Source && !self.asked.is_partial() && !wanted.is_derived {
            true if wanted.left_out.is_open_ended() => narrowed(flow, &wanted.left_out.complement()),
            true => flow,
            false => narrowed(flow, &self.asked.moving()),
        })
    }

    /// Whether the operation belongs to a way back and leaves some topics at its source.
    pub(super) fn splits_way_back(&self) -> bool {
        self.asked.is_partial() && self.context.control.is_derived(&self.id)
    }

    /// The topics that the operation moves, by their names at the target.
    pub(super) fn moving_at_target(&self) -> Result<TopicSet, NotDone> {
        remote_set(&self.configured_flow()?, &self.asked.moving())
    }

    /// The topics of applications that `flow` selects and has copied. The source is not asked.
    pub(super) async fn copied_by(&self, flow: &Flow) -> Result<CopiedTopics, NotDone> {
        let (target, known) = (self.connection(&flow.target).await?, self.state(&flow.target));
        target.refresh(None).await.map_err(|error| NotDone::at_cluster(&flow.target, &error))?;
        let selection = selection_of(flow)?;
        let state = known.read(&target, &flow.target, Isolation::OutsideTransactions).await?;
        // That read refreshes one topic, which would copy all others if the metadata were held meanwhile.
        let metadata = target.metadata().await;
        let topics = state.iter().filter_map(|(key, _)| match key {
            Key::Position { flow, topic, partition: 0, .. } if *flow == self.id => Some(topic),
            _ => None,
        });
        let topics = topics.filter(|topic| selection.moves(topic));
        let names =
            topics.map(|topic| (topic.clone(), selection.policy.remote_topic(flow.name_of_source(), topic)));
        Ok(names.filter(|(_, remote)| metadata.topics.contains_key(remote)).collect())
    }

    /// The reverse flow for the topics of `flow`.
    pub(super) async fn reverse_for(&self, flow: &Flow) -> Result<Reverse, NotDone> {
        self.context.reverse_of(flow, &self.copied_by(flow).await?).map_err(NotDone::lasting)
    }

    /// The flow of a direction, with exactly the topics that the operation moves.
    pub(super) async fn flow_of(&self, direction: Direction) -> Result<Flow, NotDone> {
        match direction {
            Direction::Forward => self.flow(),
            Direction::Back => {
                let flow = self.flow()?;
                self.flow_back(&flow, &self.copied_by(&flow).await?)
            }
        }
    }

    fn flow_back(&self, flow: &Flow, copied: &CopiedTopics) -> Result<Flow, NotDone> {
        let reverse = self.context.reverse_of(flow, copied).map_err(NotDone::lasting)?.flow;
        Ok(if self.splits_way_back() { narrowed(reverse, &self.moving_at_target()?) } else { reverse })
    }

    /// A connection to a side, whose cluster id was checked.
    pub(super) async fn cluster(&self, side: Side) -> Result<Cluster, NotDone> {
        let cluster = self.connection(&self.alias(side)?).await?;
        let identified = &self.identified[usize::from(side == Side::Target)];
        identified.get_or_try_init(|| self.identify(side, &cluster)).await?;
        Ok(cluster)
    }

    /// A connection that is only good for reading: whichever cluster answers at the address may be behind it.
    pub(super) async fn connection(&self, alias: &str) -> Result<Cluster, NotDone> {
        let mut clusters = self.clusters.lock().await;
        if let Some(known) = clusters.get(alias) {
            return Ok(known.clone());
        }
        let connected = self.context.connect(alias).await.map_err(NotDone::not_yet)?;
        clusters.insert(alias.to_owned(), connected.clone());
        Ok(connected)
    }

    pub(super) async fn leg(&self, direction: Direction) -> Result<Leg, NotDone> {
        let flow = self.flow_of(direction).await?;
        let from = if direction == Direction::Forward { Side::Source } else { Side::Target };
        let (source, target) = (self.cluster(from).await?, self.cluster(from.other()).await?);
        let states = (self.state(&flow.source), self.state(&flow.target));
        Ok(Leg::new(&self.context, flow, source, target)?.with_states(states.0, states.1))
    }

    pub(super) async fn offset_map(&self, direction: Direction) -> Result<OffsetMap, NotDone> {
        let flow = self.configured_flow()?;
        let (flow, side) = if direction == Direction::Forward {
            (flow, Side::Target)
        } else {
            (flow.reversed(), Side::Source)
        };
        let (target, known) = (self.cluster(side).await?, self.state(&flow.target));
        self.offset_maps.of(&flow, (&target, &known), self.context.flows.get(&flow.id())).await
    }

    /// What is known of a cluster's state topic.
    pub(super) fn state(&self, alias: &str) -> KnownState {
        let mut states = self.states.lock().unwrap_or_else(PoisonError::into_inner);
        states.entry(alias.to_owned()).or_default().clone()
    }

    /// Frees the memory of both states, which have the position of every partition. The next look reads them from the beginning.
    pub(super) fn forget_states(&self) {
        self.states.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    pub(super) fn scale(&self) -> Scale {
        self.configured_flow().map(|flow| self.context.scale(&flow)).unwrap_or_default()
    }

    /// The alias of a side's cluster.
    pub(super) fn alias(&self, side: Side) -> Result<String, NotDone> {
        self.configured_flow().map(|flow| if side == Side::Source { flow.source } else { flow.target })
    }

    /// The topics that applications write to at a side. The source is asked only for its own.
    pub(super) async fn topics_at(&self, side: Side) -> Result<Vec<String>, NotDone> {
        self.topics_with_absent(side, &BTreeSet::new()).await
    }

    /// The same, and those of the `names` that would be among them if somebody created such a topic.
    pub(super) async fn topics_with_absent(
        &self,
        side: Side,
        names: &BTreeSet<String>,
    ) -> Result<Vec<String>, NotDone> {
        let (alias, cluster) = (self.alias(side)?, self.cluster(side).await?);
        if side == Side::Source {
            cluster.refresh(None).await.map_err(|error| NotDone::at_cluster(&alias, &error))?;
        }
        let flow = self.flow()?;
        // This lists the topics of the target.
        let copied = self.copied_by(&flow).await?;
        let outgoing =
            selection_of(&if side == Side::Source { flow } else { self.flow_back(&flow, &copied)? })?;
        let metadata = cluster.metadata().await;
        let mut topics = BTreeSet::from_iter(application_topics(&outgoing, &metadata));
        let absent = names.iter().filter(|name| !metadata.topics.contains_key(*name));
        topics.extend(absent.filter(|name| outgoing.moves(name)).cloned());
        // The reverse flow creates a topic again that the source has deleted, so that one is closed too.
        topics.extend(
            copied.into_iter().map(|(topic, remote)| if side == Side::Source { topic } else { remote }),
        );
        Ok(topics.into_iter().collect())
    }

    /// Whether a reverse flow that a user has configured was running when the operation began, so that the target was in use too.
    pub(super) fn was_two_way(&self) -> Result<bool, NotDone> {
        let (control, reverse) = (&self.context.control, self.configured_flow()?.reversed());
        let is_wanted = control.flow(&reverse.id()).is_some_and(|desired| !desired.is_paused_by_user);
        // An unplanned move holds that flow until its reverse.
        let has_run = self.asked.reverse_ran || self.asked.kind.leaves() == Side::Target;
        Ok(has_run && is_wanted && !control.has_derived_flow(&reverse))
    }

    pub(super) async fn edit(&self, id: &str, edit: Edit) -> Result<(), NotDone> {
        let how = How { author: self.author(), ..How::default() };
        self.context.control.edit(id, edit, &how).await.map(drop).map_err(NotDone::not_yet)
    }

    /// Stores a document of the flow at its target.
    pub(super) async fn store<T: serde::Serialize>(
        &self,
        document: &Document<T>,
        content: &T,
    ) -> Result<(), NotDone> {
        self.context.control.write_document(&self.id, document, content).await.map_err(NotDone::not_yet)
    }

    pub(super) fn author(&self) -> Author {
        let Operation { kind, reason, requested_by, .. } = &self.asked;
        Author { name: requested_by.clone(), reason: format!("{}: {reason}", kind.as_str()) }
    }
}
