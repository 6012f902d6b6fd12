//! Whose batch this is: which producer ids at the source are those of flows, and where their records were first produced.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::feeds::{circulated, claims, from_sibling_topics, origins_of_replaced_sources};
use super::identity::{Identities, Identity, Origin};
use super::partition::Delivery;
use super::route::Route;
use crate::shares::Shard;
use crate::state_record::{Key, State, Value};

/// Verdicts that are kept, before all are asked for again.
const KNOWN_PRODUCERS: usize = 65_536;
/// As many as an [`Origin`] can number.
const MOST_ORIGINS: usize = 1 << u16::BITS;

/// What becomes of a producer's batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// They are copied, under the producer id of this origin.
    Copy(Origin),
    /// They were first produced to the target, or came to the source from there, and are dropped.
    Return,
    /// They came from an earlier cluster at the target's address. They are copied under this origin, except in a refill.
    OfFormerTarget(Origin),
}

impl Verdict {
    /// `None` if the batches are dropped.
    pub fn origin(self) -> Option<Origin> {
        match self {
            Self::Copy(origin) | Self::OfFormerTarget(origin) => Some(origin),
            Self::Return => None,
        }
    }
}

/// Who wrote a batch, as far as its header tells.
///
/// Earlier releases wrote transactions under an id that the cluster allocated, and an idempotent producer that has moved here from another
/// cluster can have the same one. Only the flag tells the two apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BatchProducer {
    /// Negative if the batch has no producer.
    pub producer_id: i64,
    pub is_transactional: bool,
}

impl BatchProducer {
    /// One number for both, as it is looked up for each batch.
    fn key(self) -> i64 {
        if self.is_transactional { !self.producer_id } else { self.producer_id }
    }
}

/// The verdicts on the source's producers.
#[derive(Debug, Default)]
pub struct Verdicts(HashMap<i64, Verdict>);

impl Verdicts {
    /// `None` if the producer has not been classified yet.
    pub fn of(&self, producer: BatchProducer) -> Option<Verdict> {
        if producer.producer_id < 0 {
            Some(Verdict::Copy(Origin::SOURCE))
        } else {
            self.0.get(&producer.key()).copied()
        }
    }

    /// To be called for each new topic of the source. A cluster that was wiped allocates its producer ids again, so the id of a flow's
    /// transactions can become an application's, and the other way round. Such a cluster has only new topics.
    pub fn forget_transactional(&mut self) {
        self.0.retain(|key, _| *key >= 0);
    }

    pub fn learn(&mut self, verdicts: Vec<(BatchProducer, Verdict)>) {
        if self.0.len() + verdicts.len() > KNOWN_PRODUCERS {
            self.0.clear();
        }
        let with_ids = verdicts.into_iter().filter(|(producer, _)| producer.producer_id >= 0);
        self.0.extend(with_ids.map(|(producer, verdict)| (producer.key(), verdict)));
    }
}

/// The flow has no producer id yet for the records of this cluster. The caller gets one from the target, writes
/// [`Route::producer_record`], reads the target's state topic into [`FlowProducers::learn_published`], and asks again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnpublishedOrigin(pub String);

/// The producer ids of a flow at its target: one for each cluster to which records were first produced.
///
/// An id is known here only once it was read back from the target's state topic. So no batch is written under an id that a flow in the
/// other direction could not find, and shards that publish ids at the same time all use the first one. An origin keeps its number for as
/// long as this value lives.
#[derive(Clone, Debug)]
pub struct FlowProducers {
    route: Route,
    delivery: Delivery,
    identities: Identities,
    origins: Vec<String>,
    /// The origins whose records the flow has copied from an earlier source.
    earlier_origins: BTreeSet<String>,
}

impl FlowProducers {
    /// Knows no producer id yet.
    pub fn new(route: Route, delivery: Delivery) -> Self {
        let origins = vec![route.source_cluster_id.clone()];
        Self { route, delivery, identities: Identities::default(), origins, earlier_origins: BTreeSet::new() }
    }

