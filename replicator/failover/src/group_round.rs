//! Decides which offsets a planned move commits for each group, and what its report says about that group.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::group::landing::{Landing, Repeats};
use strait_replicator_core::group::{GroupState, NotSyncedReason};

use crate::report::GroupMove;
use crate::{Offsets, Place};

/// A group at one side.
#[derive(Clone, Debug, Default)]
pub struct Reader {
    pub id: String,
    pub has_members: bool,
    /// Its offsets in the operation's topics.
    pub offsets: Offsets,
    /// The text that it has committed with an offset, if any.
    pub metadata: BTreeMap<Place, String>,
    /// Why Strait does not move its offsets.
    pub left_behind: Option<NotSyncedReason>,
}

impl Reader {
    pub fn new(id: String, has_members: bool, left_behind: Option<NotSyncedReason>) -> Self {
        Self { id, has_members, left_behind, ..Self::default() }
    }

    /// Keeps the offsets that the group has committed since it was `moved`. If the move has left it behind, the report says so already.
    pub fn retain_late(&mut self, moved: &GroupMove) {
        self.offsets.retain(|(topic, partition), offset| {
            moved.is_synced()
                && moved.offsets.get(topic).and_then(|offsets| offsets.get(partition)) != Some(offset)
        });
    }

    /// Whether its members may be reading a partition for which they have not committed yet. `consumed` has the topics that they
    /// subscribe to, if that is known.
    pub fn may_commit_first_offset(&self, consumed: Option<&BTreeSet<String>>, ends: &Offsets) -> bool {
        let lacks_offset = |topic: &String| {
            let mut partitions = ends.range((topic.clone(), 0)..=(topic.clone(), i32::MAX));
            partitions.any(|(place, end)| *end > 0 && !self.offsets.contains_key(place))
        };
        self.has_members
            && consumed.map_or(self.offsets.is_empty() && ends.values().any(|end| *end > 0), |topics| {
                topics.iter().any(lacks_offset)
            })
    }

    /// The commits that take the group back to where each log is intact. Other records will take the offsets beyond that.
    fn rewinds(&self, intact_until: &Offsets) -> BTreeMap<Place, (i64, String)> {
        let beyond = self.offsets.iter().filter_map(|(place, offset)| {
            let end = *intact_until.get(place).filter(|end| *end < offset)?;
            Some((place.clone(), (end, self.metadata.get(place).cloned().unwrap_or_default())))
        });
        beyond.collect()
    }
}

/// By group and partition: an offset with its metadata.
pub type Commits = BTreeMap<String, BTreeMap<Place, (i64, String)>>;

/// Takes the groups of a cluster that has lost records back to where its logs are intact. Also returns those of them that have
/// members. Kafka accepts no commit before these have left, and they would not read it either.
pub fn rewind(readers: Vec<Reader>, intact_until: &Offsets) -> (Commits, Vec<String>) {
    let (mut commits, mut active) = (Commits::new(), Vec::new());
    for reader in readers.into_iter().filter(|reader| reader.left_behind.is_none()) {
        let rewinds = reader.rewinds(intact_until);
        if !rewinds.is_empty() {
            active.extend(reader.has_members.then(|| reader.id.clone()));
            commits.insert(reader.id, rewinds);
        }
    }
    (commits, active)
}

/// One attempt to move all groups.
#[derive(Debug, Default)]
pub struct Round {
    pub moves: Vec<GroupMove>,
    pub commits: Commits,
    /// Why groups cannot get their offsets yet.
    pub held: Vec<String>,
    /// The records that are read again, each with the indexes in `moves` of the groups that read them.
    repeats: BTreeMap<Place, Vec<(Repeats, Vec<usize>)>>,
    /// The last unsent offset of each partition at the side that clients move to.
    last_unsent: Offsets,
    /// The indexes in `moves` of the groups that continue before such an offset.
    before_unsent: BTreeSet<usize>,
}

impl Round {
    pub fn new(last_unsent: Offsets) -> Self {
        Self { last_unsent, ..Self::default() }
    }

