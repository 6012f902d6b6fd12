//! What is known under a key of the same kind.

use bytes::Bytes;
use strait_wire::ids::Uuid;

use super::codec::{Reader, Writer};
use super::{
    KIND_ACL, KIND_CLEAN_STOP, KIND_FEED, KIND_LOSS, KIND_MAP_CHUNK, KIND_OWNER, KIND_POSITION,
    KIND_PRODUCER, KIND_QUOTA, KIND_REMOTE_TOPIC, KIND_SETTING, KIND_WORKER, NEWEST_VERSION, OPTIONAL_KINDS,
    OPTIONAL_VERSION, RemoteTopic, Setting, StateRecordError, StoredFeed, StoredPosition, VERSION, acl,
    earlier,
};
use crate::acl_plan::AclOrigin;

/// The value under a key of the same kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// The identity that writes, valid at one target cluster only.
    Producer {
        producer_id: i64,
        producer_epoch: i16,
        target_cluster_id: String,
    },
    Position(StoredPosition),
    /// The owner, and its generation. It is written again at an interval to renew the lease.
    Owner {
        instance: String,
        generation: i64,
    },
    /// `last_offset` is -1 when the range has no known end.
    Loss {
        reason: String,
        last_offset: i64,
        at_ms: i64,
        /// A person has chosen or accepted the loss. So it is with every entry that was stored before there was this field.
        is_accepted: bool,
    },
    /// Of the map of a topic with this id.
    MapChunk {
        source_topic_id: Uuid,
        chunk: Bytes,
    },
    /// The origin of an ACL.
    Acl(AclOrigin),
    /// The cluster where a person set a quota or a user.
    Principal {
        origin_cluster_id: String,
    },
    /// What the flow knows of a remote topic.
    RemoteTopic(RemoteTopic),
    /// Whether the worker is to give up its shares.
    Worker {
        is_draining: bool,
    },
    Setting(Setting),
    /// The generation of the owner record that released the shard.
    CleanStop {
        generation: i64,
    },
    Feed(StoredFeed),
}

impl Value {
    /// The bytes of the value.
    pub fn encode(&self) -> Bytes {
        let mut out = Writer::new(match self {
            Self::Position(_) | Self::Owner { .. } | Self::Loss { .. } => NEWEST_VERSION,
            Self::RemoteTopic(_) | Self::Setting(_) | Self::CleanStop { .. } | Self::Feed(_) => {
                OPTIONAL_VERSION
            }
            Self::Producer { .. }
            | Self::MapChunk { .. }
            | Self::Acl(_)
            | Self::Principal { .. }
            | Self::Worker { .. } => VERSION,
        });
        match self {
            Self::Producer { producer_id, producer_epoch, target_cluster_id } => {
                out.u8(KIND_PRODUCER);
                out.i64(*producer_id);
                out.i16(*producer_epoch);
                out.string(target_cluster_id);
            }
            Self::Position(position) => {
                out.u8(KIND_POSITION);
                position.write(&mut out);
            }
            Self::Owner { instance, generation } => {
                out.u8(KIND_OWNER);
                out.string(instance);
                out.i64(*generation);
            }
            Self::Loss { reason, last_offset, at_ms, is_accepted } => {
                out.u8(KIND_LOSS);
                out.string(reason);
                out.i64(*last_offset);
                out.i64(*at_ms);
                out.bool(*is_accepted);
            }
            Self::MapChunk { source_topic_id, chunk } => {
                out.u8(KIND_MAP_CHUNK);
                out.uuid(*source_topic_id);
                out.bytes(chunk);
            }
            Self::Acl(origin) => {
                out.u8(KIND_ACL);
                out.string(&origin.cluster_id);
                acl::write_topics(&mut out, &origin.topics);
            }
            Self::Principal { origin_cluster_id } => {
                out.u8(KIND_QUOTA);
                out.string(origin_cluster_id);
            }
            Self::RemoteTopic(remote) => {
                out.u8(KIND_REMOTE_TOPIC);
                remote.write(&mut out);
            }
            Self::Worker { is_draining } => {
                out.u8(KIND_WORKER);
                out.bool(*is_draining);
            }
            Self::Setting(setting) => {
                out.u8(KIND_SETTING);
                setting.write(&mut out);
            }
            Self::CleanStop { generation } => {
                out.u8(KIND_CLEAN_STOP);
                out.i64(*generation);
            }
            Self::Feed(feed) => {
                out.u8(KIND_FEED);
                feed.write(&mut out);
            }
        }
        out.finish()
    }

    /// Reads a value; every byte must belong to it.
    pub fn decode(bytes: impl AsRef<[u8]>) -> Result<Self, StateRecordError> {
        let mut input = Reader::new(bytes.as_ref())?;
        let kind = input.u8()?;
        match kind {
            KIND_POSITION | KIND_OWNER | KIND_LOSS if input.version != OPTIONAL_VERSION => {}
            kind if OPTIONAL_KINDS.contains(&kind) => input.only(OPTIONAL_VERSION)?,
            _ => input.only(VERSION)?,
        }
        let value = match kind {
            KIND_PRODUCER => Self::Producer {
                producer_id: input.i64()?,
                producer_epoch: input.i16()?,
                target_cluster_id: input.string()?,
            },
            KIND_POSITION if input.version < NEWEST_VERSION => Self::Position(earlier::position(&mut input)?),
            KIND_POSITION => Self::Position(StoredPosition::read(&mut input)?),
            KIND_OWNER => Self::Owner { instance: input.string()?, generation: input.i64()? },
            KIND_LOSS => Self::Loss {
                reason: input.string()?,
                last_offset: input.i64()?,
                at_ms: input.i64()?,
                is_accepted: input.version == VERSION || input.bool()?,
            },
            KIND_MAP_CHUNK => Self::MapChunk {
                source_topic_id: input.uuid()?,
                chunk: Bytes::copy_from_slice(input.bytes()?),
            },
            KIND_ACL => {
                Self::Acl(AclOrigin { cluster_id: input.string()?, topics: acl::read_topics(&mut input)? })
            }
            KIND_QUOTA => Self::Principal { origin_cluster_id: input.string()? },
            KIND_REMOTE_TOPIC => Self::RemoteTopic(RemoteTopic::read(&mut input)?),
            KIND_SETTING => Self::Setting(Setting::read(&mut input)?),
            KIND_CLEAN_STOP => Self::CleanStop { generation: input.i64()? },
            KIND_FEED => Self::Feed(StoredFeed::read(&mut input)?),
            KIND_WORKER => Self::Worker { is_draining: input.bool()? },
            kind => return Err(StateRecordError::UnknownKind { kind, version: input.version }),
        };
        input.finish()?;
        Ok(value)
    }
}
