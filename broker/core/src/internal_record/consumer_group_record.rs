//! The kinds of records of a consumer group.

use bytes::Bytes;

use super::consumer_group::{
    ConsumerGroupCurrentMemberAssignmentKey as CurrentKey,
    ConsumerGroupCurrentMemberAssignmentValue as CurrentValue, ConsumerGroupMemberMetadataKey as MemberKey,
    ConsumerGroupMemberMetadataValue as MemberValue, ConsumerGroupMetadataKey as EpochKey,
    ConsumerGroupMetadataValue as EpochValue, ConsumerGroupPartitionMetadataKey as TopicsKey,
    ConsumerGroupPartitionMetadataValue as TopicsValue, ConsumerGroupRegularExpressionKey as RegexKey,
    ConsumerGroupRegularExpressionValue as RegexValue, ConsumerGroupTargetAssignmentMemberKey as TargetKey,
    ConsumerGroupTargetAssignmentMemberValue as TargetValue,
    ConsumerGroupTargetAssignmentMetadataKey as TargetEpochKey,
    ConsumerGroupTargetAssignmentMetadataValue as TargetEpochValue,
};
use super::prefixed::{EncodedRecord, RecordDecodeError, decode_key, decode_value, encode};
use crate::codec::{Decoder, EncodeError, Message};

const EPOCH_KIND: i16 = 3;
const TOPICS_KIND: i16 = 4;
const MEMBER_KIND: i16 = 5;
const TARGET_EPOCH_KIND: i16 = 6;
const TARGET_KIND: i16 = 7;
const CURRENT_KIND: i16 = 8;
const REGEX_KIND: i16 = 16;
/// All these values have one version.
const VERSION: i16 = 0;
/// The tagged fields of a member that is not classic, as Kafka writes them: one, with tag 0 and one byte, which says null.
/// Without the field Kafka reads empty classic metadata.
const NOT_CLASSIC: &[u8] = &[1, 0, 1, 0];
const NO_TAGS: &[u8] = &[0];

/// A record of a consumer group.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerGroupRecord {
    pub group: String,
    pub change: ConsumerGroupChange,
}

/// The value of such a record. Without one the key is deleted.
#[derive(Clone, Debug, PartialEq)]
pub enum ConsumerGroupChange {
    /// The group's epoch.
    Epoch(Option<EpochValue>),
    /// Topics as Kafka noted them until 4.0.
    Topics(Option<TopicsValue>),
    /// A member and what it subscribed to.
    Member { member: String, value: Option<MemberValue> },
    /// The epoch of the target assignment.
    TargetEpoch(Option<TargetEpochValue>),
    /// The target assignment of a member.
    Target { member: String, value: Option<TargetValue> },
    /// What a member has.
    Current { member: String, value: Option<CurrentValue> },
    /// The topics that an expression matches.
    Regex { regex: String, value: Option<RegexValue> },
}

impl ConsumerGroupChange {
    /// Whether it deletes what its key names.
    pub fn is_deletion(&self) -> bool {
        match self {
            Self::Epoch(value) => value.is_none(),
            Self::Topics(value) => value.is_none(),
            Self::Member { value, .. } => value.is_none(),
            Self::TargetEpoch(value) => value.is_none(),
            Self::Target { value, .. } => value.is_none(),
            Self::Current { value, .. } => value.is_none(),
            Self::Regex { value, .. } => value.is_none(),
        }
    }
}

fn record<K: Message, V: Message>(
    kind: i16,
    key: &K,
    value: Option<&V>,
) -> Result<EncodedRecord, EncodeError> {
    let value = value.map(|value| encode(VERSION, VERSION, value)).transpose()?;
    Ok(EncodedRecord { key: encode(kind, 0, key)?, value })
}

fn replace_tags(value: &[u8], from: &[u8], to: &[u8]) -> Option<Bytes> {
    Some([value.strip_suffix(from)?, to].concat().into())
}

fn decode_member(value: Option<&Bytes>) -> Result<Option<MemberValue>, RecordDecodeError> {
    decode_value(value).or_else(|error| {
        let untagged = value.and_then(|value| replace_tags(value, NOT_CLASSIC, NO_TAGS));
        decode_value(Some(&untagged.ok_or(error)?))
    })
}

impl ConsumerGroupRecord {
    /// Kafka counts the states of members from 0; a single node has always stored them from 1. 127 is unknown to both.
    pub(super) fn with_state_shifted(mut self, by: i8) -> Self {
        if let ConsumerGroupChange::Current { value: Some(current), .. } = &mut self.change
            && current.state != i8::MAX
        {
            current.state = current.state.saturating_add(by);
        }
        self
    }

    /// What must be written again, encoded for a cluster, when a single node joins one. A member gets a state from which a
    /// coordinator of either numbering assigns again; one that was revoking partitions has to rejoin.
    pub fn exported(mut self) -> Option<Self> {
        const UNRELEASED_PARTITIONS: i8 = 3;
        match &mut self.change {
            ConsumerGroupChange::Member { value: Some(_), .. } => {}
            ConsumerGroupChange::Current { value: Some(current), .. } => {
                let is_revoking = !current.partitions_pending_revocation.is_empty();
                current.state = if is_revoking { i8::MAX } else { UNRELEASED_PARTITIONS };
            }
            _ => return None,
        }
        Some(self)
    }