    /// `there` is the group at the other side, and `before` what an earlier attempt found. `wanted` has each of its partitions under both
    /// names, with where it lands.
    pub fn add(
        &mut self,
        reader: &Reader,
        there: Option<&Reader>,
        wanted: Vec<(&Place, Place, Landing)>,
        before: Option<&GroupMove>,
    ) {
        let as_moved = |state, reason| GroupMove::new(&reader.id, state, reason, reader.offsets.clone());
        if let Some(reason) = &reader.left_behind {
            return self.moves.push(as_moved(GroupState::NotSynced, reason.to_string()));
        }
        let was_moved =
            before.is_some_and(|before| before.skipped == Some(0) && before.has_offsets(&reader.offsets));
        let has_members = there.is_some_and(|there| there.has_members);
        let (mut state, mut reason) = (GroupState::Synced, String::new());
        for (place @ (topic, partition), arrival, landing) in wanted {
            match landing {
                Landing::At { offset, repeats } => {
                    self.add_repeats(place, repeats);
                    self.before_unsent.extend(
                        (self.last_unsent.get(&arrival) >= Some(&offset)).then_some(self.moves.len()),
                    );
                    let has_commit = there.is_some_and(|there| {
                        there.offsets.get(&arrival) == Some(&offset)
                            && (has_members || there.metadata.get(&arrival) == reader.metadata.get(place))
                    });
                    // Members that arrived after an earlier attempt have begun at the right offset.
                    if has_commit || has_members && was_moved {
                        continue;
                    }
                    if has_members {
                        (state, reason) = (GroupState::ActiveAtTarget, "it has members there".to_owned());
                        continue;
                    }
                    let metadata = reader.metadata.get(place).cloned().unwrap_or_default();
                    self.commits.entry(reader.id.clone()).or_default().insert(arrival, (offset, metadata));
                }
                Landing::NotYetCopied { .. } => {
                    (state, reason) =
                        (GroupState::NotYetCopied, format!("{topic}-{partition} is still being copied"))
                }
                Landing::Unknown if state == GroupState::Synced => {
                    state = GroupState::NoMapping;
                    reason = format!(
                        "the group's offset in {topic}-{partition} cannot be translated, because the offset map does not cover it"
                    );
                }
                Landing::Unknown => {}
            }
        }
        if matches!(state, GroupState::ActiveAtTarget | GroupState::NotYetCopied) {
            self.held.push(format!("{} ({reason})", reader.id));
        }
        let (skipped, read_unsent) =
            ((state == GroupState::Synced).then_some(0), before.and_then(|before| before.read_unsent));
        self.moves.push(GroupMove { skipped, read_unsent, ..as_moved(state, reason) });
    }

    /// Takes in the errors with which the other side has answered the commits of some groups.
    pub fn refuse(&mut self, errors: &BTreeMap<String, String>) {
        for moved in &mut self.moves {
            let Some(error) = errors.get(&moved.group) else { continue };
            moved.state = GroupState::Failed.as_str().to_owned();
            (moved.reason, moved.skipped) = (format!("its commit was refused: {error}"), None);
            self.held.push(format!("{} ({})", moved.group, moved.reason));
        }
    }

    fn add_repeats(&mut self, place: &Place, repeats: Repeats) {
        if repeats == Repeats::Nothing {
            return;
        }
        let known = self.repeats.entry(place.clone()).or_default();
        match known.iter_mut().find(|(same, _)| *same == repeats) {
            Some((_, groups)) => groups.push(self.moves.len()),
            None => known.push((repeats, vec![self.moves.len()])),
        }
    }

    /// The records that groups read again, which only the logs can count.
    pub fn to_count(&self) -> Vec<(&Place, &Repeats)> {
        self.repeats
            .iter()
            .flat_map(|(place, all)| all.iter().map(move |(repeats, _)| (place, repeats)))
            .collect()
    }