    pub fn route(&self) -> &Route {
        &self.route
    }

    pub fn identities(&self) -> &Identities {
        &self.identities
    }

    /// Cluster ids by their number. The first is the source's.
    pub fn origins(&self) -> &[String] {
        &self.origins
    }

    /// Whether the source's own records need a producer id that is not published yet.
    pub fn lacks_own_id(&self) -> bool {
        self.delivery == Delivery::Once && self.identities.of(Origin::SOURCE).is_none()
    }

    /// Whether further origins get no number, so that their records are copied as the source's own.
    pub fn is_full(&self) -> bool {
        self.origins.len() >= MOST_ORIGINS
    }

    /// Takes in the ids that the target's state topic has for this flow. A flow that copies at least once uses none.
    pub fn learn_published(&mut self, target: &State) {
        self.earlier_origins = origins_of_replaced_sources(&self.route, target);
        if self.delivery == Delivery::AtLeastOnce {
            return;
        }
        for published in published_at(target, &self.route.target_cluster_id) {
            if published.is_transactional || published.flow != self.route.flow {
                continue;
            }
            if self.number_of(published.origin).is_none() && !self.is_full() {
                self.origins.push(published.origin.to_owned());
            }
            let number = self.number_of(published.origin);
            if let Some(origin) = number.filter(|origin| self.identities.of(*origin).is_none()) {
                self.identities.set(origin, published.identity);
            }
        }
    }

    /// The verdict on each producer. A flow publishes its id before it first writes, so an id that the source's state topic does not name
    /// is no flow's, provided that the topic was read after the batch was fetched.
    pub fn classify(
        &self,
        source: &State,
        producers: &[BatchProducer],
    ) -> Result<Vec<(BatchProducer, Verdict)>, UnpublishedOrigin> {
        let is_returning = returning(&self.route, source, &self.earlier_origins);
        let flows = published_at(source, &self.route.source_cluster_id)
            .filter(|published| published.origin != self.route.target_cluster_id || is_returning(published))
            .map(|published| {
                let Published { identity, is_transactional, origin, .. } = published;
                let origin = if is_returning(&published) { &self.route.target_cluster_id } else { origin };
                (
                    BatchProducer { producer_id: identity.producer_id, is_transactional },
                    (origin, published.flow),
                )
            });
        let flows: BTreeMap<BatchProducer, (&str, &str)> = flows.collect();
        let is_opposite = |shard: &str| {
            shard.parse::<Shard>().is_ok_and(|shard| shard.flow.rsplit("--").eq(self.route.flow.split("--")))
        };
        let verdicts = producers.iter().map(|producer| {
            let (origin, writer) = flows.get(producer).copied().unzip();
            Ok(match self.verdict(origin)? {
                Verdict::Copy(origin) if writer.is_some_and(is_opposite) => {
                    (*producer, Verdict::OfFormerTarget(origin))
                }
                verdict => (*producer, verdict),
            })
        });
        verdicts.collect()
    }

    fn verdict(&self, origin: Option<&str>) -> Result<Verdict, UnpublishedOrigin> {
        match origin {
            Some(origin) if origin == self.route.target_cluster_id => Ok(Verdict::Return),
            Some(origin) if self.delivery == Delivery::Once => match self.number_of(origin) {
                Some(number) => Ok(Verdict::Copy(number)),
                None if self.is_full() => Ok(Verdict::Copy(Origin::SOURCE)),
                None => Err(UnpublishedOrigin(origin.to_owned())),
            },
            Some(_) | None => Ok(Verdict::Copy(Origin::SOURCE)),
        }
    }

    fn number_of(&self, cluster_id: &str) -> Option<Origin> {
        let index = self.origins.iter().position(|known| known == cluster_id)?;
        u16::try_from(index).ok().map(Origin)
    }
}

