//! The ACLs in force. Without an authorizer every client may do everything.

use std::collections::BTreeSet;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use strait_broker_core::acl::{AclBinding, AclFilter, Acls, Authorizer};

use crate::settings::{Settings, broker_keys};

/// The ACLs in force.
#[derive(Debug)]
pub(crate) struct SharedAuthorizer {
    /// None where `authorizer.class.name` is empty.
    authorizer: Option<RwLock<Authorizer>>,
}

impl SharedAuthorizer {
    /// Without ACLs yet.
    pub(crate) fn new(settings: &Settings) -> Self {
        let is_on = !settings.text(broker_keys::AUTHORIZER_CLASS_NAME).is_empty();
        let users = settings.text(broker_keys::SUPER_USERS);
        let super_users: BTreeSet<String> =
            users.split(';').map(str::trim).filter(|user| !user.is_empty()).map(str::to_owned).collect();
        let authorizer = Authorizer {
            super_users,
            allow_everyone_if_no_acl_found: settings.flag(broker_keys::ALLOW_EVERYONE_IF_NO_ACL_FOUND),
            ..Authorizer::default()
        };
        Self { authorizer: is_on.then(|| RwLock::new(authorizer)) }
    }

    pub(crate) fn is_on(&self) -> bool {
        self.authorizer.is_some()
    }

    fn rules(&self) -> Option<RwLockReadGuard<'_, Authorizer>> {
        self.authorizer.as_ref().map(|rules| rules.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Checks with the authorizer; `unrestricted` is the result where there is none.
    pub(crate) fn ask<T>(&self, unrestricted: T, question: impl FnOnce(&Authorizer) -> T) -> T {
        match self.rules() {
            Some(rules) => question(&rules),
            None => unrestricted,
        }
    }

    fn rules_to_change(&self) -> Option<RwLockWriteGuard<'_, Authorizer>> {
        self.authorizer.as_ref().map(|rules| rules.write().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn add(&self, bindings: impl IntoIterator<Item = AclBinding>) {
        if let Some(mut rules) = self.rules_to_change() {
            bindings.into_iter().for_each(|binding| rules.acls.add(binding));
        }
    }

    /// Puts these in the place of all, at once.
    pub(crate) fn replace(&self, bindings: impl IntoIterator<Item = AclBinding>) {
        let mut acls = Acls::default();
        bindings.into_iter().for_each(|binding| acls.add(binding));
        if let Some(mut rules) = self.rules_to_change() {
            rules.acls = acls;
        }
    }

    pub(crate) fn remove<'a>(&self, bindings: impl IntoIterator<Item = &'a AclBinding>) {
        if let Some(mut rules) = self.rules_to_change() {
            bindings.into_iter().for_each(|binding| rules.acls.remove(binding));
        }
    }

    /// The ACLs that match a filter.
    pub(crate) fn find(&self, filter: &AclFilter) -> Vec<AclBinding> {
        self.rules().map(|rules| rules.acls.find(filter)).unwrap_or_default()
    }
}