    pub(super) fn encode_for_cluster(&self) -> Result<EncodedRecord, EncodeError> {
        let mut record = self.clone().with_state_shifted(-1).encode()?;
        if let ConsumerGroupChange::Member { value: Some(member), .. } = &self.change
            && member.classic_member_metadata.is_none()
        {
            record.value =
                record.value.map(|value| replace_tags(&value, NO_TAGS, NOT_CLASSIC).unwrap_or(value));
        }
        Ok(record)
    }

    pub(super) fn encode(&self) -> Result<EncodedRecord, EncodeError> {
        let group_id = self.group.clone();
        match &self.change {
            ConsumerGroupChange::Epoch(value) => record(EPOCH_KIND, &EpochKey { group_id }, value.as_ref()),
            ConsumerGroupChange::Topics(value) => {
                record(TOPICS_KIND, &TopicsKey { group_id }, value.as_ref())
            }
            ConsumerGroupChange::Member { member, value } => {
                record(MEMBER_KIND, &MemberKey { group_id, member_id: member.clone() }, value.as_ref())
            }
            ConsumerGroupChange::TargetEpoch(value) => {
                record(TARGET_EPOCH_KIND, &TargetEpochKey { group_id }, value.as_ref())
            }
            ConsumerGroupChange::Target { member, value } => {
                record(TARGET_KIND, &TargetKey { group_id, member_id: member.clone() }, value.as_ref())
            }
            ConsumerGroupChange::Current { member, value } => {
                record(CURRENT_KIND, &CurrentKey { group_id, member_id: member.clone() }, value.as_ref())
            }
            ConsumerGroupChange::Regex { regex, value } => {
                let key = RegexKey { group_id, regular_expression: regex.clone() };
                record(REGEX_KIND, &key, value.as_ref())
            }
        }
    }

    /// `None` for kinds that do not belong to consumer groups.
    pub(super) fn decode(
        kind: i16,
        key: Decoder,
        value: Option<&Bytes>,
    ) -> Result<Option<Self>, RecordDecodeError> {
        let (group, change) = match kind {
            EPOCH_KIND => {
                let EpochKey { group_id } = decode_key(key)?;
                (group_id, ConsumerGroupChange::Epoch(decode_value(value)?))
            }
            TOPICS_KIND => {
                let TopicsKey { group_id } = decode_key(key)?;
                (group_id, ConsumerGroupChange::Topics(decode_value(value)?))
            }
            MEMBER_KIND => {
                let MemberKey { group_id, member_id: member } = decode_key(key)?;
                (group_id, ConsumerGroupChange::Member { member, value: decode_member(value)? })
            }
            TARGET_EPOCH_KIND => {
                let TargetEpochKey { group_id } = decode_key(key)?;
                (group_id, ConsumerGroupChange::TargetEpoch(decode_value(value)?))
            }
            TARGET_KIND => {
                let TargetKey { group_id, member_id: member } = decode_key(key)?;
                (group_id, ConsumerGroupChange::Target { member, value: decode_value(value)? })
            }
            CURRENT_KIND => {
                let CurrentKey { group_id, member_id: member } = decode_key(key)?;
                (group_id, ConsumerGroupChange::Current { member, value: decode_value(value)? })
            }
            REGEX_KIND => {
                let RegexKey { group_id, regular_expression: regex } = decode_key(key)?;
                (group_id, ConsumerGroupChange::Regex { regex, value: decode_value(value)? })
            }
            _ => return Ok(None),
        };
        Ok(Some(Self { group, change }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::internal_record::GroupRecord;

    /// From the log of a Kafka 4.3.1 coordinator.
    const MEMBER: &[u8] =
        b"\0\0\0\0\x0dstrait-tests\x0b/127.0.0.1\x02\x0ahand-over\x01\0\x04\x93\xe0\0\x01\0\x01\0";

    #[test]
    fn member_states_have_the_numbers_of_kafka_in_a_cluster() {
        for (state, in_kafka) in [(1, 0), (2, 1), (3, 2), (127, 127)] {
            let value = Some(CurrentValue { state, ..Default::default() });
            let change = ConsumerGroupChange::Current { member: "m".to_owned(), value };
            let record = GroupRecord::Consumer(ConsumerGroupRecord { group: "g".to_owned(), change });
            let EncodedRecord { key, value } = record.encode_for_cluster().unwrap();
            assert_eq!(decode_value::<CurrentValue>(value.as_ref()).unwrap().unwrap().state, in_kafka);
            assert_eq!(GroupRecord::decode_for_cluster(&key, value.as_ref()), Ok(Some(record)));
        }
    }

    #[test]
    fn a_member_that_is_not_classic_has_the_bytes_of_kafka() {
        let value = decode_member(Some(&Bytes::from_static(MEMBER))).unwrap();
        assert_eq!(value.as_ref().unwrap().classic_member_metadata, None);
        let change = ConsumerGroupChange::Member { member: "m".to_owned(), value: value.clone() };
        let record = ConsumerGroupRecord { group: "g".to_owned(), change };
        assert_eq!(record.encode_for_cluster().unwrap().value.unwrap(), MEMBER);
        assert_eq!(decode_member(record.encode().unwrap().value.as_ref()).unwrap(), value);
    }
}
