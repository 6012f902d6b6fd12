//! What Strait has said in its status, its ledgers and its reports.

use std::collections::BTreeMap;

use super::LogId;
use crate::check::{ActiveSide, FlowStatus, PartitionStatus, Protection, Readiness};
use crate::history::{Pair, Topic};

/// Source offsets that Strait has named as lost or unsent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Named {
    pub(crate) flow: Pair,
    pub(crate) log: LogId,
    pub(crate) first_offset: i64,
    pub(crate) last_offset: i64,
    /// `None` if a report counts the records as unsent.
    pub(crate) reason: Option<String>,
}

/// What the running daemons say now.
#[derive(Clone, Debug, Default)]
pub(crate) struct Status {
    /// With the number of the daemon.
    pub(crate) flows: Vec<(usize, FlowStatus)>,
    pub(crate) partitions: Vec<(Pair, PartitionStatus)>,
    pub(crate) active: BTreeMap<Pair, ActiveSide>,
    /// Only at the end of a history.
    pub(crate) readiness: Vec<(usize, Pair, Readiness)>,
    /// The sets of topics of each daemon, likewise.
    pub(crate) health: Vec<Vec<Protection>>,
    /// What each flow from east names as the active cluster of each topic, likewise.
    pub(crate) active_topics: Vec<(Pair, Topic, ActiveSide)>,
}

impl Status {
    pub(crate) fn of(&self, pair: Pair) -> impl Iterator<Item = &FlowStatus> {
        self.flows.iter().map(|(_, flow)| flow).filter(move |flow| flow.pair() == pair)
    }
}
