//! The request versions that Kafka 3 accepts, and that Kafka 4 has dropped (KIP-896).
//!
//! The messages of `strait-wire` describe those of Kafka 4. They still say in which version each field begins, so they can read and
//! write an older version unless that has a field of its own. Only the versions below have one. None of the dropped ones is flexible.

use bytes::Bytes;
use strait_wire::codec::{Context, DecodeError, Decoder, EncodeError, Encoder, Message, Value};
use strait_wire::message::describe_configs::DescribeConfigsResponse;
use strait_wire::message::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};

const PLAIN: Context = Context { version: 0, flexible: false };
/// The source of a config that nobody has set.
const DEFAULT_CONFIG: i8 = 5;

pub(crate) fn decode<M: Message>(version: i16, input: &mut Decoder) -> Result<M, DecodeError> {
    if version < M::MIN_VERSION {
        M::read(Context { version, ..PLAIN }, input)
    } else {
        M::decode(version, input)
    }
}

pub(crate) fn encode<M: Message>(message: &M, version: i16, out: &mut Encoder) -> Result<(), EncodeError> {
    if version < M::MIN_VERSION {
        message.write(Context { version, ..PLAIN }, out)
    } else {
        message.encode(version, out)
    }
}

/// Each element takes at least one byte, so a wrong length ends with the input.
fn array<T>(
    input: &mut Decoder,
    read: impl Fn(&mut Decoder) -> Result<T, DecodeError>,
) -> Result<Vec<T>, DecodeError> {
    (0..input.i32()?).map(|_| read(input)).collect()
}

/// Version 1 of OffsetCommit, which sarama sends up to 1.40 without asking. Each offset has a timestamp there, which only affects when it
/// expires. Without that it is version 2, which has the same response and which every cluster accepts.
pub(crate) fn offset_commit_1(input: &mut Decoder) -> Result<OffsetCommitRequest, DecodeError> {
    let partition = |input: &mut Decoder| {
        let (partition_index, committed_offset, _timestamp) = (input.i32()?, input.i64()?, input.i64()?);
        let committed_metadata = Value::read(PLAIN, input)?;
        Ok(OffsetCommitRequestPartition {
            partition_index,
            committed_offset,
            committed_metadata,
            ..Default::default()
        })
    };
    let topic = |input: &mut Decoder| {
        Ok(OffsetCommitRequestTopic {
            name: Value::read(PLAIN, input)?,
            partitions: array(input, partition)?,
            ..Default::default()
        })
    };
    Ok(OffsetCommitRequest {
        group_id: Value::read(PLAIN, input)?,
        generation_id_or_member_epoch: input.i32()?,
        member_id: Value::read(PLAIN, input)?,
        topics: array(input, topic)?,
        ..Default::default()
    })
}

/// The response to version 0 of DescribeConfigs, without its length. It says whether a config has its default, in place of its source.
pub(crate) fn described_configs_0(
    response: &DescribeConfigsResponse,
    correlation_id: i32,
) -> Result<Vec<Bytes>, EncodeError> {
    let (mut out, length) = (Encoder::new(), |length: usize| i32::try_from(length).unwrap_or(i32::MAX));
    [correlation_id, response.throttle_time_ms, length(response.results.len())]
        .into_iter()
        .for_each(|number| out.i32(number));
    for result in &response.results {
        out.i16(result.error_code);
        result.error_message.write(PLAIN, &mut out)?;
        out.i8(result.resource_type);
        result.resource_name.write(PLAIN, &mut out)?;
        out.i32(length(result.configs.len()));
        for config in &result.configs {
            config.name.write(PLAIN, &mut out)?;
            config.value.write(PLAIN, &mut out)?;
            let flags = [config.read_only, config.config_source == DEFAULT_CONFIG, config.is_sensitive];
            out.raw(&flags.map(u8::from));
        }
    }
    Ok(out.finish())
}
