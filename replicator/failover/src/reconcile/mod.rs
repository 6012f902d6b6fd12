//! What has yet to be done so that both clusters are as their [`Placement`] says. The rules are the same in both directions.
//!
//! Each action is idempotent, and establishes one condition. Most conditions can lapse, so a daemon relies only on those that it has seen
//! itself, and whoever takes over checks them again. The few actions that must not be repeated leave a mark in the placement.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::operation::{Operation, OperationKind, Side, Step, Unsent};
use crate::placement::{Course, Phase, Placement, Request};
use crate::topic_set::TopicSet;

/// If Strait fails to give a standby its copy, it tries again after this time, up to `MOST_ATTEMPTS` times.
const RETRY_AFTER_MS: i64 = 30_000;
pub(crate) const MOST_ATTEMPTS: u32 = 5;

/// Something that a request does at its *origin*, where its topics work when it begins, or at the other cluster, its *destination*.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::VariantArray)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    Check,
    /// Nothing is copied from the destination.
    StopCopyBack,
    /// The destination accepts no writes.
    CloseStandby,
    /// What only the destination has is set aside, and what it has lost is known.
    Examine,
    /// The origin is copied to the destination.
    FeedStandby,
    Replay,
    CatchUp,
    CopyCanary,
    PrepareGateways,
    /// What would keep producers waiting is done, and what would make the move fail is refused.
    PrepareClosing,
    /// The destination has the ACLs and the schemas that clients need, and is still closed. The origin takes no new schemas.
    PrepareSides,
    SeatClients,
    HoldGateways,
    /// The destination has the offsets of the groups as far as they are known without the origin.
    CommitGroups,
    Close,
    AwaitQuiet,
    Drain,
    CarryClients,
    Open,
    SwitchGateways,
    /// The active side takes new schemas.
    OpenRegistry,
    MoveGroups,
    WriteCanary,
    AwaitClients,
    /// The standby is closed as it is between moves.
    FinishClosing,
    AwaitGroups,
    SendClientsAway,
    Compare,
    /// Nothing is copied from the origin.
    StopCopy,
    /// The destination is copied to the origin.
    Feed,
    /// The status that follows the request has a verdict.
    Conclude,
    /// After an abort, the origin accepts writes again.
    Reopen,
    ReleaseGateways,
}

/// What the daemon that carries out a request does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    Do(Action),
    Enter(Phase),
    End,
}

