//! The checker. It judges [`Facts`] without I/O, and shares no code with the product's verification.

mod answers;
mod deletions;
mod excuses;
mod facts;
mod failure;
mod gateways;
mod groups;
mod health;
mod known;
mod life_cycle;
mod moves;
mod offsets;
mod permissions;
mod protection;
mod records;
mod reports;
mod rescue;
mod routes;
mod schemas;
mod sites;
#[cfg(test)]
mod tests;
mod verdict;

pub(crate) use answers::{
    ActiveSide, FlowStatus, Ledger, Loss, PartitionStatus, Protection, Readiness, Report, ReportedOperation,
    Verification,
};
pub(crate) use excuses::Excuse;
pub(crate) use facts::{
    Arrival, Ending, Entry, Facts, Fate, Log, LogId, Named, Outage, RecordId, Sent, Transaction, Written,
};
pub(crate) use failure::{Circumstance, Failure, Symptom};
pub(crate) use gateways::{
    UNCOMMITTED_READER, check_gateways, note_explained, split_clients, unread, unserved,
};
pub(crate) use groups::check_start_of_read;
pub(crate) use health::{
    can_be_held_up, check_difference, check_protection, check_stop, check_verification, is_second_path,
};
pub(crate) use known::KnownFailures;
pub(crate) use life_cycle::{Retired, check_conversion, check_retirement};
pub(crate) use moves::BeforeMove;
pub(crate) use permissions::{acl, check_open_sides};
pub(crate) use reports::has_target_offsets;
pub(crate) use rescue::{Rescued, check_rescue, check_restored_offsets};
pub(crate) use routes::{carries, copied_topics, readable_names, third_cluster, written_name};
pub(crate) use schemas::DRAFT;
pub(crate) use verdict::{check_verdict, note_wrong_logs};

/// What must hold at all times.
pub(crate) fn check_always(facts: &Facts) -> Vec<Failure> {
    [records::endless_repeats(facts), health::held_up(facts)].into_iter().flatten().collect()
}

/// What must hold when the faults have stopped and the next steps have been followed.
pub(crate) fn check_copies(facts: &Facts) -> Vec<Failure> {
    let mut failures = [
        records::check(facts),
        deletions::check(facts),
        offsets::check(facts),
        groups::check(facts),
        permissions::check(facts),
        schemas::check(facts),
    ]
    .concat();
    failures.extend(health::check_status(facts, failures.is_empty()));
    failures.extend(protection::check(facts, failures.is_empty()));
    failures.extend(sites::check(facts));
    failures
}
