//! Sessions as a client uses them.

use std::sync::Arc;

use strait_broker_core::topic_config::TopicConfigs;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::FetchPartition;

use super::*;
use crate::settings::topic_rules;
use crate::state::partition::Partition;
use crate::state::topics::Topic;

fn requested(index: i32, fetch_offset: i64) -> SessionPartition {
    let partition = FetchPartition { partition: index, fetch_offset, ..FetchPartition::default() };
    SessionPartition::new(&TopicKey::Name("orders".into()), &partition)
}

fn change(requested: Vec<SessionPartition>) -> Change {
    Change { requested, ..Change::default() }
}

const SENT: SentOffsets = SentOffsets { log_start: 0, last_stable: 5, high_watermark: 5 };
const AT_END: Answer = Answer { offsets: SENT, has_records: false, is_error: false, is_at_end: true };
const BEHIND: Answer = Answer { is_at_end: false, ..AT_END };
const RECORDS: Answer = Answer { has_records: true, ..BEHIND };
const ERROR: Answer = Answer { is_error: true, ..BEHIND };

fn indexes(partitions: &[SessionPartition]) -> Vec<i32> {
    partitions.iter().map(|partition| partition.index).collect()
}

fn first(begun: Result<Begun, ErrorCode>) -> FetchSession {
    let Ok(Begun::First(session)) = begun else { panic!("no new session: {begun:?}") };
    session
}

fn incremental(begun: Result<Begun, ErrorCode>) -> FetchSession {
    let Ok(Begun::Incremental(session)) = begun else { panic!("no known session: {begun:?}") };
    session
}

fn topic(partitions: i32) -> Arc<Topic> {
    let (name, configs) = ("orders".to_owned(), TopicConfigs::default());
    let rules = topic_rules(&Default::default(), &configs);
    let partitions =
        (0..partitions).map(|index| Arc::new(Partition::elsewhere(&name, index, &rules))).collect();
    Arc::new(Topic { id: Uuid::ZERO, name, partitions, configs })
}

/// A session for all partitions of the topic.
fn session_of(topic: &Arc<Topic>) -> FetchSession {
    let all = topic.partitions.iter().map(|partition| requested(partition.index, 5));
    let mut session = FetchSession::new(1, false, &change(all.collect()));
    session.find_topics(|_| Ok(Arc::clone(topic)));
    session
}

/// The partitions that one request reads, if its response is full after `room` of them.
fn read(session: &mut FetchSession, room: usize, answer: impl Fn(i32) -> Answer) -> Vec<i32> {
    let mut read = Vec::new();
    session.read_news(|requested, _| {
        read.push(requested.clone());
        read.len() < room
    });
    for partition in &read {
        session.answered(partition, answer(partition.index));
    }
    indexes(&read)
}

fn read_to_end(session: &mut FetchSession) -> Vec<i32> {
    read(session, usize::MAX, |_| AT_END)
}

#[test]
fn only_what_changed_is_named() {
    let sessions = FetchSessions::new(10);
    let mut session = first(sessions.begin(0, 0, false, change(vec![requested(0, 0), requested(1, 0)])));
    let wanted = session.partitions();
    assert_eq!(indexes(&wanted), [0, 1]);
    assert!(session.answered(&wanted[0], RECORDS));
    assert!(session.answered(&wanted[1], BEHIND));
    let id = sessions.keep(session);
    let mut session = incremental(sessions.begin(id, 1, false, change(vec![requested(0, 5)])));
    let wanted = session.partitions();
    // What gave records is read last.
    assert_eq!(indexes(&wanted), [1, 0]);
    assert_eq!(wanted[1].fetch_offset, 5);
    assert!(!session.answered(&wanted[0], BEHIND));
    assert!(
        session.answered(&wanted[0], Answer { offsets: SentOffsets { high_watermark: 6, ..SENT }, ..BEHIND })
    );
    assert!(session.answered(&wanted[1], ERROR));
    let id = sessions.keep(session);
    let mut session = incremental(sessions.begin(id, 2, false, Change::default()));
    let wanted = session.partitions();
    assert!(session.answered(&wanted[1], AT_END));
}

