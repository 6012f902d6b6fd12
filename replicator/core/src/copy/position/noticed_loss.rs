//! A loss at which a partition has stopped. It is stored with the position, because a log that has grown since may no longer show it.

const LOST_FROM: &str = "#lost:";
const SHORT_END: &str = "#short:";
/// Each is followed by the offset and the leader epoch.
const TRUNCATIONS: [(&str, TruncationKind); 4] = [
    ("#shortened:", TruncationKind::Shortened),
    ("#shortened-earlier:", TruncationKind::ShortenedEarlier),
    ("#replaced:", TruncationKind::Replaced),
    ("#replaced-earlier:", TruncationKind::ReplacedEarlier),
];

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
    /// The log ends at the offset, and may have other records before it. No leader epoch was known to compare.
    ShortenedEarlier,
    /// The log has other records from the offset on.
    Replaced,
    /// The log has other records from some earlier offset on, which the source can't name.
    ReplacedEarlier,
}

impl NoticedLoss {
    /// After a loss at the target: the offset from which on nothing of the earlier copy is left.
    pub fn kept_end(self) -> Option<i64> {
        self.lost_from.into_iter().chain(self.short_end).min()
    }

    pub(super) fn to_names(self) -> impl Iterator<Item = String> {
        let at_source = TRUNCATIONS.into_iter().filter_map(move |(name, kind)| {
            let truncation = self.at_source.filter(|truncation| truncation.kind == kind)?;
            Some(format!("{name}{}:{}", truncation.offset, truncation.leader_epoch))
        });
        at_source
            .chain(self.lost_from.map(|offset| format!("{LOST_FROM}{offset}")))
            .chain(self.short_end.map(|offset| format!("{SHORT_END}{offset}")))
    }

    pub(super) fn from_names<'a>(names: impl Iterator<Item = &'a str> + Clone) -> Self {
        let after = |prefix: &str| names.clone().find_map(|name| name.strip_prefix(prefix));
        let at_source = TRUNCATIONS.into_iter().find_map(|(name, kind)| {
            let (offset, leader_epoch) = after(name)?.split_once(':')?;
            Some(Truncation { offset: offset.parse().ok()?, leader_epoch: leader_epoch.parse().ok()?, kind })
        });
        let offset = |prefix| after(prefix)?.parse().ok();
        Self { lost_from: offset(LOST_FROM), short_end: offset(SHORT_END), at_source }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sign_is_the_same_after_it_was_stored() {
        let at_source =
            TRUNCATIONS.map(|(_, kind)| Some(Truncation { offset: 1 << 40, leader_epoch: -1, kind }));
        for at_source in at_source.into_iter().chain([None]) {
            for (lost_from, short_end) in [(None, None), (Some(0), None), (Some(7), Some(1 << 40))] {
                let loss = NoticedLoss { lost_from, short_end, at_source };
                let names = Vec::from_iter(loss.to_names());
                assert_eq!(NoticedLoss::from_names(names.iter().map(String::as_str)), loss);
            }
        }
    }
}
