//! A loss at which a partition has stopped. It is stored with the position, because a log that has grown since may no longer show it.

/// The signs of a loss that neither a policy nor an operator has accepted yet. The default has none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NoticedLoss {
    /// A new batch, or one that is no copy, has taken this target offset below the position. The target has lost at least what it had
    /// from there on.
    pub(crate) lost_from: Option<i64>,
    /// The remote partition was seen to end at this offset, below the position. Other writers may have filled it up since.
    pub(crate) short_end: Option<i64>,
    pub(crate) at_source: Option<Truncation>,
}

/// The offset from which the source's log differs from what was fetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Truncation {
    pub(crate) offset: i64,
    /// The source's leader epoch just before `offset`, or -1 if it is unknown.
    pub(crate) leader_epoch: i32,
    pub(crate) kind: TruncationKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TruncationKind {
    /// The log ends at the offset.
    Shortened,
    /// The log ends at the offset, and may have lost or replaced records before it. No leader epoch or record was there to compare.
    ShortenedEarlier,
    /// The log has other records from the offset on.
    Replaced,
    /// The log has other records from some earlier offset on, which the source can't name.
    ReplacedEarlier,
}

impl TruncationKind {
    /// The same, if the loss may begin before the offset.
    pub(crate) fn or_earlier(self) -> Self {
        match self {
            Self::Shortened | Self::ShortenedEarlier => Self::ShortenedEarlier,
            Self::Replaced | Self::ReplacedEarlier => Self::ReplacedEarlier,
        }
    }
}

impl Truncation {
    pub(crate) fn somewhere_before(offset: i64) -> Self {
        Self { offset, leader_epoch: -1, kind: TruncationKind::ReplacedEarlier }
    }
}

impl NoticedLoss {
    /// After a loss at the target: the offset from which on nothing of the earlier copy is left.
    pub fn kept_end(self) -> Option<i64> {
        self.lost_from.into_iter().chain(self.short_end).min()
    }
}