/// Who wrote the records that are no part of a flow's copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtherWriters {
    /// Flows that brought the target's records to the source.
    pub at_source: BTreeSet<i64>,
    /// Flows that brought records of other clusters to the target.
    pub at_target: BTreeSet<i64>,
    /// The flow's own producer ids at the target.
    pub own: BTreeSet<i64>,
}

impl OtherWriters {
    /// According to the state topics of both clusters.
    pub fn of(route: &Route, source: &State, target: &State) -> Self {
        let earlier_origins = origins_of_replaced_sources(route, target);
        let returning =
            published_at(source, &route.source_cluster_id).filter(returning(route, source, &earlier_origins));
        let is_own = |flow: &str| flow.parse::<Shard>().is_ok_and(|shard| shard.flow == route.flow);
        let others = published_at(target, &route.target_cluster_id)
            .filter(|published| !is_own(published.flow) && published.origin != route.source_cluster_id);
        let own = published(target).filter(|published| is_own(published.flow));
        let id = |published: Published<'_>| published.identity.producer_id;
        Self {
            at_source: returning.map(id).collect(),
            at_target: others.map(id).collect(),
            own: own.map(id).collect(),
        }
    }
}

/// The producer ids under which the flow has written records of its present source to the target.
pub fn copying_producers(route: &Route, target: &State) -> BTreeSet<i64> {
    let (claims, source) = (claims(target), route.source_cluster_id.as_str());
    let own = published_at(target, &route.target_cluster_id).filter(|published| {
        published.flow.parse::<Shard>().is_ok_and(|shard| shard.flow == route.flow)
            && (published.origin == source || claims.contains(&(&route.flow, source, published.origin)))
    });
    own.map(|published| published.identity.producer_id).collect()
}

/// Tells whether the target already has the records of a producer at the source. Between a hub and its spokes, these need not have been
/// produced to the target first. In a ring whose origin was replaced, no cluster recognizes them as its own.
fn returning<'a>(
    route: &'a Route,
    source: &'a State,
    earlier_origins: &'a BTreeSet<String>,
) -> impl Fn(&Published<'_>) -> bool + 'a {
    let (circulated, siblings) =
        (circulated(route, source, earlier_origins), from_sibling_topics(route, source));
    let (claims, target) = (claims(source), route.target_cluster_id.as_str());
    move |published| {
        // A flow may have positions without a claim on a feed, and these name its source too.
        let (flow, source_cluster_id) = (published.flow.to_owned(), target.to_owned());
        let first = Key::Position { flow, source_cluster_id, topic: String::new(), partition: i32::MIN };
        let has_position = source.iter_from(first).next().is_some_and(|(key, _)| {
            matches!(key, Key::Position { flow, source_cluster_id, .. } if flow == published.flow && source_cluster_id == target)
        });
        published.origin == target && !siblings.contains(published.flow)
            || has_position
            || claims.contains(&(published.flow, target, published.origin))
            || circulated.contains(&(published.flow, published.origin))
    }
}

/// A producer id in a state topic.
struct Published<'a> {
    /// The shard, if the id is transactional.
    flow: &'a str,
    origin: &'a str,
    is_transactional: bool,
    identity: Identity,
    /// The cluster that allocated the id.
    cluster_id: &'a str,
}

fn published(state: &State) -> impl Iterator<Item = Published<'_>> {
    // These keys come first.
    let producers = state.iter().take_while(|(key, _)| matches!(key, Key::Producer { .. }));
    producers.filter_map(|entry| match entry {
        (
            key @ Key::Producer { origin_cluster_id, transactional, .. },
            Value::Producer { producer_id, producer_epoch, target_cluster_id },
        ) => Some(Published {
            flow: key.flow(),
            origin: origin_cluster_id,
            is_transactional: *transactional,
            identity: Identity { producer_id: *producer_id, producer_epoch: *producer_epoch },
            cluster_id: target_cluster_id,
        }),
        _ => None,
    })
}

