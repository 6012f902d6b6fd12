//! A filter that has changed since the position was stored.

use super::*;

#[test]
fn only_records_of_the_same_filter_are_counted_off() {
    for (filter_hash, beyond, expected) in [(7, 3, (false, 0, 3)), (8, 3, (true, 3, 0)), (0, 0, (true, 0, 0))]
    {
        let position = Position { filter_hash: 7, ..Position::resuming_at(Uuid::ZERO, 10, 10) };
        let mut machine = PartitionReplicator::new(SETTINGS, position, false);
        machine.set_filter_hash(filter_hash);
        let question = machine.poll_end_question(0).expect("a question");
        let sequences = Sequences::beginning_at(10 + beyond);
        let end = TargetEnd { sequences, log_end: 10 + beyond, ..TargetEnd::default() };
        let effect = machine.on_end_found(question, &end, 0).expect("an effect");
        assert_eq!((effect.must_store_position, effect.repeated, machine.uncounted_records()), expected);
        assert_eq!(machine.position().filter_hash, filter_hash);
    }
}
