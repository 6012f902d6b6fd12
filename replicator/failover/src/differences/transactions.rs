//! The open transactions of a gateway's clients, which no move can take along.

use super::{Difference, Kind, State};
use crate::readiness::facts::Facts;

/// The name of that difference. If it is accepted, a planned move aborts the transactions that do not end in time.
pub const OPEN_TRANSACTIONS: &str = "transaction/open";

pub(super) fn compare(facts: &Facts, found: &mut Vec<Difference>) {
    if matches!(&facts.gateway, Some(Ok(gateway)) if gateway.has_transactional_ids) {
        let text = "a transaction of the gateway's clients that stays open cannot move, so either it or a planned move is aborted";
        found.push(
            Difference::new(Kind::Transaction, &["open"], State::LeftOut, text.to_owned())
                .with_fix("stop the producers that always have an open transaction before a planned move")
                .with_values(Some("open"), None::<&str>),
        );
    }
}