/// A state topic that was restored from another cluster names ids that mean nothing in this one.
fn published_at<'a>(state: &'a State, cluster_id: &str) -> impl Iterator<Item = Published<'a>> {
    published(state).filter(move |published| published.cluster_id == cluster_id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copy::testing::{identity, route};
    use crate::state_record::PRODUCER_SEPARATOR;

    const OWN: Verdict = Verdict::Copy(Origin::SOURCE);

    /// Flows from `west` and `north` have written to `east` as producers 1 and 2. Producer 3 is of another cluster.
    fn east() -> State {
        State::restored(vec![
            route("west", "east").producer_record("west", identity(1)),
            route("north", "east").producer_record("north", identity(2)),
            route("west", "south").producer_record("west", identity(3)),
        ])
    }

    fn classify(producers: &FlowProducers, ids: &[i64]) -> Result<Vec<Verdict>, UnpublishedOrigin> {
        let asked: Vec<_> =
            ids.iter().map(|id| BatchProducer { producer_id: *id, is_transactional: false }).collect();
        Ok(producers.classify(&east(), &asked)?.into_iter().map(|(_, verdict)| verdict).collect())
    }

    #[test]
    fn a_third_origin_is_copied_only_under_a_published_producer_id() {
        let mut producers = FlowProducers::new(route("east", "west"), Delivery::Once);
        assert_eq!(classify(&producers, &[1, 3, 4]), Ok(vec![Verdict::Return, OWN, OWN]));
        assert_eq!(classify(&producers, &[1, 2]), Err(UnpublishedOrigin("north".to_owned())));
        producers.learn_published(&State::restored(vec![
            route("east", "west").producer_record("north", identity(8)),
        ]));
        assert_eq!(classify(&producers, &[2]), Ok(vec![Verdict::Copy(Origin(1))]));
        assert_eq!(producers.identities().of(Origin(1)), Some(identity(8)));
    }

    #[test]
    fn a_spoke_sends_nothing_back_to_its_hub() {
        let from_hub = route("west", "north");
        let of = crate::copy::CopiedTopic {
            topic: "orders".to_owned(),
            remote_topic: "orders".to_owned(),
            remote_topic_id: Default::default(),
        };
        let claim = crate::copy::Feed { of, origin_cluster_id: "east".to_owned() }
            .claim(&from_hub, &State::default());
        let north = State::restored(vec![from_hub.producer_record("east", identity(4)), claim]);
        let asked = [BatchProducer { producer_id: 4, is_transactional: false }];
        let classify =
            |target| FlowProducers::new(route("north", target), Delivery::Once).classify(&north, &asked);
        assert_eq!(classify("west"), Ok(vec![(asked[0], Verdict::Return)]));
        assert_eq!(classify("south"), Err(UnpublishedOrigin("east".to_owned())));
    }

    #[test]
    fn records_pass_a_ring_once_although_their_origin_was_replaced() {
        let of = crate::copy::CopiedTopic {
            topic: "orders".to_owned(),
            remote_topic: "orders".to_owned(),
            remote_topic_id: Default::default(),
        };
        let feed = crate::copy::Feed { of, origin_cluster_id: "old-east".to_owned() };
        let pass = |route: Route, source: &State| {
            State::restored(vec![route.producer_record("old-east", identity(4)), feed.claim(&route, source)])
        };
        let west = pass(
            Route { source_cluster_id: "old-east".to_owned(), ..route("east", "west") },
            &State::default(),
        );
        let asked = [BatchProducer { producer_id: 4, is_transactional: false }];
        let verdict = |north: &State| {
            let mut producers = FlowProducers::new(route("east", "west"), Delivery::Once);
            producers.learn_published(&west);
            producers.classify(&pass(route("north", "east"), north), &asked).expect("a known origin")[0].1
        };
        assert_eq!(verdict(&pass(route("west", "north"), &west)), Verdict::Return);
        assert_eq!(verdict(&pass(route("old-east", "north"), &State::default())), Verdict::Copy(Origin(1)));
    }

    #[test]
    fn a_flow_without_producer_ids_still_drops_what_came_from_the_target() {
        let producers = FlowProducers::new(route("east", "west"), Delivery::AtLeastOnce);
        assert_eq!(classify(&producers, &[1, 2]), Ok(vec![Verdict::Return, OWN]));
    }

    fn transactions_back(producer_id: i64) -> Vec<(Key, Value)> {
        let (flow, origin_cluster_id) =
            (format!("west--east{PRODUCER_SEPARATOR}0{PRODUCER_SEPARATOR}{producer_id}"), "west".to_owned());
        let (_, value) = route("west", "east").producer_record("west", identity(producer_id));
        vec![(Key::Producer { flow, origin_cluster_id, transactional: true }, value)]
    }

    #[test]
    fn records_under_an_expired_transactional_id_do_not_return() {
        let mut source = State::default();
        for (key, value) in [transactions_back(5), transactions_back(6)].concat() {
            source.apply(key, Some(value));
        }
        let asked = [5, 6, 7].map(|producer_id| BatchProducer { producer_id, is_transactional: true });
        let verdicts = FlowProducers::new(route("east", "west"), Delivery::Once).classify(&source, &asked);
        let verdicts =
            Vec::from_iter(verdicts.expect("no third origin").into_iter().map(|(_, verdict)| verdict));
        assert_eq!(verdicts, [Verdict::Return, Verdict::Return, OWN]);
    }

    #[test]
    fn an_idempotent_producer_with_the_id_of_a_flows_transactions_is_copied() {
        let back = transactions_back(0);
        let [application, flow] =
            [false, true].map(|is_transactional| BatchProducer { producer_id: 0, is_transactional });
        let (source, mut verdicts) = (State::restored(back), Verdicts::default());
        let producers = FlowProducers::new(route("east", "west"), Delivery::Once);
        verdicts.learn(producers.classify(&source, &[application]).expect("no third origin"));
        assert_eq!((verdicts.of(application), verdicts.of(flow)), (Some(OWN), None));
        verdicts.learn(producers.classify(&source, &[flow]).expect("no third origin"));
        assert_eq!((verdicts.of(application), verdicts.of(flow)), (Some(OWN), Some(Verdict::Return)));
        verdicts.forget_transactional();
        assert_eq!((verdicts.of(application), verdicts.of(flow)), (Some(OWN), None));
    }

    #[test]
    fn records_of_a_move_return_to_their_cluster_only_for_another_topic() {
        let pass = |route: Route, topic: &str, remote_topic: &str, source: &State| {
            let of = crate::copy::CopiedTopic {
                topic: topic.to_owned(),
                remote_topic: remote_topic.to_owned(),
                remote_topic_id: Default::default(),
            };
            let (key, claim) =
                crate::copy::Feed { of, origin_cluster_id: "north".to_owned() }.claim(&route, source);
            State::restored(vec![
                route.producer_record("north", identity(4)),
                (key, Value::decode(claim.encode()).unwrap()),
            ])
        };
        for (produced_to, extends_names, verdict) in [
            ("east.orders", true, OWN),
            ("east.orders", false, Verdict::Return),
            ("south.east.orders", true, OWN),
            ("west.east.orders", true, Verdict::Return),
            ("orders", true, Verdict::Return),
        ] {
            let east = pass(route("north", "east"), produced_to, "orders", &State::default());
            let west = pass(route("east", "west"), "orders", "east.orders", &east);
            let affixes = extends_names.then(|| ("west.".to_owned(), String::new()));
            let producers = FlowProducers::new(Route { affixes, ..route("west", "north") }, Delivery::Once);
            let asked = BatchProducer { producer_id: 4, is_transactional: false };
            assert_eq!(producers.classify(&west, &[asked]), Ok(vec![(asked, verdict)]), "{produced_to}");
        }
    }
}
