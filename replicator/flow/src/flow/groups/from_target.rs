//! Gathers what the core's [`TargetRecords`] needs to keep a group from skipping records that applications wrote at the target.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_replicator_core::group::{ByPartition, MapAnswers, TargetRecords, Translated, each};

use super::{Direction, GroupTask, SyncError};
use crate::configuration::Routes;
use crate::flow::offsets::peers::Sought;
use crate::flow::offsets::question::InTurn;
use crate::flow::stored_copy::StoredCopy;
use crate::flow::third_flows::ThirdFlows;

/// What the opposite flow knows of some offsets of the source. Everything is listed by the source's topic.
#[derive(Default)]
pub(super) struct FromTarget {
    records: BTreeMap<String, TargetRecords>,
    opposite: InTurn,
    /// The same for the offset after each one. It is known only if clients have moved.
    following: InTurn,
    /// The same for the offset before each one, or for the opposite flow's last copy if that is earlier.
    preceding: InTurn,
    /// The end of this flow's own copy in each partition. It is known only if clients have moved.
    own_ends: InTurn,
    /// The partitions in which this flow wrote the record at the end of the opposite flow's copy.
    own_copies: BTreeMap<String, BTreeSet<i32>>,
    /// Copies that the flow does not select, and whose offsets become those of their originals at the target.
    pub(super) originals: BTreeMap<String, String>,
    /// The partitions with an offset that [only the log](TargetRecords::needs_next_record) can translate.
    pub(super) in_doubt: BTreeSet<(String, i32)>,
}

impl FromTarget {
    /// Whether the opposite flow copies the remote topic back. Its map then tells which other records of the target a group has read.
    pub(super) fn covers(&self, topic: &str) -> bool {
        self.opposite.contains_key(topic)
    }

    /// Corrects the translation of the partition's next offset, in the order in which they were asked about.
    pub(super) fn limit_next(&mut self, topic: &str, partition: i32, own: Translated) -> Translated {
        let next = |answers: &mut InTurn| answers.get_mut(topic)?.get_mut(&partition)?.next();
        let opposite = next(&mut self.opposite).unwrap_or(Translated::NotCopied);
        if self.originals.contains_key(topic) {
            return opposite.offset().map_or(Translated::NoMapping, Translated::Exact);
        }
        let mut answers = MapAnswers::new(own, opposite);
        (answers.following, answers.preceding) = (next(&mut self.following), next(&mut self.preceding));
        answers.own_end = self
            .own_ends
            .get(topic)
            .and_then(|of_topic| of_topic.get(&partition)?.as_slice().first()?.offset());
        answers.is_own_copy =
            self.own_copies.get(topic).is_some_and(|partitions| partitions.contains(&partition));
        let Some(records) = self.records.get(topic) else { return own };
        self.in_doubt.extend(records.needs_next_record(answers).then(|| (topic.to_owned(), partition)));
        records.translate(answers)
    }
}

