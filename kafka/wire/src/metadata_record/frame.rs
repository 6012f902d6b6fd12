//! The value of a record in the metadata log: frame version, type and version as varints, then the fields
//! (`MetadataRecordSerde`).

use bytes::Bytes;

use super::{cluster, markers, nodes, security, topics};
use crate::codec::{DecodeError, Decoder, EncodeError, Encoder, Message, Value};
use crate::schema::Struct;

const FRAME_VERSION: u32 = 1;

/// A record of the metadata log that can't be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetadataRecordError {
    #[error("a metadata record is truncated or malformed: {0}")]
    Malformed(#[from] DecodeError),
    #[error("unknown metadata record type {key}, version {version}")]
    Unknown { key: u32, version: u32 },
}

macro_rules! metadata_records {
    ($($key:literal $variant:ident($record:ty),)*) => {
        /// A change of a cluster's metadata.
        #[derive(Clone, Debug, PartialEq)]
        pub enum MetadataRecord {
            $($variant($record),)*
        }

        $(impl From<$record> for MetadataRecord {
            fn from(record: $record) -> Self {
                Self::$variant(record)
            }
        })*

        impl MetadataRecord {
            /// The number and the schema of each type.
            pub const SCHEMAS: &[(i16, Option<&Struct>)] = &[$(($key, <$record>::STRUCT),)*];

            /// Kafka's name of the type.
            pub fn name(&self) -> &'static str {
                match self {
                    $(Self::$variant(_) => <$record>::NAME,)*
                }
            }

            /// The newest version of the type.
            pub fn max_version(&self) -> i16 {
                match self {
                    $(Self::$variant(_) => <$record>::MAX_VERSION,)*
                }
            }

            pub fn encode(&self, version: i16) -> Result<Bytes, EncodeError> {
                let mut out = Encoder::new();
                match self {
                    $(Self::$variant(record) => record.encode(version, write_frame($key, version, &mut out))?,)*
                }
                Ok(out.finish().concat().into())
            }

            pub fn decode(value: Bytes) -> Result<Self, MetadataRecordError> {
                let mut input = Decoder::new(value);
                let (frame, key, version) = read_frame(&mut input)?;
                match (frame, key, i16::try_from(version)) {
                    $((FRAME_VERSION, $key, Ok(version)) if version <= <$record>::MAX_VERSION => {
                        Ok(Self::$variant(Message::decode(version, &mut input)?))
                    })*
                    _ => Err(MetadataRecordError::Unknown { key, version }),
                }
            }
        }
    };
}

/// Reads the version of the frame, and the type and version of the record.
fn read_frame(input: &mut Decoder) -> Result<(u32, u32, u32), DecodeError> {
    Ok((input.unsigned_varint()?, input.unsigned_varint()?, input.unsigned_varint()?))
}

fn write_frame(key: u32, version: i16, out: &mut Encoder) -> &mut Encoder {
    out.unsigned_varint(FRAME_VERSION);
    out.unsigned_varint(key);
    out.unsigned_varint(version.unsigned_abs().into());
    out
}

metadata_records! {
    0 RegisterBroker(nodes::RegisterBrokerRecord),
    1 UnregisterBroker(nodes::UnregisterBrokerRecord),
    2 Topic(topics::TopicRecord),
    3 Partition(topics::PartitionRecord),
    4 Config(cluster::ConfigRecord),
    5 PartitionChange(topics::PartitionChangeRecord),
    7 FenceBroker(nodes::FenceBrokerRecord),
    8 UnfenceBroker(nodes::UnfenceBrokerRecord),
    9 RemoveTopic(topics::RemoveTopicRecord),
    10 DelegationToken(security::DelegationTokenRecord),
    11 UserScramCredential(security::UserScramCredentialRecord),
    12 FeatureLevel(cluster::FeatureLevelRecord),
    14 ClientQuota(cluster::ClientQuotaRecord),
    15 ProducerIds(cluster::ProducerIdsRecord),
    17 BrokerRegistrationChange(nodes::BrokerRegistrationChangeRecord),
    18 AccessControlEntry(security::AccessControlEntryRecord),
    19 RemoveAccessControlEntry(security::RemoveAccessControlEntryRecord),
    20 NoOp(markers::NoOpRecord),
    21 ZkMigrationState(cluster::ZkMigrationStateRecord),
    22 RemoveUserScramCredential(security::RemoveUserScramCredentialRecord),
    23 BeginTransaction(markers::BeginTransactionRecord),
    24 EndTransaction(markers::EndTransactionRecord),
    25 AbortTransaction(markers::AbortTransactionRecord),
    26 RemoveDelegationToken(security::RemoveDelegationTokenRecord),
    27 RegisterController(nodes::RegisterControllerRecord),
    28 ClearElr(topics::ClearElrRecord),
    29 UnregisterController(nodes::UnregisterControllerRecord),
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(bytes: &'static [u8]) -> Result<MetadataRecord, MetadataRecordError> {
        MetadataRecord::decode(Bytes::from_static(bytes))
    }

    #[test]
    fn the_type_and_the_version_precede_the_fields() {
        let bytes = &[1, 29, 0, 0, 0, 0, 5, 0];
        let record = MetadataRecord::from(nodes::UnregisterControllerRecord { controller_id: 5 });
        assert_eq!(record.encode(0).expect("encoded"), bytes[..]);
        assert_eq!(decode(bytes), Ok(record));
    }

    #[test]
    fn unknown_and_truncated_records_are_refused() {
        assert_eq!(decode(&[1, 29, 1, 0]), Err(MetadataRecordError::Unknown { key: 29, version: 1 }));
        assert_eq!(decode(&[1, 99, 0, 0]), Err(MetadataRecordError::Unknown { key: 99, version: 0 }));
        assert!(matches!(decode(&[1, 29, 0, 0]), Err(MetadataRecordError::Malformed(_))));
    }
}
