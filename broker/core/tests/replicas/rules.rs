//! Error codes, limits and choices, which no invariant of the simulation fixes.

use std::path::Path;
use std::sync::Arc;

use strait_broker_core::replica::{
    FetchPosition, FetchedBatchError, FollowerFetch, LeaderResponse, LogEnd, Replica, ReplicationQuota,
    ThrottledReplicas, fetched_batches,
};
use strait_broker_log::store::faulty::FaultyStore;
use strait_broker_log::{DataFolder, LogConfig};
use strait_wire::error_code::ErrorCode;

use crate::replicas::controller::Controller;
use crate::replicas::log::{Log, batch};

const MAX_LAG_MS: i64 = 100;

/// One of the replicas 0, 1 and 2, of which 0 leads in epoch 1 and two have to be in sync. It has ten records.
struct Case {
    controller: Controller,
    replica: Replica,
    log: Log,
}

impl Case {
    fn of(id: i32) -> Self {
        let folder = DataFolder::open(Arc::new(FaultyStore::new(0)), Path::new("/data")).expect("a folder");
        let files = folder.open_replica_log(("topic", 0), LogConfig::default(), true, 0);
        let mut log = files.and_then(Log::new).expect("a log");
        log.write(&batch(0, 0, 10, 0)).expect("written");
        let mut case = Self {
            controller: Controller::new(4, vec![0, 1, 2], 2),
            replica: Replica::new(id, MAX_LAG_MS, 2),
            log,
        };
        case.controller.partition.assignment.leader_epoch = 1;
        case.read_metadata();
        case
    }

    fn read_metadata(&mut self) {
        self.replica.assign(self.controller.assignment().clone(), &mut self.log, 0);
    }

    fn fetch(&mut self, replica: i32, leader_epoch: i32, offset: i64, now_ms: i64) -> Result<(), ErrorCode> {
        let position = FetchPosition { leader_epoch, offset, last_epoch: -1, log_start: 0 };
        let fetch = FollowerFetch { replica, broker_epoch: 0, position };
        self.replica.follower_fetched(&fetch, &mut self.log, &self.controller, now_ms)
    }
}

#[test]
fn fetches_are_refused_with_kafkas_errors() {
    let mut leader = Case::of(0);
    leader.controller.register(2, None);
    for (replica, leader_epoch, expected) in [
        (1, 1, Ok(())),
        (1, 0, Err(ErrorCode::FENCED_LEADER_EPOCH)),
        (1, 2, Err(ErrorCode::UNKNOWN_LEADER_EPOCH)),
        (2, 1, Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
        (3, 1, Err(ErrorCode::UNKNOWN_LEADER_EPOCH)),
        (3, -1, Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
    ] {
        assert_eq!(
            leader.fetch(replica, leader_epoch, 0, 0),
            expected,
            "replica {replica}, epoch {leader_epoch}"
        );
    }
    assert_eq!(Case::of(1).fetch(2, 1, 0, 0), Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
}

#[test]
fn writes_need_the_minimum_before_and_after_the_append() {
    let (mut leader, end) = (Case::of(0), LogEnd { offset: 10, leader_epoch: 1 });
    assert_eq!([9, 10].map(|reached| leader.replica.acknowledgement(end, reached)), [None, Some(Ok(()))]);
    leader.replica.set_min_isr(5);
    assert_eq!(leader.replica.check_append(true), Ok(1), "no more are needed than the partition has");
    leader.controller.fence(2);
    leader.read_metadata();
    assert_eq!(
        [false, true].map(|all| leader.replica.check_append(all)),
        [Ok(1), Err(ErrorCode::NOT_ENOUGH_REPLICAS)]
    );
    assert_eq!(
        leader.replica.acknowledgement(end, 10),
        Some(Err(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND))
    );
    leader.replica.stop();
    assert_eq!(leader.replica.acknowledgement(end, 10), Some(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)));
}

#[test]
fn a_follower_that_is_always_one_fetch_behind_stays_in_sync() {
    let mut leader = Case::of(0);
    for (offset, now_ms) in (10..).zip([0, 50, MAX_LAG_MS, MAX_LAG_MS + 1]) {
        assert_eq!(leader.replica.isr_proposal(), None);
        leader.log.write(&batch(offset, 1, 1, 0)).expect("written");
        leader.fetch(1, 1, offset, now_ms).and(leader.fetch(2, 1, 10, now_ms)).expect("fetched");
        leader.replica.shrink_isr(offset + 1, now_ms);
    }
    assert_eq!(leader.replica.isr_proposal().expect("a proposal").members, [(0, -1), (1, 0)]);
}

#[test]
fn consumers_are_sent_to_the_most_advanced_replica_in_sync_of_their_rack() {
    let mut leader = Case::of(0);
    leader.fetch(1, 1, 0, 0).and(leader.fetch(2, 1, 10, 0)).expect("fetched");
    for (rack, offset, expected) in
        [([1, 2], 0, Some(2)), ([1, 3], 0, Some(1)), ([1, 3], 5, None), ([0, 2], 0, None)]
    {
        assert_eq!(
            leader.replica.preferred_read_replica(offset, |id| rack.contains(&id)),
            expected,
            "{rack:?}"
        );
    }
    leader.controller.fence(2);
    leader.read_metadata();
    assert_eq!(leader.replica.preferred_read_replica(0, |id| id == 2), None);
}

#[test]
fn a_follower_appends_nothing_of_a_later_epoch() {
    let Case { replica, mut log, .. } = Case::of(1);
    let sent = replica.fetch_position(0, &log).expect("it follows");
    let batches = vec![batch(10, 1, 1, 0), batch(11, 2, 1, 0)];
    let response = LeaderResponse::Records { batches, high_watermark: 12, log_start: 0 };
    assert_eq!(
        [(); 2].map(|()| replica.leader_responded(sent, &response, &mut log).ok()),
        [Some(true), Some(false)]
    );
    assert_eq!((log.files.end_offset(), log.files.high_watermark()), (11, 11));
}

#[test]
fn fetched_batches_end_before_damage() {
    let whole = batch(0, 0, 1, 0).bytes().to_vec();
    let mut damaged = whole.clone();
    damaged[whole.len() - 2] ^= 1;
    let count = |parts: &[&[u8]]| fetched_batches(parts.concat().into()).map(|batches| batches.len());
    assert!(matches!(count(&[&whole, &whole, &whole[..30]]), Ok(2)));
    assert!(matches!(count(&[&whole, &damaged, &whole]), Ok(1)));
    assert!(matches!(count(&[&damaged, &whole]), Err(FetchedBatchError::Corrupt(_))));
}

#[test]
fn throttles_apply_to_listed_replicas_above_their_rate() {
    for (value, is_throttled) in [("", false), ("*", true), ("0:1, 2:7", true), ("7:2", false)] {
        assert_eq!(ThrottledReplicas::parse(value).contains(2, 7), is_throttled, "{value}");
    }
    let mut quota = ReplicationQuota::default();
    quota.record(2_000, 0);
    assert!(!quota.is_exceeded(0));
    quota.set_limit(Some(100));
    assert_eq!([0, 11_000].map(|now_ms| quota.is_exceeded(now_ms)), [true, false]);
}
