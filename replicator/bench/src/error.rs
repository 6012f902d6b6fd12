//! What can go wrong in a benchmark.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use strait_client::{BrokerError, ClientError, ConnectionError, SecurityError};
use strait_replicator_core::offset_map::{ChunkError, RunOrderError};
use strait_wire::api_key::ApiKey;
use strait_wire::batch::BatchError;
use strait_wire::codec::{DecodeError, EncodeError};

/// A benchmark that gave no figures.
#[derive(Debug, thiserror::Error)]
pub enum BenchError {
    #[error("{}: {source}", .path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("failed to start {program}: {source}")]
    Spawn { program: String, source: io::Error },
    #[error("{command} failed: {output}")]
    Script { command: String, output: String },
    #[error("no free port between {lowest} and {highest}")]
    NoFreePort { lowest: u16, highest: u16 },
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Encode(#[from] EncodeError),
    #[error(transparent)]
    Decode(#[from] DecodeError),
    #[error("{address}: {source}")]
    RawConnection { address: String, source: io::Error },
    #[error("failed to start the proxy that simulates the network delay: {0}")]
    DelayLine(io::Error),
    #[error("failed to start the proxy that delays acknowledgements: {0}")]
    SlowAcknowledgements(io::Error),
    #[error(transparent)]
    Security(#[from] SecurityError),
    #[error("TLS: {0}")]
    Tls(#[from] rustls::Error),
    #[error(
        "--source and --target cannot be combined with TLS, --rtt, --acknowledgement or --target-replicas; for those, the benchmark must start its own brokers"
    )]
    NeedsOwnBrokers,
    #[error("a load generator of the benchmark exited before it had finished")]
    DriverEnded,
    #[error("the {api} request for topic {topic} failed: {error}")]
    Broker { api: ApiKey, topic: String, error: BrokerError },
    #[error(
        "the partitions of topic {topic} have several leaders ({leaders:?}), but the benchmark needs a cluster with a single broker"
    )]
    SeveralLeaders { topic: String, leaders: Vec<i32> },
    #[error("the {setting} of remote topic {topic} is {found}, but {expected} was expected")]
    WrongReplication { topic: String, setting: &'static str, found: String, expected: u8 },
    #[error("the target cannot have both real replicas and a proxy that imitates them")]
    ReplicasBehindProxy,
    #[error("timed out after {after:?} while waiting for {what}; last seen: {seen}")]
    Deadline { what: String, after: Duration, seen: String },
    #[error("failed to measure the resource usage of process {pid}: /proc does not report `{field}`")]
    Usage { pid: u32, field: &'static str },
    #[error("the replicator {copier} exited before the benchmark had finished; its log ends with:\n{log}")]
    CopierEnded { copier: String, log: String },
    #[error("the replicator {copier} wrote {found} records to the target, but {expected} were expected")]
    RecordsMissing { copier: String, found: u64, expected: u64 },
    #[error("{found} records of topic {topic} were {action}, but {expected} were expected")]
    WrongCount { topic: String, action: &'static str, found: u64, expected: u64 },
    #[error("HAProxy is not installed at {}; install it, as with `apt-get install haproxy`, or pass its path with --haproxy", .path.display())]
    NoHaproxy { path: PathBuf },
    #[error("the benchmark measured nothing: {reason}")]
    NothingMeasured { reason: &'static str },
    #[error(transparent)]
    Chunk(#[from] ChunkError),
    #[error(transparent)]
    RunOrder(#[from] RunOrderError),
    #[error(
        "the offset map under test returned a wrong translation: source offset {source_offset} to target offset {target_offset}"
    )]
    WrongOffset { source_offset: i64, target_offset: i64 },
}
