//! A follower's requests to one leader.

use std::sync::Arc;

use strait_broker_core::replica::{
    EpochEnd, FetchPosition, FetchedBatchError, LeaderResponse, fetched_batches,
};
use strait_broker_log::LogError;
use strait_client::{Call, Connection, ConnectionError};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::{FetchRequest, FetchResponse, PartitionData, ReplicaState};
use strait_wire::message::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

use super::context::Context;
use crate::state::partition::{FlushError, Partition};

/// Timestamps of ListOffsets.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// Why a follower makes no progress.
#[derive(Debug, thiserror::Error)]
pub(super) enum FetchError {
    #[error("{0}")]
    Connect(String),
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error("the leader responded with {0}")]
    Refused(ErrorCode),
    #[error(transparent)]
    Batch(#[from] FetchedBatchError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Flush(#[from] FlushError),
}

/// Opened when it is needed.
pub(super) struct LeaderConnection {
    context: Arc<Context>,
    pub(super) id: i32,
    connection: Option<Connection>,
}

impl LeaderConnection {
    pub(super) fn new(context: Arc<Context>, id: i32) -> Self {
        Self { context, id, connection: None }
    }

    pub(super) fn close(&mut self) {
        self.connection = None;
    }

    /// A call that fails or is cancelled closes the connection.
    async fn call<R: Call>(&mut self, request: &R) -> Result<R::Response, FetchError> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.context.cluster.connect(self.id).await.map_err(FetchError::Connect)?,
        };
        let response = connection.call(request).await?;
        self.connection = Some(connection);
        Ok(response)
    }

    /// Sends the partitions of `request` as this replica's.
    pub(super) async fn fetch(&mut self, request: FetchRequest) -> Result<FetchResponse, FetchError> {
        let Context { id, cluster, fetch, .. } = &*self.context;
        let request = FetchRequest {
            replica_state: ReplicaState { replica_id: *id, replica_epoch: cluster.broker_epoch() },
            min_bytes: fetch.min_bytes,
            max_bytes: fetch.response_max_bytes,
            ..request
        };
        let response = self.call(&request).await?;
        check(response.error_code).map(|()| response)
    }

    /// What one partition of a response says. For an offset out of range the leader is asked for its bounds.
    pub(super) async fn interpret(
        &mut self,
        partition: &Partition,
        sent: FetchPosition,
        data: PartitionData,
    ) -> Result<LeaderResponse, FetchError> {
        if data.error_code == ErrorCode::OFFSET_OUT_OF_RANGE.0 {
            let end = self.list_offset(partition, sent.leader_epoch, LATEST).await?;
            let start = self.list_offset(partition, sent.leader_epoch, EARLIEST).await?;
            if !(start..=end).contains(&sent.offset) {
                return Ok(LeaderResponse::OutOfRange { start, end });
            }
        }
        check(data.error_code)?;
        if let Some(diverging) =
            EpochEnd::known((data.diverging_epoch.epoch, data.diverging_epoch.end_offset))
        {
            return Ok(LeaderResponse::Diverging(diverging));
        }
        let batches = fetched_batches(data.records.unwrap_or_default().into_bytes())?;
        Ok(LeaderResponse::Records {
            batches,
            high_watermark: data.high_watermark,
            log_start: data.log_start_offset,
        })
    }

    async fn list_offset(
        &mut self,
        partition: &Partition,
        epoch: i32,
        timestamp: i64,
    ) -> Result<i64, FetchError> {
        // A leader that stopped answering is not waited for once for each partition.
        if self.connection.is_none() {
            return Err(FetchError::Refused(ErrorCode::OFFSET_OUT_OF_RANGE));
        }
        let wanted =
            ListOffsetsPartition { partition_index: partition.index, current_leader_epoch: epoch, timestamp };
        let topics = vec![ListOffsetsTopic { name: partition.topic.clone(), partitions: vec![wanted] }];
        let request = ListOffsetsRequest { replica_id: self.context.id, topics, ..Default::default() };
        let listed = self.call(&request).await?.topics.into_iter().flat_map(|topic| topic.partitions).next();
        let listed = listed.unwrap_or_default();
        check(listed.error_code)?;
        if listed.offset < 0 {
            Err(FetchError::Refused(ErrorCode::OFFSET_NOT_AVAILABLE))
        } else {
            Ok(listed.offset)
        }
    }
}

fn check(error_code: i16) -> Result<(), FetchError> {
    if error_code == 0 { Ok(()) } else { Err(FetchError::Refused(ErrorCode(error_code))) }
}
