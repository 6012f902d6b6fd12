//! Three records pass a gateway at east in the seconds 0, 1 and 2. Clients are switched to west in second 10.

use std::collections::BTreeSet;
use std::time::UNIX_EPOCH;

use super::*;
use crate::history::Process;

const SWITCH: u64 = 10;
const LATER: u64 = 20;

fn second(number: u64) -> Duration {
    Duration::from_secs(number)
}

fn arrive(facts: &mut Facts, id: RecordId, site: Site, at: u64, offset: i64) {
    let unanswered = Arrival { gateway: 0, site, at: second(at), offset: None };
    facts.note_arrival(id, unanswered, Some(Arrival { offset: Some(offset), ..unanswered }));
}

fn send(facts: &mut Facts, at: u64) -> RecordId {
    let id = facts.records.len();
    facts.records.push(Written::new(Topic::Orders, log_id(East, Topic::Orders), 0, second(at)));
    facts
        .gateways
        .sends
        .insert(id, Sent { producer: "producer".to_owned(), at: second(at), ..Sent::default() });
    id
}

fn acknowledge(facts: &mut Facts, id: RecordId, site: Site, at: u64, offset: i64) {
    arrive(facts, id, site, at, offset);
    facts.note_acknowledgement(id, second(at), Some(offset), Fate::Acknowledged);
    facts.gateways.read.entry("billing".to_owned()).or_default().insert(id);
}

fn write(facts: &mut Facts, site: Site, at: u64) -> RecordId {
    let id = send(facts, at);
    acknowledge(facts, id, site, at, id as i64);
    id
}

fn switched(operation: Operation) -> Facts {
    let mut facts = Facts::new(&healthy(Topic::Orders).setup);
    facts.gateways.began = Some(UNIX_EPOCH);
    (0..3).for_each(|at| _ = write(&mut facts, East, at));
    let at = UNIX_EPOCH + second(SWITCH);
    facts.gateways.note_switch(West, operation == Operation::Failover, (at, Some(at)));
    move_clients(&mut facts, Topic::Orders);
    facts.gateways.named_clusters = [(0, vec![West]), (1, vec![West])].into();
    set_log(&mut facts, East, 0, ALL);
    set_log(&mut facts, West, 0, ALL);
    facts
}

fn suffer(facts: &mut Facts, outage: Outage, from: u64, until: u64) {
    facts.gateways.note_outages(BTreeSet::new(), second(from));
    facts.gateways.note_outages([outage].into(), second(from));
    facts.gateways.note_outages(BTreeSet::new(), second(until));
}

fn end_transaction(facts: &mut Facts, records: &[RecordId], until: u64, ending: Ending) {
    facts.gateways.transactions.push(Transaction {
        records: records.to_vec(),
        time: second(0)..=second(until),
        ending,
    });
}

fn found(facts: &Facts) -> Vec<Symptom> {
    check_gateways(facts).into_iter().map(|failure| failure.symptom).collect()
}

#[test]
fn a_clean_switch_has_no_symptom() {
    assert_eq!(found(&switched(Operation::Promote)), []);
    assert_eq!(found(&switched(Operation::Failover)), []);
}

#[test]
fn only_a_failover_may_lose_records_and_only_a_tail() {
    for (operation, kept, expected) in [
        (Operation::Promote, [0, 1], &[Symptom::AcknowledgedRecordLost][..]),
        (Operation::Failover, [0, 1], &[]),
        (Operation::Failover, [1, 2], &[Symptom::AcknowledgedRecordLost]),
    ] {
        let mut facts = switched(operation);
        set_log(&mut facts, West, kept[0] as i64, &kept);
        assert_eq!(found(&facts), expected, "{operation} {kept:?}");
    }
}

#[test]
fn a_failover_does_not_excuse_a_loss_at_the_new_cluster() {
    let mut facts = switched(Operation::Failover);
    write(&mut facts, West, LATER);
    assert_eq!(found(&facts), [Symptom::AcknowledgedRecordLost]);
}

#[test]
fn the_old_cluster_may_acknowledge_only_while_a_failover_has_split_the_sites() {
    let wrong = &[Symptom::AcknowledgedRecordLost, Symptom::OldClusterAcknowledged][..];
    for (operation, cut_until, expected) in [
        (Operation::Promote, LATER, wrong),
        (Operation::Failover, LATER, &[]),
        (Operation::Failover, SWITCH, wrong),
    ] {
        let mut facts = switched(operation);
        suffer(&mut facts, Outage::Cut { gateway: 0, site: West }, 5, cut_until);
        let id = write(&mut facts, East, LATER);
        assert_eq!(found(&facts), expected, "{operation} {cut_until}");
        note_explained(&mut facts);
        assert_eq!(facts.records[id].is_optional(), expected.is_empty());
    }
}

#[test]
fn a_producer_keeps_its_order() {
    let mut facts = switched(Operation::Promote);
    set_log(&mut facts, West, 0, &[0, 2, 1]);
    assert_eq!(found(&facts), [Symptom::ProducerReordered]);
    facts.gateways.sends.get_mut(&2).expect("it was sent").producer = "another".to_owned();
    assert_eq!(found(&facts), []);
}