/// `seen` has the conditions that the caller has established itself, or given up. `None` means that no request is pending.
pub fn next(placement: &Placement, seen: &BTreeSet<Action>) -> Option<Next> {
    let request = placement.pending()?;
    let Operation { kind, options, is_drill, has_gateways, keeps_both_flows, .. } = request.operation;
    let (is_planned, holds_clients) = (request.is_planned(), request.operation.holds_clients());
    let lacks = |action: Action, is_wanted: bool| {
        let is_wanted = is_wanted && !(keeps_both_flows && action.turns_copy());
        (is_wanted && !request.marks.contains(&action) && !seen.contains(&action)).then_some(Next::Do(action))
    };
    // Clients may have worked at the destination, so it has to follow the origin before anything else can happen.
    let revives = kind.leaves() == Side::Target && !request.marks.contains(&Action::FeedStandby);

    let next = match (placement.phase(), &request.course) {
        (Phase::Serving, Course::Asked) if kind == OperationKind::Failover => lacks(Action::Check, true)
            .or(lacks(Action::CopyCanary, is_drill))
            .or(lacks(Action::HoldGateways, has_gateways))
            .or(lacks(Action::CommitGroups, true))
            .or(Some(Next::Enter(Phase::Leaving))),
        (Phase::Serving, Course::Asked) => lacks(Action::Check, is_planned)
            .or(lacks(Action::StopCopyBack, revives || kind == OperationKind::Promote))
            .or(lacks(Action::CloseStandby, revives))
            .or(lacks(Action::Examine, revives))
            .or(lacks(Action::FeedStandby, revives))
            .or(lacks(Action::Conclude, !is_planned))
            .or(lacks(
                Action::Replay,
                kind == OperationKind::Failback || is_planned && options.unsent == Unsent::Replay,
            ))
            .or(lacks(Action::CatchUp, kind == OperationKind::Failback))
            .or(lacks(Action::CopyCanary, is_planned && is_drill))
            .or(lacks(Action::PrepareGateways, holds_clients))
            .or(lacks(Action::PrepareClosing, is_planned))
            .or(lacks(Action::PrepareSides, holds_clients))
            .or(lacks(Action::SeatClients, holds_clients))
            .or(is_planned.then_some(Next::Enter(Phase::Leaving))),
        // The clients of a gateway are held before their side is closed, so that they never meet the denial. Whatever takes longer
        // in a larger installation comes before that, or after they have been let go.
        (Phase::Leaving, _) => lacks(Action::HoldGateways, holds_clients)
            .or(lacks(Action::Close, true))
            .or(lacks(Action::AwaitQuiet, is_planned))
            .or(lacks(Action::Drain, is_planned))
            .or(lacks(Action::StopCopy, !is_planned))
            .or(lacks(Action::CarryClients, has_gateways))
            .or(Some(Next::Enter(Phase::Opening))),
        (Phase::Opening, _) => lacks(Action::Open, true)
            .or(lacks(Action::SwitchGateways, has_gateways))
            .or(Some(Next::Enter(Phase::MovingGroups))),
        (Phase::MovingGroups, _) => lacks(Action::OpenRegistry, holds_clients)
            .or(lacks(Action::MoveGroups, is_planned))
            .or(lacks(Action::WriteCanary, is_drill))
            .or(lacks(Action::AwaitClients, is_drill))
            .or(lacks(Action::FinishClosing, holds_clients))
            .or(lacks(Action::AwaitGroups, is_planned))
            .or(lacks(Action::SendClientsAway, is_planned))
            .or(lacks(Action::Compare, is_planned))
            .or(Some(Next::Enter(Phase::Serving))),
        // The copy turns round only now, because groups at the origin would read the returning records twice.
        (Phase::Serving, Course::Moved) => lacks(Action::StopCopy, is_planned)
            .or(lacks(Action::Feed, is_planned && placement.site(&request.origin).wants_copy))
            .or(lacks(Action::Conclude, true)),
        (Phase::Serving, Course::Aborted { .. }) => lacks(Action::Reopen, request.leaving_since_ms.is_some())
            .or(lacks(Action::ReleaseGateways, has_gateways))
            .or(lacks(Action::OpenRegistry, request.is_preparing_sides))
            .or(lacks(Action::FinishClosing, request.is_preparing_sides)),
    };
    Some(next.unwrap_or(Next::End))
}