impl GroupTask {
    /// Unless it `asks_source`, it goes by what was last read of the source's state topic.
    pub(super) async fn copied_from_target(
        &self,
        offsets: &ByPartition<Vec<i64>>,
        asks_source: bool,
    ) -> Result<FromTarget, SyncError> {
        let (flow, opposite_flow) = (&self.context.flow, self.context.flow.reversed());
        let mut reverse = self.reverse.lock().await;
        if reverse.is_none() && asks_source && !self.has_sought_reverse.get() {
            let (source, target) = (&self.context.target, &self.context.source);
            *reverse = StoredCopy::find(&opposite_flow, source, target).await?;
            self.has_sought_reverse.set(true);
        }
        let Some(StoredCopy { offsets: reverse, .. }) = &*reverse else { return Ok(FromTarget::default()) };
        // The opposite flow knows each topic by its name at our target.
        // Only a failover translates copies back. In the periodic sync, that would undo each reset of an idle group.
        let original = |topic: &String| {
            let original = self.policy.upstream_topic(topic).filter(|original| original != topic)?;
            (!asks_source && !self.topics.selects(topic).is_selected())
                .then(|| (topic.clone(), original.to_owned()))
        };
        let mut originals = BTreeMap::from_iter(offsets.keys().filter_map(original));
        let remote = |topic: &str| {
            originals.get(topic).cloned().unwrap_or_else(|| self.known_topic(topic).remote.to_string())
        };
        let asked: ByPartition<Vec<i64>> =
            offsets.iter().map(|(topic, partitions)| (remote(topic), partitions.clone())).collect();
        let mut answers = reverse.copied_from(&asked, Sought::Next, asks_source).await?;
        let mut records = reverse.maps.records_of_source(&opposite_flow, offsets.keys()).await;
        let have_clients_moved = records.values().any(|records| records.have_clients_moved);
        // Only a move proves that nothing before the map is a copy. The first question has read whether there was one.
        if asks_source && !have_clients_moved {
            answers = reverse.copied_from(&asked, Sought::NextIfMapped, false).await?;
        }
        // Its map says nothing about our topic if it copies the remote topic to another one.
        let pairs = offsets.keys().map(|topic| (remote(topic), topic));
        let pairs = reverse.maps.copied_pairs(&opposite_flow, pairs).await.into_iter();
        let opposite =
            pairs.filter_map(|(remote, topic)| Some((topic.clone(), answers.remove(&remote)?))).collect();
        // A paused flow counts, because it will bring the records when it resumes.
        let flows = self.context.status.active_flows();
        let is_configured =
            flows.iter().any(|other| (&other.source, &other.target) == (&flow.target, &flow.source));
        let routes = Routes::new(flows.iter().map(Arc::as_ref));
        let third_flows = ThirdFlows::among(flow, flows.iter().filter(|other| !other.paused).cloned());
        for (topic, records) in &mut records {
            let hops = routes.hops_back(flow, topic, &remote(topic));
            if is_configured {
                // A flow that no longer selects the topic never gets past the end of its copy.
                records.is_opposite_at_work = hops == Some(1);
            }
            records.has_third_writer = third_flows.write_to(&remote(topic));
            // Under another name, what has come around ends in another topic.
            records.come_around = remote(topic) == *topic && (records.come_around || hops > Some(1));
        }
        let own_copies = self.own_copies(&opposite).await?;
        let [mut following, mut preceding, mut own_ends] = [(); 3].map(|()| InTurn::new());
        if have_clients_moved {
            for (found, step, sought) in
                [(&mut following, 1, Sought::Next), (&mut preceding, -1, Sought::NextOrLast)]
            {
                let mut asked = asked.clone();
                asked
                    .values_mut()
                    .flat_map(|partitions| partitions.iter_mut().flat_map(|(_, offsets)| offsets))
                    .for_each(|offset| *offset = offset.saturating_add(step));
                let mut answers = reverse.copied_from(&asked, sought, false).await?;
                found.extend(
                    opposite
                        .keys()
                        .filter_map(|topic| Some((topic.clone(), answers.remove(&remote(topic))?))),
                );
            }
            own_ends = self
                .context
                .translator
                .translate(Direction::ToTarget, one_each(&opposite, |_| Some(i64::MAX)))
                .await?;
        }
        originals.retain(|topic, _| opposite.contains_key(topic));
        Ok(FromTarget {
            records,
            opposite,
            following,
            preceding,
            own_ends,
            own_copies,
            originals,
            in_doubt: BTreeSet::new(),
        })
    }

    /// An offset of the target holds a copy of ours if it is the translation of its own translation.
    async fn own_copies(&self, opposite: &InTurn) -> Result<BTreeMap<String, BTreeSet<i32>>, SyncError> {
        let end =
            |answer: &Translated| if let Translated::NotYetCopied(end) = answer { Some(*end) } else { None };
        let ends = one_each(opposite, |answers| answers.iter().find_map(end));
        let at_source = self.context.translator.translate(Direction::ToSource, ends.clone()).await?;
        let at_source = one_each(&at_source, |answers| answers.first()?.exact());
        let again = self.context.translator.translate(Direction::ToTarget, at_source).await?;
        let mut own_copies = BTreeMap::<String, BTreeSet<i32>>::new();
        for (topic, partition, offsets) in each(&one_each(&again, |answers| answers.first()?.exact())) {
            if ends.get(topic).and_then(|ends| ends.get(&partition)) == Some(offsets) {
                own_copies.entry(topic.to_owned()).or_default().insert(partition);
            }
        }
        Ok(own_copies)
    }
}

/// A question with the one offset that `choose` takes from each partition's answers.
fn one_each(answers: &InTurn, choose: impl Fn(&[Translated]) -> Option<i64>) -> ByPartition<Vec<i64>> {
    let mut chosen = ByPartition::new();
    for (topic, partition, answers) in each(answers) {
        if let Some(offset) = choose(answers.as_slice()) {
            chosen.entry(topic.to_owned()).or_default().insert(partition, vec![offset]);
        }
    }
    chosen
}
