//! Every type of record in the metadata log. Programs match [`MetadataRecord`] exhaustively, so it cannot gain variants; the
//! types that Kafka added after 4.3 are listed here instead.

use bytes::Bytes;

use super::frame::{FRAME_VERSION, MetadataRecord, MetadataRecordError, read_frame, write_frame};
use super::nodes;
use crate::codec::{Decoder, EncodeError, Encoder, Message, Value};
use crate::schema::Struct;

macro_rules! later_records {
    ($($key:literal $variant:ident($record:ty),)*) => {
        /// A change of a cluster's metadata, of any type that this version knows.
        #[derive(Clone, Debug, PartialEq)]
        #[non_exhaustive]
        #[allow(clippy::large_enum_variant, reason = "nearly all records are of the large variant")]
        pub enum AnyMetadataRecord {
            /// A type that Kafka 4.3 has.
            Base(MetadataRecord),
            $($variant($record),)*
        }

        $(impl From<$record> for AnyMetadataRecord {
            fn from(record: $record) -> Self {
                Self::$variant(record)
            }
        })*

        impl AnyMetadataRecord {
            /// Lists the number and the schema of each type.
            pub fn schemas() -> impl Iterator<Item = (i16, Option<&'static Struct>)> {
                MetadataRecord::SCHEMAS.iter().copied().chain([$(($key, <$record>::STRUCT),)*])
            }

            /// Kafka's name of the type.
            pub fn name(&self) -> &'static str {
                match self {
                    Self::Base(record) => record.name(),
                    $(Self::$variant(_) => <$record>::NAME,)*
                }
            }

            /// The newest version of the type.
            pub fn max_version(&self) -> i16 {
                match self {
                    Self::Base(record) => record.max_version(),
                    $(Self::$variant(_) => <$record>::MAX_VERSION,)*
                }
            }

            /// Encodes the record as the value of a record in the log.
            ///
            /// # Errors
            /// The type has no such version, or a value is too long for its field.
            pub fn encode(&self, version: i16) -> Result<Bytes, EncodeError> {
                let mut out = Encoder::new();
                match self {
                    Self::Base(record) => return record.encode(version),
                    $(Self::$variant(record) => record.encode(version, write_frame($key, version, &mut out))?,)*
                }
                Ok(out.finish().concat().into())
            }

            /// Decodes the value of a record in the log.
            ///
            /// # Errors
            /// The record is malformed, or its type or version is unknown.
            pub fn decode(value: Bytes) -> Result<Self, MetadataRecordError> {
                let mut input = Decoder::new(value.clone());
                let (frame, key, version) = read_frame(&mut input)?;
                match (frame, key, i16::try_from(version)) {
                    $((FRAME_VERSION, $key, Ok(version)) if version <= <$record>::MAX_VERSION => {
                        Ok(Self::$variant(Message::decode(version, &mut input)?))
                    })*
                    _ => MetadataRecord::decode(value).map(Self::Base),
                }
            }
        }
    };
}

later_records! {
    29 UnregisterController(nodes::UnregisterControllerRecord),
}

impl From<MetadataRecord> for AnyMetadataRecord {
    fn from(record: MetadataRecord) -> Self {
        Self::Base(record)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metadata_record::NoOpRecord;

    fn decode(bytes: &'static [u8]) -> Result<AnyMetadataRecord, MetadataRecordError> {
        AnyMetadataRecord::decode(Bytes::from_static(bytes))
    }

    #[test]
    fn earlier_and_later_types_are_decoded() {
        let bytes = &[1, 29, 0, 0, 0, 0, 5, 0];
        let record = AnyMetadataRecord::from(nodes::UnregisterControllerRecord { controller_id: 5 });
        assert_eq!(record.encode(0).expect("encoded"), bytes[..]);
        assert_eq!(decode(bytes), Ok(record));
        assert_eq!(decode(&[1, 20, 0, 0]), Ok(MetadataRecord::from(NoOpRecord::default()).into()));
    }

    #[test]
    fn unknown_and_truncated_records_are_refused() {
        assert_eq!(decode(&[1, 29, 1, 0]), Err(MetadataRecordError::Unknown { key: 29, version: 1 }));
        assert_eq!(decode(&[1, 99, 0, 0]), Err(MetadataRecordError::Unknown { key: 99, version: 0 }));
        assert!(matches!(decode(&[1, 29, 0, 0]), Err(MetadataRecordError::Malformed(_))));
    }
}
