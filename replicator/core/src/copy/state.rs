//! The states of a partition, with what a person needs to know of each.

use std::fmt;

use strait_wire::error_code::ErrorCode;

use super::StateName;

/// What a partition does, and why it does nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartitionState {
    /// Reads the end of the remote partition, or waits for a leader.
    Waiting,
    Running,
    /// The source's log begins after the position; the range between is lost.
    RetentionGap {
        first_lost: i64,
        last_lost: i64,
    },
    /// The topic was deleted and recreated under the same name.
    Recreated {
        stopped_at: i64,
    },
    /// One side holds fewer records than were copied: those of the source from first to last are missing.
    Truncated {
        side: Side,
        first_offset: i64,
        last_offset: i64,
    },
    /// The logs of source and target have diverged.
    Diverged {
        detail: String,
    },
    /// The target refuses records for what they hold.
    Refused {
        code: ErrorCode,
        first_offset: i64,
        last_offset: i64,
    },
    /// A batch of the source is damaged or can't be written at the target.
    Poisoned {
        detail: String,
    },
    /// An open transaction at the source blocks the records behind it.
    BlockedByTransaction {
        /// -1 when the source does not report it.
        producer_id: i64,
        first_offset: i64,
        /// Milliseconds since 1970.
        since_ms: i64,
    },
    /// The records behind an open transaction at the target may be copies: that is known when it ends.
    BehindTransaction {
        first_offset: i64,
    },
    Unauthorized {
        code: ErrorCode,
    },
    Unreachable {
        detail: String,
    },
}

/// A side of a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Source,
    Target,
}

impl fmt::Display for Side {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Source => "source",
            Self::Target => "target",
        })
    }
}

impl PartitionState {
    /// What a partition shows while the target keeps refusing it with this error.
    pub fn after_refusal(code: ErrorCode) -> Self {
        if code.is_authorization() {
            return Self::Unauthorized { code };
        }
        let cause = match code {
            ErrorCode::NOT_ENOUGH_REPLICAS => {
                ", which usually means that the remote partition has fewer in-sync replicas than its `min.insync.replicas`"
            }
            _ => "",
        };
        Self::Unreachable { detail: format!("the target rejected the produce request with {code}{cause}") }
    }

    pub fn name(&self) -> StateName {
        match self {
            Self::Waiting => StateName::Waiting,
            Self::Running => StateName::Running,
            Self::BlockedByTransaction { .. } | Self::BehindTransaction { .. } => {
                StateName::BlockedByTransaction
            }
            Self::RetentionGap { .. } => StateName::RetentionGap,
            Self::Recreated { .. } => StateName::Recreated,
            Self::Truncated { .. } => StateName::Truncated,
            Self::Diverged { .. } => StateName::Diverged,
            Self::Refused { .. } | Self::Poisoned { .. } => StateName::Refused,
            Self::Unauthorized { .. } => StateName::Unauthorized,
            Self::Unreachable { .. } => StateName::Unreachable,
        }
    }

    /// Nothing moves until a person acts.
    pub fn is_stopped(&self) -> bool {
        match self {
            Self::Waiting
            | Self::Running
            | Self::BlockedByTransaction { .. }
            | Self::BehindTransaction { .. }
            | Self::Unauthorized { .. }
            | Self::Unreachable { .. } => false,
            Self::RetentionGap { .. }
            | Self::Recreated { .. }
            | Self::Truncated { .. }
            | Self::Diverged { .. }
            | Self::Refused { .. }
            | Self::Poisoned { .. } => true,
        }
    }
}

impl fmt::Display for PartitionState {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Waiting | Self::Running => formatter.write_str(self.name().as_str()),
            Self::BlockedByTransaction { producer_id, first_offset, since_ms } => write!(
                formatter,
                "producer id {producer_id} has held a transaction open at source offset {first_offset} since {since_ms} \
                 (milliseconds since 1970)"
            ),
            Self::BehindTransaction { first_offset } => write!(
                formatter,
                "a transaction is open at target offset {first_offset}: Strait cannot tell where the existing copy ends until \
                 it commits or aborts"
            ),
            Self::RetentionGap { first_lost, last_lost } => {
                write!(formatter, "source records {first_lost} to {last_lost} were deleted by retention")
            }
            Self::Recreated { stopped_at } => {
                write!(
                    formatter,
                    "the source topic was deleted and recreated; the old topic was copied up to offset {stopped_at}"
                )
            }
            Self::Truncated { side, first_offset: ..0, last_offset } => write!(
                formatter,
                "the {side} lost records that were copied: the range ends at source offset {last_offset}, and the {side} cannot tell where \
                 it begins"
            ),
            Self::Truncated { side, first_offset, last_offset } => write!(
                formatter,
                "the {side} lost records that were copied: source offsets {first_offset} to {last_offset}"
            ),
            Self::Diverged { detail } | Self::Poisoned { detail } | Self::Unreachable { detail } => {
                formatter.write_str(detail)
            }
            Self::Refused { code, first_offset, last_offset } => {
                write!(
                    formatter,
                    "the target refuses source records {first_offset} to {last_offset}: {code}"
                )?;
                let about_codec =
                    [ErrorCode::UNSUPPORTED_COMPRESSION_TYPE, ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT];
                if about_codec.contains(code) {
                    formatter
                        .write_str("; if it accepts no compressed batches, set `compression = \"none\"`")?;
                }
                Ok(())
            }
            Self::Unauthorized { code } => write!(
                formatter,
                "not allowed: the cluster rejected the request with {code}; check the ACLs of Strait's principal"
            ),
        }
    }
}
