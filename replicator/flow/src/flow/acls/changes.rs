//! Rules made and removed at the target. A rule is remembered before it is made and forgotten after it is removed, so
//! that one which the flow made is never taken for an operator's.

use strait_replicator_core::acl_plan::{AclOrigin, AclPlan, Permission, TopicAcl};
use strait_replicator_core::state_record::{Key, Value};
use strait_wire::error_code::ErrorCode;
use tracing::info;

use super::{AclTask, Refused, SyncError};
use crate::acl_request::as_request;

/// Rules in one request, and in one write to the state topic.
const RULES_AT_ONCE: usize = 500;

impl AclTask {
    /// Does what the plan says; where it says nothing, nothing is sent.
    pub(super) async fn apply(&mut self, plan: &AclPlan) -> Result<Refused, SyncError> {
        let mut refused = Refused::new();
        let create = plan.create.iter().map(|(acl, origin)| (acl.clone(), origin.clone()));
        let (own, mut copied): (Vec<_>, Vec<_>) = create.partition(|(acl, _)| acl.is_for_own_access());
        for rules in own.chunks(RULES_AT_ONCE) {
            self.create(rules, &mut refused).await?;
        }
        if let Some(error) = refused.values().next().cloned() {
            // The others would lock Strait out.
            refused.extend(copied.drain(..).map(|(acl, _)| (acl, error.clone())));
        }
        // At no moment may an ALLOW be in force without the DENY that limits it.
        copied.sort_by_key(|(acl, _)| acl.permission == Permission::Allow);
        for rules in copied.chunks(RULES_AT_ONCE) {
            self.create(rules, &mut refused).await?;
        }
        let unguarded = Vec::from_iter(refused.keys().filter(|acl| acl.is_placeholder()));
        let may_go = |acl: &&TopicAcl| !unguarded.iter().any(|one| acl.topics.covers(&one.topics));
        let mut remove = Vec::from_iter(plan.remove.iter().filter(may_go).cloned());
        remove.sort_by_key(|acl| acl.permission == Permission::Deny);
        for rules in remove.chunks(RULES_AT_ONCE) {
            self.remove(rules, &mut refused).await?;
        }
        let forget: Vec<TopicAcl> = plan.forget.iter().cloned().collect();
        self.forget(&forget).await?;
        Ok(refused)
    }

    async fn create(
        &mut self,
        rules: &[(TopicAcl, AclOrigin)],
        refused: &mut Refused,
    ) -> Result<(), SyncError> {
        self.must_own()?;
        let records = rules.iter().map(|(acl, origin)| (self.key(acl), Value::Acl(origin.clone())));
        self.context.state.write(records.collect()).await?;
        self.context.made.extend(rules.iter().cloned());
        self.must_own()?;
        let wanted: Vec<_> = rules.iter().map(|(acl, _)| as_request(acl)).collect();
        let results = self.context.target.create_acls(&wanted).await.map_err(SyncError::Target)?;
        let mut not_made = Vec::new();
        for ((acl, _), result) in rules.iter().zip(results) {
            match result {
                Ok(()) => {
                    self.created += 1;
                    self.say_done("created an ACL at the target", acl);
                }
                Err(error) => {
                    // After these two errors the ACL may exist.
                    if ![ErrorCode::REQUEST_TIMED_OUT, ErrorCode::UNKNOWN_SERVER_ERROR].contains(&error.code)
                    {
                        not_made.push(acl.clone());
                    }
                    refused.insert(acl.clone(), error);
                }
            }
        }
        self.forget(&not_made).await
    }

    async fn remove(&mut self, rules: &[TopicAcl], refused: &mut Refused) -> Result<(), SyncError> {
        self.must_own()?;
        let gone: Vec<_> = rules.iter().map(as_request).collect();
        let results = self.context.target.delete_acls(&gone).await.map_err(SyncError::Target)?;
        let mut removed = Vec::new();
        for (acl, result) in rules.iter().zip(results) {
            match result {
                Ok(()) => {
                    self.removed += 1;
                    self.say_done("removed an ACL at the target", acl);
                    removed.push(acl.clone());
                }
                Err(error) => {
                    refused.insert(acl.clone(), error);
                }
            }
        }
        self.forget(&removed).await
    }

    async fn forget(&mut self, rules: &[TopicAcl]) -> Result<(), SyncError> {
        if rules.is_empty() {
            return Ok(());
        }
        self.must_own()?;
        let keys: Vec<Key> = rules.iter().map(|acl| self.key(acl)).collect();
        self.context.state.remove(&keys).await?;
        rules.iter().for_each(|acl| drop(self.context.made.remove(acl)));
        Ok(())
    }

    fn key(&self, acl: &TopicAcl) -> Key {
        Key::Acl {
            flow: self.context.flow.id(),
            source_cluster_id: self.context.rules.source_cluster_id.clone(),
            acl: acl.clone(),
        }
    }

    fn say_done(&self, what: &str, acl: &TopicAcl) {
        info!(
            flow = %self.context.flow.id(),
            topic = acl.topics.name,
            pattern = acl.topics.kind.name(),
            principal = acl.principal,
            host = acl.host,
            operation = %acl.operation,
            permission = acl.permission.name(),
            "{what}"
        );
    }
}
