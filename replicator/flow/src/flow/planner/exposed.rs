//! Holds back the topics whose copies would be more open than their originals. So the ACLs come first, then the remote topic, and then
//! its records.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use strait_failover::way_back::has_moved;
use strait_replicator_core::acl_plan::{Copies, CopyOf, DefaultAccess, Exposure, exposures};
use tokio::time::{Instant, timeout};
use tracing::error;

use super::admissions::Withheld;
use super::listing::Listing;
use super::{PlanError, Planner, PlannerContext};
use crate::flow::acls::{is_closed_by_default, listed_acls};
use crate::flow::active_at_target::ActiveAtTarget;
use crate::status::TopicState;

/// A cluster that does not list its ACLs must not keep the other topics from following their leaders.
const COMPARISON_LIMIT: Duration = Duration::from_secs(10);

impl Planner {
    /// Finds the topics to hold back. A comparison by any shard serves for `max_age`.
    pub(super) async fn withhold_exposed(&mut self, listing: &Listing, max_age: Duration) {
        if !self.context.flow.sync_topic_acls {
            return self.withheld.clear();
        }
        let (admissions, is_first) =
            (self.context.listings.admissions.clone(), self.context.shard.is_first());
        let mut compared = admissions.0.lock().await;
        let id_of = |topic: &String| listing.source.topics.get(topic).map(|topic| topic.id);
        // A target that has lost a topic may have lost its ACLs too.
        let pending = listing.selected.iter().filter(|(topic, remote)| {
            compared.admitted.get(remote).copied() != id_of(topic)
                || is_first && !listing.target.topics.contains_key(remote)
        });
        let pending = self.guarded(listing, pending.map(|(topic, remote)| (topic, remote)));
        let is_known = compared.at.is_some_and(|at| at.elapsed() < max_age)
            && pending.keys().all(|remote| compared.withheld.contains_key(remote));
        if !pending.is_empty() && !is_known {
            let found = match timeout(COMPARISON_LIMIT, Box::pin(compare(&self.context, &pending))).await {
                Ok(found) => found.map_err(|error| error.to_string()),
                Err(_) => Err(format!("that took longer than {COMPARISON_LIMIT:?}")),
            };
            let earlier = std::mem::take(&mut compared.withheld);
            for (remote, CopyOf { topic, .. }) in &pending {
                match found
                    .as_ref()
                    .map(|found| found.get(remote).cloned())
                    .map_err(String::clone)
                    .transpose()
                {
                    None => compared.admitted.extend(id_of(topic).map(|id| (remote.clone(), id))),
                    Some(cause) => {
                        let since = earlier.get(remote).map_or_else(Instant::now, |one| one.since);
                        compared.admitted.remove(remote);
                        compared.withheld.insert(remote.clone(), Withheld { cause, since });
                    }
                }
            }
            compared.admitted.retain(|remote, _| {
                pending.contains_key(remote) || listing.target.topics.contains_key(remote)
            });
            compared.at = Some(Instant::now());
        }
        let withheld = compared.withheld.iter().filter(|(remote, _)| pending.contains_key(*remote));
        let withheld = BTreeMap::from_iter(withheld.map(|(remote, why)| (remote.clone(), why.clone())));
        if withheld.keys().any(|remote| !self.withheld.contains_key(remote)) {
            self.context.copies.send_modify(|_| {});
        }
        self.withheld = withheld;
        self.log_withheld();
    }

    /// Tells the ACL sync which remote topics it must keep closed. Those of deleted and deselected topics are among them.
    pub(super) fn name_copies(&self, listing: &Listing) {
        let selected = listing.selected.iter().map(|(topic, remote)| (topic, remote));
        let others = self.recorded_topics().filter(|(_, remote)| listing.target.topics.contains_key(*remote));
        let copies = self.guarded(listing, others.chain(selected));
        if self.context.copies.borrow().as_deref() != Some(&copies) {
            self.context.copies.send_replace(Some(Arc::new(copies)));
        }
    }

    /// Leaves out the topics at which clients work, because the target decides who may use those.
    fn guarded<'a>(
        &self,
        listing: &Listing,
        topics: impl Iterator<Item = (&'a String, &'a String)>,
    ) -> Copies {
        let (selection, active) =
            (&self.context.selection, ActiveAtTarget::of(&self.context.flow, &self.context.status));
        let is_in_use = |topic: &str, remote: &str| {
            listing.target.topics.contains_key(remote)
                && (active.has_clients_at(remote) || has_moved(selection, topic))
        };
        let copies =
            topics.filter(|(topic, remote)| selection.is_of_applications(topic) && !is_in_use(topic, remote));
        let of = |topic: &String, remote: &str| CopyOf {
            topic: topic.clone(),
            leads_back: self.is_original(listing, topic, remote),
        };
        copies.map(|(topic, remote)| (remote.clone(), of(topic, remote.as_str()))).collect()
    }

    /// Names one topic, because all of them often have the same reason.
    fn log_withheld(&mut self) {
        let mut refused = self.withheld.iter().filter(|(_, why)| why.state() == TopicState::Refused);
        let Some((topic, why)) = refused.next().filter(|_| self.context.shard.is_first()) else { return };
        let (reason, count) = (why.reason(&self.context.flow, topic), refused.count() + 1);
        if self.said.insert(format!("{topic}: {reason}")) {
            error!(code = "topic_refused", flow = %self.context.flow.id(), topic, count, reason, "topic is not copied");
        }
    }
}

/// The clusters' defaults are tested only for the copies that depend on them.
async fn compare(context: &PlannerContext, copies: &Copies) -> Result<BTreeMap<String, Exposure>, PlanError> {
    let (source, target) = tokio::join!(listed_acls(&context.source), listed_acls(&context.target));
    let (source, target) = (source.map_err(PlanError::Source)?, target.map_err(PlanError::Target)?);
    let mut default = DefaultAccess::default();
    let at_worst = exposures(copies, &source, &target, default);
    let depends =
        |remote: &String| matches!(at_worst.get(remote), Some(Exposure::NoAcl | Exposure::HiddenAcls));
    let dependent: Copies = copies.clone().into_iter().filter(|(remote, _)| depends(remote)).collect();
    if dependent.is_empty() {
        return Ok(at_worst);
    }
    default.is_target_closed = is_closed_by_default(&context.target, &context.shard.flow, &target)
        .await
        .map_err(PlanError::Target)?;
    if !default.is_target_closed {
        let at_source = (&context.source, &context.source_login);
        let is_open = context.listings.source_default.is_open(at_source, &context.shard, &source, &dependent);
        default.is_source_open = is_open.await.map_err(PlanError::Source)?;
    }
    Ok(exposures(copies, &source, &target, default))
}
