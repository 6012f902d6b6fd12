//! What is done once for a flow, by its first shard: groups, ACLs, quotas and users, heartbeats. With other settings
//! these tasks restart, while the copy continues.

use std::rc::Rc;
use std::sync::Arc;

use strait_replicator_core::acl_plan::AclRules;
use strait_replicator_core::principal_plan::PrincipalRules;
use tokio::sync::{Notify, mpsc};
use tracing::error;

use super::error::StartError;
use super::shared::Shared;
use crate::flow::acls::{AclContext, AclTask, MadeAcls, PassRequest};
use crate::flow::groups::{GroupContext, GroupTask};
use crate::flow::live::LiveFlow;
use crate::flow::mm2::heartbeats;
use crate::flow::offsets::translator::Translator;
use crate::flow::principals;
use crate::flow::principals::{MadePrincipals, PrincipalContext};
use crate::flow::provenance::FlowClusters;
use crate::flow::registry::FlowHandle;
use crate::flow::restore;

/// Questions about groups or ACLs that wait for an answer.
const QUESTIONS_WAITING: usize = 8;
/// Keys that only the copy follows.
const OF_COPY: [&str; 7] = [
    "paused_topics",
    "rate_limit_bytes",
    "rate_limit_hours",
    "refresh_interval_ms",
    "position_interval_ms",
    "initial_offset",
    "topic_initial_offsets",
];

/// What the flow created at the target before.
type Made = (MadeAcls, MadePrincipals);

/// Runs all of it until something fails that only a new start can fix.
pub(super) async fn run(shared: Rc<Shared>, translator: Translator, mut made: Made) {
    let mut live = shared.live();
    loop {
        let current = live.borrow_and_update().clone();
        let once = Once { shared: &shared, live: &current };
        let changed = async {
            // An error means that the flow ends.
            while live.changed().await.is_ok() {
                let keys = current.flow.changed_keys(&live.borrow_and_update().flow);
                if keys.iter().any(|key| !OF_COPY.contains(&key.name())) {
                    return;
                }
            }
            std::future::pending().await
        };
        let ran = tokio::select! {
            ran = once.tasks(&translator, made) => ran,
            () = changed => Ok(()),
        };
        let read = match ran {
            Ok(()) => restore::made(&shared.state, &shared.context.shard, &shared.clusters)
                .await
                .map_err(Into::into),
            Err(error) => Err(error),
        };
        made = match read {
            Ok(made) => made,
            Err(error) => {
                error!(code = "metadata_sync_failed", flow = %shared.context.shard, %error, "failed to resume the sync of groups, ACLs and heartbeats, restarting the flow");
                return;
            }
        };
    }
}

struct Once<'a> {
    shared: &'a Shared,
    live: &'a LiveFlow,
}

impl Once<'_> {
    /// All of it concurrently, continuing from the ACLs, quotas and users that the flow created before. REST can ask about
    /// groups from now on.
    async fn tasks(&self, translator: &Translator, (acls, principals): Made) -> Result<(), StartError> {
        let (acl_requests, requested) = mpsc::channel(QUESTIONS_WAITING);
        let groups = self.groups(translator, acl_requests)?;
        let acls = self.acls(acls);
        let principals = principals::run(self.principals(principals));
        let FlowClusters { source, target, .. } = self.shared.clusters.clone();
        let heartbeats = heartbeats::run(self.live.flow.clone(), source, target, self.shared.lease.clone());
        tokio::join!(groups.run(), acls.run(requested), principals, heartbeats);
        Ok(())
    }

    fn groups(
        &self,
        translator: &Translator,
        acls: mpsc::Sender<PassRequest>,
    ) -> Result<GroupTask, StartError> {
        let FlowClusters { source, target, .. } = self.shared.clusters.clone();
        let (group_questions, questions) = mpsc::channel(QUESTIONS_WAITING);
        let urgent = Arc::new(Notify::new());
        let handle = FlowHandle {
            urgent: urgent.clone(),
            source: source.clone(),
            target: target.clone(),
            translator: translator.clone(),
            groups: group_questions,
            acls,
            policy: self.live.selection.policy.clone(),
            source_alias: self.live.flow.name_of_source().to_owned(),
        };
        self.shared.context.registry.insert(self.live.flow.id(), handle);
        Ok(GroupTask::new(GroupContext {
            urgent,
            flow: self.live.flow.clone(),
            shard: self.shared.context.shard.clone(),
            source,
            target,
            route: self.shared.clusters.route(&self.live.flow),
            state: self.shared.state.clone(),
            translator: translator.clone(),
            lease: self.shared.lease.clone(),
            questions,
            take_over: self.shared.take_over.clone(),
            losses: self.shared.losses.clone(),
            status: self.shared.context.status.clone(),
        })?)
    }

    fn acls(&self, made: MadeAcls) -> AclTask {
        let FlowClusters { source, source_cluster_id, target, target_cluster_id } =
            self.shared.clusters.clone();
        AclTask::new(AclContext {
            flow: self.live.flow.clone(),
            rules: AclRules {
                selection: self.live.selection.clone(),
                source_alias: self.live.flow.name_of_source().to_owned(),
                source_cluster_id,
                target_cluster_id,
            },
            source,
            target,
            login: self.shared.context.target.clone(),
            source_login: self.shared.context.source.clone(),
            source_default: self.shared.context.listings.source_default.clone(),
            shard: self.shared.context.shard.clone(),
            copies: self.shared.copies.subscribe(),
            state: self.shared.state.clone(),
            made,
            lease: self.shared.lease.clone(),
            status: self.shared.context.status.clone(),
        })
    }

    fn principals(&self, made: MadePrincipals) -> PrincipalContext {
        let FlowClusters { source, source_cluster_id, target, target_cluster_id } =
            self.shared.clusters.clone();
        PrincipalContext {
            flow: self.live.flow.clone(),
            rules: PrincipalRules { flow: self.live.flow.id(), source_cluster_id, target_cluster_id },
            source,
            target,
            state: self.shared.state.clone(),
            made,
            lease: self.shared.lease.clone(),
            status: self.shared.context.status.clone(),
        }
    }
}