/// Something that any daemon may do for a pair that has no pending request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chore<'a> {
    /// Opens a cluster that a request could not open.
    Open(&'a str),
    /// Gives that up, because clients have moved on from there.
    LeaveClosed(&'a str),
    /// Closes a cluster that a failover has left.
    Close(&'a str),
    /// Asks for a reverse, so that this cluster gets its copy.
    Follow(&'a str),
}

/// What a daemon has seen of one cluster of such a pair.
#[derive(Clone, Copy, Debug, Default)]
pub struct Seen {
    pub answers: bool,
    /// A later request of another pair concerns this cluster, so its clients may have left.
    pub is_claimed_by_others: bool,
    /// Unsent records were counted here, and are not set aside.
    pub lacks_aside: bool,
}

/// The chores that can be done now. None depends on another.
pub fn chores<'a>(placement: &'a Placement, seen: impl Fn(&str) -> Seen, now_ms: i64) -> Vec<Chore<'a>> {
    let mut chores = Vec::new();
    for cluster in [placement.home(), placement.away()].into_iter().filter(|_| placement.pending().is_none())
    {
        let (site, here, other) = (placement.site(cluster), seen(cluster), placement.other(cluster));
        let are_both_up = here.answers && seen(other).answers;
        match &site.must_open {
            Some(_) if here.is_claimed_by_others => chores.push(Chore::LeaveClosed(cluster)),
            // Only a failover opens a side without reading the other one.
            Some(by) if are_both_up || here.answers && by.is_emergency() => chores.push(Chore::Open(cluster)),
            _ => {}
        }
        if !are_both_up || !placement.allows_reverse(cluster) {
            continue;
        }
        chores.extend(site.must_close.then_some(Chore::Close(cluster)));
        let lacks_copy = site.wants_copy && (site.is_unexamined || placement.lacks_copy_at(cluster));
        let is_unfinished =
            !placement.lacks_copy_at(cluster) && (!site.blocked_by.is_empty() || here.lacks_aside);
        let (attempts, aborted_at_ms) = site.attempts;
        if (lacks_copy || is_unfinished)
            && attempts < MOST_ATTEMPTS
            && aborted_at_ms < now_ms - RETRY_AFTER_MS
        {
            chores.push(Chore::Follow(cluster));
        }
    }
    chores
}

/// The steps that an operation shows if nothing goes wrong.
pub fn planned_steps(operation: &Operation) -> Vec<Step> {
    let origin = if operation.kind.leaves() == Side::Source { "source" } else { "target" };
    let mut placement = Placement::new("source", "target");
    placement.begin(Request::new(operation, origin, TopicSet::ALL));
    let (mut seen, mut steps) = (BTreeSet::new(), Vec::new());
    loop {
        match next(&placement, &seen) {
            Some(Next::Do(action)) => {
                seen.insert(action);
                steps.extend(action.is_shown().then(|| action.step(operation.kind)));
            }
            Some(Next::Enter(phase)) => placement.enter(phase, 0),
            Some(Next::End) | None => return steps,
        }
    }
}

impl Action {
    /// Whether it must not be repeated, so that the placement notes it.
    pub(crate) fn is_marked(self) -> bool {
        use Action::{
            AwaitClients, Check, CommitGroups, CopyCanary, Feed, FeedStandby, MoveGroups, Open, Replay,
            WriteCanary,
        };
        matches!(
            self,
            Check
                | FeedStandby
                | Replay
                | CopyCanary
                | CommitGroups
                | Open
                | MoveGroups
                | WriteCanary
                | AwaitClients
                | Feed
        )
    }

    /// Whether it serves to end one direction of copying, or to begin the other.
    fn turns_copy(self) -> bool {
        use Action::{CloseStandby, Examine, Feed, FeedStandby, Replay, StopCopy, StopCopyBack};
        matches!(self, StopCopyBack | CloseStandby | Examine | FeedStandby | Replay | StopCopy | Feed)
    }

    /// Whether the journal has a step for it.
    pub fn is_shown(self) -> bool {
        !matches!(self, Self::PrepareClosing | Self::Conclude | Self::Reopen | Self::ReleaseGateways)
    }

    /// Its name in journals and reports, where clusters are called the source and the target of the operation's flow.
    pub fn step(self, kind: OperationKind) -> Step {
        let either = |outbound, inbound| if kind.leaves() == Side::Source { outbound } else { inbound };
        match self {
            Self::Check | Self::PrepareClosing | Self::Conclude => Step::Check,
            Self::StopCopyBack => either(Step::PauseReverse, Step::PauseFlow),
            Self::CloseStandby => either(Step::CloseTarget, Step::CloseSource),
            Self::Examine => Step::CountUnsent,
            Self::FeedStandby => either(Step::RunFlow, Step::RunReverse),
            Self::Replay => Step::SettleUnsent,
            Self::CatchUp => Step::CatchUpBack,
            Self::CopyCanary => Step::CopyCanary,
            Self::PrepareGateways => Step::PrepareGateways,
            Self::PrepareSides => Step::PrepareSides,
            Self::SeatClients => Step::SeatClients,
            Self::OpenRegistry => Step::OpenRegistry,
            Self::FinishClosing => Step::FinishClosing,
            Self::HoldGateways => Step::HoldGateways,
            Self::CommitGroups => Step::CommitGroups,
            Self::Close => either(Step::CloseSource, Step::CloseTarget),
            Self::AwaitQuiet => either(Step::AwaitQuietSource, Step::AwaitQuietTarget),
            Self::Drain => either(Step::Drain, Step::DrainBack),
            Self::CarryClients => Step::CarryClients,
            Self::Open => either(Step::OpenTarget, Step::OpenSource),
            Self::SwitchGateways => Step::SwitchGateways,
            Self::MoveGroups => either(Step::SyncGroups, Step::SyncGroupsBack),
            Self::WriteCanary => Step::WriteCanary,
            Self::AwaitClients => Step::AwaitClients,
            Self::AwaitGroups => either(Step::AwaitGroups, Step::AwaitGroupsBack),
            Self::SendClientsAway => Step::SendClientsAway,
            Self::Compare => either(Step::Compare, Step::CompareBack),
            Self::StopCopy => either(Step::PauseFlow, Step::PauseReverse),
            Self::Feed => either(Step::RunReverse, Step::RunFlow),
            Self::Reopen => either(Step::OpenSource, Step::OpenTarget),
            Self::ReleaseGateways => Step::ReleaseGateways,
        }
    }
}

#[cfg(test)]
mod tests;
