//! What must hold with `offsets = "same"`: no record is early, and each late one is reported.

use std::collections::BTreeMap;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::PartitionReplicator;

use crate::flow::Flow;

impl Flow {
    /// Remembers what a partition shows of late records. An operator's reset makes the partition itself forget them.
    pub(crate) fn note_late(&self, place: &TopicPartition, replicator: &PartitionReplicator) {
        let Some(alignment) = &replicator.position().alignment else { return };
        if (!replicator.takes_requests() || alignment.is_padding) && !self.tolerates_writer(place) {
            return;
        }
        let late = alignment.late.iter();
        let mut known = self.late.borrow_mut();
        known
            .entry(place.clone())
            .or_default()
            .extend(late.map(|late| (late.first_offset, late.last_offset)));
    }

    /// A flow refuses to keep the offsets of a remote partition that has records before its first position is stored and its start is padded.
    pub(crate) fn tolerates_writer(&self, place: &TopicPartition) -> bool {
        !self.keeps_offsets || self.late.borrow().contains_key(place)
    }

    pub(crate) fn check_offsets(&self) {
        let (source, target, late) = (self.source.borrow(), self.target.borrow(), self.late.borrow());
        for (place, is_compacted) in &self.places {
            if self.history.is_unclean_at(place, &self.target_id) {
                continue;
            }
            let records = target.partition(place).committed(0);
            let mut records: Vec<(i64, i64)> = records
                .filter_map(|(at, id, _)| Some((self.history.offset_of(id, &self.source_id)?, at)))
                .collect();
            if *is_compacted {
                // A shifted partition may have a record twice.
                records = BTreeMap::from_iter(records).into_iter().collect();
            }
            let reported = late.get(place).cloned().unwrap_or_default();
            let is_reported =
                |offset: i64| reported.iter().any(|(first, last)| (*first..=*last).contains(&offset));
            let wrong =
                records.iter().find(|(offset, at)| at < offset || at > offset && !is_reported(*offset));
            if let Some((offset, at)) = wrong {
                self.history.violate(format!(
                    "{place:?}: the record of source offset {offset} is at {at}, unreported"
                ));
            }
            let ends = (source.partition(place).end(), target.partition(place).end());
            if ends.1 < ends.0 {
                self.history.violate(format!("{place:?} ends at {ends:?} at source and target"));
            }
        }
    }
}
