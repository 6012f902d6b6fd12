//! A remote partition that was seen empty has none of the records that once came from it, whoever wrote them to the source.
//!
//! A recopy, a rebuilt target and the repair of a cluster after a failover are all the same job: a flow that runs from a position
//! with [`EmptiedTarget::RefillBetween`].

/// What becomes of the batches that came from the target and are no longer there. Each variant has an offset that the source had
/// reached before the remote partition was seen empty. Later batches from the target are dropped as usual.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EmptiedTarget {
    /// They are copied from the first offset on, below which the target still has them. Clients have moved between the two clusters, so
    /// the target is a standby and must get everything.
    RefillBetween(i64, i64),
    /// They are entered into the ledger. Applications and other flows may write to the target, so a copy could double a record, or put
    /// an old value behind a new one.
    ReportUntil(i64),
}

impl EmptiedTarget {
    /// The source offset from which on it no longer applies.
    pub fn end(self) -> i64 {
        let (Self::RefillBetween(_, end) | Self::ReportUntil(end)) = self;
        end
    }

    /// After the source has lost its records from `offset` on.
    pub(crate) fn truncated(self, offset: i64) -> Self {
        match self {
            Self::RefillBetween(from, end) => Self::RefillBetween(from, end.min(offset)),
            Self::ReportUntil(end) => Self::ReportUntil(end.min(offset)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_does_not_cover_records_that_replace_lost_ones() {
        assert_eq!(EmptiedTarget::RefillBetween(0, 10).truncated(4), EmptiedTarget::RefillBetween(0, 4));
        assert_eq!(EmptiedTarget::ReportUntil(10).truncated(12), EmptiedTarget::ReportUntil(10));
    }
}