    /// The moves, with the records that each group reads again. `counts` answers [`Self::to_count`] in its order.
    pub fn counted(mut self, counts: &[Option<u64>], are_unsent_replayed: bool) -> Vec<GroupMove> {
        // A count covers every group that had offsets at the source, so the others have read nothing there.
        let is_known =
            self.last_unsent.is_empty() || self.moves.iter().any(|moved| moved.read_unsent.is_some());
        for (index, moved) in self.moves.iter_mut().enumerate() {
            let read_unsent = moved.read_unsent.or(is_known.then_some(0));
            // Records that are set aside stay in the source's log, and `read_unsent` does not say in which partitions the group had read them.
            let is_before_unsent = self.before_unsent.contains(&index);
            moved.replayed = match are_unsent_replayed {
                _ if !moved.is_synced() => None,
                true => read_unsent.filter(|_| !is_before_unsent),
                false => (read_unsent == Some(0) || !is_before_unsent).then_some(0),
            };
        }
        for ((_, groups), count) in self.repeats.values().flatten().zip(counts) {
            for index in groups {
                let moved = &mut self.moves[*index];
                moved.replayed = moved.replayed.zip(*count).map(|(sum, count)| sum + count);
            }
        }
        self.moves
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place() -> Place {
        ("orders".to_owned(), 0)
    }

    fn reader(offset: i64, has_members: bool) -> Reader {
        Reader { offsets: [(place(), offset)].into(), ..Reader::new("billing".to_owned(), has_members, None) }
    }

    fn at(offset: i64) -> Landing {
        Landing::At { offset, repeats: Repeats::Nothing }
    }

    fn add(mut round: Round, there: Option<Reader>, landing: Landing, before: Option<&GroupMove>) -> Round {
        round.add(&reader(5, false), there.as_ref(), vec![(&place(), place(), landing)], before);
        round
    }

    #[test]
    fn an_offset_is_committed_only_where_the_group_has_no_members() {
        for (there, landing, state, committed, is_held) in [
            (None, at(7), "synced", Some(7), false),
            (Some(reader(9, false)), at(7), "synced", Some(7), false),
            (Some(reader(7, true)), at(7), "synced", None, false),
            (Some(reader(9, true)), at(7), "active_at_target", None, true),
            (None, Landing::NotYetCopied { meanwhile: 3 }, "not_yet_copied", None, true),
            (None, Landing::Unknown, "no_mapping", None, false),
        ] {
            let round = add(Round::default(), there, landing, None);
            let offset = round.commits.get("billing").map(|offsets| offsets[&place()].0);
            assert_eq!(
                (round.moves[0].state.as_str(), offset, !round.held.is_empty()),
                (state, committed, is_held)
            );
        }
    }

    #[test]
    fn an_equal_offset_is_committed_again_if_its_metadata_differs() {
        for (metadata, has_members, is_committed) in
            [(Some("old"), false, true), (Some("old"), true, false), (None, false, false)]
        {
            let metadata = BTreeMap::from_iter(metadata.map(|text| (place(), text.to_owned())));
            let round =
                add(Round::default(), Some(Reader { metadata, ..reader(7, has_members) }), at(7), None);
            assert_eq!((!round.commits.is_empty(), round.held.len()), (is_committed, 0));
        }
    }

    #[test]
    fn only_a_group_whose_commit_is_refused_has_failed() {
        for (refused, state, skipped, held) in
            [("billing", "failed", None, 1), ("search", "synced", Some(0), 0)]
        {
            let mut round = add(Round::default(), None, at(7), None);
            round.refuse(&[(refused.to_owned(), "GROUP_AUTHORIZATION_FAILED".to_owned())].into());
            let moved = &round.moves[0];
            assert_eq!((moved.state.as_str(), moved.skipped, round.held.len()), (state, skipped, held));
        }
    }

    #[test]
    fn only_an_offset_beyond_the_intact_records_is_rewound() {
        for (offset, rewound) in [(4, None), (5, None), (6, Some(5))] {
            let commits = reader(offset, false).rewinds(&[(place(), 5)].into());
            assert_eq!(commits.get(&place()).map(|(offset, _)| *offset), rewound);
        }
    }

    #[test]
    fn members_that_arrive_after_an_attempt_keep_their_progress() {
        let first = add(Round::default(), None, at(7), None);
        let second = add(Round::default(), Some(reader(9, true)), at(7), first.moves.first());
        assert!(second.moves[0].is_synced() && second.commits.is_empty());
    }

    #[test]
    fn groups_share_a_count_and_an_unknown_one_stays_unknown() {
        for count in [Some(4), None] {
            let landing = || Landing::At { offset: 7, repeats: Repeats::Copies(7..20) };
            let round = add(add(Round::default(), None, landing(), None), None, landing(), None);
            assert_eq!(round.to_count().len(), 1);
            assert!(round.counted(&[count], false).iter().all(|moved| moved.replayed == count));
        }
    }

    #[test]
    fn unsent_records_make_the_repeats_unknown_unless_the_group_passes_them() {
        for (offset, are_replayed, replayed) in [(8, false, Some(0)), (7, false, None), (8, true, None)] {
            let round = add(Round::new([(place(), 7)].into()), None, at(offset), None);
            assert_eq!(round.counted(&[], are_replayed)[0].replayed, replayed);
        }
    }

    #[test]
    fn a_group_beyond_the_damage_is_rewound_with_or_without_members() {
        for (offset, has_members, expected) in
            [(5, true, (None, 0)), (6, false, (Some(5), 0)), (6, true, (Some(5), 1))]
        {
            let (commits, active) = rewind(vec![reader(offset, has_members)], &[(place(), 5)].into());
            assert_eq!((commits.get("billing").map(|offsets| offsets[&place()].0), active.len()), expected);
        }
    }

    #[test]
    fn members_may_commit_a_first_offset_only_where_they_have_something_to_read() {
        let (orders, other) = (BTreeSet::from(["orders".to_owned()]), BTreeSet::from(["other".to_owned()]));
        let new = |has_members| Reader::new("billing".to_owned(), has_members, None);
        for (reader, consumed, second_end, expected) in [
            (new(true), Some(&orders), 0, true),
            (new(true), None, 0, true),
            (new(true), Some(&other), 0, false),
            (new(false), Some(&orders), 0, false),
            (reader(5, true), Some(&orders), 0, false),
            (reader(5, true), Some(&orders), 3, true),
            (reader(5, true), None, 3, false),
        ] {
            let ends = Offsets::from([(place(), 9), (("orders".to_owned(), 1), second_end)]);
            assert_eq!(
                reader.may_commit_first_offset(consumed, &ends),
                expected,
                "{reader:?} {consumed:?} {ends:?}"
            );
        }
    }
}
