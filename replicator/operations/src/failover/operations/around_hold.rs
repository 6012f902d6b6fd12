//! The work on ACLs and Schema Registries that a move does before and after it holds the clients of a gateway. It takes longer with
//! every topic, principal and subject, so they must not wait for it.

use strait_failover::operation::Side;
use strait_failover::report::Findings;
use strait_failover::topic_set::TopicSet;

use super::outcome::{NotDone, Tried, unchanged};
use super::schemas::with_schemas;
use super::steps::Steps;
use super::writes::{self, Closing, Opening};

impl Steps {
    /// An abort revokes all Write permissions that Strait has granted at the destination, so none may be in use there.
    fn grants_ahead(&self) -> bool {
        self.asked.options.deny_writes && self.asked.moving() == TopicSet::ALL
    }

    fn has_moved_clients(&self) -> Result<bool, NotDone> {
        Ok(self.placement()?.pending().is_some_and(|request| request.aborted_because().is_none()))
    }

    pub(super) async fn prepare_sides(&self, findings: &mut Findings) -> Tried {
        let left = self.asked.kind.leaves();
        self.read_permissions(left, findings).await?;
        let granted = match self.grants_ahead() {
            true => writes::open(self, left.other(), Opening::Ahead, findings).await?,
            false => unchanged(format!("{} gets its ACLs when it opens", self.alias(left.other())?))?,
        };
        if self.asked.options.deny_writes {
            writes::prepare_closing(self, left).await?;
        }
        let closed = with_schemas(granted, self.close_schemas(left, &self.asked, findings).await)?;
        let copied = with_schemas(closed, self.copy_schemas(left, self.asked.options.force, findings).await)?;
        if left == Side::Source {
            self.mark_schema_leftovers(findings).await;
        }
        Ok(copied)
    }

    pub(super) async fn open_registry(&self, findings: &mut Findings) -> Tried {
        let (left, has_moved) = (self.asked.kind.leaves(), self.has_moved_clients()?);
        // Applications can have created new subjects since the last pass, but their old registry must not keep the new one closed.
        let last_pass = async {
            if has_moved && let Err(error) = self.copy_schemas(left, true, findings).await {
                findings.note_gap(format!(
                    "schemas that were registered during the move may not have been copied: {error}"
                ));
            }
        };
        self.last_schema_pass.get_or_init(move || last_pass).await;
        let opened =
            self.open_schemas(if has_moved { left.other() } else { left }, &self.asked, findings).await?;
        opened.map_or_else(|| unchanged("no Schema Registry changes its mode"), Ok)
    }

    /// The wide denials keep the standby closed even if this fails.
    pub(super) async fn finish_closing(&self, findings: &mut Findings) -> Tried {
        let left = self.asked.kind.leaves();
        let (side, how, is_due) = match self.has_moved_clients()? {
            true => (left, Closing::Lasting, self.asked.options.deny_writes),
            false => (left.other(), Closing::AsBefore, self.grants_ahead()),
        };
        let alias = self.alias(side)?;
        if !is_due {
            return unchanged(format!("this move has changed no ACL at {alias}"));
        }
        if self.context.is_away(&alias) {
            let found = format!(
                "{alias} does not answer, so it may keep ACLs that deny writes by prefix until the next move"
            );
            findings.note(found.clone());
            return unchanged(found);
        }
        Ok(writes::close(self, side, how, findings).await?.done)
    }
}
