//! What differs between the active side of a flow and its standby.
//!
//! [`list`] is the one comparison. The checks of readiness, and through them the verdict, are views of its result, and so are the
//! refusal of a planned move, the dry run and the report. Each difference has a stable name, and a [`State`] that says who removes it.

// Topics, partitions and replicas.
mod topics;
// The effective configs of topics.
mod configs;
// Records, and where logs start.
mod records;
// The offsets of groups.
mod groups;
// Transactions that stay open.
mod transactions;
// ACLs, users and quotas.
mod access;
// Schemas.
mod schemas;
// What the clients of a gateway depend on.
mod clients;

use std::collections::BTreeMap;
use std::fmt::{Display, Write};

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

use crate::readiness::Check;
use crate::readiness::facts::Facts;
pub use access::{PRESENT, quota_names};
pub use clients::GATEWAY_DOWN;
pub use configs::{COMPARED_CONFIGS, ConfigPair, ConfigPolicy};
pub use transactions::OPEN_TRANSACTIONS;

/// A stored or served list has at most so many differences in each state.
const MOST_IN_A_STATE: usize = 200;
/// A sentence describes so many differences, and counts the others.
const MOST_DESCRIBED: usize = 5;
/// A periodic sync is overdue after so many intervals and this time.
const LATE_ROUNDS: i64 = 3;
const LATE_MS: i64 = 10_000;
/// The last part of the name of what only the instance with the first shard knows.
const ELSEWHERE: &str = "elsewhere";

/// What a difference is about. Its name begins with this word, unless it is about something that could not be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[schema(as = SubjectOfDifference)]
pub enum Kind {
    Topic,
    Partitions,
    Replicas,
    Config,
    LogStart,
    /// Records that have yet to be copied.
    Records,
    /// Records that will never be copied, or whose copies differ.
    Loss,
    /// Records that another producer has written to the standby.
    Strays,
    Group,
    Transaction,
    Acl,
    User,
    Quota,
    Schema,
    /// Something that the clients of a gateway depend on.
    Client,
}

impl Kind {
    /// The check of readiness that shows it. The checks `lag` and `partitions` judge the running copy itself.
    pub fn check(self) -> Option<Check> {
        match self {
            Self::Topic | Self::Partitions | Self::Replicas | Self::Config => Some(Check::RemoteTopics),
            Self::LogStart | Self::Records | Self::Transaction => None,
            Self::Loss => Some(Check::Losses),
            Self::Strays => Some(Check::OtherWriters),
            Self::Group => Some(Check::Groups),
            Self::Acl | Self::User | Self::Quota => Some(Check::Permissions),
            Self::Schema => Some(Check::Schemas),
            Self::Client => Some(Check::Gateways),
        }
    }
}

/// Who removes a difference, and what it holds up until then. The most urgent state comes first.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, IntoStaticStr, ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[schema(as = StateOfDifference)]
pub enum State {
    /// The flow is not protected, and a planned move is refused.
    Blocking,
    /// The same, even with `force`, because a move would delete records or give them the wrong schemas.
    BlocksMove,
    /// Only a person can remove or accept it. The flow is not protected until then, but a move is possible.
    Warning,
    /// Strait could not read one of the sides, or has yet to. A failed read counts like a warning, and otherwise the verdict is unknown.
    Unknown,
    /// A person has accepted these very values.
    Accepted,
    /// A move removes it.
    UntilMove,
    /// The running flow removes it.
    Lag,
    /// The flow leaves it out, by its settings or because it never removes what others have put at the standby.
    LeftOut,
}

/// One thing that the standby does not hold as the active side does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ClusterDifference)]
pub struct Difference {
    /// Such as `user/shop/SCRAM-SHA-512`. Topics are named as at the active side.
    pub name: String,
    pub kind: Kind,
    pub state: State,
    pub found: String,
    /// What to do about it; empty if nothing has to be done.
    pub fix: String,
    /// What the active side holds; null if it lacks the thing, or if there is no single value.
    pub active: Option<String>,
    /// The same for the standby.
    pub standby: Option<String>,
    /// The command that accepts it; null if it cannot or need not be accepted.
    pub accept_with: Option<String>,
    pub accepted: Option<Acceptance>,
}

/// A person's decision to live with one difference. It ends when either value changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Acceptance {
    pub active: Option<String>,
    pub standby: Option<String>,
    pub by: String,
    pub reason: String,
    /// Milliseconds since 1970.
    pub at_ms: i64,
}

