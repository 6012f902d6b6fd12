//! The differences that a person has accepted. The flow's target stores them, so they survive the loss of the active side.

use std::collections::BTreeMap;

use strait_failover::differences::Acceptance;

use super::FailoverContext;
use crate::control::Document;

/// A series by the name of the difference.
pub(super) const ACCEPTANCES: &Document<Acceptance> = &Document::new("accepted-difference/");

pub(super) fn stored(context: &FailoverContext, flow: &str) -> BTreeMap<String, Acceptance> {
    context.control.intact_documents(flow, ACCEPTANCES)
}

/// For a difference whose values never change.
pub(super) fn is_accepted(context: &FailoverContext, flow: &str, name: &str) -> bool {
    stored(context, flow).contains_key(name)
}
