//! The names of states: one for each, the same in status, metrics and logs.

use strum::{Display, EnumString, IntoStaticStr, VariantNames};

/// What a flow or a partition does, without the data of [`super::PartitionState`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Display, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum StateName {
    /// For topics, leaders or answers.
    Waiting,
    Running,
    /// The flow's rate limit, or a broker's quota, holds it back.
    Throttled,
    /// The remote partition is being filled up to the offset at which the copy continues.
    Padding,
    /// Records are copied, but some do not have their source offsets although the topic should keep them.
    Shifted,
    /// A person stopped the flow.
    Paused,
    /// Another instance owns the flow.
    Standby,
    /// Another instance took the flow over.
    Fenced,
    RetentionGap,
    Recreated,
    Truncated,
    Diverged,
    Refused,
    /// A person had records left out.
    Skipped,
    BlockedByTransaction,
    Unauthorized,
    Unreachable,
}

impl StateName {
    /// Whether a partition in this state copies nothing until a person has decided how it continues.
    pub fn has_stopped(self) -> bool {
        matches!(
            self,
            Self::RetentionGap | Self::Recreated | Self::Truncated | Self::Diverged | Self::Refused
        )
    }

    pub fn as_str(self) -> &'static str {
        self.into()
    }
}