/// The differences between the source of a flow and its target, the most urgent first.
pub fn list(facts: &Facts) -> Vec<Difference> {
    let mut found = Vec::new();
    topics::compare(facts, &mut found);
    records::compare_losses(facts, &mut found);
    if let Some(next_step) = &facts.next_step_if_inactive {
        let text = format!("this flow compares little, because clients have moved to {}", facts.target.alias);
        found.push(Difference::unread(Kind::Records, &["inactive"], text).with_fix(next_step));
    } else {
        records::compare(facts, &mut found);
        groups::compare(facts, &mut found);
        transactions::compare(facts, &mut found);
        access::compare(facts, &mut found);
        schemas::compare(facts, &mut found);
        clients::compare(facts, &mut found);
    }
    found.iter_mut().for_each(|one| one.apply(&facts.acceptances, &facts.flow));
    distinct(found)
}

/// One list from those of several workers. `has_first_shard` says that one of them syncs groups, permissions and schemas.
pub(crate) fn merged(lists: impl Iterator<Item = Difference>, has_first_shard: bool) -> Vec<Difference> {
    distinct(lists.filter(|one| !(has_first_shard && one.is_compared_elsewhere())).collect())
}

/// Keeps the most urgent difference of each name, and sorts them by urgency.
fn distinct(mut found: Vec<Difference>) -> Vec<Difference> {
    found.sort_by(|one, other| (&one.name, one.state).cmp(&(&other.name, other.state)));
    found.dedup_by(|later, first| later.name == first.name);
    found.sort_by_key(|one| one.state);
    found
}

/// Cuts a list to a size that can be stored. Returns how many differences it has lost.
pub(crate) fn shorten(found: &mut Vec<Difference>) -> usize {
    let (before, mut counts) = (found.len(), BTreeMap::<State, usize>::new());
    found.retain(|one| {
        let count = counts.entry(one.state).or_default();
        *count += 1;
        *count <= MOST_IN_A_STATE
    });
    before - found.len()
}

/// What a person should know before a move: the differences that neither the flow nor the move removes.
pub fn remaining(found: impl IntoIterator<Item = Difference>) -> Vec<String> {
    let mut found = distinct(found.into_iter().filter(Difference::outlasts_move).collect());
    let others = found.split_off(found.len().min(2 * MOST_DESCRIBED)).len();
    let others = (others > 0).then(|| format!("`strait status differences` lists {others} more differences"));
    found.iter().map(Difference::describe).chain(others).collect()
}

/// The first differences and the fix of the first one, in two sentences. `None` if there is none.
pub fn summary<'a>(found: impl IntoIterator<Item = &'a Difference>) -> Option<String> {
    let mut found = found.into_iter().peekable();
    let fix = &found.peek()?.fix;
    let mut texts = Vec::from_iter(found.by_ref().take(MOST_DESCRIBED).map(|one| one.found.clone()));
    texts.extend(Some(found.count()).filter(|more| *more > 0).map(|more| format!("and {more} more")));
    Some(format!("{}. To continue, {fix}", texts.join("; ")))
}

impl Difference {
    fn new(kind: Kind, parts: &[&str], state: State, found: String) -> Self {
        let (name, fix) = (name_of(kind.into(), parts), String::new());
        Self { name, kind, state, found, fix, active: None, standby: None, accept_with: None, accepted: None }
    }

    /// Something that has not been compared.
    fn unread(kind: Kind, parts: &[&str], found: String) -> Self {
        let name = name_of("unknown", &[&[kind.into()], parts].concat());
        Self { name, ..Self::new(kind, &[], State::Unknown, found) }
    }

    /// `what` ends with a verb, such as "the ACLs are".
    fn unknown(kind: Kind, parts: &[&str], what: &str, reason: &str) -> Self {
        Self::unread(kind, parts, format!("{what} not known: {reason}"))
            .with_fix("remove the cause, and evaluate readiness again")
    }

    /// The same for a read that has failed. Some clusters never allow it, so a person can accept that.
    fn unreadable(kind: Kind, parts: &[&str], what: &str, reason: &str) -> Self {
        Self::unknown(kind, parts, what, reason).with_values(Some("unknown"), Some("unknown"))
    }

    fn synced_elsewhere(kind: Kind, what: &str) -> Self {
        let found = format!("another instance syncs {what}, so their state is not known here");
        Self::unread(kind, &[ELSEWHERE], found).with_fix(
            "ask the instance that runs the first shard; `strait tools worker list` shows the workers",
        )
    }

    /// Stands for the shards of a flow whose workers have no current report.
    pub(crate) fn unreported() -> Self {
        Self::unknown(Kind::Records, &["workers"], "some shards are", "their workers have no current report")
    }

    fn in_state(self, state: State) -> Self {
        Self { state, ..self }
    }

