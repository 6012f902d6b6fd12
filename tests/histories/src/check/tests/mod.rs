//! Each test plants one wrong result in the facts of a healthy copy, and expects its symptom and no other.

mod gateways;
mod groups;
mod health;
mod life_cycle;
mod moves;
mod offsets;
mod permissions;
mod records;
mod rescue;
mod verdict;

use std::time::Duration;

use serde_json::json;
use strait_client::Acl;

use super::*;
use crate::history::Site::{East, West};
use crate::history::{
    Authorizer, CatchUp, Flow, Group, Move, Naming, Offsets, Operation, Pair, Setup, Site, Topic, User,
};

const FLOW: Pair = Pair { source: East, target: West };
const ALL: &[RecordId] = &[0, 1, 2];

fn log_id(site: Site, topic: Topic) -> LogId {
    LogId { site, name: topic.to_string(), partition: 0 }
}

fn set_log(facts: &mut Facts, site: Site, first_offset: i64, records: &[RecordId]) {
    let entries =
        (first_offset..).zip(records).map(|(offset, id)| Entry { offset, record: Some(*id) }).collect();
    let id = log_id(site, facts.records[0].topic);
    facts.set_logs(site, [(id, Log { entries, ..Log::default() })].into());
}

/// Three acknowledged records with the same key, which are at both clusters.
fn healthy(topic: Topic) -> Facts {
    let flows = vec![Flow { naming: Naming::Identity, ..Flow::with_defaults(FLOW) }];
    let (authorizer, missing_calls) = (Authorizer::Standard, None);
    let mut facts = Facts::new(&Setup {
        certificates: None,
        registries: [].into(),
        flows,
        daemons: 1,
        are_workers: false,
        worker_sites: Vec::new(),
        gateways: None,
        authorizer,
        has_acl_for_all: false,
        has_prefixed_acl: false,
        has_writer_at_standby: false,
        missing_calls,
        allows_flush: true,
        has_hook: false,
        retirement: None,
        has_three_brokers: false,
        has_second_broker: false,
        expires_producers_soon: false,
        catch_up: CatchUp::Never,
    });
    facts.note_created(topic, Duration::ZERO);
    for &id in ALL {
        facts.records.push(Written::new(topic, log_id(East, topic), 0, Duration::ZERO));
        facts.decide(id, id as i64, Fate::Acknowledged);
    }
    set_log(&mut facts, East, 0, ALL);
    set_log(&mut facts, West, 0, ALL);
    facts
}

/// The target has only ever had these records.
fn copied(topic: Topic, records: &[RecordId]) -> Facts {
    let whole = healthy(topic);
    let mut facts = Facts::new(&whole.setup);
    facts.records = whole.records;
    set_log(&mut facts, East, 0, ALL);
    set_log(&mut facts, West, 0, records);
    facts
}

fn symptoms(facts: &Facts) -> Vec<Symptom> {
    check_always(facts).into_iter().chain(check_copies(facts)).map(|failure| failure.symptom).collect()
}

/// Lists these offsets of the source in the ledger, as accepted.
fn list(facts: &mut Facts, reason: &str, (first_offset, last_offset): (i64, i64)) -> Named {
    let (log, reason) = (log_id(East, facts.records[0].topic), Some(reason.to_owned()));
    let named = Named { flow: FLOW, log, first_offset, last_offset, reason };
    facts.note_listed(named.clone(), 0, false);
    named
}

fn name_as_lost(facts: &mut Facts, offset: i64) {
    facts.records[offset as usize].destroyed_at.insert(East);
    list(facts, "retention_gap", (offset, offset));
}

fn move_clients(facts: &mut Facts, topic: Topic) {
    facts.moved.insert(FLOW);
    (facts.topic(topic).producers_at, facts.topic(topic).consumers_at) = (West, West);
}

fn allow_writes(facts: &mut Facts, site: Site, permission: i8) {
    facts.acls.entry(site).or_default().push(Acl {
        resource_type: acl::TOPIC,
        resource_name: "orders".to_owned(),
        pattern_type: acl::LITERAL,
        principal: "User:app".to_owned(),
        host: "*".to_owned(),
        operation: acl::WRITE,
        permission,
    });
}

fn show_flow(facts: &mut Facts, state: &str, last_error: Option<&str>) {
    let flow = json!({ "source": "east", "target": "west", "state": state, "last_error": last_error, "partition_count": 1 });
    facts.status.flows = vec![(0, serde_json::from_value(flow).expect("a status"))];
}
