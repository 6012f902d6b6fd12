//! The members of groups, and their committed offsets. A cluster stores only its own leader epochs, so that clients which read it
//! directly can use them.

use strait_failover::gateways::{StaticMember, Term, Used};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::consumer_group_describe::ConsumerGroupDescribeRequest;
use strait_wire::message::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use strait_wire::message::heartbeat::HeartbeatRequest;
use strait_wire::message::join_group::JoinGroupRequest;
use strait_wire::message::leave_group::LeaveGroupRequest;
use strait_wire::message::offset_commit::OffsetCommitRequest;
use strait_wire::message::offset_fetch::OffsetFetchRequest;
use strait_wire::message::sync_group::SyncGroupRequest;

use super::{Outcome, forward, pass};
use crate::request::Incoming;
use crate::session::{Noted, Session};

pub(super) fn note_group(session: &mut Session, error_code: i16, id: String, timeouts: Option<(i32, i32)>) {
    if error_code == 0 {
        session.note(Noted::Name(Used::Group(id, timeouts)));
    }
}

/// A member that a coordinator lists and that no instance has noted connects directly to the brokers.
fn note_member(session: &mut Session, error_code: i16, id: String) {
    if error_code == 0 {
        session.note(Noted::Name(Used::Member(id)));
    }
}

/// A member that was not carried across has to rejoin. It does so after UNKNOWN_MEMBER_ID, but gives up if its group is not found.
pub(super) fn show_member_error(session: &Session, is_member: bool, error_code: &mut i16) {
    if is_member && session.route.term != Term::FIRST && *error_code == ErrorCode::GROUP_ID_NOT_FOUND.0 {
        *error_code = ErrorCode::UNKNOWN_MEMBER_ID.0;
    }
}

/// The response has the id of the seat, which the client uses from then on.
pub(super) fn join_group(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: JoinGroupRequest = incoming.body()?;
    session.route.seat(&request.group_id, &mut request.member_id, &mut 0);
    // Version 0 has one timeout for both.
    let rebalance_ms =
        if incoming.version() == 0 { request.session_timeout_ms } else { request.rebalance_timeout_ms };
    let (id, timeouts) = (request.group_id.clone(), (request.session_timeout_ms, rebalance_ms));
    let member = request.group_instance_id.as_deref().map(|instance| StaticMember::new(&id, instance));
    forward(incoming, &request, move |response, session| {
        if let Some(member) =
            member.filter(|_| response.error_code == 0 && response.leader == response.member_id)
        {
            session.note_leader(member);
        }
        note_member(session, response.error_code, response.member_id.clone());
        note_group(session, response.error_code, id, Some(timeouts))
    })
}

pub(super) fn sync_group(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: SyncGroupRequest = incoming.body()?;
    session.route.seat(&request.group_id, &mut request.member_id, &mut request.generation_id);
    request
        .assignments
        .iter_mut()
        .for_each(|one| session.route.seat(&request.group_id, &mut one.member_id, &mut 0));
    forward(incoming, &request, |_, _| {})
}

pub(super) fn heartbeat(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: HeartbeatRequest = incoming.body()?;
    session.route.seat(&request.group_id, &mut request.member_id, &mut request.generation_id);
    let (id, member) = (request.group_id.clone(), request.member_id.clone());
    forward(incoming, &request, move |response, session| {
        note_member(session, response.error_code, member);
        note_group(session, response.error_code, id, None)
    })
}

pub(super) fn leave_group(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: LeaveGroupRequest = incoming.body()?;
    for id in request.members.iter_mut().map(|member| &mut member.member_id).chain([&mut request.member_id]) {
        session.route.seat(&request.group_id, id, &mut 0);
    }
    forward(incoming, &request, |_, _| {})
}

pub(super) fn offset_commit(incoming: &Incoming, session: &mut Session) -> Outcome {
    let (mut request, route) = (incoming.body::<OffsetCommitRequest>()?, &session.route);
    route.seat(&request.group_id, &mut request.member_id, &mut request.generation_id_or_member_epoch);
    for topic in &mut request.topics {
        route.real_topic_id(&mut topic.topic_id);
        topic
            .partitions
            .iter_mut()
            .for_each(|one| one.committed_leader_epoch = route.real_epoch(one.committed_leader_epoch));
    }
    let (id, is_member) = (request.group_id.clone(), request.generation_id_or_member_epoch >= 0);
    forward(incoming, &request, move |response, session| {
        let mut is_accepted = false;
        for topic in &mut response.topics {
            session.route.show_topic_id(&mut topic.topic_id);
            for partition in &mut topic.partitions {
                is_accepted |= partition.error_code == 0;
                show_member_error(session, is_member, &mut partition.error_code);
            }
        }
        if is_accepted {
            note_group(session, 0, id, None);
        }
    })
}

pub(super) fn offset_fetch(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: OffsetFetchRequest = incoming.body()?;
    let topics = request.groups.iter_mut().flat_map(|group| group.topics.iter_mut().flatten());
    topics.for_each(|topic| session.route.real_topic_id(&mut topic.topic_id));
    forward(incoming, &request, |response, session| {
        let route = &session.route;
        response
            .topics
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
            .for_each(|one| route.show_epoch(&mut one.committed_leader_epoch));
        for topic in response.groups.iter_mut().flat_map(|group| &mut group.topics) {
            route.show_topic_id(&mut topic.topic_id);
            topic.partitions.iter_mut().for_each(|one| route.show_epoch(&mut one.committed_leader_epoch));
        }
    })
}

pub(super) fn consumer_group_heartbeat(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: ConsumerGroupHeartbeatRequest = incoming.body()?;
    request
        .topic_partitions
        .iter_mut()
        .flatten()
        .for_each(|topic| session.route.real_topic_id(&mut topic.topic_id));
    let (id, is_member) = (request.group_id.clone(), request.member_epoch > 0);
    let member = request.member_id.clone();
    forward(incoming, &request, move |response, session| {
        note_member(session, response.error_code, response.member_id.clone().unwrap_or(member));
        note_group(session, response.error_code, id, None);
        show_member_error(session, is_member, &mut response.error_code);
        if let Some(assignment) = &mut response.assignment {
            let topics = &mut assignment.topic_partitions;
            topics.retain(|topic| !session.own_topics.has_id(topic.topic_id));
            topics.iter_mut().for_each(|topic| session.route.show_topic_id(&mut topic.topic_id));
        }
    })
}

pub(super) fn consumer_group_describe(incoming: &Incoming, _: &mut Session) -> Outcome {
    pass::<ConsumerGroupDescribeRequest>(incoming, |response, session| {
        for member in response.groups.iter_mut().flat_map(|group| &mut group.members) {
            let topics = member
                .assignment
                .topic_partitions
                .iter_mut()
                .chain(&mut member.target_assignment.topic_partitions);
            topics.for_each(|topic| session.route.show_topic_id(&mut topic.topic_id));
        }
    })
}
