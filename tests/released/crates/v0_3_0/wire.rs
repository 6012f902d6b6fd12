//! The public items of `strait_wire`. Written by `generate`; do not edit.

use crate::usage::*;

fn strait_wire_api_key() {
    use strait_wire::api_key::*;
    all_fields!(ApiKey (i16));
    let _: ApiKey = ApiKey::PRODUCE;
    let _: ApiKey = ApiKey::FETCH;
    let _: ApiKey = ApiKey::LIST_OFFSETS;
    let _: ApiKey = ApiKey::METADATA;
    let _: ApiKey = ApiKey::LEADER_AND_ISR;
    let _: ApiKey = ApiKey::STOP_REPLICA;
    let _: ApiKey = ApiKey::UPDATE_METADATA;
    let _: ApiKey = ApiKey::CONTROLLED_SHUTDOWN;
    let _: ApiKey = ApiKey::OFFSET_COMMIT;
    let _: ApiKey = ApiKey::OFFSET_FETCH;
    let _: ApiKey = ApiKey::FIND_COORDINATOR;
    let _: ApiKey = ApiKey::JOIN_GROUP;
    let _: ApiKey = ApiKey::HEARTBEAT;
    let _: ApiKey = ApiKey::LEAVE_GROUP;
    let _: ApiKey = ApiKey::SYNC_GROUP;
    let _: ApiKey = ApiKey::DESCRIBE_GROUPS;
    let _: ApiKey = ApiKey::LIST_GROUPS;
    let _: ApiKey = ApiKey::SASL_HANDSHAKE;
    let _: ApiKey = ApiKey::API_VERSIONS;
    let _: ApiKey = ApiKey::CREATE_TOPICS;
    let _: ApiKey = ApiKey::DELETE_TOPICS;
    let _: ApiKey = ApiKey::DELETE_RECORDS;
    let _: ApiKey = ApiKey::INIT_PRODUCER_ID;
    let _: ApiKey = ApiKey::OFFSET_FOR_LEADER_EPOCH;
    let _: ApiKey = ApiKey::ADD_PARTITIONS_TO_TXN;
    let _: ApiKey = ApiKey::ADD_OFFSETS_TO_TXN;
    let _: ApiKey = ApiKey::END_TXN;
    let _: ApiKey = ApiKey::WRITE_TXN_MARKERS;
    let _: ApiKey = ApiKey::TXN_OFFSET_COMMIT;
    let _: ApiKey = ApiKey::DESCRIBE_ACLS;
    let _: ApiKey = ApiKey::CREATE_ACLS;
    let _: ApiKey = ApiKey::DELETE_ACLS;
    let _: ApiKey = ApiKey::DESCRIBE_CONFIGS;
    let _: ApiKey = ApiKey::ALTER_CONFIGS;
    let _: ApiKey = ApiKey::ALTER_REPLICA_LOG_DIRS;
    let _: ApiKey = ApiKey::DESCRIBE_LOG_DIRS;
    let _: ApiKey = ApiKey::SASL_AUTHENTICATE;
    let _: ApiKey = ApiKey::CREATE_PARTITIONS;
    let _: ApiKey = ApiKey::CREATE_DELEGATION_TOKEN;
    let _: ApiKey = ApiKey::RENEW_DELEGATION_TOKEN;
    let _: ApiKey = ApiKey::EXPIRE_DELEGATION_TOKEN;
    let _: ApiKey = ApiKey::DESCRIBE_DELEGATION_TOKEN;
    let _: ApiKey = ApiKey::DELETE_GROUPS;
    let _: ApiKey = ApiKey::ELECT_LEADERS;
    let _: ApiKey = ApiKey::INCREMENTAL_ALTER_CONFIGS;
    let _: ApiKey = ApiKey::ALTER_PARTITION_REASSIGNMENTS;
    let _: ApiKey = ApiKey::LIST_PARTITION_REASSIGNMENTS;
    let _: ApiKey = ApiKey::OFFSET_DELETE;
    let _: ApiKey = ApiKey::DESCRIBE_CLIENT_QUOTAS;
    let _: ApiKey = ApiKey::ALTER_CLIENT_QUOTAS;
    let _: ApiKey = ApiKey::DESCRIBE_USER_SCRAM_CREDENTIALS;
    let _: ApiKey = ApiKey::ALTER_USER_SCRAM_CREDENTIALS;
    let _: ApiKey = ApiKey::VOTE;
    let _: ApiKey = ApiKey::BEGIN_QUORUM_EPOCH;
    let _: ApiKey = ApiKey::END_QUORUM_EPOCH;
    let _: ApiKey = ApiKey::DESCRIBE_QUORUM;
    let _: ApiKey = ApiKey::ALTER_PARTITION;
    let _: ApiKey = ApiKey::UPDATE_FEATURES;
    let _: ApiKey = ApiKey::ENVELOPE;
    let _: ApiKey = ApiKey::FETCH_SNAPSHOT;
    let _: ApiKey = ApiKey::DESCRIBE_CLUSTER;
    let _: ApiKey = ApiKey::DESCRIBE_PRODUCERS;
    let _: ApiKey = ApiKey::BROKER_REGISTRATION;
    let _: ApiKey = ApiKey::BROKER_HEARTBEAT;
    let _: ApiKey = ApiKey::UNREGISTER_BROKER;
    let _: ApiKey = ApiKey::DESCRIBE_TRANSACTIONS;
    let _: ApiKey = ApiKey::LIST_TRANSACTIONS;
    let _: ApiKey = ApiKey::ALLOCATE_PRODUCER_IDS;
    let _: ApiKey = ApiKey::CONSUMER_GROUP_HEARTBEAT;
    let _: ApiKey = ApiKey::CONSUMER_GROUP_DESCRIBE;
    let _: ApiKey = ApiKey::CONTROLLER_REGISTRATION;
    let _: ApiKey = ApiKey::GET_TELEMETRY_SUBSCRIPTIONS;
    let _: ApiKey = ApiKey::PUSH_TELEMETRY;
    let _: ApiKey = ApiKey::ASSIGN_REPLICAS_TO_DIRS;
    let _: ApiKey = ApiKey::LIST_CONFIG_RESOURCES;
    let _: ApiKey = ApiKey::DESCRIBE_TOPIC_PARTITIONS;
    let _: ApiKey = ApiKey::SHARE_GROUP_HEARTBEAT;
    let _: ApiKey = ApiKey::SHARE_GROUP_DESCRIBE;
    let _: ApiKey = ApiKey::SHARE_FETCH;
    let _: ApiKey = ApiKey::SHARE_ACKNOWLEDGE;
    let _: ApiKey = ApiKey::ADD_RAFT_VOTER;
    let _: ApiKey = ApiKey::REMOVE_RAFT_VOTER;
    let _: ApiKey = ApiKey::UPDATE_RAFT_VOTER;
    let _: ApiKey = ApiKey::INITIALIZE_SHARE_GROUP_STATE;
    let _: ApiKey = ApiKey::READ_SHARE_GROUP_STATE;
    let _: ApiKey = ApiKey::WRITE_SHARE_GROUP_STATE;
    let _: ApiKey = ApiKey::DELETE_SHARE_GROUP_STATE;
    let _: ApiKey = ApiKey::READ_SHARE_GROUP_STATE_SUMMARY;
    let _: ApiKey = ApiKey::STREAMS_GROUP_HEARTBEAT;
    let _: ApiKey = ApiKey::STREAMS_GROUP_DESCRIBE;
    let _: ApiKey = ApiKey::DESCRIBE_SHARE_GROUP_OFFSETS;
    let _: ApiKey = ApiKey::ALTER_SHARE_GROUP_OFFSETS;
    let _: ApiKey = ApiKey::DELETE_SHARE_GROUP_OFFSETS;
    let _: ApiKey = ApiKey::STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE;
    let _: ApiKey = ApiKey::UNREGISTER_CONTROLLER;
    let _: &'static str = ApiKey::name(any::<ApiKey>());
    implements!(ApiKey: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
}

fn strait_wire_batch() {
    use strait_wire::batch::*;
    all_fields!(AssignedBatch { header: BatchHeader, segments: [bytes::Bytes; 2] });
    implements!(AssignedBatch: Clone + Send + Sync + std::fmt::Debug);
    all_fields!(Attributes (i16));
    let _: Result<Compression, BatchError> = Attributes::compression(any::<Attributes>());
    let _: bool = Attributes::is_log_append_time(any::<Attributes>());
    let _: bool = Attributes::is_transactional(any::<Attributes>());
    let _: bool = Attributes::is_control(any::<Attributes>());
    let _: bool = Attributes::has_delete_horizon(any::<Attributes>());
    implements!(Attributes: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    let _: BatchBuilder = BatchBuilder::new(any::<Compression>(), any::<i64>());
    let _: BatchBuilder = BatchBuilder::at_level(any::<BatchBuilder>(), any::<Option<i32>>());
    let _: () = BatchBuilder::push(any::<&mut BatchBuilder>(), any::<i64>(), any::<Option<&bytes::Bytes>>(), any::<Option<&bytes::Bytes>>(), any::<&[Header]>());
    let _: usize = BatchBuilder::len(any::<&BatchBuilder>());
    let _: bool = BatchBuilder::is_empty(any::<&BatchBuilder>());
    let _: usize = BatchBuilder::size_estimate(any::<&BatchBuilder>());
    let _: Result<ClosedBatch, BatchError> = BatchBuilder::finish(any::<BatchBuilder>(), any::<Stamp>(), any::<i64>());
    implements!(BatchBuilder: Send + Sync + std::fmt::Debug);
    all_fields!(BatchError::Corrupt (CorruptBatchError));
    all_fields!(BatchError::RecordTooLarge (RecordTooLargeError));
    all_fields!(BatchError::InvalidLength { base_offset: i64, length: i32 });
    all_fields!(BatchError::UnknownMagic { base_offset: i64, magic: i8 });
    all_fields!(BatchError::InvalidCount { base_offset: i64, count: i32, last_offset_delta: i32 });
    all_fields!(BatchError::UnknownCodec { codec: i16 });
    all_fields!(BatchError::Decompression { codec: &'static str, reason: String });
    all_fields!(BatchError::Compression { codec: &'static str, reason: String });
    all_fields!(BatchError::DecompressionLimit { codec: &'static str, limit: usize });
    all_fields!(BatchError::InvalidRecord { base_offset: i64, index: i32, what: &'static str });
    all_fields!(BatchError::TooManyRecords { count: usize });
    let _ = || match any::<BatchError>() { BatchError::Corrupt { .. } | BatchError::RecordTooLarge { .. } | BatchError::InvalidLength { .. } | BatchError::UnknownMagic { .. } | BatchError::InvalidCount { .. } | BatchError::UnknownCodec { .. } | BatchError::Decompression { .. } | BatchError::Compression { .. } | BatchError::DecompressionLimit { .. } | BatchError::InvalidRecord { .. } | BatchError::TooManyRecords { .. } | BatchError::Empty => {} };
    implements!(BatchError: Clone + Eq + From<CorruptBatchError> + From<RecordTooLargeError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display);
    all_fields!(BatchHeader { base_offset: i64, batch_length: i32, partition_leader_epoch: i32, magic: i8, crc: u32, attributes: Attributes, last_offset_delta: i32, base_timestamp: i64, max_timestamp: i64, producer_id: i64, producer_epoch: i16, base_sequence: i32, records_count: i32 });
    let _: i64 = BatchHeader::last_offset(any::<&BatchHeader>());
    let _: i64 = BatchHeader::next_offset(any::<&BatchHeader>());
    let _: Option<BatchHeader> = BatchHeader::peek(any::<&[u8]>());
    let _: Option<usize> = BatchHeader::total_size(any::<&BatchHeader>());
    implements!(BatchHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    let _: usize = BatchIter::truncated_bytes(any::<&BatchIter>());
    implements!(BatchIter: Iterator + Send + Sync + std::fmt::Debug);
    let _: Result<ClosedBatch, BatchError> = ClosedBatch::new(any::<bytes::Bytes>());
    let _: &BatchHeader = ClosedBatch::header(any::<&ClosedBatch>());
    let _: &bytes::Bytes = ClosedBatch::bytes(any::<&ClosedBatch>());
    let _: usize = ClosedBatch::size(any::<&ClosedBatch>());
    let _: bytes::Bytes = ClosedBatch::payload(any::<&ClosedBatch>());
    let _: bool = ClosedBatch::is_gap_free(any::<&ClosedBatch>());
    let _: Result<(), CorruptBatchError> = ClosedBatch::verify_crc(any::<&ClosedBatch>());
    let _: StampedBatch = ClosedBatch::restamp(any::<&ClosedBatch>(), any::<Stamp>());
    let _: AssignedBatch = ClosedBatch::assign(any::<&ClosedBatch>(), any::<i64>(), any::<i32>());
    let _: Result<ClosedBatch, BatchError> = ClosedBatch::retain(any::<&ClosedBatch>(), any::<&[Record]>(), any::<Option<i64>>());
    implements!(ClosedBatch: Clone + Send + Sync + std::fmt::Debug);
    let _ = || match any::<Compression>() { Compression::None | Compression::Gzip | Compression::Snappy | Compression::Lz4 | Compression::Zstd => {} };
    let _: &'static str = Compression::name(any::<Compression>());
    let _: Result<bytes::Bytes, BatchError> = Compression::decompress(any::<Compression>(), any::<&bytes::Bytes>(), any::<DecompressionLimit>());
    let _: Result<bytes::Bytes, BatchError> = Compression::compress(any::<Compression>(), any::<Vec<u8>>());
    let _: Result<bytes::Bytes, BatchError> = Compression::compress_at(any::<Compression>(), any::<Vec<u8>>(), any::<Option<i32>>());
    implements!(Compression: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash);
    all_fields!(ControlKind::Other (i16));
    let _ = || match any::<ControlKind>() { ControlKind::Abort | ControlKind::Commit | ControlKind::Other { .. } => {} };
    implements!(ControlKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(ControlRecord { kind: ControlKind, coordinator_epoch: i32 });
    implements!(ControlRecord: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(CorruptBatchError { base_offset: i64, stored: u32, computed: u32 });
    implements!(CorruptBatchError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display);
    all_fields!(DecompressionLimit (usize));
    implements!(DecompressionLimit: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    let _: Result<&[u8], BatchError> = Decompressor::open(any::<&mut Decompressor>(), any::<Compression>(), any::<&bytes::Bytes>(), any::<DecompressionLimit>());
    let _: () = Decompressor::shrink(any::<&mut Decompressor>());
    implements!(Decompressor: Default + Send + Sync + std::fmt::Debug);
    all_fields!(Entry::Closed (ClosedBatch));
    all_fields!(Entry::Legacy (LegacyMessageSet));
    let _ = || match any::<Entry>() { Entry::Closed { .. } | Entry::Legacy { .. } => {} };
    implements!(Entry: Clone + Send + Sync + std::fmt::Debug);
    let _: &usize = &HEADER_LENGTH;
    all_fields!(Header { key: bytes::Bytes, value: Option<bytes::Bytes> });
    implements!(Header: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    let _: usize = LegacyMessageSet::size(any::<&LegacyMessageSet>());
    let _: i64 = LegacyMessageSet::last_offset(any::<&LegacyMessageSet>());
    let _: i8 = LegacyMessageSet::magic(any::<&LegacyMessageSet>());
    let _: Result<Compression, BatchError> = LegacyMessageSet::compression(any::<&LegacyMessageSet>());
    let _: Result<Vec<Record>, BatchError> = LegacyMessageSet::open(any::<&LegacyMessageSet>(), any::<DecompressionLimit>());
    implements!(LegacyMessageSet: Clone + Send + Sync + std::fmt::Debug);
    all_fields!(Record { offset: i64, timestamp: i64, key: Option<bytes::Bytes>, value: Option<bytes::Bytes>, headers: Vec<Header> });
    implements!(Record: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(RecordTooLargeError { offset: i64, size: usize, limit: usize });
    implements!(RecordTooLargeError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display);
    all_fields!(RecordView { offset: i64, timestamp: i64, content: &[u8] });
    let _: Result<(RecordView, &[u8]), BatchError> = RecordView::read(any::<&BatchHeader>(), any::<i32>(), any::<&[u8]>());
    { fn generic(argument1: impl FnMut(Option<&[u8]>)) { let _: bool = RecordView::visit(any::<&RecordView>(), argument1); } }
    implements!(RecordView: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(Stamp { producer_id: i64, producer_epoch: i16, base_sequence: i32, transactional: bool });
    let _: Stamp = Stamp::NONE;
    implements!(Stamp: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(StampedBatch { head: bytes::Bytes, payload: bytes::Bytes });
    implements!(StampedBatch: Clone + Send + Sync + std::fmt::Debug);
    let _: BatchIter = closed_batches(any::<bytes::Bytes>());
    let _: Result<ControlRecord, BatchError> = control_record(any::<&ClosedBatch>());
    let _: u32 = crc32c(any::<&[u8]>());
    let _: Result<Vec<Record>, BatchError> = open(any::<&ClosedBatch>(), any::<DecompressionLimit>());
    let _: Result<Vec<ClosedBatch>, BatchError> = reencode(any::<&[Record]>(), any::<Compression>(), any::<usize>());
}

fn strait_wire_codec() {
    use strait_wire::codec::*;
    all_fields!(Context { version: i16, flexible: bool });
    implements!(Context: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(DecodeError::Truncated { wanted: usize, present: usize });
    all_fields!(DecodeError::InvalidLength { what: &'static str, length: i64 });
    all_fields!(DecodeError::TooManyElements { count: usize, element_size: usize, present: usize });
    all_fields!(DecodeError::TooMuchMemory { wanted: usize, allowance: usize });
    all_fields!(DecodeError::VarintTooLong { limit: usize });
    all_fields!(DecodeError::InvalidUtf8 { valid: usize });
    all_fields!(DecodeError::InvalidBoolean { value: u8 });
    all_fields!(DecodeError::UnexpectedNull { field: &'static str, version: i16 });
    all_fields!(DecodeError::TagOrder { tag: u32, previous: u32 });
    all_fields!(DecodeError::UnsupportedVersion { message: &'static str, version: i16, min: i16, max: i16 });
    all_fields!(DecodeError::Field { field: &'static str, source: Box<DecodeError> });
    let _ = || match any::<DecodeError>() { DecodeError::Truncated { .. } | DecodeError::InvalidLength { .. } | DecodeError::TooManyElements { .. } | DecodeError::TooMuchMemory { .. } | DecodeError::VarintTooLong { .. } | DecodeError::InvalidUtf8 { .. } | DecodeError::InvalidBoolean { .. } | DecodeError::UnexpectedNull { .. } | DecodeError::TagOrder { .. } | DecodeError::UnsupportedVersion { .. } | DecodeError::Field { .. } => {} };
    let _: DecodeError = DecodeError::in_field(any::<DecodeError>(), any::<&'static str>());
    implements!(DecodeError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display);
    let _: Decoder = Decoder::new(any::<bytes::Bytes>());
    let _: () = Decoder::resume(any::<&mut Decoder>(), any::<&Decoder>());
    let _: usize = Decoder::remaining(any::<&Decoder>());
    let _: Result<bytes::Bytes, DecodeError> = Decoder::bytes(any::<&mut Decoder>(), any::<usize>());
    let _: Result<i8, DecodeError> = Decoder::i8(any::<&mut Decoder>());
    let _: Result<u8, DecodeError> = Decoder::u8(any::<&mut Decoder>());
    let _: Result<i16, DecodeError> = Decoder::i16(any::<&mut Decoder>());
    let _: Result<u16, DecodeError> = Decoder::u16(any::<&mut Decoder>());
    let _: Result<i32, DecodeError> = Decoder::i32(any::<&mut Decoder>());
    let _: Result<u32, DecodeError> = Decoder::u32(any::<&mut Decoder>());
    let _: Result<i64, DecodeError> = Decoder::i64(any::<&mut Decoder>());
    let _: Result<f64, DecodeError> = Decoder::f64(any::<&mut Decoder>());
    let _: Result<u32, DecodeError> = Decoder::unsigned_varint(any::<&mut Decoder>());
    implements!(Decoder: Clone + Send + Sync + std::fmt::Debug);
    all_fields!(EncodeError::UnsupportedVersion { message: &'static str, version: i16, min: i16, max: i16 });
    all_fields!(EncodeError::FieldNotInVersion { field: &'static str, version: i16 });
    all_fields!(EncodeError::UnexpectedNull { field: &'static str, version: i16 });
    all_fields!(EncodeError::TooLong { what: &'static str, length: usize });
    let _ = || match any::<EncodeError>() { EncodeError::UnsupportedVersion { .. } | EncodeError::FieldNotInVersion { .. } | EncodeError::UnexpectedNull { .. } | EncodeError::TooLong { .. } => {} };
    implements!(EncodeError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display);
    let _: Encoder = Encoder::new();
    let _: usize = Encoder::len(any::<&Encoder>());
    let _: bool = Encoder::is_empty(any::<&Encoder>());
    let _: Vec<bytes::Bytes> = Encoder::finish(any::<Encoder>());
    let _: () = Encoder::slice(any::<&mut Encoder>(), any::<&bytes::Bytes>());
    let _: () = Encoder::gap(any::<&mut Encoder>(), any::<usize>());
    let _: () = Encoder::raw(any::<&mut Encoder>(), any::<&[u8]>());
    let _: () = Encoder::i8(any::<&mut Encoder>(), any::<i8>());
    let _: () = Encoder::i16(any::<&mut Encoder>(), any::<i16>());
    let _: () = Encoder::u16(any::<&mut Encoder>(), any::<u16>());
    let _: () = Encoder::i32(any::<&mut Encoder>(), any::<i32>());
    let _: () = Encoder::u32(any::<&mut Encoder>(), any::<u32>());
    let _: () = Encoder::i64(any::<&mut Encoder>(), any::<i64>());
    let _: () = Encoder::f64(any::<&mut Encoder>(), any::<f64>());
    let _: () = Encoder::unsigned_varint(any::<&mut Encoder>(), any::<u32>());
    implements!(Encoder: Default + Send + Sync + std::fmt::Debug);
    { fn generic<S: Message>() { let _: &'static str = S::NAME; } }
    { fn generic<S: Message>() { let _: i16 = S::MIN_VERSION; } }
    { fn generic<S: Message>() { let _: i16 = S::MAX_VERSION; } }
    { fn generic<S: Message>() { let _: i16 = S::FLEXIBLE_FROM; } }
    { fn generic<S: Message>() { let _: Result<(), EncodeError> = S::encode(any::<&S>(), any::<i16>(), any::<&mut Encoder>()); } }
    { fn generic<S: Message>() { let _: Result<S, DecodeError> = S::decode(any::<i16>(), any::<&mut Decoder>()); } }
    { fn generic<S: Request>() { let _: strait_wire::api_key::ApiKey = S::KEY; } }
    all_fields!(RequestHeader { api_key: i16, api_version: i16, correlation_id: i32, client_id: Option<String> });
    implements!(RequestHeader: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    let _: Result<TagReader, DecodeError> = TagReader::new(any::<&mut Decoder>());
    let _: Result<Option<(u32, Decoder)>, DecodeError> = TagReader::next_tag(any::<&mut TagReader>(), any::<&mut Decoder>());
    implements!(TagReader: Send + Sync + std::fmt::Debug);
    { fn generic<T: Value>() { let _: Result<(), EncodeError> = TagWriter::add::<T>(any::<&mut TagWriter>(), any::<u32>(), any::<&T>(), any::<Context>()); } }
    let _: () = TagWriter::write(any::<TagWriter>(), any::<&mut Encoder>());
    implements!(TagWriter: Default + Send + Sync + std::fmt::Debug);
    { fn generic<S: Value>() { let _: usize = S::MIN_SIZE; } }
    { fn generic<S: Value>() { let _: Option<&'static strait_wire::schema::Struct> = S::STRUCT; } }
    { fn generic<S: Value>() { let _: Result<(), EncodeError> = S::write(any::<&S>(), any::<Context>(), any::<&mut Encoder>()); } }
    { fn generic<S: Value>() { let _: Result<S, DecodeError> = S::read(any::<Context>(), any::<&mut Decoder>()); } }
    { fn generic<S: Value>() { let _: bool = S::is_null(any::<&S>()); } }
    { fn generic(argument1: impl Fn(i16, i16) -> bool) { let _: Result<RequestHeader, DecodeError> = decode_request_header(any::<&mut Decoder>(), argument1); } }
    { fn generic<R: Request>() { let _: Result<Vec<bytes::Bytes>, EncodeError> = request_frame::<R>(any::<&R>(), any::<i16>(), any::<i32>(), any::<&str>()); } }
    { fn generic<R: Request>() { let _: Result<(i32, R::Response), DecodeError> = response_body::<R>(any::<bytes::Bytes>(), any::<i16>()); } }
    { fn generic<R: Request>() { let _: Result<Vec<bytes::Bytes>, EncodeError> = response_frame::<R>(any::<&R::Response>(), any::<i16>(), any::<i32>()); } }
}

fn strait_wire_consumer_protocol() {
    use strait_wire::consumer_protocol::*;
    all_fields!(ConsumerProtocolAssignment { assigned_partitions: Vec<TopicPartition>, user_data: Option<bytes::Bytes> });
    implements!(ConsumerProtocolAssignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ConsumerProtocolSubscription { topics: Vec<String>, user_data: Option<bytes::Bytes>, owned_partitions: Vec<TopicPartition>, generation_id: i32, rack_id: Option<String> });
    implements!(ConsumerProtocolSubscription: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(StickyUserData { previous_assignment: Vec<TopicPartition>, generation: i32 });
    implements!(StickyUserData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicPartition { topic: String, partitions: Vec<i32> });
    implements!(TopicPartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    { fn generic<M: strait_wire::codec::Message>() { let _: Result<M, strait_wire::codec::DecodeError> = decode::<M>(any::<bytes::Bytes>()); } }
    { fn generic<M: strait_wire::codec::Message>() { let _: Result<bytes::Bytes, strait_wire::codec::EncodeError> = encode::<M>(any::<&M>()); } }
    { fn generic<M: strait_wire::codec::Message>() { let _: Result<bytes::Bytes, strait_wire::codec::EncodeError> = encode_version::<M>(any::<&M>(), any::<i16>()); } }
}

fn strait_wire_error_code() {
    use strait_wire::error_code::*;
    let _ = || match any::<ErrorClass>() { ErrorClass::None | ErrorClass::Retriable | ErrorClass::RefreshMetadata | ErrorClass::Fenced | ErrorClass::Fatal => {} };
    implements!(ErrorClass: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash);
    all_fields!(ErrorCode (i16));
    let _: ErrorCode = ErrorCode::UNKNOWN_SERVER_ERROR;
    let _: ErrorCode = ErrorCode::NONE;
    let _: ErrorCode = ErrorCode::OFFSET_OUT_OF_RANGE;
    let _: ErrorCode = ErrorCode::CORRUPT_MESSAGE;
    let _: ErrorCode = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let _: ErrorCode = ErrorCode::INVALID_FETCH_SIZE;
    let _: ErrorCode = ErrorCode::LEADER_NOT_AVAILABLE;
    let _: ErrorCode = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    let _: ErrorCode = ErrorCode::REQUEST_TIMED_OUT;
    let _: ErrorCode = ErrorCode::BROKER_NOT_AVAILABLE;
    let _: ErrorCode = ErrorCode::REPLICA_NOT_AVAILABLE;
    let _: ErrorCode = ErrorCode::MESSAGE_TOO_LARGE;
    let _: ErrorCode = ErrorCode::STALE_CONTROLLER_EPOCH;
    let _: ErrorCode = ErrorCode::OFFSET_METADATA_TOO_LARGE;
    let _: ErrorCode = ErrorCode::NETWORK_EXCEPTION;
    let _: ErrorCode = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
    let _: ErrorCode = ErrorCode::COORDINATOR_NOT_AVAILABLE;
    let _: ErrorCode = ErrorCode::NOT_COORDINATOR;
    let _: ErrorCode = ErrorCode::INVALID_TOPIC_EXCEPTION;
    let _: ErrorCode = ErrorCode::RECORD_LIST_TOO_LARGE;
    let _: ErrorCode = ErrorCode::NOT_ENOUGH_REPLICAS;
    let _: ErrorCode = ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND;
    let _: ErrorCode = ErrorCode::INVALID_REQUIRED_ACKS;
    let _: ErrorCode = ErrorCode::ILLEGAL_GENERATION;
    let _: ErrorCode = ErrorCode::INCONSISTENT_GROUP_PROTOCOL;
    let _: ErrorCode = ErrorCode::INVALID_GROUP_ID;
    let _: ErrorCode = ErrorCode::UNKNOWN_MEMBER_ID;
    let _: ErrorCode = ErrorCode::INVALID_SESSION_TIMEOUT;
    let _: ErrorCode = ErrorCode::REBALANCE_IN_PROGRESS;
    let _: ErrorCode = ErrorCode::INVALID_COMMIT_OFFSET_SIZE;
    let _: ErrorCode = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    let _: ErrorCode = ErrorCode::GROUP_AUTHORIZATION_FAILED;
    let _: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let _: ErrorCode = ErrorCode::INVALID_TIMESTAMP;
    let _: ErrorCode = ErrorCode::UNSUPPORTED_SASL_MECHANISM;
    let _: ErrorCode = ErrorCode::ILLEGAL_SASL_STATE;
    let _: ErrorCode = ErrorCode::UNSUPPORTED_VERSION;
    let _: ErrorCode = ErrorCode::TOPIC_ALREADY_EXISTS;
    let _: ErrorCode = ErrorCode::INVALID_PARTITIONS;
    let _: ErrorCode = ErrorCode::INVALID_REPLICATION_FACTOR;
    let _: ErrorCode = ErrorCode::INVALID_REPLICA_ASSIGNMENT;
    let _: ErrorCode = ErrorCode::INVALID_CONFIG;
    let _: ErrorCode = ErrorCode::NOT_CONTROLLER;
    let _: ErrorCode = ErrorCode::INVALID_REQUEST;
    let _: ErrorCode = ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT;
    let _: ErrorCode = ErrorCode::POLICY_VIOLATION;
    let _: ErrorCode = ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;
    let _: ErrorCode = ErrorCode::DUPLICATE_SEQUENCE_NUMBER;
    let _: ErrorCode = ErrorCode::INVALID_PRODUCER_EPOCH;
    let _: ErrorCode = ErrorCode::INVALID_TXN_STATE;
    let _: ErrorCode = ErrorCode::INVALID_PRODUCER_ID_MAPPING;
    let _: ErrorCode = ErrorCode::INVALID_TRANSACTION_TIMEOUT;
    let _: ErrorCode = ErrorCode::CONCURRENT_TRANSACTIONS;
    let _: ErrorCode = ErrorCode::TRANSACTION_COORDINATOR_FENCED;
    let _: ErrorCode = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    let _: ErrorCode = ErrorCode::SECURITY_DISABLED;
    let _: ErrorCode = ErrorCode::OPERATION_NOT_ATTEMPTED;
    let _: ErrorCode = ErrorCode::KAFKA_STORAGE_ERROR;
    let _: ErrorCode = ErrorCode::LOG_DIR_NOT_FOUND;
    let _: ErrorCode = ErrorCode::SASL_AUTHENTICATION_FAILED;
    let _: ErrorCode = ErrorCode::UNKNOWN_PRODUCER_ID;
    let _: ErrorCode = ErrorCode::REASSIGNMENT_IN_PROGRESS;
    let _: ErrorCode = ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED;
    let _: ErrorCode = ErrorCode::DELEGATION_TOKEN_NOT_FOUND;
    let _: ErrorCode = ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH;
    let _: ErrorCode = ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    let _: ErrorCode = ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    let _: ErrorCode = ErrorCode::DELEGATION_TOKEN_EXPIRED;
    let _: ErrorCode = ErrorCode::INVALID_PRINCIPAL_TYPE;
    let _: ErrorCode = ErrorCode::NON_EMPTY_GROUP;
    let _: ErrorCode = ErrorCode::GROUP_ID_NOT_FOUND;
    let _: ErrorCode = ErrorCode::FETCH_SESSION_ID_NOT_FOUND;
    let _: ErrorCode = ErrorCode::INVALID_FETCH_SESSION_EPOCH;
    let _: ErrorCode = ErrorCode::LISTENER_NOT_FOUND;
    let _: ErrorCode = ErrorCode::TOPIC_DELETION_DISABLED;
    let _: ErrorCode = ErrorCode::FENCED_LEADER_EPOCH;
    let _: ErrorCode = ErrorCode::UNKNOWN_LEADER_EPOCH;
    let _: ErrorCode = ErrorCode::UNSUPPORTED_COMPRESSION_TYPE;
    let _: ErrorCode = ErrorCode::STALE_BROKER_EPOCH;
    let _: ErrorCode = ErrorCode::OFFSET_NOT_AVAILABLE;
    let _: ErrorCode = ErrorCode::MEMBER_ID_REQUIRED;
    let _: ErrorCode = ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE;
    let _: ErrorCode = ErrorCode::GROUP_MAX_SIZE_REACHED;
    let _: ErrorCode = ErrorCode::FENCED_INSTANCE_ID;
    let _: ErrorCode = ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE;
    let _: ErrorCode = ErrorCode::ELECTION_NOT_NEEDED;
    let _: ErrorCode = ErrorCode::NO_REASSIGNMENT_IN_PROGRESS;
    let _: ErrorCode = ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC;
    let _: ErrorCode = ErrorCode::INVALID_RECORD;
    let _: ErrorCode = ErrorCode::UNSTABLE_OFFSET_COMMIT;
    let _: ErrorCode = ErrorCode::THROTTLING_QUOTA_EXCEEDED;
    let _: ErrorCode = ErrorCode::PRODUCER_FENCED;
    let _: ErrorCode = ErrorCode::RESOURCE_NOT_FOUND;
    let _: ErrorCode = ErrorCode::DUPLICATE_RESOURCE;
    let _: ErrorCode = ErrorCode::UNACCEPTABLE_CREDENTIAL;
    let _: ErrorCode = ErrorCode::INCONSISTENT_VOTER_SET;
    let _: ErrorCode = ErrorCode::INVALID_UPDATE_VERSION;
    let _: ErrorCode = ErrorCode::FEATURE_UPDATE_FAILED;
    let _: ErrorCode = ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE;
    let _: ErrorCode = ErrorCode::SNAPSHOT_NOT_FOUND;
    let _: ErrorCode = ErrorCode::POSITION_OUT_OF_RANGE;
    let _: ErrorCode = ErrorCode::UNKNOWN_TOPIC_ID;
    let _: ErrorCode = ErrorCode::DUPLICATE_BROKER_REGISTRATION;
    let _: ErrorCode = ErrorCode::BROKER_ID_NOT_REGISTERED;
    let _: ErrorCode = ErrorCode::INCONSISTENT_TOPIC_ID;
    let _: ErrorCode = ErrorCode::INCONSISTENT_CLUSTER_ID;
    let _: ErrorCode = ErrorCode::TRANSACTIONAL_ID_NOT_FOUND;
    let _: ErrorCode = ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR;
    let _: ErrorCode = ErrorCode::INELIGIBLE_REPLICA;
    let _: ErrorCode = ErrorCode::NEW_LEADER_ELECTED;
    let _: ErrorCode = ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE;
    let _: ErrorCode = ErrorCode::FENCED_MEMBER_EPOCH;
    let _: ErrorCode = ErrorCode::UNRELEASED_INSTANCE_ID;
    let _: ErrorCode = ErrorCode::UNSUPPORTED_ASSIGNOR;
    let _: ErrorCode = ErrorCode::STALE_MEMBER_EPOCH;
    let _: ErrorCode = ErrorCode::MISMATCHED_ENDPOINT_TYPE;
    let _: ErrorCode = ErrorCode::UNSUPPORTED_ENDPOINT_TYPE;
    let _: ErrorCode = ErrorCode::UNKNOWN_CONTROLLER_ID;
    let _: ErrorCode = ErrorCode::UNKNOWN_SUBSCRIPTION_ID;
    let _: ErrorCode = ErrorCode::TELEMETRY_TOO_LARGE;
    let _: ErrorCode = ErrorCode::INVALID_REGISTRATION;
    let _: ErrorCode = ErrorCode::TRANSACTION_ABORTABLE;
    let _: ErrorCode = ErrorCode::INVALID_RECORD_STATE;
    let _: ErrorCode = ErrorCode::SHARE_SESSION_NOT_FOUND;
    let _: ErrorCode = ErrorCode::INVALID_SHARE_SESSION_EPOCH;
    let _: ErrorCode = ErrorCode::FENCED_STATE_EPOCH;
    let _: ErrorCode = ErrorCode::INVALID_VOTER_KEY;
    let _: ErrorCode = ErrorCode::DUPLICATE_VOTER;
    let _: ErrorCode = ErrorCode::VOTER_NOT_FOUND;
    let _: ErrorCode = ErrorCode::INVALID_REGULAR_EXPRESSION;
    let _: ErrorCode = ErrorCode::REBOOTSTRAP_REQUIRED;
    let _: ErrorCode = ErrorCode::STREAMS_INVALID_TOPOLOGY;
    let _: ErrorCode = ErrorCode::STREAMS_INVALID_TOPOLOGY_EPOCH;
    let _: ErrorCode = ErrorCode::STREAMS_TOPOLOGY_FENCED;
    let _: ErrorCode = ErrorCode::SHARE_SESSION_LIMIT_REACHED;
    let _: &'static str = ErrorCode::name(any::<ErrorCode>());
    let _: ErrorClass = ErrorCode::class(any::<ErrorCode>());
    let _: bool = ErrorCode::is_ok(any::<ErrorCode>());
    let _: bool = ErrorCode::is_authorization(any::<ErrorCode>());
    implements!(ErrorCode: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
}

fn strait_wire_ids() {
    use strait_wire::ids::*;
    all_fields!(Uuid ([u8; 16]));
    let _: Uuid = Uuid::ZERO;
    let _: bool = Uuid::is_zero(any::<&Uuid>());
    implements!(Uuid: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr + strait_wire::codec::Value);
    all_fields!(UuidError { text: String });
    implements!(UuidError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display);
}

fn strait_wire_message() {
    use strait_wire::message::*;
    use strait_wire::message::RecordData as _;
    { fn generic<S: RequestVisitor, R: strait_wire::codec::Request>() { let _: () = S::visit::<R>(any::<&mut S>()); } }
    { fn generic(argument0: &mut impl RequestVisitor) { let _: () = visit_requests(argument0); } }
}

fn strait_wire_message_add_offsets_to_txn() {
    use strait_wire::message::add_offsets_to_txn::*;
    all_fields!(AddOffsetsToTxnRequest { transactional_id: String, producer_id: i64, producer_epoch: i16, group_id: String });
    implements!(AddOffsetsToTxnRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(AddOffsetsToTxnResponse { throttle_time_ms: i32, error_code: i16 });
    implements!(AddOffsetsToTxnResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_add_partitions_to_txn() {
    use strait_wire::message::add_partitions_to_txn::*;
    all_fields!(AddPartitionsToTxnPartitionResult { partition_index: i32, partition_error_code: i16 });
    implements!(AddPartitionsToTxnPartitionResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AddPartitionsToTxnRequest { transactions: Vec<AddPartitionsToTxnTransaction>, v3_and_below_transactional_id: String, v3_and_below_producer_id: i64, v3_and_below_producer_epoch: i16, v3_and_below_topics: Vec<AddPartitionsToTxnTopic> });
    implements!(AddPartitionsToTxnRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(AddPartitionsToTxnResponse { throttle_time_ms: i32, error_code: i16, results_by_transaction: Vec<AddPartitionsToTxnResult>, results_by_topic_v3_and_below: Vec<AddPartitionsToTxnTopicResult> });
    implements!(AddPartitionsToTxnResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AddPartitionsToTxnResult { transactional_id: String, topic_results: Vec<AddPartitionsToTxnTopicResult> });
    implements!(AddPartitionsToTxnResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AddPartitionsToTxnTopic { name: String, partitions: Vec<i32> });
    implements!(AddPartitionsToTxnTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AddPartitionsToTxnTopicResult { name: String, results_by_partition: Vec<AddPartitionsToTxnPartitionResult> });
    implements!(AddPartitionsToTxnTopicResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AddPartitionsToTxnTransaction { transactional_id: String, producer_id: i64, producer_epoch: i16, verify_only: bool, topics: Vec<AddPartitionsToTxnTopic> });
    implements!(AddPartitionsToTxnTransaction: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_allocate_producer_ids() {
    use strait_wire::message::allocate_producer_ids::*;
    all_fields!(AllocateProducerIdsRequest { broker_id: i32, broker_epoch: i64 });
    implements!(AllocateProducerIdsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(AllocateProducerIdsResponse { throttle_time_ms: i32, error_code: i16, producer_id_start: i64, producer_id_len: i32 });
    implements!(AllocateProducerIdsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_alter_client_quotas() {
    use strait_wire::message::alter_client_quotas::*;
    all_fields!(AlterClientQuotasRequest { entries: Vec<EntryData>, validate_only: bool });
    implements!(AlterClientQuotasRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    use strait_wire::message::alter_client_quotas::AlterClientQuotasResponse as _;
    all_fields!(EntityData { entity_type: String, entity_name: Option<String> });
    implements!(EntityData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(EntryData { entity: Vec<EntityData>, ops: Vec<OpData> });
    implements!(EntryData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OpData { key: String, value: f64, remove: bool });
    implements!(OpData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_alter_client_quotas_response() {
    use strait_wire::message::alter_client_quotas::response::*;
    all_fields!(AlterClientQuotasResponse { throttle_time_ms: i32, entries: Vec<EntryData> });
    implements!(AlterClientQuotasResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(EntryData { error_code: i16, error_message: Option<String>, entity: Vec<strait_wire::message::alter_client_quotas::EntityData> });
    implements!(EntryData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_alter_configs() {
    use strait_wire::message::alter_configs::*;
    all_fields!(AlterConfigsRequest { resources: Vec<AlterConfigsResource>, validate_only: bool });
    implements!(AlterConfigsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(AlterConfigsResource { resource_type: i8, resource_name: String, configs: Vec<AlterableConfig> });
    implements!(AlterConfigsResource: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterConfigsResourceResponse { error_code: i16, error_message: Option<String>, resource_type: i8, resource_name: String });
    implements!(AlterConfigsResourceResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterConfigsResponse { throttle_time_ms: i32, responses: Vec<AlterConfigsResourceResponse> });
    implements!(AlterConfigsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterableConfig { name: String, value: Option<String> });
    implements!(AlterableConfig: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_alter_partition() {
    use strait_wire::message::alter_partition::*;
    all_fields!(AlterPartitionRequest { broker_id: i32, broker_epoch: i64, topics: Vec<TopicData> });
    implements!(AlterPartitionRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(AlterPartitionResponse { throttle_time_ms: i32, error_code: i16, topics: Vec<TopicDataResponse> });
    implements!(AlterPartitionResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(BrokerState { broker_id: i32, broker_epoch: i64 });
    implements!(BrokerState: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionData { partition_index: i32, leader_epoch: i32, new_isr: Vec<i32>, new_isr_with_epochs: Vec<BrokerState>, leader_recovery_state: i8, partition_epoch: i32 });
    implements!(PartitionData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionDataResponse { partition_index: i32, error_code: i16, leader_id: i32, leader_epoch: i32, isr: Vec<i32>, leader_recovery_state: i8, partition_epoch: i32 });
    implements!(PartitionDataResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicData { topic_id: strait_wire::ids::Uuid, partitions: Vec<PartitionData> });
    implements!(TopicData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicDataResponse { topic_id: strait_wire::ids::Uuid, partitions: Vec<PartitionDataResponse> });
    implements!(TopicDataResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_alter_partition_reassignments() {
    use strait_wire::message::alter_partition_reassignments::*;
    all_fields!(AlterPartitionReassignmentsRequest { timeout_ms: i32, allow_replication_factor_change: bool, topics: Vec<ReassignableTopic> });
    implements!(AlterPartitionReassignmentsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(AlterPartitionReassignmentsResponse { throttle_time_ms: i32, allow_replication_factor_change: bool, error_code: i16, error_message: Option<String>, responses: Vec<ReassignableTopicResponse> });
    implements!(AlterPartitionReassignmentsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ReassignablePartition { partition_index: i32, replicas: Option<Vec<i32>> });
    implements!(ReassignablePartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ReassignablePartitionResponse { partition_index: i32, error_code: i16, error_message: Option<String> });
    implements!(ReassignablePartitionResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ReassignableTopic { name: String, partitions: Vec<ReassignablePartition> });
    implements!(ReassignableTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ReassignableTopicResponse { name: String, partitions: Vec<ReassignablePartitionResponse> });
    implements!(ReassignableTopicResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_alter_replica_log_dirs() {
    use strait_wire::message::alter_replica_log_dirs::*;
    all_fields!(AlterReplicaLogDir { path: String, topics: Vec<AlterReplicaLogDirTopic> });
    implements!(AlterReplicaLogDir: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterReplicaLogDirPartitionResult { partition_index: i32, error_code: i16 });
    implements!(AlterReplicaLogDirPartitionResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterReplicaLogDirTopic { name: String, partitions: Vec<i32> });
    implements!(AlterReplicaLogDirTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterReplicaLogDirTopicResult { topic_name: String, partitions: Vec<AlterReplicaLogDirPartitionResult> });
    implements!(AlterReplicaLogDirTopicResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterReplicaLogDirsRequest { dirs: Vec<AlterReplicaLogDir> });
    implements!(AlterReplicaLogDirsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(AlterReplicaLogDirsResponse { throttle_time_ms: i32, results: Vec<AlterReplicaLogDirTopicResult> });
    implements!(AlterReplicaLogDirsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_alter_user_scram_credentials() {
    use strait_wire::message::alter_user_scram_credentials::*;
    all_fields!(AlterUserScramCredentialsRequest { deletions: Vec<ScramCredentialDeletion>, upsertions: Vec<ScramCredentialUpsertion> });
    implements!(AlterUserScramCredentialsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(AlterUserScramCredentialsResponse { throttle_time_ms: i32, results: Vec<AlterUserScramCredentialsResult> });
    implements!(AlterUserScramCredentialsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterUserScramCredentialsResult { user: String, error_code: i16, error_message: Option<String> });
    implements!(AlterUserScramCredentialsResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ScramCredentialDeletion { name: String, mechanism: i8 });
    implements!(ScramCredentialDeletion: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ScramCredentialUpsertion { name: String, mechanism: i8, iterations: i32, salt: bytes::Bytes, salted_password: bytes::Bytes });
    implements!(ScramCredentialUpsertion: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_api_versions() {
    use strait_wire::message::api_versions::*;
    all_fields!(ApiVersion { api_key: i16, min_version: i16, max_version: i16 });
    implements!(ApiVersion: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ApiVersionsRequest { client_software_name: String, client_software_version: String });
    implements!(ApiVersionsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ApiVersionsResponse { error_code: i16, api_keys: Vec<ApiVersion>, throttle_time_ms: i32, supported_features: Vec<SupportedFeatureKey>, finalized_features_epoch: i64, finalized_features: Vec<FinalizedFeatureKey>, zk_migration_ready: bool });
    implements!(ApiVersionsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(FinalizedFeatureKey { name: String, max_version_level: i16, min_version_level: i16 });
    implements!(FinalizedFeatureKey: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(SupportedFeatureKey { name: String, min_version: i16, max_version: i16 });
    implements!(SupportedFeatureKey: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_assign_replicas_to_dirs() {
    use strait_wire::message::assign_replicas_to_dirs::*;
    all_fields!(AssignReplicasToDirsRequest { broker_id: i32, broker_epoch: i64, directories: Vec<DirectoryData> });
    implements!(AssignReplicasToDirsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(AssignReplicasToDirsResponse { throttle_time_ms: i32, error_code: i16, directories: Vec<DirectoryDataResponse> });
    implements!(AssignReplicasToDirsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DirectoryData { id: strait_wire::ids::Uuid, topics: Vec<TopicData> });
    implements!(DirectoryData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DirectoryDataResponse { id: strait_wire::ids::Uuid, topics: Vec<TopicDataResponse> });
    implements!(DirectoryDataResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionData { partition_index: i32 });
    implements!(PartitionData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionDataResponse { partition_index: i32, error_code: i16 });
    implements!(PartitionDataResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicData { topic_id: strait_wire::ids::Uuid, partitions: Vec<PartitionData> });
    implements!(TopicData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicDataResponse { topic_id: strait_wire::ids::Uuid, partitions: Vec<PartitionDataResponse> });
    implements!(TopicDataResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_broker_heartbeat() {
    use strait_wire::message::broker_heartbeat::*;
    all_fields!(BrokerHeartbeatRequest { broker_id: i32, broker_epoch: i64, current_metadata_offset: i64, want_fence: bool, want_shut_down: bool, offline_log_dirs: Vec<strait_wire::ids::Uuid>, cordoned_log_dirs: Option<Vec<strait_wire::ids::Uuid>> });
    implements!(BrokerHeartbeatRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(BrokerHeartbeatResponse { throttle_time_ms: i32, error_code: i16, is_caught_up: bool, is_fenced: bool, should_shut_down: bool });
    implements!(BrokerHeartbeatResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_broker_registration() {
    use strait_wire::message::broker_registration::*;
    all_fields!(BrokerRegistrationRequest { broker_id: i32, cluster_id: String, incarnation_id: strait_wire::ids::Uuid, listeners: Vec<Listener>, features: Vec<Feature>, rack: Option<String>, is_migrating_zk_broker: bool, log_dirs: Vec<strait_wire::ids::Uuid>, previous_broker_epoch: i64 });
    implements!(BrokerRegistrationRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(BrokerRegistrationResponse { throttle_time_ms: i32, error_code: i16, broker_epoch: i64 });
    implements!(BrokerRegistrationResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(Feature { name: String, min_supported_version: i16, max_supported_version: i16 });
    implements!(Feature: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(Listener { name: String, host: String, port: u16, security_protocol: i16 });
    implements!(Listener: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_consumer_group_describe() {
    use strait_wire::message::consumer_group_describe::*;
    all_fields!(Assignment { topic_partitions: Vec<TopicPartitions> });
    implements!(Assignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ConsumerGroupDescribeRequest { group_ids: Vec<String>, include_authorized_operations: bool });
    implements!(ConsumerGroupDescribeRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ConsumerGroupDescribeResponse { throttle_time_ms: i32, groups: Vec<DescribedGroup> });
    implements!(ConsumerGroupDescribeResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribedGroup { error_code: i16, error_message: Option<String>, group_id: String, group_state: String, group_epoch: i32, assignment_epoch: i32, assignor_name: String, members: Vec<Member>, authorized_operations: i32 });
    implements!(DescribedGroup: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(Member { member_id: String, instance_id: Option<String>, rack_id: Option<String>, member_epoch: i32, client_id: String, client_host: String, subscribed_topic_names: Vec<String>, subscribed_topic_regex: Option<String>, assignment: Assignment, target_assignment: Assignment, member_type: i8 });
    implements!(Member: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicPartitions { topic_id: strait_wire::ids::Uuid, topic_name: String, partitions: Vec<i32> });
    implements!(TopicPartitions: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_consumer_group_heartbeat() {
    use strait_wire::message::consumer_group_heartbeat::*;
    all_fields!(Assignment { topic_partitions: Vec<TopicPartitions> });
    implements!(Assignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ConsumerGroupHeartbeatRequest { group_id: String, member_id: String, member_epoch: i32, instance_id: Option<String>, rack_id: Option<String>, rebalance_timeout_ms: i32, subscribed_topic_names: Option<Vec<String>>, subscribed_topic_regex: Option<String>, server_assignor: Option<String>, topic_partitions: Option<Vec<TopicPartitions>> });
    implements!(ConsumerGroupHeartbeatRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ConsumerGroupHeartbeatResponse { throttle_time_ms: i32, error_code: i16, error_message: Option<String>, member_id: Option<String>, member_epoch: i32, heartbeat_interval_ms: i32, assignment: Option<Assignment> });
    implements!(ConsumerGroupHeartbeatResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicPartitions { topic_id: strait_wire::ids::Uuid, partitions: Vec<i32> });
    implements!(TopicPartitions: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_create_acls() {
    use strait_wire::message::create_acls::*;
    all_fields!(AclCreation { resource_type: i8, resource_name: String, resource_pattern_type: i8, principal: String, host: String, operation: i8, permission_type: i8 });
    implements!(AclCreation: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AclCreationResult { error_code: i16, error_message: Option<String> });
    implements!(AclCreationResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreateAclsRequest { creations: Vec<AclCreation> });
    implements!(CreateAclsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(CreateAclsResponse { throttle_time_ms: i32, results: Vec<AclCreationResult> });
    implements!(CreateAclsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_create_delegation_token() {
    use strait_wire::message::create_delegation_token::*;
    all_fields!(CreatableRenewers { principal_type: String, principal_name: String });
    implements!(CreatableRenewers: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreateDelegationTokenRequest { owner_principal_type: Option<String>, owner_principal_name: Option<String>, renewers: Vec<CreatableRenewers>, max_lifetime_ms: i64 });
    implements!(CreateDelegationTokenRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(CreateDelegationTokenResponse { error_code: i16, principal_type: String, principal_name: String, token_requester_principal_type: String, token_requester_principal_name: String, issue_timestamp_ms: i64, expiry_timestamp_ms: i64, max_timestamp_ms: i64, token_id: String, hmac: bytes::Bytes, throttle_time_ms: i32 });
    implements!(CreateDelegationTokenResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_create_partitions() {
    use strait_wire::message::create_partitions::*;
    all_fields!(CreatePartitionsAssignment { broker_ids: Vec<i32> });
    implements!(CreatePartitionsAssignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreatePartitionsRequest { topics: Vec<CreatePartitionsTopic>, timeout_ms: i32, validate_only: bool });
    implements!(CreatePartitionsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(CreatePartitionsResponse { throttle_time_ms: i32, results: Vec<CreatePartitionsTopicResult> });
    implements!(CreatePartitionsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreatePartitionsTopic { name: String, count: i32, assignments: Option<Vec<CreatePartitionsAssignment>> });
    implements!(CreatePartitionsTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreatePartitionsTopicResult { name: String, error_code: i16, error_message: Option<String> });
    implements!(CreatePartitionsTopicResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_create_topics() {
    use strait_wire::message::create_topics::*;
    all_fields!(CreatableReplicaAssignment { partition_index: i32, broker_ids: Vec<i32> });
    implements!(CreatableReplicaAssignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreatableTopic { name: String, num_partitions: i32, replication_factor: i16, assignments: Vec<CreatableReplicaAssignment>, configs: Vec<CreatableTopicConfig> });
    implements!(CreatableTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreatableTopicConfig { name: String, value: Option<String> });
    implements!(CreatableTopicConfig: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreatableTopicConfigs { name: String, value: Option<String>, read_only: bool, config_source: i8, is_sensitive: bool });
    implements!(CreatableTopicConfigs: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreatableTopicResult { name: String, topic_id: strait_wire::ids::Uuid, error_code: i16, error_message: Option<String>, topic_config_error_code: i16, num_partitions: i32, replication_factor: i16, configs: Option<Vec<CreatableTopicConfigs>> });
    implements!(CreatableTopicResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(CreateTopicsRequest { topics: Vec<CreatableTopic>, timeout_ms: i32, validate_only: bool });
    implements!(CreateTopicsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(CreateTopicsResponse { throttle_time_ms: i32, topics: Vec<CreatableTopicResult> });
    implements!(CreateTopicsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_delete_acls() {
    use strait_wire::message::delete_acls::*;
    all_fields!(DeleteAclsFilter { resource_type_filter: i8, resource_name_filter: Option<String>, pattern_type_filter: i8, principal_filter: Option<String>, host_filter: Option<String>, operation: i8, permission_type: i8 });
    implements!(DeleteAclsFilter: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteAclsFilterResult { error_code: i16, error_message: Option<String>, matching_acls: Vec<DeleteAclsMatchingAcl> });
    implements!(DeleteAclsFilterResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteAclsMatchingAcl { error_code: i16, error_message: Option<String>, resource_type: i8, resource_name: String, pattern_type: i8, principal: String, host: String, operation: i8, permission_type: i8 });
    implements!(DeleteAclsMatchingAcl: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteAclsRequest { filters: Vec<DeleteAclsFilter> });
    implements!(DeleteAclsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DeleteAclsResponse { throttle_time_ms: i32, filter_results: Vec<DeleteAclsFilterResult> });
    implements!(DeleteAclsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_delete_groups() {
    use strait_wire::message::delete_groups::*;
    all_fields!(DeletableGroupResult { group_id: String, error_code: i16 });
    implements!(DeletableGroupResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteGroupsRequest { groups_names: Vec<String> });
    implements!(DeleteGroupsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DeleteGroupsResponse { throttle_time_ms: i32, results: Vec<DeletableGroupResult> });
    implements!(DeleteGroupsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_delete_records() {
    use strait_wire::message::delete_records::*;
    all_fields!(DeleteRecordsPartition { partition_index: i32, offset: i64 });
    implements!(DeleteRecordsPartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteRecordsPartitionResult { partition_index: i32, low_watermark: i64, error_code: i16 });
    implements!(DeleteRecordsPartitionResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteRecordsRequest { topics: Vec<DeleteRecordsTopic>, timeout_ms: i32 });
    implements!(DeleteRecordsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DeleteRecordsResponse { throttle_time_ms: i32, topics: Vec<DeleteRecordsTopicResult> });
    implements!(DeleteRecordsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteRecordsTopic { name: String, partitions: Vec<DeleteRecordsPartition> });
    implements!(DeleteRecordsTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteRecordsTopicResult { name: String, partitions: Vec<DeleteRecordsPartitionResult> });
    implements!(DeleteRecordsTopicResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_delete_topics() {
    use strait_wire::message::delete_topics::*;
    all_fields!(DeletableTopicResult { name: Option<String>, topic_id: strait_wire::ids::Uuid, error_code: i16, error_message: Option<String> });
    implements!(DeletableTopicResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteTopicState { name: Option<String>, topic_id: strait_wire::ids::Uuid });
    implements!(DeleteTopicState: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DeleteTopicsRequest { topics: Vec<DeleteTopicState>, topic_names: Vec<String>, timeout_ms: i32 });
    implements!(DeleteTopicsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DeleteTopicsResponse { throttle_time_ms: i32, responses: Vec<DeletableTopicResult> });
    implements!(DeleteTopicsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_acls() {
    use strait_wire::message::describe_acls::*;
    all_fields!(AclDescription { principal: String, host: String, operation: i8, permission_type: i8 });
    implements!(AclDescription: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeAclsRequest { resource_type_filter: i8, resource_name_filter: Option<String>, pattern_type_filter: i8, principal_filter: Option<String>, host_filter: Option<String>, operation: i8, permission_type: i8 });
    implements!(DescribeAclsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeAclsResource { resource_type: i8, resource_name: String, pattern_type: i8, acls: Vec<AclDescription> });
    implements!(DescribeAclsResource: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeAclsResponse { throttle_time_ms: i32, error_code: i16, error_message: Option<String>, resources: Vec<DescribeAclsResource> });
    implements!(DescribeAclsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_client_quotas() {
    use strait_wire::message::describe_client_quotas::*;
    all_fields!(ComponentData { entity_type: String, match_type: i8, match_: Option<String> });
    implements!(ComponentData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeClientQuotasRequest { components: Vec<ComponentData>, strict: bool });
    implements!(DescribeClientQuotasRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeClientQuotasResponse { throttle_time_ms: i32, error_code: i16, error_message: Option<String>, entries: Option<Vec<EntryData>> });
    implements!(DescribeClientQuotasResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(EntityData { entity_type: String, entity_name: Option<String> });
    implements!(EntityData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(EntryData { entity: Vec<EntityData>, values: Vec<ValueData> });
    implements!(EntryData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ValueData { key: String, value: f64 });
    implements!(ValueData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_cluster() {
    use strait_wire::message::describe_cluster::*;
    all_fields!(DescribeClusterBroker { broker_id: i32, host: String, port: i32, rack: Option<String>, is_fenced: bool });
    implements!(DescribeClusterBroker: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeClusterRequest { include_cluster_authorized_operations: bool, endpoint_type: i8, include_fenced_brokers: bool });
    implements!(DescribeClusterRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeClusterResponse { throttle_time_ms: i32, error_code: i16, error_message: Option<String>, endpoint_type: i8, cluster_id: String, controller_id: i32, brokers: Vec<DescribeClusterBroker>, cluster_authorized_operations: i32 });
    implements!(DescribeClusterResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_configs() {
    use strait_wire::message::describe_configs::*;
    all_fields!(DescribeConfigsRequest { resources: Vec<DescribeConfigsResource>, include_synonyms: bool, include_documentation: bool });
    implements!(DescribeConfigsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeConfigsResource { resource_type: i8, resource_name: String, configuration_keys: Option<Vec<String>> });
    implements!(DescribeConfigsResource: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeConfigsResourceResult { name: String, value: Option<String>, read_only: bool, config_source: i8, is_sensitive: bool, synonyms: Vec<DescribeConfigsSynonym>, config_type: i8, documentation: Option<String> });
    implements!(DescribeConfigsResourceResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeConfigsResponse { throttle_time_ms: i32, results: Vec<DescribeConfigsResult> });
    implements!(DescribeConfigsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeConfigsResult { error_code: i16, error_message: Option<String>, resource_type: i8, resource_name: String, configs: Vec<DescribeConfigsResourceResult> });
    implements!(DescribeConfigsResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeConfigsSynonym { name: String, value: Option<String>, source: i8 });
    implements!(DescribeConfigsSynonym: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_delegation_token() {
    use strait_wire::message::describe_delegation_token::*;
    all_fields!(DescribeDelegationTokenOwner { principal_type: String, principal_name: String });
    implements!(DescribeDelegationTokenOwner: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeDelegationTokenRequest { owners: Option<Vec<DescribeDelegationTokenOwner>> });
    implements!(DescribeDelegationTokenRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeDelegationTokenResponse { error_code: i16, tokens: Vec<DescribedDelegationToken>, throttle_time_ms: i32 });
    implements!(DescribeDelegationTokenResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribedDelegationToken { principal_type: String, principal_name: String, token_requester_principal_type: String, token_requester_principal_name: String, issue_timestamp: i64, expiry_timestamp: i64, max_timestamp: i64, token_id: String, hmac: bytes::Bytes, renewers: Vec<DescribedDelegationTokenRenewer> });
    implements!(DescribedDelegationToken: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribedDelegationTokenRenewer { principal_type: String, principal_name: String });
    implements!(DescribedDelegationTokenRenewer: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_groups() {
    use strait_wire::message::describe_groups::*;
    all_fields!(DescribeGroupsRequest { groups: Vec<String>, include_authorized_operations: bool });
    implements!(DescribeGroupsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeGroupsResponse { throttle_time_ms: i32, groups: Vec<DescribedGroup> });
    implements!(DescribeGroupsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribedGroup { error_code: i16, error_message: Option<String>, group_id: String, group_state: String, protocol_type: String, protocol_data: String, members: Vec<DescribedGroupMember>, authorized_operations: i32 });
    implements!(DescribedGroup: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribedGroupMember { member_id: String, group_instance_id: Option<String>, client_id: String, client_host: String, member_metadata: bytes::Bytes, member_assignment: bytes::Bytes });
    implements!(DescribedGroupMember: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_log_dirs() {
    use strait_wire::message::describe_log_dirs::*;
    all_fields!(DescribableLogDirTopic { topic: String, partitions: Vec<i32> });
    implements!(DescribableLogDirTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeLogDirsPartition { partition_index: i32, partition_size: i64, offset_lag: i64, is_future_key: bool });
    implements!(DescribeLogDirsPartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeLogDirsRequest { topics: Option<Vec<DescribableLogDirTopic>> });
    implements!(DescribeLogDirsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeLogDirsResponse { throttle_time_ms: i32, error_code: i16, results: Vec<DescribeLogDirsResult> });
    implements!(DescribeLogDirsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeLogDirsResult { error_code: i16, log_dir: String, topics: Vec<DescribeLogDirsTopic>, total_bytes: i64, usable_bytes: i64, is_cordoned: bool });
    implements!(DescribeLogDirsResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeLogDirsTopic { name: String, partitions: Vec<DescribeLogDirsPartition> });
    implements!(DescribeLogDirsTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_producers() {
    use strait_wire::message::describe_producers::*;
    all_fields!(DescribeProducersRequest { topics: Vec<TopicRequest> });
    implements!(DescribeProducersRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeProducersResponse { throttle_time_ms: i32, topics: Vec<TopicResponse> });
    implements!(DescribeProducersResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionResponse { partition_index: i32, error_code: i16, error_message: Option<String>, active_producers: Vec<ProducerState> });
    implements!(PartitionResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ProducerState { producer_id: i64, producer_epoch: i32, last_sequence: i32, last_timestamp: i64, coordinator_epoch: i32, current_txn_start_offset: i64 });
    implements!(ProducerState: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicRequest { name: String, partition_indexes: Vec<i32> });
    implements!(TopicRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicResponse { name: String, partitions: Vec<PartitionResponse> });
    implements!(TopicResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_quorum() {
    use strait_wire::message::describe_quorum::*;
    all_fields!(DescribeQuorumRequest { topics: Vec<TopicData> });
    implements!(DescribeQuorumRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    use strait_wire::message::describe_quorum::DescribeQuorumResponse as _;
    all_fields!(PartitionData { partition_index: i32 });
    implements!(PartitionData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicData { topic_name: String, partitions: Vec<PartitionData> });
    implements!(TopicData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_quorum_response() {
    use strait_wire::message::describe_quorum::response::*;
    all_fields!(DescribeQuorumResponse { error_code: i16, error_message: Option<String>, topics: Vec<TopicData>, nodes: Vec<Node> });
    implements!(DescribeQuorumResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(Listener { name: String, host: String, port: u16 });
    implements!(Listener: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(Node { node_id: i32, listeners: Vec<Listener> });
    implements!(Node: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionData { partition_index: i32, error_code: i16, error_message: Option<String>, leader_id: i32, leader_epoch: i32, high_watermark: i64, current_voters: Vec<ReplicaState>, observers: Vec<ReplicaState> });
    implements!(PartitionData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ReplicaState { replica_id: i32, replica_directory_id: strait_wire::ids::Uuid, log_end_offset: i64, last_fetch_timestamp: i64, last_caught_up_timestamp: i64 });
    implements!(ReplicaState: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicData { topic_name: String, partitions: Vec<PartitionData> });
    implements!(TopicData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_topic_partitions() {
    use strait_wire::message::describe_topic_partitions::*;
    all_fields!(Cursor { topic_name: String, partition_index: i32 });
    implements!(Cursor: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeTopicPartitionsRequest { topics: Vec<TopicRequest>, response_partition_limit: i32, cursor: Option<Cursor> });
    implements!(DescribeTopicPartitionsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeTopicPartitionsResponse { throttle_time_ms: i32, topics: Vec<DescribeTopicPartitionsResponseTopic>, next_cursor: Option<Cursor> });
    implements!(DescribeTopicPartitionsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeTopicPartitionsResponsePartition { error_code: i16, partition_index: i32, leader_id: i32, leader_epoch: i32, replica_nodes: Vec<i32>, isr_nodes: Vec<i32>, eligible_leader_replicas: Option<Vec<i32>>, last_known_elr: Option<Vec<i32>>, offline_replicas: Vec<i32> });
    implements!(DescribeTopicPartitionsResponsePartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeTopicPartitionsResponseTopic { error_code: i16, name: Option<String>, topic_id: strait_wire::ids::Uuid, is_internal: bool, partitions: Vec<DescribeTopicPartitionsResponsePartition>, topic_authorized_operations: i32 });
    implements!(DescribeTopicPartitionsResponseTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicRequest { name: String });
    implements!(TopicRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_transactions() {
    use strait_wire::message::describe_transactions::*;
    all_fields!(DescribeTransactionsRequest { transactional_ids: Vec<String> });
    implements!(DescribeTransactionsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeTransactionsResponse { throttle_time_ms: i32, transaction_states: Vec<TransactionState> });
    implements!(DescribeTransactionsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicData { topic: String, partitions: Vec<i32> });
    implements!(TopicData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TransactionState { error_code: i16, transactional_id: String, transaction_state: String, transaction_timeout_ms: i32, transaction_start_time_ms: i64, producer_id: i64, producer_epoch: i16, topics: Vec<TopicData> });
    implements!(TransactionState: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_describe_user_scram_credentials() {
    use strait_wire::message::describe_user_scram_credentials::*;
    all_fields!(CredentialInfo { mechanism: i8, iterations: i32 });
    implements!(CredentialInfo: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeUserScramCredentialsRequest { users: Option<Vec<UserName>> });
    implements!(DescribeUserScramCredentialsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(DescribeUserScramCredentialsResponse { throttle_time_ms: i32, error_code: i16, error_message: Option<String>, results: Vec<DescribeUserScramCredentialsResult> });
    implements!(DescribeUserScramCredentialsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DescribeUserScramCredentialsResult { user: String, error_code: i16, error_message: Option<String>, credential_infos: Vec<CredentialInfo> });
    implements!(DescribeUserScramCredentialsResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(UserName { name: String });
    implements!(UserName: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_elect_leaders() {
    use strait_wire::message::elect_leaders::*;
    all_fields!(ElectLeadersRequest { election_type: i8, topic_partitions: Option<Vec<TopicPartitions>>, timeout_ms: i32 });
    implements!(ElectLeadersRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ElectLeadersResponse { throttle_time_ms: i32, error_code: i16, replica_election_results: Vec<ReplicaElectionResult> });
    implements!(ElectLeadersResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionResult { partition_id: i32, error_code: i16, error_message: Option<String> });
    implements!(PartitionResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ReplicaElectionResult { topic: String, partition_result: Vec<PartitionResult> });
    implements!(ReplicaElectionResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicPartitions { topic: String, partitions: Vec<i32> });
    implements!(TopicPartitions: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_end_txn() {
    use strait_wire::message::end_txn::*;
    all_fields!(EndTxnRequest { transactional_id: String, producer_id: i64, producer_epoch: i16, committed: bool });
    implements!(EndTxnRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(EndTxnResponse { throttle_time_ms: i32, error_code: i16, producer_id: i64, producer_epoch: i16 });
    implements!(EndTxnResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_envelope() {
    use strait_wire::message::envelope::*;
    all_fields!(EnvelopeRequest { request_data: bytes::Bytes, request_principal: Option<bytes::Bytes>, client_host_address: bytes::Bytes });
    implements!(EnvelopeRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(EnvelopeResponse { response_data: Option<bytes::Bytes>, error_code: i16 });
    implements!(EnvelopeResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_expire_delegation_token() {
    use strait_wire::message::expire_delegation_token::*;
    all_fields!(ExpireDelegationTokenRequest { hmac: bytes::Bytes, expiry_time_period_ms: i64 });
    implements!(ExpireDelegationTokenRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ExpireDelegationTokenResponse { error_code: i16, expiry_timestamp_ms: i64, throttle_time_ms: i32 });
    implements!(ExpireDelegationTokenResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_fetch() {
    use strait_wire::message::fetch::*;
    all_fields!(AbortedTransaction { producer_id: i64, first_offset: i64 });
    implements!(AbortedTransaction: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(EpochEndOffset { epoch: i32, end_offset: i64 });
    implements!(EpochEndOffset: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(FetchPartition { partition: i32, current_leader_epoch: i32, fetch_offset: i64, last_fetched_epoch: i32, log_start_offset: i64, partition_max_bytes: i32, replica_directory_id: strait_wire::ids::Uuid, high_watermark: i64 });
    implements!(FetchPartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(FetchRequest { cluster_id: Option<String>, replica_id: i32, replica_state: ReplicaState, max_wait_ms: i32, min_bytes: i32, max_bytes: i32, isolation_level: i8, session_id: i32, session_epoch: i32, topics: Vec<FetchTopic>, forgotten_topics_data: Vec<ForgottenTopic>, rack_id: String });
    implements!(FetchRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(FetchResponse { throttle_time_ms: i32, error_code: i16, session_id: i32, responses: Vec<FetchableTopicResponse>, node_endpoints: Vec<NodeEndpoint> });
    implements!(FetchResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(FetchTopic { topic: String, topic_id: strait_wire::ids::Uuid, partitions: Vec<FetchPartition> });
    implements!(FetchTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(FetchableTopicResponse { topic: String, topic_id: strait_wire::ids::Uuid, partitions: Vec<PartitionData> });
    implements!(FetchableTopicResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ForgottenTopic { topic: String, topic_id: strait_wire::ids::Uuid, partitions: Vec<i32> });
    implements!(ForgottenTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(LeaderIdAndEpoch { leader_id: i32, leader_epoch: i32 });
    implements!(LeaderIdAndEpoch: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(NodeEndpoint { node_id: i32, host: String, port: i32, rack: Option<String> });
    implements!(NodeEndpoint: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionData { partition_index: i32, error_code: i16, high_watermark: i64, last_stable_offset: i64, log_start_offset: i64, diverging_epoch: EpochEndOffset, current_leader: LeaderIdAndEpoch, snapshot_id: SnapshotId, aborted_transactions: Option<Vec<AbortedTransaction>>, preferred_read_replica: i32, records: Option<strait_wire::record_data::RecordData> });
    implements!(PartitionData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ReplicaState { replica_id: i32, replica_epoch: i64 });
    implements!(ReplicaState: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(SnapshotId { end_offset: i64, epoch: i32 });
    implements!(SnapshotId: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_fetch_snapshot() {
    use strait_wire::message::fetch_snapshot::*;
    all_fields!(FetchSnapshotRequest { cluster_id: Option<String>, replica_id: i32, max_bytes: i32, topics: Vec<TopicSnapshot> });
    implements!(FetchSnapshotRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(FetchSnapshotResponse { throttle_time_ms: i32, error_code: i16, topics: Vec<TopicSnapshotResponse>, node_endpoints: Vec<NodeEndpoint> });
    implements!(FetchSnapshotResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(LeaderIdAndEpoch { leader_id: i32, leader_epoch: i32 });
    implements!(LeaderIdAndEpoch: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(NodeEndpoint { node_id: i32, host: String, port: u16 });
    implements!(NodeEndpoint: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionSnapshot { partition: i32, current_leader_epoch: i32, snapshot_id: SnapshotId, position: i64, replica_directory_id: strait_wire::ids::Uuid });
    implements!(PartitionSnapshot: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionSnapshotResponse { index: i32, error_code: i16, snapshot_id: SnapshotId, current_leader: LeaderIdAndEpoch, size: i64, position: i64, unaligned_records: strait_wire::record_data::RecordData });
    implements!(PartitionSnapshotResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(SnapshotId { end_offset: i64, epoch: i32 });
    implements!(SnapshotId: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicSnapshot { name: String, partitions: Vec<PartitionSnapshot> });
    implements!(TopicSnapshot: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicSnapshotResponse { name: String, partitions: Vec<PartitionSnapshotResponse> });
    implements!(TopicSnapshotResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_find_coordinator() {
    use strait_wire::message::find_coordinator::*;
    all_fields!(Coordinator { key: String, node_id: i32, host: String, port: i32, error_code: i16, error_message: Option<String> });
    implements!(Coordinator: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(FindCoordinatorRequest { key: String, key_type: i8, coordinator_keys: Vec<String> });
    implements!(FindCoordinatorRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(FindCoordinatorResponse { throttle_time_ms: i32, error_code: i16, error_message: Option<String>, node_id: i32, host: String, port: i32, coordinators: Vec<Coordinator> });
    implements!(FindCoordinatorResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_heartbeat() {
    use strait_wire::message::heartbeat::*;
    all_fields!(HeartbeatRequest { group_id: String, generation_id: i32, member_id: String, group_instance_id: Option<String> });
    implements!(HeartbeatRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(HeartbeatResponse { throttle_time_ms: i32, error_code: i16 });
    implements!(HeartbeatResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_incremental_alter_configs() {
    use strait_wire::message::incremental_alter_configs::*;
    all_fields!(AlterConfigsResource { resource_type: i8, resource_name: String, configs: Vec<AlterableConfig> });
    implements!(AlterConfigsResource: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterConfigsResourceResponse { error_code: i16, error_message: Option<String>, resource_type: i8, resource_name: String });
    implements!(AlterConfigsResourceResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AlterableConfig { name: String, config_operation: i8, value: Option<String> });
    implements!(AlterableConfig: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(IncrementalAlterConfigsRequest { resources: Vec<AlterConfigsResource>, validate_only: bool });
    implements!(IncrementalAlterConfigsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(IncrementalAlterConfigsResponse { throttle_time_ms: i32, responses: Vec<AlterConfigsResourceResponse> });
    implements!(IncrementalAlterConfigsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_init_producer_id() {
    use strait_wire::message::init_producer_id::*;
    all_fields!(InitProducerIdRequest { transactional_id: Option<String>, transaction_timeout_ms: i32, producer_id: i64, producer_epoch: i16, enable2_pc: bool, keep_prepared_txn: bool });
    implements!(InitProducerIdRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(InitProducerIdResponse { throttle_time_ms: i32, error_code: i16, producer_id: i64, producer_epoch: i16, ongoing_txn_producer_id: i64, ongoing_txn_producer_epoch: i16 });
    implements!(InitProducerIdResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_join_group() {
    use strait_wire::message::join_group::*;
    all_fields!(JoinGroupRequest { group_id: String, session_timeout_ms: i32, rebalance_timeout_ms: i32, member_id: String, group_instance_id: Option<String>, protocol_type: String, protocols: Vec<JoinGroupRequestProtocol>, reason: Option<String> });
    implements!(JoinGroupRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(JoinGroupRequestProtocol { name: String, metadata: bytes::Bytes });
    implements!(JoinGroupRequestProtocol: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(JoinGroupResponse { throttle_time_ms: i32, error_code: i16, generation_id: i32, protocol_type: Option<String>, protocol_name: Option<String>, leader: String, skip_assignment: bool, member_id: String, members: Vec<JoinGroupResponseMember> });
    implements!(JoinGroupResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(JoinGroupResponseMember { member_id: String, group_instance_id: Option<String>, metadata: bytes::Bytes });
    implements!(JoinGroupResponseMember: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_leave_group() {
    use strait_wire::message::leave_group::*;
    all_fields!(LeaveGroupRequest { group_id: String, member_id: String, members: Vec<MemberIdentity> });
    implements!(LeaveGroupRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(LeaveGroupResponse { throttle_time_ms: i32, error_code: i16, members: Vec<MemberResponse> });
    implements!(LeaveGroupResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(MemberIdentity { member_id: String, group_instance_id: Option<String>, reason: Option<String> });
    implements!(MemberIdentity: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(MemberResponse { member_id: String, group_instance_id: Option<String>, error_code: i16 });
    implements!(MemberResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_list_config_resources() {
    use strait_wire::message::list_config_resources::*;
    all_fields!(ConfigResource { resource_name: String, resource_type: i8 });
    implements!(ConfigResource: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ListConfigResourcesRequest { resource_types: Vec<i8> });
    implements!(ListConfigResourcesRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ListConfigResourcesResponse { throttle_time_ms: i32, error_code: i16, config_resources: Vec<ConfigResource> });
    implements!(ListConfigResourcesResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_list_groups() {
    use strait_wire::message::list_groups::*;
    all_fields!(ListGroupsRequest { states_filter: Vec<String>, types_filter: Vec<String> });
    implements!(ListGroupsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ListGroupsResponse { throttle_time_ms: i32, error_code: i16, groups: Vec<ListedGroup> });
    implements!(ListGroupsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ListedGroup { group_id: String, protocol_type: String, group_state: String, group_type: String });
    implements!(ListedGroup: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_list_offsets() {
    use strait_wire::message::list_offsets::*;
    all_fields!(ListOffsetsPartition { partition_index: i32, current_leader_epoch: i32, timestamp: i64 });
    implements!(ListOffsetsPartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ListOffsetsPartitionResponse { partition_index: i32, error_code: i16, timestamp: i64, offset: i64, leader_epoch: i32 });
    implements!(ListOffsetsPartitionResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ListOffsetsRequest { replica_id: i32, isolation_level: i8, topics: Vec<ListOffsetsTopic>, timeout_ms: i32 });
    implements!(ListOffsetsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ListOffsetsResponse { throttle_time_ms: i32, topics: Vec<ListOffsetsTopicResponse> });
    implements!(ListOffsetsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ListOffsetsTopic { name: String, partitions: Vec<ListOffsetsPartition> });
    implements!(ListOffsetsTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ListOffsetsTopicResponse { name: String, partitions: Vec<ListOffsetsPartitionResponse> });
    implements!(ListOffsetsTopicResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_list_partition_reassignments() {
    use strait_wire::message::list_partition_reassignments::*;
    all_fields!(ListPartitionReassignmentsRequest { timeout_ms: i32, topics: Option<Vec<ListPartitionReassignmentsTopics>> });
    implements!(ListPartitionReassignmentsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ListPartitionReassignmentsResponse { throttle_time_ms: i32, error_code: i16, error_message: Option<String>, topics: Vec<OngoingTopicReassignment> });
    implements!(ListPartitionReassignmentsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ListPartitionReassignmentsTopics { name: String, partition_indexes: Vec<i32> });
    implements!(ListPartitionReassignmentsTopics: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OngoingPartitionReassignment { partition_index: i32, replicas: Vec<i32>, adding_replicas: Vec<i32>, removing_replicas: Vec<i32> });
    implements!(OngoingPartitionReassignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OngoingTopicReassignment { name: String, partitions: Vec<OngoingPartitionReassignment> });
    implements!(OngoingTopicReassignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_list_transactions() {
    use strait_wire::message::list_transactions::*;
    all_fields!(ListTransactionsRequest { state_filters: Vec<String>, producer_id_filters: Vec<i64>, duration_filter: i64, transactional_id_pattern: Option<String> });
    implements!(ListTransactionsRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ListTransactionsResponse { throttle_time_ms: i32, error_code: i16, unknown_state_filters: Vec<String>, transaction_states: Vec<TransactionState> });
    implements!(ListTransactionsResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TransactionState { transactional_id: String, producer_id: i64, transaction_state: String });
    implements!(TransactionState: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_metadata() {
    use strait_wire::message::metadata::*;
    all_fields!(MetadataRequest { topics: Option<Vec<MetadataRequestTopic>>, allow_auto_topic_creation: bool, include_cluster_authorized_operations: bool, include_topic_authorized_operations: bool });
    implements!(MetadataRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(MetadataRequestTopic { topic_id: strait_wire::ids::Uuid, name: Option<String> });
    implements!(MetadataRequestTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(MetadataResponse { throttle_time_ms: i32, brokers: Vec<MetadataResponseBroker>, cluster_id: Option<String>, controller_id: i32, topics: Vec<MetadataResponseTopic>, cluster_authorized_operations: i32, error_code: i16 });
    implements!(MetadataResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(MetadataResponseBroker { node_id: i32, host: String, port: i32, rack: Option<String> });
    implements!(MetadataResponseBroker: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(MetadataResponsePartition { error_code: i16, partition_index: i32, leader_id: i32, leader_epoch: i32, replica_nodes: Vec<i32>, isr_nodes: Vec<i32>, offline_replicas: Vec<i32> });
    implements!(MetadataResponsePartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(MetadataResponseTopic { error_code: i16, name: Option<String>, topic_id: strait_wire::ids::Uuid, is_internal: bool, partitions: Vec<MetadataResponsePartition>, topic_authorized_operations: i32 });
    implements!(MetadataResponseTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_offset_commit() {
    use strait_wire::message::offset_commit::*;
    all_fields!(OffsetCommitRequest { group_id: String, generation_id_or_member_epoch: i32, member_id: String, group_instance_id: Option<String>, retention_time_ms: i64, topics: Vec<OffsetCommitRequestTopic> });
    implements!(OffsetCommitRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(OffsetCommitRequestPartition { partition_index: i32, committed_offset: i64, committed_leader_epoch: i32, committed_metadata: Option<String> });
    implements!(OffsetCommitRequestPartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetCommitRequestTopic { name: String, topic_id: strait_wire::ids::Uuid, partitions: Vec<OffsetCommitRequestPartition> });
    implements!(OffsetCommitRequestTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetCommitResponse { throttle_time_ms: i32, topics: Vec<OffsetCommitResponseTopic> });
    implements!(OffsetCommitResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetCommitResponsePartition { partition_index: i32, error_code: i16 });
    implements!(OffsetCommitResponsePartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetCommitResponseTopic { name: String, topic_id: strait_wire::ids::Uuid, partitions: Vec<OffsetCommitResponsePartition> });
    implements!(OffsetCommitResponseTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_offset_delete() {
    use strait_wire::message::offset_delete::*;
    all_fields!(OffsetDeleteRequest { group_id: String, topics: Vec<OffsetDeleteRequestTopic> });
    implements!(OffsetDeleteRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(OffsetDeleteRequestPartition { partition_index: i32 });
    implements!(OffsetDeleteRequestPartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetDeleteRequestTopic { name: String, partitions: Vec<OffsetDeleteRequestPartition> });
    implements!(OffsetDeleteRequestTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetDeleteResponse { error_code: i16, throttle_time_ms: i32, topics: Vec<OffsetDeleteResponseTopic> });
    implements!(OffsetDeleteResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetDeleteResponsePartition { partition_index: i32, error_code: i16 });
    implements!(OffsetDeleteResponsePartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetDeleteResponseTopic { name: String, partitions: Vec<OffsetDeleteResponsePartition> });
    implements!(OffsetDeleteResponseTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_offset_fetch() {
    use strait_wire::message::offset_fetch::*;
    all_fields!(OffsetFetchRequest { group_id: String, topics: Option<Vec<OffsetFetchRequestTopic>>, groups: Vec<OffsetFetchRequestGroup>, require_stable: bool });
    implements!(OffsetFetchRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(OffsetFetchRequestGroup { group_id: String, member_id: Option<String>, member_epoch: i32, topics: Option<Vec<OffsetFetchRequestTopics>> });
    implements!(OffsetFetchRequestGroup: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetFetchRequestTopic { name: String, partition_indexes: Vec<i32> });
    implements!(OffsetFetchRequestTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetFetchRequestTopics { name: String, topic_id: strait_wire::ids::Uuid, partition_indexes: Vec<i32> });
    implements!(OffsetFetchRequestTopics: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetFetchResponse { throttle_time_ms: i32, topics: Vec<OffsetFetchResponseTopic>, error_code: i16, groups: Vec<OffsetFetchResponseGroup> });
    implements!(OffsetFetchResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetFetchResponseGroup { group_id: String, topics: Vec<OffsetFetchResponseTopics>, error_code: i16 });
    implements!(OffsetFetchResponseGroup: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetFetchResponsePartition { partition_index: i32, committed_offset: i64, committed_leader_epoch: i32, metadata: Option<String>, error_code: i16 });
    implements!(OffsetFetchResponsePartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetFetchResponsePartitions { partition_index: i32, committed_offset: i64, committed_leader_epoch: i32, metadata: Option<String>, error_code: i16 });
    implements!(OffsetFetchResponsePartitions: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetFetchResponseTopic { name: String, partitions: Vec<OffsetFetchResponsePartition> });
    implements!(OffsetFetchResponseTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetFetchResponseTopics { name: String, topic_id: strait_wire::ids::Uuid, partitions: Vec<OffsetFetchResponsePartitions> });
    implements!(OffsetFetchResponseTopics: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_offset_for_leader_epoch() {
    use strait_wire::message::offset_for_leader_epoch::*;
    all_fields!(EpochEndOffset { error_code: i16, partition: i32, leader_epoch: i32, end_offset: i64 });
    implements!(EpochEndOffset: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetForLeaderEpochRequest { replica_id: i32, topics: Vec<OffsetForLeaderTopic> });
    implements!(OffsetForLeaderEpochRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(OffsetForLeaderEpochResponse { throttle_time_ms: i32, topics: Vec<OffsetForLeaderTopicResult> });
    implements!(OffsetForLeaderEpochResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetForLeaderPartition { partition: i32, current_leader_epoch: i32, leader_epoch: i32 });
    implements!(OffsetForLeaderPartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetForLeaderTopic { topic: String, partitions: Vec<OffsetForLeaderPartition> });
    implements!(OffsetForLeaderTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(OffsetForLeaderTopicResult { topic: String, partitions: Vec<EpochEndOffset> });
    implements!(OffsetForLeaderTopicResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_produce() {
    use strait_wire::message::produce::*;
    all_fields!(BatchIndexAndErrorMessage { batch_index: i32, batch_index_error_message: Option<String> });
    implements!(BatchIndexAndErrorMessage: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(LeaderIdAndEpoch { leader_id: i32, leader_epoch: i32 });
    implements!(LeaderIdAndEpoch: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(NodeEndpoint { node_id: i32, host: String, port: i32, rack: Option<String> });
    implements!(NodeEndpoint: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionProduceData { index: i32, records: Option<strait_wire::record_data::RecordData> });
    implements!(PartitionProduceData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionProduceResponse { index: i32, error_code: i16, base_offset: i64, log_append_time_ms: i64, log_start_offset: i64, record_errors: Vec<BatchIndexAndErrorMessage>, error_message: Option<String>, current_leader: LeaderIdAndEpoch });
    implements!(PartitionProduceResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ProduceRequest { transactional_id: Option<String>, acks: i16, timeout_ms: i32, topic_data: Vec<TopicProduceData> });
    implements!(ProduceRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(ProduceResponse { responses: Vec<TopicProduceResponse>, throttle_time_ms: i32, node_endpoints: Vec<NodeEndpoint> });
    implements!(ProduceResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicProduceData { name: String, topic_id: strait_wire::ids::Uuid, partition_data: Vec<PartitionProduceData> });
    implements!(TopicProduceData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicProduceResponse { name: String, topic_id: strait_wire::ids::Uuid, partition_responses: Vec<PartitionProduceResponse> });
    implements!(TopicProduceResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_renew_delegation_token() {
    use strait_wire::message::renew_delegation_token::*;
    all_fields!(RenewDelegationTokenRequest { hmac: bytes::Bytes, renew_period_ms: i64 });
    implements!(RenewDelegationTokenRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(RenewDelegationTokenResponse { error_code: i16, expiry_timestamp_ms: i64, throttle_time_ms: i32 });
    implements!(RenewDelegationTokenResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_sasl_authenticate() {
    use strait_wire::message::sasl_authenticate::*;
    all_fields!(SaslAuthenticateRequest { auth_bytes: bytes::Bytes });
    implements!(SaslAuthenticateRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(SaslAuthenticateResponse { error_code: i16, error_message: Option<String>, auth_bytes: bytes::Bytes, session_lifetime_ms: i64 });
    implements!(SaslAuthenticateResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_sasl_handshake() {
    use strait_wire::message::sasl_handshake::*;
    all_fields!(SaslHandshakeRequest { mechanism: String });
    implements!(SaslHandshakeRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(SaslHandshakeResponse { error_code: i16, mechanisms: Vec<String> });
    implements!(SaslHandshakeResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_sync_group() {
    use strait_wire::message::sync_group::*;
    all_fields!(SyncGroupRequest { group_id: String, generation_id: i32, member_id: String, group_instance_id: Option<String>, protocol_type: Option<String>, protocol_name: Option<String>, assignments: Vec<SyncGroupRequestAssignment> });
    implements!(SyncGroupRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(SyncGroupRequestAssignment { member_id: String, assignment: bytes::Bytes });
    implements!(SyncGroupRequestAssignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(SyncGroupResponse { throttle_time_ms: i32, error_code: i16, protocol_type: Option<String>, protocol_name: Option<String>, assignment: bytes::Bytes });
    implements!(SyncGroupResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_txn_offset_commit() {
    use strait_wire::message::txn_offset_commit::*;
    all_fields!(TxnOffsetCommitRequest { transactional_id: String, group_id: String, producer_id: i64, producer_epoch: i16, generation_id: i32, member_id: String, group_instance_id: Option<String>, topics: Vec<TxnOffsetCommitRequestTopic> });
    implements!(TxnOffsetCommitRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(TxnOffsetCommitRequestPartition { partition_index: i32, committed_offset: i64, committed_leader_epoch: i32, committed_metadata: Option<String> });
    implements!(TxnOffsetCommitRequestPartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TxnOffsetCommitRequestTopic { name: String, partitions: Vec<TxnOffsetCommitRequestPartition> });
    implements!(TxnOffsetCommitRequestTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TxnOffsetCommitResponse { throttle_time_ms: i32, topics: Vec<TxnOffsetCommitResponseTopic> });
    implements!(TxnOffsetCommitResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TxnOffsetCommitResponsePartition { partition_index: i32, error_code: i16 });
    implements!(TxnOffsetCommitResponsePartition: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TxnOffsetCommitResponseTopic { name: String, partitions: Vec<TxnOffsetCommitResponsePartition> });
    implements!(TxnOffsetCommitResponseTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_unregister_broker() {
    use strait_wire::message::unregister_broker::*;
    all_fields!(UnregisterBrokerRequest { broker_id: i32 });
    implements!(UnregisterBrokerRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(UnregisterBrokerResponse { throttle_time_ms: i32, error_code: i16, error_message: Option<String> });
    implements!(UnregisterBrokerResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_update_features() {
    use strait_wire::message::update_features::*;
    all_fields!(FeatureUpdateKey { feature: String, max_version_level: i16, allow_downgrade: bool, upgrade_type: i8 });
    implements!(FeatureUpdateKey: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(UpdatableFeatureResult { feature: String, error_code: i16, error_message: Option<String> });
    implements!(UpdatableFeatureResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(UpdateFeaturesRequest { timeout_ms: i32, feature_updates: Vec<FeatureUpdateKey>, validate_only: bool });
    implements!(UpdateFeaturesRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(UpdateFeaturesResponse { throttle_time_ms: i32, error_code: i16, error_message: Option<String>, results: Vec<UpdatableFeatureResult> });
    implements!(UpdateFeaturesResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_message_write_txn_markers() {
    use strait_wire::message::write_txn_markers::*;
    all_fields!(WritableTxnMarker { producer_id: i64, producer_epoch: i16, transaction_result: bool, topics: Vec<WritableTxnMarkerTopic>, coordinator_epoch: i32, transaction_version: i8 });
    implements!(WritableTxnMarker: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(WritableTxnMarkerPartitionResult { partition_index: i32, error_code: i16 });
    implements!(WritableTxnMarkerPartitionResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(WritableTxnMarkerResult { producer_id: i64, topics: Vec<WritableTxnMarkerTopicResult> });
    implements!(WritableTxnMarkerResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(WritableTxnMarkerTopic { name: String, partition_indexes: Vec<i32> });
    implements!(WritableTxnMarkerTopic: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(WritableTxnMarkerTopicResult { name: String, partitions: Vec<WritableTxnMarkerPartitionResult> });
    implements!(WritableTxnMarkerTopicResult: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(WriteTxnMarkersRequest { markers: Vec<WritableTxnMarker> });
    implements!(WriteTxnMarkersRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Request + strait_wire::codec::Value);
    all_fields!(WriteTxnMarkersResponse { markers: Vec<WritableTxnMarkerResult> });
    implements!(WriteTxnMarkersResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_metadata_record() {
    use strait_wire::metadata_record::*;
    all_fields!(AbortTransactionRecord { reason: Option<String> });
    implements!(AbortTransactionRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AccessControlEntryRecord { id: strait_wire::ids::Uuid, resource_type: i8, resource_name: String, pattern_type: i8, principal: String, host: String, operation: i8, permission_type: i8 });
    implements!(AccessControlEntryRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(AnyMetadataRecord::Base (MetadataRecord));
    all_fields!(AnyMetadataRecord::UnregisterController (UnregisterControllerRecord));
    let _ = || match any::<AnyMetadataRecord>() { AnyMetadataRecord::Base { .. } | AnyMetadataRecord::UnregisterController { .. } | _ => {} };
    let _: _ = AnyMetadataRecord::schemas();
    let _: &'static str = AnyMetadataRecord::name(any::<&AnyMetadataRecord>());
    let _: i16 = AnyMetadataRecord::max_version(any::<&AnyMetadataRecord>());
    let _: Result<bytes::Bytes, strait_wire::codec::EncodeError> = AnyMetadataRecord::encode(any::<&AnyMetadataRecord>(), any::<i16>());
    let _: Result<AnyMetadataRecord, MetadataRecordError> = AnyMetadataRecord::decode(any::<bytes::Bytes>());
    implements!(AnyMetadataRecord: Clone + From<MetadataRecord> + From<UnregisterControllerRecord> + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(BeginTransactionRecord { name: Option<String> });
    implements!(BeginTransactionRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(BrokerEndpoint { name: String, host: String, port: u16, security_protocol: i16 });
    let _: String = BrokerEndpoint::address(any::<&BrokerEndpoint>());
    implements!(BrokerEndpoint: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(BrokerFeature { name: String, min_supported_version: i16, max_supported_version: i16 });
    implements!(BrokerFeature: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(BrokerRegistrationChangeRecord { broker_id: i32, broker_epoch: i64, fenced: i8, in_controlled_shutdown: i8, log_dirs: Vec<strait_wire::ids::Uuid>, cordoned_log_dirs: Option<Vec<strait_wire::ids::Uuid>> });
    implements!(BrokerRegistrationChangeRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ClearElrRecord { topic_name: String });
    implements!(ClearElrRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ClientQuotaRecord { entity: Vec<EntityData>, key: String, value: f64, remove: bool });
    implements!(ClientQuotaRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ConfigRecord { resource_type: i8, resource_name: String, name: String, value: Option<String> });
    implements!(ConfigRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ControllerEndpoint { name: String, host: String, port: u16, security_protocol: i16 });
    implements!(ControllerEndpoint: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ControllerFeature { name: String, min_supported_version: i16, max_supported_version: i16 });
    implements!(ControllerFeature: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(DelegationTokenRecord { owner: String, requester: String, renewers: Vec<String>, issue_timestamp: i64, max_timestamp: i64, expiration_timestamp: i64, token_id: String });
    implements!(DelegationTokenRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(EndTransactionRecord {});
    implements!(EndTransactionRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(EntityData { entity_type: String, entity_name: Option<String> });
    implements!(EntityData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(FeatureLevelRecord { name: String, feature_level: i16 });
    implements!(FeatureLevelRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(FenceBrokerRecord { id: i32, epoch: i64 });
    implements!(FenceBrokerRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(MetadataRecord::RegisterBroker (RegisterBrokerRecord));
    all_fields!(MetadataRecord::UnregisterBroker (UnregisterBrokerRecord));
    all_fields!(MetadataRecord::Topic (TopicRecord));
    all_fields!(MetadataRecord::Partition (PartitionRecord));
    all_fields!(MetadataRecord::Config (ConfigRecord));
    all_fields!(MetadataRecord::PartitionChange (PartitionChangeRecord));
    all_fields!(MetadataRecord::FenceBroker (FenceBrokerRecord));
    all_fields!(MetadataRecord::UnfenceBroker (UnfenceBrokerRecord));
    all_fields!(MetadataRecord::RemoveTopic (RemoveTopicRecord));
    all_fields!(MetadataRecord::DelegationToken (DelegationTokenRecord));
    all_fields!(MetadataRecord::UserScramCredential (UserScramCredentialRecord));
    all_fields!(MetadataRecord::FeatureLevel (FeatureLevelRecord));
    all_fields!(MetadataRecord::ClientQuota (ClientQuotaRecord));
    all_fields!(MetadataRecord::ProducerIds (ProducerIdsRecord));
    all_fields!(MetadataRecord::BrokerRegistrationChange (BrokerRegistrationChangeRecord));
    all_fields!(MetadataRecord::AccessControlEntry (AccessControlEntryRecord));
    all_fields!(MetadataRecord::RemoveAccessControlEntry (RemoveAccessControlEntryRecord));
    all_fields!(MetadataRecord::NoOp (NoOpRecord));
    all_fields!(MetadataRecord::ZkMigrationState (ZkMigrationStateRecord));
    all_fields!(MetadataRecord::RemoveUserScramCredential (RemoveUserScramCredentialRecord));
    all_fields!(MetadataRecord::BeginTransaction (BeginTransactionRecord));
    all_fields!(MetadataRecord::EndTransaction (EndTransactionRecord));
    all_fields!(MetadataRecord::AbortTransaction (AbortTransactionRecord));
    all_fields!(MetadataRecord::RemoveDelegationToken (RemoveDelegationTokenRecord));
    all_fields!(MetadataRecord::RegisterController (RegisterControllerRecord));
    all_fields!(MetadataRecord::ClearElr (ClearElrRecord));
    let _ = || match any::<MetadataRecord>() { MetadataRecord::RegisterBroker { .. } | MetadataRecord::UnregisterBroker { .. } | MetadataRecord::Topic { .. } | MetadataRecord::Partition { .. } | MetadataRecord::Config { .. } | MetadataRecord::PartitionChange { .. } | MetadataRecord::FenceBroker { .. } | MetadataRecord::UnfenceBroker { .. } | MetadataRecord::RemoveTopic { .. } | MetadataRecord::DelegationToken { .. } | MetadataRecord::UserScramCredential { .. } | MetadataRecord::FeatureLevel { .. } | MetadataRecord::ClientQuota { .. } | MetadataRecord::ProducerIds { .. } | MetadataRecord::BrokerRegistrationChange { .. } | MetadataRecord::AccessControlEntry { .. } | MetadataRecord::RemoveAccessControlEntry { .. } | MetadataRecord::NoOp { .. } | MetadataRecord::ZkMigrationState { .. } | MetadataRecord::RemoveUserScramCredential { .. } | MetadataRecord::BeginTransaction { .. } | MetadataRecord::EndTransaction { .. } | MetadataRecord::AbortTransaction { .. } | MetadataRecord::RemoveDelegationToken { .. } | MetadataRecord::RegisterController { .. } | MetadataRecord::ClearElr { .. } => {} };
    let _: &[(i16, Option<&strait_wire::schema::Struct>)] = MetadataRecord::SCHEMAS;
    let _: &'static str = MetadataRecord::name(any::<&MetadataRecord>());
    let _: i16 = MetadataRecord::max_version(any::<&MetadataRecord>());
    let _: Result<bytes::Bytes, strait_wire::codec::EncodeError> = MetadataRecord::encode(any::<&MetadataRecord>(), any::<i16>());
    let _: Result<MetadataRecord, MetadataRecordError> = MetadataRecord::decode(any::<bytes::Bytes>());
    implements!(MetadataRecord: Clone + From<AbortTransactionRecord> + From<AccessControlEntryRecord> + From<BeginTransactionRecord> + From<BrokerRegistrationChangeRecord> + From<ClearElrRecord> + From<ClientQuotaRecord> + From<ConfigRecord> + From<DelegationTokenRecord> + From<EndTransactionRecord> + From<FeatureLevelRecord> + From<FenceBrokerRecord> + From<NoOpRecord> + From<PartitionChangeRecord> + From<PartitionRecord> + From<ProducerIdsRecord> + From<RegisterBrokerRecord> + From<RegisterControllerRecord> + From<RemoveAccessControlEntryRecord> + From<RemoveDelegationTokenRecord> + From<RemoveTopicRecord> + From<RemoveUserScramCredentialRecord> + From<TopicRecord> + From<UnfenceBrokerRecord> + From<UnregisterBrokerRecord> + From<UserScramCredentialRecord> + From<ZkMigrationStateRecord> + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(MetadataRecordError::Malformed (strait_wire::codec::DecodeError));
    all_fields!(MetadataRecordError::Unknown { key: u32, version: u32 });
    let _ = || match any::<MetadataRecordError>() { MetadataRecordError::Malformed { .. } | MetadataRecordError::Unknown { .. } => {} };
    implements!(MetadataRecordError: Clone + Eq + From<strait_wire::codec::DecodeError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display);
    all_fields!(NoOpRecord {});
    implements!(NoOpRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionChangeRecord { partition_id: i32, topic_id: strait_wire::ids::Uuid, isr: Option<Vec<i32>>, leader: i32, replicas: Option<Vec<i32>>, removing_replicas: Option<Vec<i32>>, adding_replicas: Option<Vec<i32>>, leader_recovery_state: i8, directories: Option<Vec<strait_wire::ids::Uuid>>, eligible_leader_replicas: Option<Vec<i32>>, last_known_elr: Option<Vec<i32>> });
    implements!(PartitionChangeRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(PartitionRecord { partition_id: i32, topic_id: strait_wire::ids::Uuid, replicas: Vec<i32>, isr: Vec<i32>, removing_replicas: Vec<i32>, adding_replicas: Vec<i32>, leader: i32, leader_recovery_state: i8, leader_epoch: i32, partition_epoch: i32, directories: Vec<strait_wire::ids::Uuid>, eligible_leader_replicas: Option<Vec<i32>>, last_known_elr: Option<Vec<i32>> });
    implements!(PartitionRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ProducerIdsRecord { broker_id: i32, broker_epoch: i64, next_producer_id: i64 });
    implements!(ProducerIdsRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(RegisterBrokerRecord { broker_id: i32, is_migrating_zk_broker: bool, incarnation_id: strait_wire::ids::Uuid, broker_epoch: i64, end_points: Vec<BrokerEndpoint>, features: Vec<BrokerFeature>, rack: Option<String>, fenced: bool, in_controlled_shutdown: bool, log_dirs: Vec<strait_wire::ids::Uuid>, cordoned_log_dirs: Option<Vec<strait_wire::ids::Uuid>> });
    let _: Option<&BrokerEndpoint> = RegisterBrokerRecord::endpoint(any::<&RegisterBrokerRecord>(), any::<&str>());
    implements!(RegisterBrokerRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(RegisterControllerRecord { controller_id: i32, incarnation_id: strait_wire::ids::Uuid, zk_migration_ready: bool, end_points: Vec<ControllerEndpoint>, features: Vec<ControllerFeature> });
    implements!(RegisterControllerRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(RemoveAccessControlEntryRecord { id: strait_wire::ids::Uuid });
    implements!(RemoveAccessControlEntryRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(RemoveDelegationTokenRecord { token_id: String });
    implements!(RemoveDelegationTokenRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(RemoveTopicRecord { topic_id: strait_wire::ids::Uuid });
    implements!(RemoveTopicRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(RemoveUserScramCredentialRecord { name: String, mechanism: i8 });
    implements!(RemoveUserScramCredentialRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(TopicRecord { name: String, topic_id: strait_wire::ids::Uuid });
    implements!(TopicRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(UnfenceBrokerRecord { id: i32, epoch: i64 });
    implements!(UnfenceBrokerRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(UnregisterBrokerRecord { broker_id: i32, broker_epoch: i64 });
    implements!(UnregisterBrokerRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    public_fields!(UnregisterControllerRecord { controller_id: i32 });
    implements!(UnregisterControllerRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(UserScramCredentialRecord { name: String, mechanism: i8, salt: bytes::Bytes, stored_key: bytes::Bytes, server_key: bytes::Bytes, iterations: i32 });
    implements!(UserScramCredentialRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(ZkMigrationStateRecord { zk_migration_state: i8 });
    implements!(ZkMigrationStateRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    let _: String = address(any::<&str>(), any::<i32>());
}

fn strait_wire_metadata_record_control() {
    use strait_wire::metadata_record::control::*;
    all_fields!(Endpoint { name: String, host: String, port: u16 });
    implements!(Endpoint: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    let _: &i16 = &KRAFT_VERSION;
    let _: &i16 = &KRAFT_VOTERS;
    all_fields!(KRaftVersionFeature { min_supported_version: i16, max_supported_version: i16 });
    implements!(KRaftVersionFeature: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(KRaftVersionRecord { version: i16, kraft_version: i16 });
    implements!(KRaftVersionRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    let _: &i16 = &SNAPSHOT_FOOTER;
    let _: &i16 = &SNAPSHOT_HEADER;
    all_fields!(SnapshotFooterRecord { version: i16 });
    implements!(SnapshotFooterRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(SnapshotHeaderRecord { version: i16, last_contained_log_timestamp: i64 });
    implements!(SnapshotHeaderRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(Voter { voter_id: i32, voter_directory_id: strait_wire::ids::Uuid, endpoints: Vec<Endpoint>, kraft_version_feature: KRaftVersionFeature });
    implements!(Voter: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Nullable + strait_wire::codec::Value);
    all_fields!(VotersRecord { version: i16, voters: Vec<Voter> });
    implements!(VotersRecord: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_mm2() {
    use strait_wire::mm2::*;
    all_fields!(Checkpoint { group_id: String, topic: String, partition: i32, upstream_offset: i64, downstream_offset: i64, metadata: String });
    let _: CheckpointKey = Checkpoint::key(any::<&Checkpoint>());
    let _: Mm2Record = Checkpoint::encode(any::<&Checkpoint>());
    let _: Result<Checkpoint, Mm2RecordError> = Checkpoint::decode(any::<&[u8]>(), any::<&[u8]>());
    implements!(Checkpoint: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(CheckpointKey { group_id: String, topic: String, partition: i32 });
    let _: bytes::Bytes = CheckpointKey::encode(any::<&CheckpointKey>());
    let _: Result<CheckpointKey, Mm2RecordError> = CheckpointKey::decode(any::<&[u8]>());
    implements!(CheckpointKey: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug);
    all_fields!(Heartbeat { source_alias: String, target_alias: String, timestamp: i64 });
    let _: Mm2Record = Heartbeat::encode(any::<&Heartbeat>());
    let _: Result<Heartbeat, Mm2RecordError> = Heartbeat::decode(any::<&[u8]>(), any::<&[u8]>());
    implements!(Heartbeat: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(Mm2Record { key: bytes::Bytes, value: bytes::Bytes });
    implements!(Mm2Record: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(Mm2RecordError::Truncated { needed: usize, remaining: usize });
    all_fields!(Mm2RecordError::TrailingBytes { remaining: usize });
    all_fields!(Mm2RecordError::UnknownVersion { version: i16 });
    all_fields!(Mm2RecordError::InvalidLength { length: i16 });
    let _ = || match any::<Mm2RecordError>() { Mm2RecordError::Truncated { .. } | Mm2RecordError::TrailingBytes { .. } | Mm2RecordError::UnknownVersion { .. } | Mm2RecordError::InvalidLength { .. } | Mm2RecordError::NotUtf8 => {} };
    implements!(Mm2RecordError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display);
    all_fields!(OffsetSync { topic: String, partition: i32, upstream_offset: i64, downstream_offset: i64 });
    let _: Mm2Record = OffsetSync::encode(any::<&OffsetSync>());
    let _: Result<OffsetSync, Mm2RecordError> = OffsetSync::decode(any::<&[u8]>(), any::<&[u8]>());
    implements!(OffsetSync: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug);
}

fn strait_wire_principal() {
    use strait_wire::principal::*;
    all_fields!(DefaultPrincipalData { principal_type: String, name: String, token_authenticated: bool });
    let _: Result<bytes::Bytes, strait_wire::codec::EncodeError> = DefaultPrincipalData::to_bytes(any::<&DefaultPrincipalData>());
    implements!(DefaultPrincipalData: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Message + strait_wire::codec::Nullable + strait_wire::codec::Value);
}

fn strait_wire_record_data() {
    use strait_wire::record_data::*;
    all_fields!(RecordData { slices: Vec<bytes::Bytes>, elsewhere: usize });
    let _: RecordData = RecordData::single(any::<bytes::Bytes>());
    let _: usize = RecordData::len(any::<&RecordData>());
    let _: bool = RecordData::is_empty(any::<&RecordData>());
    let _: bytes::Bytes = RecordData::into_bytes(any::<RecordData>());
    implements!(RecordData: Clone + Default + From<Vec<bytes::Bytes>> + From<strait_wire::batch::StampedBatch> + PartialEq + Send + Sync + std::fmt::Debug + strait_wire::codec::Value);
}

fn strait_wire_schema() {
    use strait_wire::schema::*;
    all_fields!(Field { name: &'static str, type_name: &'static str, structure: Option<&'static Struct>, versions: Range, nullable: Range, tagged: Range, tag: Option<u32>, default: Option<&'static str>, ignorable: bool });
    implements!(Field: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(Range { low: i16, high: i16 });
    let _: bool = Range::contains(any::<Range>(), any::<i16>());
    implements!(Range: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
    all_fields!(Struct { name: &'static str, key: Option<i16>, versions: Range, flexible: Range, fields: &'static [Field] });
    implements!(Struct: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug);
}
