//! Which offsets at the standby are only copies, so that a planned move may delete them when the active side no longer has them.
//!
//! A comparison alone cannot tell: an offset that only the standby has may be the copy of a deleted one, or belong to a group that works
//! at the standby. So a flow notes in which partitions it syncs each group, and forgets that as soon as the group reads at the standby.
//! Kafka does not say whether an offset was deleted or has expired, so the note also has the day on which the group last made progress.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strait_replicator_core::group::{GroupOutcome, GroupState, PartitionSync, each};

use crate::group_round::Reader;
use crate::{Offsets, Place};

const DAY_MS: i64 = 24 * 60 * 60 * 1_000;
/// By default, Kafka expires offsets after seven days. Progress can be noted a day late.
const EXPIRY_DAYS: i64 = 6;

/// The number of a day, in which notes count time, so that a busy group needs one write a day.
pub fn day_of(unix_ms: i64) -> i64 {
    unix_ms / DAY_MS
}

/// What the standby remembers of one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncedGroup {
    pub id: String,
    /// By topic of the standby and partition. Once the offset at the active side is gone or has gone back, the entry has the
    /// one that was left at the standby.
    partitions: BTreeMap<String, BTreeMap<i32, Option<i64>>>,
    /// The sum of the offsets at the active side, and the day on which it had last changed.
    progress: i64,
    progress_day: i64,
}