    fn with_fix(self, fix: impl Into<String>) -> Self {
        Self { fix: fix.into(), ..self }
    }

    fn with_values(self, active: Option<impl Display>, standby: Option<impl Display>) -> Self {
        let (active, standby) = (active.map(|one| one.to_string()), standby.map(|one| one.to_string()));
        Self { active, standby, ..self }
    }

    /// Only a difference with a value can be accepted by its name, because the acceptance is bound to the values.
    fn can_be_accepted(&self) -> bool {
        matches!(
            (self.state, self.kind),
            (State::Blocking | State::Warning | State::Unknown, _) | (State::LeftOut, Kind::Transaction)
        ) && (self.active.is_some() || self.standby.is_some())
    }

    /// Whether it waits for a person although it lets a move pass. The others that do so fail a check of readiness.
    pub fn awaits_decision(&self) -> bool {
        matches!(self.state, State::Warning | State::Unknown) && self.accept_with.is_some()
    }

    /// Whether Strait has yet to compare something on which the verdict depends. It measures the lag apart from this list, and can
    /// never compare a SCRAM password.
    pub fn awaits_comparison(&self) -> bool {
        self.state == State::Unknown
            && self.accept_with.is_none()
            && self.kind.check().is_some()
            && !self.is_compared_elsewhere()
            && self.name != clients::PASSWORDS
    }

    fn is_compared_elsewhere(&self) -> bool {
        self.state == State::Unknown && self.name.rsplit('/').next() == Some(ELSEWHERE)
    }

    /// Why a person cannot accept it by its name. `None` if they can, or have done so.
    pub fn obstacle_to_acceptance(&self) -> Option<String> {
        let Self { name, fix, .. } = self;
        match (&self.accept_with, self.state) {
            _ if self.can_be_accepted() || self.accepted.is_some() => None,
            (Some(command), _) => Some(format!("{name} is accepted by its topic: run `{command}`")),
            (None, State::Blocking | State::BlocksMove) => Some(format!("{name} cannot be accepted; {fix}")),
            (None, _) => Some(format!("{name} holds nothing up, so there is nothing to accept")),
        }
    }

    /// Takes a stored acceptance into account, or else says how to give one.
    pub fn apply(&mut self, acceptances: &BTreeMap<String, Acceptance>, flow: &str) {
        if !self.can_be_accepted() {
            return;
        }
        match acceptances
            .get(&self.name)
            .filter(|one| one.active == self.active && one.standby == self.standby)
        {
            Some(acceptance) => {
                (self.state, self.accept_with, self.accepted) =
                    (State::Accepted, None, Some(acceptance.clone()));
                self.fix.clear();
            }
            None => {
                let quote = if self.name.contains('*') { "'" } else { "" };
                self.accept_with = Some(format!("strait repair accept {flow} {quote}{}{quote}", self.name));
            }
        }
    }

    /// How to remove it, and how to accept it instead.
    pub fn advice(&self) -> String {
        match &self.accept_with {
            Some(command) => format!("{}; to accept the difference, run `{command}`", self.fix),
            None => self.fix.clone(),
        }
    }

    /// What was found, and who has accepted it.
    pub fn describe(&self) -> String {
        match &self.accepted {
            None => self.found.clone(),
            Some(Acceptance { by, reason, .. }) if reason.is_empty() => {
                format!("{} (accepted by {by})", self.found)
            }
            Some(Acceptance { by, reason, .. }) => format!("{} (accepted by {by}: {reason})", self.found),
        }
    }

    /// Whether applications would meet it after a move. They do not meet the topics and ACLs that a flow was told to leave out.
    pub fn outlasts_move(&self) -> bool {
        match self.state {
            State::Blocking | State::BlocksMove | State::Warning | State::Accepted => true,
            State::LeftOut => matches!(self.kind, Kind::Config | Kind::LogStart),
            State::Unknown | State::UntilMove | State::Lag => false,
        }
    }
}

/// The parts come from clusters and their clients, so every byte that a shell or a terminal could interpret is encoded as in a URL.
fn name_of(first: &str, parts: &[&str]) -> String {
    let mut name = first.to_owned();
    for part in parts {
        name.push('/');
        for byte in part.bytes() {
            match byte.is_ascii_alphanumeric() || b"._-:@=,+*".contains(&byte) {
                true => name.push(char::from(byte)),
                false => _ = write!(name, "%{byte:02X}"),
            }
        }
    }
    name
}

/// A reason in parentheses, if there is one.
fn because(reason: &str) -> String {
    if reason.is_empty() { String::new() } else { format!(" ({reason})") }
}

#[cfg(test)]
mod tests;
