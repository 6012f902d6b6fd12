//! What a record is about.

use bytes::Bytes;

use super::codec::{Reader, Writer};
use super::{
    KIND_ACL, KIND_CLEAN_STOP, KIND_FEED, KIND_LOSS, KIND_MAP_CHUNK, KIND_OWNER, KIND_POSITION,
    KIND_PRODUCER, KIND_QUOTA, KIND_REMOTE_TOPIC, KIND_SETTING, KIND_TRANSACTIONAL_PRODUCER, KIND_USER,
    KIND_WORKER, OPTIONAL_KINDS, OPTIONAL_VERSION, StateRecordError, VERSION, acl, principal,
};
use crate::acl_plan::TopicAcl;
use crate::principal_plan::Principal;
use crate::shares::Shard;

/// In the key of a transactional producer, this follows the shard, and precedes what tells its producer ids apart.
pub(crate) const PRODUCER_SEPARATOR: char = '~';

/// What a record is about. The newest value of a key counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Key {
    /// The producer id of a flow for records that were first produced to a cluster; a transactional one is a part's.
    Producer { flow: String, origin_cluster_id: String, transactional: bool },
    /// How far a partition is copied.
    Position { flow: String, source_cluster_id: String, topic: String, partition: i32 },
    /// The instance that may write for a part of a flow.
    Owner { flow: String },
    /// A range of the source that was not copied.
    Loss { flow: String, source_cluster_id: String, topic: String, partition: i32, first_offset: i64 },
    /// A chunk of a partition's offset map. These have a topic of their own.
    MapChunk { flow: String, source_cluster_id: String, topic: String, partition: i32, first_offset: i64 },
    /// An ACL that the flow created at the target, or is about to create.
    Acl { flow: String, source_cluster_id: String, acl: TopicAcl },
    /// A quota or a user that the flow created at the target, or is about to create.
    Principal { flow: String, source_cluster_id: String, principal: Principal },
    /// A topic at the target that the flow writes to.
    RemoteTopic { flow: String, source_cluster_id: String, remote_topic: String },
    /// A request to a worker of a group.
    Worker { group: String, instance: String },
    /// A setting of a flow that somebody changed while it was running.
    Setting { flow: String, name: String },
    /// An owner of this shard stopped without leaving a request in flight.
    CleanStop { flow: String },
    /// The flow brings records that were first produced to a cluster into a remote topic. No other flow may.
    Feed { remote_topic: String, origin_cluster_id: String, flow: String, source_cluster_id: String },
}

impl Key {
    /// The flow that the record belongs to, of an owner or a transactional producer id the part; nothing for a worker.
    pub fn flow(&self) -> &str {
        match self {
            Self::Producer { flow, .. } => {
                flow.split_once(PRODUCER_SEPARATOR).map_or(flow, |(shard, _)| shard)
            }
            Self::Position { flow, .. }
            | Self::Owner { flow }
            | Self::Loss { flow, .. }
            | Self::MapChunk { flow, .. }
            | Self::Acl { flow, .. }
            | Self::Principal { flow, .. }
            | Self::RemoteTopic { flow, .. }
            | Self::Setting { flow, .. }
            | Self::CleanStop { flow }
            | Self::Feed { flow, .. } => flow,
            Self::Worker { .. } => "",
        }
    }

    /// Whether the owner of a part keeps the record.
    pub fn is_of(&self, shard: &Shard) -> bool {
        match self {
            Self::Owner { .. } | Self::CleanStop { .. } | Self::Producer { transactional: true, .. } => {
                self.flow() == shard.to_string()
            }
            Self::Producer { flow, transactional: false, .. } | Self::Feed { flow, .. } => {
                *flow == shard.flow
            }
            Self::Position { flow, topic, partition, .. }
            | Self::Loss { flow, topic, partition, .. }
            | Self::MapChunk { flow, topic, partition, .. } => {
                *flow == shard.flow && shard.has(topic, *partition)
            }
            Self::Acl { flow, .. }
            | Self::Principal { flow, .. }
            | Self::RemoteTopic { flow, .. }
            | Self::Setting { flow, .. } => *flow == shard.flow && shard.is_first(),
            Self::Worker { .. } => false,
        }
    }