impl SyncedGroup {
    pub fn new(id: String) -> Self {
        Self { id, ..Self::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    pub fn places(&self) -> impl Iterator<Item = Place> {
        self.entries().map(|(topic, partition, _)| (topic.to_owned(), partition))
    }

    /// Notes that both sides have the group's offset in a partition.
    pub fn add(&mut self, (topic, partition): Place, today: i64) {
        self.partitions.entry(topic).or_default().insert(partition, None);
        self.progress_day = today;
    }

    pub fn retain_topics(&mut self, keeps: impl Fn(&str) -> bool) {
        self.partitions.retain(|topic, _| keeps(topic));
    }

    /// Whether [`Self::note_vanished`] has news. `outcome` is that of a round of the sync, if the source still has the group.
    pub fn has_newly_vanished(&self, outcome: Option<&GroupOutcome>) -> bool {
        self.entries().any(|(topic, partition, left)| left.is_none() && is_gone(outcome, topic, partition))
    }

    /// Whether the standby may still have offsets that the source has not.
    pub fn has_left_offsets(&self) -> bool {
        self.entries().any(|(.., left)| left.is_some())
    }

    /// Notes what the `standby` has in the partitions in which the source has no offset.
    pub fn note_vanished(&mut self, outcome: Option<&GroupOutcome>, standby: &Offsets, today: i64) {
        let may_have_expired = self.may_have_expired(today);
        let mut has_read_on = false;
        self.retain(|topic, partition, left| {
            if !is_gone(outcome, topic, partition) {
                return true;
            }
            let Some(&offset) = standby.get(&(topic.to_owned(), partition)) else { return false };
            has_read_on |= left.is_some_and(|left| left != offset);
            left.replace(offset).is_some() || !may_have_expired
        });
        if has_read_on {
            self.partitions.clear();
        }
    }

    /// A standby that is ahead at the offset which the round before had `synced` has not read on: the source's group has gone back.
    pub fn note_rewinds(&mut self, outcome: &GroupOutcome, synced: impl Fn(&str, i32) -> Option<i64>) {
        self.retain(|topic, partition, left| {
            if let Some(&PartitionSync::AheadAtTarget { committed }) = sync_of(outcome, topic, partition)
                && left.is_none()
                && synced(topic, partition) == Some(committed)
            {
                *left = Some(committed);
            }
            true
        });
    }

    /// Takes in a round of the sync, in which the group's offsets at the source had the sum `progress`.
    pub fn note_round(&mut self, outcome: &GroupOutcome, progress: i64, today: i64) {
        if self.is_empty() || progress != self.progress && today != self.progress_day {
            (self.progress, self.progress_day) = (progress, today);
        }
        let is_ahead = each(&outcome.partitions).any(|(topic, partition, sync)| {
            matches!(sync, PartitionSync::AheadAtTarget { committed } if self.left(topic, partition) != Some(*committed))
        });
        if outcome.state == GroupState::ActiveAtTarget {
            self.partitions.clear();
        } else if is_ahead {
            self.retain(|_, _, left| left.is_some());
        } else {
            for (topic, partition, _) in
                each(&outcome.partitions).filter(|(.., sync)| **sync == PartitionSync::Synced)
            {
                self.partitions.entry(topic.to_owned()).or_default().insert(partition, None);
            }
        }
    }

    /// The partitions in which a move deletes the group's offsets at the `standby`. The active side has none in the `absent` ones. It has
    /// last lost records on `loss_day`, and may have lost offsets with them.
    pub fn deleted(
        &self,
        absent: &[Place],
        standby: &Reader,
        loss_day: Option<i64>,
        today: i64,
    ) -> Vec<Place> {
        let present = absent.iter().filter_map(|place| Some((place, *standby.offsets.get(place)?)));
        let present =
            Vec::from_iter(present.map(|(place, offset)| (place, offset, self.left(&place.0, place.1))));
        let has_read_on = present.iter().any(|(_, offset, left)| left.is_some_and(|left| left != *offset));
        if has_read_on
            || standby.has_members
            || standby.left_behind.is_some()
            || loss_day >= Some(self.progress_day)
        {
            return Vec::new();
        }
        let deleted =
            present.into_iter().filter(|(.., left)| left.is_some() || !self.may_have_expired(today));
        deleted.map(|(place, ..)| place.clone()).collect()
    }

    fn may_have_expired(&self, today: i64) -> bool {
        today - self.progress_day >= EXPIRY_DAYS
    }

    fn left(&self, topic: &str, partition: i32) -> Option<i64> {
        *self.partitions.get(topic)?.get(&partition)?
    }

    fn entries(&self) -> impl Iterator<Item = (&str, i32, Option<i64>)> {
        let topics = self.partitions.iter();
        topics
            .flat_map(|(topic, all)| all.iter().map(|(partition, left)| (topic.as_str(), *partition, *left)))
    }

    fn retain(&mut self, mut keeps: impl FnMut(&str, i32, &mut Option<i64>) -> bool) {
        self.partitions.retain(|topic, partitions| {
            partitions.retain(|partition, left| keeps(topic, *partition, left));
            !partitions.is_empty()
        });
    }
}

fn sync_of<'a>(outcome: &'a GroupOutcome, topic: &str, partition: i32) -> Option<&'a PartitionSync> {
    outcome.partitions.get(topic)?.get(&partition)
}

