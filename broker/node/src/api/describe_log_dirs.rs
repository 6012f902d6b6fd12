//! DescribeLogDirs (35), versions 1 to 5: the one data folder, and how much room its volume has.

use std::path::Path;

use strait_broker_core::acl::Operation;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::describe_log_dirs::{
    DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirsResult,
    DescribeLogDirsTopic,
};

use crate::request::RequestContext;

pub(crate) async fn handle(
    context: &RequestContext,
    request: DescribeLogDirsRequest,
) -> DescribeLogDirsResponse {
    if !context.may_on_cluster(Operation::Describe) {
        let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED.0;
        return DescribeLogDirsResponse { error_code, ..Default::default() };
    }
    let wanted = request.topics;
    let is_wanted = |topic: &str, partition: i32| {
        wanted.as_ref().is_none_or(|topics| {
            topics.iter().any(|wanted| wanted.topic == topic && wanted.partitions.contains(&partition))
        })
    };
    let topics = context.node.topics.all().into_iter().filter_map(|topic| {
        let wanted = topic.partitions.iter().filter(|partition| is_wanted(&topic.name, partition.index));
        let partitions: Vec<_> = wanted
            .filter_map(|partition| {
                let size = partition.look(|log, _| log.size()).ok()?;
                Some(DescribeLogDirsPartition {
                    partition_index: partition.index,
                    partition_size: i64::try_from(size).unwrap_or(i64::MAX),
                    offset_lag: 0,
                    is_future_key: false,
                })
            })
            .collect();
        let name = topic.name.clone();
        (!partitions.is_empty()).then_some(DescribeLogDirsTopic { name, partitions })
    });
    let (total_bytes, usable_bytes) = room(&context.node.settings.data).unwrap_or((-1, -1));
    let result = DescribeLogDirsResult {
        total_bytes,
        usable_bytes,
        is_cordoned: context.node.settings.is_cordoned(),
        log_dir: context.node.settings.data.display().to_string(),
        topics: topics.collect(),
        ..Default::default()
    };
    DescribeLogDirsResponse { results: vec![result], ..Default::default() }
}

/// All bytes of a volume, and those that are left for a broker (KIP-827); none where the system does not report them.
fn room(folder: &Path) -> Option<(i64, i64)> {
    let volume = rustix::fs::statvfs(folder).ok()?;
    let bytes = |blocks: u64| i64::try_from(blocks.saturating_mul(volume.f_frsize)).unwrap_or(i64::MAX);
    Some((bytes(volume.f_blocks), bytes(volume.f_bavail)))
}
