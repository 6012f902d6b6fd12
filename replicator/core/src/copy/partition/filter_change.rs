//! Records beyond the position are counted off at the source, which works only with the filter that they were written with. So the
//! position names its filter, and is stored before anything is written with another one.

use super::{PartitionReplicator, Phase};

impl PartitionReplicator {
    /// Tells a new machine the [`filter_hash`](crate::rewrite::RecordRules::filter_hash) of the batches that it will get.
    pub fn set_filter_hash(&mut self, filter_hash: i32) {
        self.filter_hash = filter_hash;
    }

    /// Takes a changed filter into the position once the target's end is known, and returns whether it did. What the earlier filter
    /// wrote beyond the position is reported as repeated.
    pub(super) fn follow_filter(&mut self) -> bool {
        if self.position.filter_hash == self.filter_hash || !matches!(self.phase, Phase::Running) {
            return false;
        }
        self.stop_counting();
        (self.position.filter_hash, self.position_changed) = (self.filter_hash, true);
        true
    }
}

#[cfg(test)]
mod tests {
    use strait_wire::batch::DecompressionLimit;
    use strait_wire::ids::Uuid;

    use super::super::{Delivery, Position, Sequences, Settings, TargetEnd};
    use super::*;

    #[test]
    fn only_records_of_the_same_filter_are_counted_off() {
        let decompression_limit = DecompressionLimit(1 << 20);
        let settings =
            Settings { window: 5, queue_bytes: 1 << 20, decompression_limit, delivery: Delivery::Once };
        for (filter_hash, beyond, expected) in
            [(7, 3, (false, 0, 3)), (8, 3, (true, 3, 0)), (0, 0, (true, 0, 0))]
        {
            let position = Position { filter_hash: 7, ..Position::resuming_at(Uuid::ZERO, 10, 10) };
            let mut machine = PartitionReplicator::new(settings, position, false);
            machine.set_filter_hash(filter_hash);
            let question = machine.poll_end_question(0).expect("a question");
            let sequences = Sequences::beginning_at(10 + beyond);
            let end = TargetEnd { sequences, log_end: 10 + beyond, ..TargetEnd::default() };
            let effect = machine.on_end_found(question, &end, 0).expect("an effect");
            assert_eq!((effect.must_store_position, effect.repeated, machine.uncounted_records()), expected);
            assert_eq!(machine.position().filter_hash, filter_hash);
        }
    }
}