    /// The bytes of the key, the same for equal keys.
    pub fn encode(&self) -> Bytes {
        let is_optional = matches!(
            self,
            Self::RemoteTopic { .. } | Self::Setting { .. } | Self::CleanStop { .. } | Self::Feed { .. }
        );
        let mut out = Writer::new(if is_optional { OPTIONAL_VERSION } else { VERSION });
        match self {
            Self::Producer { flow, origin_cluster_id, transactional } => {
                out.u8(if *transactional { KIND_TRANSACTIONAL_PRODUCER } else { KIND_PRODUCER });
                out.string(flow);
                out.string(origin_cluster_id);
            }
            Self::Position { flow, source_cluster_id, topic, partition } => {
                out.u8(KIND_POSITION);
                out.string(flow);
                out.string(source_cluster_id);
                out.string(topic);
                out.i32(*partition);
            }
            Self::Owner { flow } => {
                out.u8(KIND_OWNER);
                out.string(flow);
            }
            Self::Loss { flow, source_cluster_id, topic, partition, first_offset }
            | Self::MapChunk { flow, source_cluster_id, topic, partition, first_offset } => {
                let is_loss = matches!(self, Self::Loss { .. });
                out.u8(if is_loss { KIND_LOSS } else { KIND_MAP_CHUNK });
                out.string(flow);
                out.string(source_cluster_id);
                out.string(topic);
                out.i32(*partition);
                out.i64(*first_offset);
            }
            Self::Acl { flow, source_cluster_id, acl } => {
                out.u8(KIND_ACL);
                out.string(flow);
                out.string(source_cluster_id);
                acl::write(&mut out, acl);
            }
            Self::Principal { flow, source_cluster_id, principal } => {
                let is_quota = matches!(principal, Principal::Quota(_));
                out.u8(if is_quota { KIND_QUOTA } else { KIND_USER });
                out.string(flow);
                out.string(source_cluster_id);
                match principal {
                    Principal::Quota(quota) => principal::write_quota(&mut out, quota),
                    Principal::User(user) => principal::write_user(&mut out, user),
                }
            }
            Self::RemoteTopic { flow, source_cluster_id, remote_topic } => {
                out.u8(KIND_REMOTE_TOPIC);
                out.string(flow);
                out.string(source_cluster_id);
                out.string(remote_topic);
            }
            Self::Worker { group, instance } => {
                out.u8(KIND_WORKER);
                out.string(group);
                out.string(instance);
            }
            Self::Setting { flow, name } => {
                out.u8(KIND_SETTING);
                out.string(flow);
                out.string(name);
            }
            Self::CleanStop { flow } => {
                out.u8(KIND_CLEAN_STOP);
                out.string(flow);
            }
            Self::Feed { remote_topic, origin_cluster_id, flow, source_cluster_id } => {
                out.u8(KIND_FEED);
                [remote_topic, origin_cluster_id, flow, source_cluster_id]
                    .iter()
                    .for_each(|text| out.string(text));
            }
        }
        out.finish()
    }

    /// The flow, topic and partition in the bytes of a position's key. Nearly all records are positions, and this lets a reader skip
    /// those that it does not need without an allocation.
    pub fn position_in(bytes: &[u8]) -> Option<(&str, &str, i32)> {
        let mut input = Reader::new(bytes).ok().filter(|input| input.version == VERSION)?;
        input.u8().ok().filter(|kind| *kind == KIND_POSITION)?;
        let (flow, _source_cluster_id) = (input.str().ok()?, input.str().ok()?);
        let name = (flow, input.str().ok()?, input.i32().ok()?);
        input.finish().ok().map(|()| name)
    }

    /// Reads a key; every byte must belong to it.
    pub fn decode(bytes: impl AsRef<[u8]>) -> Result<Self, StateRecordError> {
        let mut input = Reader::new(bytes.as_ref())?;
        let kind = input.u8()?;
        let is_optional = OPTIONAL_KINDS.contains(&kind);
        input.only(if is_optional { OPTIONAL_VERSION } else { VERSION })?;
        let key = match kind {
            kind @ (KIND_PRODUCER | KIND_TRANSACTIONAL_PRODUCER) => Self::Producer {
                flow: input.string()?,
                origin_cluster_id: input.string()?,
                transactional: kind == KIND_TRANSACTIONAL_PRODUCER,
            },
            KIND_POSITION => Self::Position {
                flow: input.string()?,
                source_cluster_id: input.string()?,
                topic: input.string()?,
                partition: input.i32()?,
            },
            KIND_OWNER => Self::Owner { flow: input.string()? },
            KIND_LOSS => Self::Loss {
                flow: input.string()?,
                source_cluster_id: input.string()?,
                topic: input.string()?,
                partition: input.i32()?,
                first_offset: input.i64()?,
            },
            KIND_MAP_CHUNK => Self::MapChunk {
                flow: input.string()?,
                source_cluster_id: input.string()?,
                topic: input.string()?,
                partition: input.i32()?,
                first_offset: input.i64()?,
            },
            KIND_ACL => Self::Acl {
                flow: input.string()?,
                source_cluster_id: input.string()?,
                acl: acl::read(&mut input)?,
            },
            kind @ (KIND_QUOTA | KIND_USER) => Self::Principal {
                flow: input.string()?,
                source_cluster_id: input.string()?,
                principal: match kind {
                    KIND_QUOTA => Principal::Quota(principal::read_quota(&mut input)?),
                    _ => Principal::User(principal::read_user(&mut input)?),
                },
            },
            KIND_REMOTE_TOPIC => Self::RemoteTopic {
                flow: input.string()?,
                source_cluster_id: input.string()?,
                remote_topic: input.string()?,
            },
            KIND_WORKER => Self::Worker { group: input.string()?, instance: input.string()? },
            KIND_SETTING => Self::Setting { flow: input.string()?, name: input.string()? },
            KIND_CLEAN_STOP => Self::CleanStop { flow: input.string()? },
            KIND_FEED => Self::Feed {
                remote_topic: input.string()?,
                origin_cluster_id: input.string()?,
                flow: input.string()?,
                source_cluster_id: input.string()?,
            },
            kind => return Err(StateRecordError::UnknownKind { kind, version: input.version }),
        };
        input.finish()?;
        Ok(key)
    }
}