#[test]
fn a_batch_that_is_doubled_after_a_lost_response_or_a_failover_has_its_own_symptom() {
    let (doubled, resent) = ([Symptom::ProducerDoubled], [Symptom::ResentBatchDoubled]);
    for (operation, outage, expected) in [
        (Operation::Promote, Outage::Silent(0), resent),
        (Operation::Promote, Outage::Cut { gateway: 0, site: East }, resent),
        (Operation::Promote, Outage::Silent(1), doubled),
        (Operation::Promote, Outage::Down(Process::Gateway(0)), doubled),
        (Operation::Failover, Outage::Trouble, resent),
    ] {
        let mut facts = switched(operation);
        let id = send(&mut facts, 5);
        arrive(&mut facts, id, East, 5, 3);
        suffer(&mut facts, outage, 5, LATER);
        acknowledge(&mut facts, id, West, LATER, 4);
        set_log(&mut facts, West, 0, &[0, 1, 2, id, id]);
        assert_eq!(found(&facts), expected, "{operation} {outage:?}");
    }
}

#[test]
fn an_original_that_was_never_copied_is_told_from_a_batch_that_the_gateway_has_doubled() {
    for (copies, expected) in [(1, Symptom::UnsentOriginalStayed), (2, Symptom::ResentBatchDoubled)] {
        let mut facts = switched(Operation::Failover);
        let id = send(&mut facts, 5);
        arrive(&mut facts, id, East, 5, 3);
        acknowledge(&mut facts, id, West, LATER, 4);
        set_log(&mut facts, West, 0, &[0, 1, 2, id, id][..3 + copies]);
        set_log(&mut facts, East, 0, &[0, 1, 2, id, id]);
        facts.topics.get_mut(&Topic::Orders).expect("the topic").producers_at = East;
        facts.gateways.named_clusters.clear();
        assert_eq!(found(&facts), [expected]);
    }
}

#[test]
fn no_fault_doubles_a_batch_without_a_switch() {
    let mut facts = switched(Operation::Failover);
    let id = send(&mut facts, LATER);
    arrive(&mut facts, id, West, LATER, 3);
    suffer(&mut facts, Outage::Silent(0), LATER, LATER + 1);
    acknowledge(&mut facts, id, West, LATER + 1, 4);
    set_log(&mut facts, West, 0, &[0, 1, 2, id, id]);
    assert_eq!(found(&facts), [Symptom::ProducerDoubled]);
}

#[test]
fn a_consumer_gets_every_copied_record() {
    let mut facts = switched(Operation::Failover);
    facts.gateways.read.insert("billing".to_owned(), [0, 2].into());
    assert_eq!(found(&facts), [Symptom::ConsumerSkipped]);
}

#[test]
fn a_transaction_is_whole_unless_a_failover_has_cut_it() {
    for (operation, expected) in
        [(Operation::Promote, &[Symptom::PartialTransaction][..]), (Operation::Failover, &[])]
    {
        let mut facts = switched(operation);
        facts.records[2].fate = Fate::Unknown;
        end_transaction(&mut facts, &[1, 2], 3, Ending::Unknown);
        set_log(&mut facts, West, 0, &[0, 1]);
        assert_eq!(found(&facts), expected, "{operation}");
    }
}

#[test]
fn an_aborted_transaction_is_invisible() {
    let visible = &[Symptom::AbortedRecordVisible][..];
    for (operation, ending, expected) in [
        (Operation::Failover, Ending::Aborted, visible),
        (Operation::Promote, Ending::Refused, visible),
        (Operation::Failover, Ending::Refused, &[]),
    ] {
        let mut facts = switched(operation);
        end_transaction(&mut facts, &[1, 2], LATER, ending);
        assert_eq!(found(&facts), expected, "{operation} {ending:?}");
    }
}

#[test]
fn clients_notice_only_recent_faults() {
    let mut facts = switched(Operation::Promote);
    suffer(&mut facts, Outage::Trouble, 3, 5);
    facts.gateways.incidents.push((second(LATER), "billing rebalanced".to_owned()));
    assert_eq!(found(&facts), []);
    facts.gateways.incidents.push((second(2 * LATER), "billing rebalanced".to_owned()));
    assert_eq!(found(&facts), [Symptom::ClientsDisturbed]);
}

#[test]
fn only_a_timeout_fences_a_producer() {
    let mut facts = switched(Operation::Failover);
    facts.gateways.fatal_errors.push((second(0)..=second(70), "fenced".to_owned()));
    assert_eq!(found(&facts), []);
    facts.gateways.fatal_errors.push((second(0)..=second(LATER), "fenced".to_owned()));
    assert_eq!(found(&facts), [Symptom::ProducerFenced]);
}

#[test]
fn every_instance_names_the_active_cluster() {
    for named in [vec![], vec![East], vec![East, West]] {
        let mut facts = switched(Operation::Promote);
        facts.gateways.named_clusters.insert(1, named);
        assert_eq!(found(&facts), [Symptom::WrongActiveCluster]);
    }
}

#[test]
fn every_producer_and_every_instance_serves_in_the_end() {
    let mut facts = switched(Operation::Promote);
    let symptom =
        |facts: &Facts, probes| unserved(facts, second(LATER), probes).map(|failure| failure.symptom);
    assert_eq!(symptom(&facts, &[]), Some(Symptom::GatewayNotServing));
    assert_eq!(write(&mut facts, West, LATER), 3);
    assert_eq!(symptom(&facts, &[(0, 3)]), None);
    assert_eq!(symptom(&facts, &[(1, 3)]), Some(Symptom::GatewayNotServing));
}

#[test]
fn no_topic_of_the_clients_moves_alone() {
    let mut facts = switched(Operation::Promote);
    assert_eq!(split_clients(&facts).map(|failure| failure.symptom), Some(Symptom::ClientsSplit));
    move_clients(&mut facts, Topic::Events);
    assert_eq!(split_clients(&facts), None);
}
