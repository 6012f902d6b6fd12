//! Which remote topics may get records, and why the others must wait for their ACLs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use strait_replicator_core::acl_plan::Exposure;
use strait_wire::ids::Uuid;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::configuration::Flow;
use crate::status::TopicState;

/// A topic that has waited this long for the ACL sync needs a person.
const PATIENCE: Duration = Duration::from_secs(15);

/// The result of comparing the ACLs, for all shards of a flow in this daemon.
#[derive(Clone, Default)]
pub(super) struct Admissions(pub(super) Arc<Mutex<Compared>>);

#[derive(Default)]
pub(super) struct Compared {
    /// The remote topics that may get records, each with the id of its original. From then on, the ACL sync keeps them closed.
    pub(super) admitted: BTreeMap<String, Uuid>,
    /// The others of the last comparison.
    pub(super) withheld: BTreeMap<String, Withheld>,
    pub(super) at: Option<Instant>,
}

/// Why a remote topic is neither created nor written to.
#[derive(Clone)]
pub(super) struct Withheld {
    /// An error says why the clusters could not be compared.
    pub(super) cause: Result<Exposure, String>,
    pub(super) since: Instant,
}

impl Withheld {
    pub(super) fn state(&self) -> TopicState {
        let is_lasting = matches!(self.cause, Ok(Exposure::NoAuthorizer | Exposure::HiddenAcls));
        if is_lasting || self.since.elapsed() >= PATIENCE { TopicState::Refused } else { TopicState::Waiting }
    }

    pub(super) fn reason(&self, flow: &Flow, remote: &str) -> String {
        let (id, Flow { source, target, .. }) = (flow.id(), flow);
        let sync = format!(
            "`strait status {id} acls` shows why the ACL sync has not created it; you can also create it yourself"
        );
        match &self.cause {
            Ok(Exposure::NoAuthorizer) => format!(
                "{source} has an authorizer and {target} has none, so every client of {target} could read the copy. Give {target} an \
                 authorizer, or accept this with `strait flow update {id} sync_topic_acls=false`"
            ),
            Ok(Exposure::HiddenAcls) => format!(
                "{target} may let everybody read a topic that has no ACL, and Strait may not list its ACLs. Grant Strait Describe and Alter \
                 on the cluster {target}, or guard {remote} yourself and set `sync_topic_acls = false`"
            ),
            Ok(Exposure::NoAcl) => format!(
                "{remote} needs an ACL at {target}, where everybody may be allowed to read it otherwise. {sync}"
            ),
            Ok(Exposure::MissingDeny { principal }) => {
                format!(
                    "{remote} needs the ACL with which {source} denies {principal} the Read operation, because {target} allows it. {sync}"
                )
            }
            Err(error) => format!("Strait could not compare the ACLs of {source} and {target}: {error}"),
        }
    }
}