#[test]
fn what_does_not_fit_is_told() {
    let sessions = FetchSessions::new(1);
    let begin = |id, epoch, is_by_id| sessions.begin(id, epoch, is_by_id, Change::default());
    assert_eq!(begin(7, 1, false).err(), Some(ErrorCode::FETCH_SESSION_ID_NOT_FOUND));
    let id = sessions.keep(first(begin(0, 0, false)));
    assert_eq!(begin(id, 2, false).err(), Some(ErrorCode::INVALID_FETCH_SESSION_EPOCH));
    assert_eq!(begin(id, 1, true).err(), Some(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR));
    // No room and no idle session: the client continues without one.
    assert!(matches!(begin(0, 0, false), Ok(Begun::Alone(_))));
    assert!(matches!(begin(id, -1, false), Ok(Begun::Alone(_))));
    assert_eq!(begin(id, 1, false).err(), Some(ErrorCode::FETCH_SESSION_ID_NOT_FOUND));
}

#[test]
fn forgotten_partitions_are_gone() {
    let sessions = FetchSessions::new(1);
    let id =
        sessions.keep(first(sessions.begin(0, 0, false, change(vec![requested(0, 0), requested(1, 0)]))));
    let forgotten = vec![(TopicKey::Name("orders".into()), 0)];
    let mut session = incremental(sessions.begin(id, 1, false, Change { forgotten, ..Change::default() }));
    assert_eq!(indexes(&session.partitions()), [1]);
    assert_eq!(read_to_end(&mut session), [1]);
}

#[test]
fn a_partition_at_its_end_is_read_again_only_after_a_change() {
    let topic = topic(4);
    let mut session = session_of(&topic);
    assert_eq!(read_to_end(&mut session), [0, 1, 2, 3]);
    assert_eq!(read_to_end(&mut session), [0; 0]);
    topic.partitions[2].wake();
    session.apply(&change(vec![requested(1, 3)]));
    assert_eq!(read(&mut session, usize::MAX, |index| if index == 2 { ERROR } else { AT_END }), [1, 2]);
    // Each response repeats an error.
    assert_eq!(read_to_end(&mut session), [2]);
    assert_eq!(read_to_end(&mut session), [0; 0]);
}

#[test]
fn a_change_between_the_read_and_the_response_is_not_missed() {
    let topic = topic(1);
    let mut session = session_of(&topic);
    session.read_news(|_, _| true);
    topic.partitions[0].wake();
    session.answered(&session.partitions()[0], AT_END);
    assert_eq!(read_to_end(&mut session), [0]);
}

#[test]
fn a_full_response_still_has_the_offsets_that_have_changed() {
    let topic = topic(5);
    let mut session = session_of(&topic);
    assert_eq!(read(&mut session, 1, |index| if index == 0 { RECORDS } else { BEHIND }), [0, 1, 2, 3, 4]);
    topic.partitions[4].wake();
    assert_eq!(read(&mut session, 2, |index| if index < 3 { RECORDS } else { BEHIND }), [1, 2, 4]);
    assert_eq!(read_to_end(&mut session), [3, 4, 0, 1, 2]);
}

#[test]
fn a_changed_topic_or_permission_has_all_partitions_read() {
    let (before, after) = (topic(2), topic(2));
    let mut session = session_of(&before);
    read_to_end(&mut session);
    session.find_topics(|_| Ok(Arc::clone(&before)));
    assert_eq!(read_to_end(&mut session), [0; 0]);
    session.find_topics(|_| Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
    session.read_news(|_, log| {
        assert!(log.is_none(), "the session has kept a log that the client may not read");
        true
    });
    assert_eq!(read(&mut session, usize::MAX, |_| ERROR), [0, 1]);
    session.find_topics(|_| Ok(Arc::clone(&after)));
    assert_eq!(read_to_end(&mut session), [0, 1]);
    before.partitions[0].wake();
    after.partitions[1].wake();
    assert_eq!(read_to_end(&mut session), [1]);
}

#[test]
fn an_abandoned_session_is_closed() {
    let sessions = FetchSessions::new(1);
    let id = sessions.keep(first(sessions.begin(0, 0, false, change(vec![requested(0, 0)]))));
    sessions.close_unused(Instant::now());
    assert_eq!(sessions.keep(incremental(sessions.begin(id, 1, false, Change::default()))), id);
    sessions.close_unused(Instant::now() + EVICTABLE * 2);
    assert_eq!(
        sessions.begin(id, 2, false, Change::default()).err(),
        Some(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)
    );
}
