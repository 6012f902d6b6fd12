//! The compatibility levels of subjects.

use std::collections::BTreeMap;

use strait_schemas::Subject;
use tokio::sync::Mutex;

use super::{Registry, RegistryError};

/// The levels that are in force in one registry, during one pass.
pub(super) struct Levels<'a> {
    registry: &'a Registry,
    /// By context.
    defaults: Mutex<BTreeMap<String, Option<String>>>,
}

impl<'a> Levels<'a> {
    pub(super) fn of(registry: &'a Registry) -> Self {
        Self { registry, defaults: Mutex::default() }
    }

    /// The level of the subject, or else of its context, or else of the registry.
    async fn in_force(&self, subject: &Subject) -> Result<Option<String>, RegistryError> {
        if let Some(own) = self.registry.compatibility(subject).await? {
            return Ok(Some(own));
        }
        let mut defaults = self.defaults.lock().await;
        if let Some(known) = defaults.get(&subject.context) {
            return Ok(known.clone());
        }
        let mut level = self.registry.compatibility(&Subject::new(&subject.context, "")).await?;
        if level.is_none() {
            level = self.registry.compatibility(&Subject::new("", "")).await?;
        }
        defaults.insert(subject.context.clone(), level.clone());
        Ok(level)
    }

    /// The level of `original` here, unless `copy` already has it at the target.
    pub(super) async fn missing_at(
        &self,
        target: &Self,
        original: &Subject,
        copy: &Subject,
    ) -> Result<Option<String>, RegistryError> {
        let (wanted, present) = tokio::try_join!(self.in_force(original), target.in_force(copy))?;
        Ok(wanted.filter(|wanted| Some(wanted) != present.as_ref()))
    }
}
