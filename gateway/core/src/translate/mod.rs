//! Translates requests and responses. Each function changes a request, and returns what to do with its response.

// Configs, and changes of topics and replicas.
mod administration;
// Where brokers and partitions are.
mod cluster;
// Reading records, and the leader epochs that guard it.
mod fetch;
// Members and committed offsets.
mod groups;
// ApiVersions and SASL.
mod handshake;
// Writing records.
mod produce;
// Producer ids and transactions.
mod transactions;

use bytes::Bytes;
use strait_wire::api_key::ApiKey;
use strait_wire::codec::{Decoder, Request, response_body};

use crate::kafka_3;
use crate::request::{Incoming, Violation, framed, response_in};
use crate::session::{Action, Expected, Reply, Session};

pub(crate) use produce::early_batches;

type Outcome = Result<Action, Violation>;

pub(crate) fn request(incoming: &Incoming, session: &mut Session) -> Outcome {
    let translate = match incoming.key() {
        ApiKey::API_VERSIONS => handshake::api_versions,
        ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE if session.mapped_login.is_some() => {
            return Ok(Action::CheckLogin);
        }
        ApiKey::SASL_HANDSHAKE => handshake::sasl_handshake,
        ApiKey::SASL_AUTHENTICATE => handshake::sasl_authenticate,
        ApiKey::METADATA => cluster::metadata,
        ApiKey::FIND_COORDINATOR => cluster::find_coordinator,
        ApiKey::DESCRIBE_CLUSTER => cluster::describe_cluster,
        ApiKey::DESCRIBE_QUORUM => cluster::describe_quorum,
        ApiKey::DESCRIBE_TOPIC_PARTITIONS => cluster::describe_topic_partitions,
        ApiKey::DESCRIBE_CONFIGS => administration::describe_configs,
        ApiKey::ALTER_CONFIGS => administration::alter_configs,
        ApiKey::INCREMENTAL_ALTER_CONFIGS => administration::incremental_alter_configs,
        ApiKey::CREATE_TOPICS => administration::create_topics,
        ApiKey::CREATE_PARTITIONS => administration::create_partitions,
        ApiKey::DELETE_TOPICS => administration::delete_topics,
        ApiKey::ALTER_PARTITION_REASSIGNMENTS => administration::alter_reassignments,
        ApiKey::LIST_PARTITION_REASSIGNMENTS => administration::list_reassignments,
        ApiKey::UNREGISTER_BROKER => administration::unregister_broker,
        ApiKey::PRODUCE => produce::produce,
        ApiKey::FETCH => fetch::fetch,
        // Version 0 has fields of its own, but no leader epochs.
        ApiKey::LIST_OFFSETS if incoming.version() > 0 => fetch::list_offsets,
        ApiKey::OFFSET_FOR_LEADER_EPOCH => fetch::offset_for_leader_epoch,
        ApiKey::JOIN_GROUP => groups::join_group,
        ApiKey::SYNC_GROUP => groups::sync_group,
        ApiKey::HEARTBEAT => groups::heartbeat,
        ApiKey::LEAVE_GROUP => groups::leave_group,
        ApiKey::OFFSET_COMMIT => groups::offset_commit,
        ApiKey::OFFSET_FETCH => groups::offset_fetch,
        ApiKey::CONSUMER_GROUP_HEARTBEAT => groups::consumer_group_heartbeat,
        ApiKey::CONSUMER_GROUP_DESCRIBE => groups::consumer_group_describe,
        ApiKey::INIT_PRODUCER_ID => transactions::init_producer_id,
        ApiKey::ADD_PARTITIONS_TO_TXN => transactions::add_partitions,
        ApiKey::ADD_OFFSETS_TO_TXN => transactions::add_offsets,
        ApiKey::TXN_OFFSET_COMMIT => transactions::offset_commit,
        ApiKey::END_TXN => transactions::end,
        _ => unchanged,
    };
    translate(incoming, session)
}

fn unchanged(incoming: &Incoming, _: &mut Session) -> Outcome {
    let correlation_id = incoming.header.correlation_id;
    let expected = Expected::new(move |frame, _| {
        check_correlation(correlation_id, frame.first_chunk().map_or(-1, |id| i32::from_be_bytes(*id)))?;
        Ok(reply(framed(vec![frame])))
    });
    Ok(Action::Forward(framed(vec![incoming.frame.clone()]), Some(expected)))
}

fn reply(segments: Vec<Bytes>) -> Reply {
    Reply { segments, is_last: false, has_ended_transaction: false }
}

fn check_correlation(expected: i32, found: i32) -> Result<(), Violation> {
    if expected == found { Ok(()) } else { Err(Violation::Correlation { expected, found }) }
}

/// The version and the correlation id of a request, with which its response is read and written.
#[derive(Clone, Copy)]
struct Call {
    version: i16,
    correlation_id: i32,
}

impl Call {
    fn of(incoming: &Incoming) -> Self {
        Self { version: incoming.version(), correlation_id: incoming.header.correlation_id }
    }

    fn read<R: Request>(self, frame: Bytes) -> Result<R::Response, Violation> {
        let (found, response) = if self.version < R::MIN_VERSION {
            let mut input = Decoder::new(frame);
            (input.i32()?, kafka_3::decode(self.version, &mut input)?)
        } else {
            response_body::<R>(frame, self.version)?
        };
        check_correlation(self.correlation_id, found).map(|()| response)
    }

    fn reply<R: Request>(self, response: &R::Response) -> Result<Reply, Violation> {
        Ok(reply(response_in::<R>(response, self.version, self.correlation_id)?))
    }
}

/// The response to a request, which `change` makes into the client's. Tagged fields that the gateway does not know are left out.
fn changed_by<R: Request>(
    incoming: &Incoming,
    change: impl FnOnce(&mut R::Response, &mut Session) + Send + 'static,
) -> Expected {
    let call = Call::of(incoming);
    Expected::new(move |frame, session| {
        let mut response = call.read::<R>(frame)?;
        change(&mut response, session);
        call.reply::<R>(&response)
    })
}

/// Forwards a changed request, and lets `change` make its response into the client's.
fn forward<R: Request>(
    incoming: &Incoming,
    request: &R,
    change: impl FnOnce(&mut R::Response, &mut Session) + Send + 'static,
) -> Outcome {
    Ok(Action::Forward(incoming.with_body(request)?, Some(changed_by::<R>(incoming, change))))
}

/// The same for a request that needs no change.
fn pass<R: Request>(
    incoming: &Incoming,
    change: impl FnOnce(&mut R::Response, &mut Session) + Send + 'static,
) -> Outcome {
    Ok(Action::Forward(framed(vec![incoming.frame.clone()]), Some(changed_by::<R>(incoming, change))))
}
