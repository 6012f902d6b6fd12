//! What this instance knows of its clients beside the names that they use, and the records in which it tells the daemons.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_failover::gateways::{
    Certificate, Clients, Login, Presence, REWRITE_INTERVAL_MS, Refusals, Term, Trial, mapped_users_record,
};
use strait_gateway_core::{FailedLogin, Observation, Token};

const WITHHELD: (&str, &str) = (
    "topic",
    "it reads a topic that has other offsets at this cluster, and that gateway.allow_reads does not list",
);

#[derive(Default)]
pub(crate) struct ClientLog {
    clients: Clients,
    /// Their record with its name, until it must be stored again.
    record: Option<Arc<(String, String)>>,
    expired_at_ms: i64,
    mapped_users: Option<Arc<(String, String)>>,
    /// The last one of each login. They never leave the process, except in a login at one of the two clusters.
    tokens: BTreeMap<Login, Token>,
    pub(crate) refusals: Refusals,
    pub(crate) certificates: Vec<Certificate>,
}

impl ClientLog {
    /// `change` returns whether the record must be stored now.
    fn change(&mut self, change: impl FnOnce(&mut Clients) -> bool) {
        if change(&mut self.clients) {
            self.record = None;
        }
    }

    pub(crate) fn note(&mut self, observation: Observation, now_ms: i64) {
        match observation {
            Observation::LoggedIn { login, term, token } => {
                self.change(|clients| clients.on_accepted(login.clone(), term, now_ms));
                let token = token.filter(|_| self.clients.logins().contains_key(&login));
                self.tokens.extend(token.map(|token| (login, token)));
            }
            Observation::Risk { risk, client_id } => {
                self.change(|clients| clients.on_risk(risk, &client_id, now_ms))
            }
            Observation::Withheld { client_id } => _ = self.refusals.note(&client_id, WITHHELD, now_ms),
        }
    }

    pub(crate) fn on_failed_login(&mut self, failed: &FailedLogin, term: Term, now_ms: i64) {
        self.change(|clients| match &failed.login {
            Some(login) => clients.on_refused(login, (term, &failed.reason), now_ms),
            None => clients.on_refused_mechanism(&failed.mechanism, (term, &failed.reason), now_ms),
        });
    }

    /// The logins that clients use, each with its token if this instance has one.
    pub(crate) fn logins(&self) -> impl Iterator<Item = (&Login, Option<&Token>)> {
        self.clients.logins().keys().map(|login| (login, self.tokens.get(login)))
    }

    pub(crate) fn on_trial(&mut self, login: &Login, result: (&str, Trial), now_ms: i64) {
        self.change(|clients| clients.on_trial(login, result, now_ms));
    }

    /// No cluster accepts this token any more. A client may have brought a new one meanwhile.
    pub(crate) fn forget_token(&mut self, login: &Login, token: &Token) {
        if self.tokens.get(login) == Some(token) {
            self.tokens.remove(login);
        }
    }

    pub(crate) fn set_mapped_users(&mut self, instance: &str, users: &BTreeSet<String>) {
        self.mapped_users = Some(Arc::new(mapped_users_record(instance, users)));
    }

    /// Takes over what other instances have seen.
    pub(crate) fn merge(&mut self, others: Clients) {
        self.clients.merge(others);
        self.record = None;
    }

    pub(crate) fn describe(&self, presence: &mut Presence) {
        (presence.refusals, presence.certificates) =
            (self.refusals.shown_at(presence.at_ms), self.certificates.clone());
    }

    pub(crate) fn records(&mut self, instance: &str, now_ms: i64) -> Vec<Arc<(String, String)>> {
        if now_ms.abs_diff(self.expired_at_ms) >= REWRITE_INTERVAL_MS.unsigned_abs() {
            self.clients.expire(now_ms);
            self.tokens.retain(|login, _| self.clients.logins().contains_key(login));
            (self.record, self.expired_at_ms) = (None, now_ms);
        }
        let record = self.record.get_or_insert_with(|| Arc::new(self.clients.record(instance)));
        [Arc::clone(record)].into_iter().chain(self.mapped_users.clone()).collect()
    }
}