fn is_gone(outcome: Option<&GroupOutcome>, topic: &str, partition: i32) -> bool {
    let sync = outcome.and_then(|outcome| sync_of(outcome, topic, partition));
    sync.is_none_or(|sync| *sync == PartitionSync::NoOffset)
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::group::fitted;

    use super::*;

    const TOPIC: &str = "east.orders";

    /// One round of the sync: its day, and the group's offsets in the first partitions at the source and at the standby.
    type Round = (i64, &'static [i64], &'static [i64]);

    fn offsets(list: &[i64]) -> Offsets {
        (0..).zip(list).map(|(partition, offset)| ((TOPIC.to_owned(), partition), *offset)).collect()
    }

    fn after(rounds: &[Round]) -> SyncedGroup {
        let mut group = SyncedGroup::new("billing".to_owned());
        let mut before = Offsets::new();
        for &(day, source, standby) in rounds {
            let sync = |(offset, &committed): (&i64, &i64)| match committed > *offset {
                true => PartitionSync::AheadAtTarget { committed },
                false => PartitionSync::Synced,
            };
            let partitions =
                [(TOPIC.to_owned(), fitted((0..).zip(source.iter().zip(standby).map(sync))))].into();
            let outcome = GroupOutcome {
                state: GroupState::Synced,
                reason: String::new(),
                lacks_offsets: false,
                partitions,
            };
            group.note_vanished(Some(&outcome), &offsets(standby), day);
            if !source.is_empty() {
                group.note_rewinds(&outcome, |topic, partition| {
                    before.get(&(topic.to_owned(), partition)).copied()
                });
                group.note_round(&outcome, source.iter().sum(), day);
            }
            before = offsets(source);
        }
        group
    }

    fn deleted(
        group: &SyncedGroup,
        (day, source, standby): Round,
        has_members: bool,
        loss_day: Option<i64>,
    ) -> Vec<i32> {
        let absent = Vec::from_iter(group.places().filter(|place| !offsets(source).contains_key(place)));
        let standby =
            Reader { offsets: offsets(standby), ..Reader::new(group.id.clone(), has_members, None) };
        group.deleted(&absent, &standby, loss_day, day).into_iter().map(|(_, partition)| partition).collect()
    }

    #[test]
    fn a_move_deletes_only_the_copies_of_deleted_offsets() {
        const SYNCED: Round = (0, &[5, 7], &[5, 7]);
        let cases: [(&str, &[Round], Round, &[i32]); 13] = [
            ("deleted", &[SYNCED, (1, &[], &[5, 7])], (30, &[], &[5, 7]), &[0, 1]),
            ("deleted since the last round", &[SYNCED], (0, &[], &[5, 7]), &[0, 1]),
            ("deleted in one partition", &[SYNCED, (0, &[5], &[5, 7])], (0, &[5], &[5, 7]), &[1]),
            ("deleted and begun again", &[SYNCED, (0, &[1], &[5, 7])], (0, &[1], &[5, 7]), &[1]),
            ("deleted after long work", &[SYNCED, (9, &[6, 7], &[6, 7])], (9, &[], &[6, 7]), &[0, 1]),
            ("rewound, then deleted", &[SYNCED, (0, &[1, 7], &[5, 7])], (0, &[], &[5, 7]), &[0, 1]),
            ("present", &[SYNCED], SYNCED, &[]),
            ("only at the standby", &[(0, &[], &[5, 7])], (0, &[], &[5, 7]), &[]),
            ("expired", &[SYNCED, (7, &[], &[5, 7])], (7, &[], &[5, 7]), &[]),
            ("expired since the last round", &[SYNCED, (6, &[5, 7], &[5, 7])], (7, &[], &[5, 7]), &[]),
            ("moved alone, then deleted", &[SYNCED, (0, &[5, 7], &[6, 7])], (0, &[], &[6, 7]), &[]),
            ("deleted, then moved alone", &[SYNCED, (0, &[], &[5, 7])], (0, &[], &[6, 7]), &[]),
            (
                "the same, a round later",
                &[SYNCED, (0, &[], &[5, 7]), (1, &[], &[6, 7])],
                (1, &[], &[6, 7]),
                &[],
            ),
        ];
        for (case, rounds, now, expected) in cases {
            assert_eq!(deleted(&after(rounds), now, false, None), expected, "{case}");
        }
    }

    #[test]
    fn members_at_the_standby_and_a_loss_at_the_source_keep_the_offsets() {
        let group = after(&[(3, &[5], &[5])]);
        for (has_members, loss_day, count) in
            [(false, None, 1), (true, None, 0), (false, Some(3), 0), (false, Some(2), 1)]
        {
            assert_eq!(
                deleted(&group, (4, &[], &[5]), has_members, loss_day).len(),
                count,
                "{has_members}, {loss_day:?}"
            );
        }
    }

    #[test]
    fn a_note_changes_once_a_day_and_ends_with_the_standbys_offsets() {
        let first = (0, &[5][..], &[5][..]);
        assert_eq!(after(&[first, (0, &[6], &[6])]), after(&[first]));
        assert!(after(&[first, (0, &[], &[5])]).has_left_offsets());
        assert!(after(&[first, (0, &[], &[5]), (8, &[], &[])]).is_empty());
    }
}
