//! Decides what a planned move does with the records that exist only at its destination, and when. The rule is the same in both directions.

use crate::operation::Unsent;

/// What is known about these records, and about the flow that would copy them.
#[derive(Clone, Copy, Debug, Default)]
pub struct UnsentRecords {
    pub count: u64,
    /// Some are in topics with `offsets = "same"`.
    pub keeps_offsets: bool,
    /// Some are in compacted topics. This matters only for a replay.
    pub is_compacted: bool,
    /// Their logs also have copies without a producer id, which the flow would take for further records.
    pub is_among_anonymous_copies: bool,
    /// The flow can run while the opposite one does, because that one recognizes its copies.
    pub can_copy_during_move: bool,
}

/// What becomes of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Settlement {
    Nothing,
    Drop,
    Export,
    ReplayNow,
    /// Only while the other side accepts no writes is it known which keys have newer values there.
    ReplayWhenClosed,
    /// The flow copies them when it resumes.
    ReplayAfterMove,
}

/// The values of `--unsent` that complete a sentence which has named `drop`. Records that must keep their offsets cannot be replayed.
pub fn choices_after_drop(keeps_offsets: bool) -> &'static str {
    if keeps_offsets { " or `export`" } else { ", `export` or `replay`" }
}

/// Why the user has to choose again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unsettled {
    #[error("{count} records never reached the target; repeat the failback with `--unsent drop`{}", choices_after_drop(*.keeps_offsets))]
    Undecided { count: u64, keeps_offsets: bool },
    #[error(
        "a replay would also bring back the copies of a flow with `delivery = \"at_least_once\"`; use `--unsent export` or `drop`"
    )]
    AnonymousCopies,
    #[error(
        "a replay would give records other offsets in topics with `offsets = \"same\"`; use `--unsent export` or `drop`"
    )]
    EqualOffsets,
}

impl UnsentRecords {
    pub fn settlement(self, choice: Unsent) -> Result<Settlement, Unsettled> {
        match choice {
            _ if self.count == 0 => Ok(Settlement::Nothing),
            Unsent::Ask => Err(Unsettled::Undecided { count: self.count, keeps_offsets: self.keeps_offsets }),
            Unsent::Drop => Ok(Settlement::Drop),
            Unsent::Export => Ok(Settlement::Export),
            Unsent::Replay if self.is_among_anonymous_copies => Err(Unsettled::AnonymousCopies),
            Unsent::Replay if self.keeps_offsets => Err(Unsettled::EqualOffsets),
            Unsent::Replay if !self.can_copy_during_move => Ok(Settlement::ReplayAfterMove),
            Unsent::Replay if self.is_compacted => Ok(Settlement::ReplayWhenClosed),
            Unsent::Replay => Ok(Settlement::ReplayNow),
        }
    }

    /// Whether the choice may make the flow skip some of them.
    pub fn may_be_left_out(self, choice: Unsent) -> bool {
        match self.settlement(choice) {
            Ok(Settlement::Nothing) | Err(_) => false,
            Ok(Settlement::Drop | Settlement::Export) => true,
            Ok(_) => self.is_compacted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replay_waits_or_is_refused_if_it_could_do_harm() {
        let plain = UnsentRecords { count: 3, can_copy_during_move: true, ..UnsentRecords::default() };
        let (compacted, equal) =
            (UnsentRecords { is_compacted: true, ..plain }, UnsentRecords { keeps_offsets: true, ..plain });
        for (records, choice, expected, may_be_left_out) in [
            (UnsentRecords::default(), Unsent::Ask, Ok(Settlement::Nothing), false),
            (plain, Unsent::Ask, Err(Unsettled::Undecided { count: 3, keeps_offsets: false }), false),
            (plain, Unsent::Drop, Ok(Settlement::Drop), true),
            (equal, Unsent::Export, Ok(Settlement::Export), true),
            (plain, Unsent::Replay, Ok(Settlement::ReplayNow), false),
            (compacted, Unsent::Replay, Ok(Settlement::ReplayWhenClosed), true),
            (
                UnsentRecords { can_copy_during_move: false, ..compacted },
                Unsent::Replay,
                Ok(Settlement::ReplayAfterMove),
                true,
            ),
            (equal, Unsent::Replay, Err(Unsettled::EqualOffsets), false),
            (
                UnsentRecords { is_among_anonymous_copies: true, ..plain },
                Unsent::Replay,
                Err(Unsettled::AnonymousCopies),
                false,
            ),
        ] {
            assert_eq!(
                (records.settlement(choice), records.may_be_left_out(choice)),
                (expected, may_be_left_out),
                "{records:?}"
            );
        }
    }
}
