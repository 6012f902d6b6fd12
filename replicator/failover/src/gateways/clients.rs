//! What the clients of a gateway depend on beside names: their logins, and their libraries and settings.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::usage::{LONG_BREAK_MS, REMEMBERED_MS};
use super::{Risk, Term};

/// With the limits on their texts, so many fit into one batch.
const MOST_LOGINS: usize = 1_000;
const LONGEST_NAME: usize = 128;
const LONGEST_REASON: usize = 120;
/// For each risk.
const MOST_CLIENT_IDS: usize = 20;

/// A SASL mechanism with a user. It has no secret.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Login {
    mechanism: String,
    user: String,
}

/// What a cluster has said when an instance tried a login there.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trial {
    Accepted,
    Refused(String),
    /// Why the cluster has not been asked, or has not answered.
    Unknown(String),
}

/// What is known of a login that a broker has accepted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LoginUse {
    at_ms: i64,
    /// The last term in which a client has got in with it.
    accepted_in: Term,
    /// The last term in which it was refused before any client had got in, with the reason.
    refused_in: Option<(Term, String)>,
    /// By cluster, with the time.
    trials: BTreeMap<String, (i64, Trial)>,
}

/// The logins and the risks of the last hour. Each method that changes them returns whether they must be stored now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Clients {
    logins: BTreeMap<Login, LoginUse>,
    /// Some client ids for each, with the time of their last use.
    risks: BTreeMap<Risk, BTreeMap<String, i64>>,
    /// When a login was last left out, or a record could not be read.
    pub(super) incomplete_at_ms: Option<i64>,
}

/// The start of a text that a client or a broker has chosen, without the characters that JSON would escape.
pub(super) fn shortened(text: &str, bytes: usize) -> String {
    let start = text[..text.floor_char_boundary(bytes)].replace('"', "'");
    start.replace(|one: char| one.is_control() || one == '\\', "?")
}

impl Login {
    /// Stands for the mechanism of all clients that have certificates, for which one authority vouches at the brokers.
    const CERTIFICATE: &str = "certificate";
    /// The gateway has checked the password, and has logged in with the credentials that its logins file gives the user.
    const MAPPED: &str = "mapped";
    const DELEGATION_TOKEN: &str = "delegation-token";

    /// `user` is empty if it is not known, as in a token that is no JWT.
    pub fn new(mechanism: &str, user: &str) -> Self {
        Self { mechanism: mechanism.to_owned(), user: shortened(user, LONGEST_NAME) }
    }

    pub fn of_certificates() -> Self {
        Self::new(Self::CERTIFICATE, "")
    }

    pub fn of_delegation_tokens() -> Self {
        Self::new(Self::DELEGATION_TOKEN, "")
    }

    pub fn mapped(user: &str) -> Self {
        Self::new(Self::MAPPED, user)
    }

    pub fn is_mapped(&self) -> bool {
        self.mechanism == Self::MAPPED
    }

    pub fn mechanism(&self) -> &str {
        &self.mechanism
    }

    pub fn user(&self) -> &str {
        &self.user
    }
}

impl fmt::Display for Login {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.mechanism.as_str(), self.user.as_str()) {
            (Self::CERTIFICATE, _) => {
                write!(formatter, "the certificates that the gateway issues for its clients")
            }
            (Self::MAPPED, user) => write!(formatter, "the credentials to which {user} is mapped"),
            (Self::DELEGATION_TOKEN, _) => write!(formatter, "the delegation tokens of clients"),
            (mechanism, "") => write!(formatter, "a login with {mechanism}"),
            (mechanism, user) => write!(formatter, "the login of {user} with {mechanism}"),
        }
    }
}

impl From<String> for Login {
    fn from(text: String) -> Self {
        let (mechanism, user) = text.split_once('/').unwrap_or((&text, ""));
        Self::new(mechanism, user)
    }
}

impl From<Login> for String {
    fn from(Login { mechanism, user }: Login) -> Self {
        format!("{mechanism}/{user}")
    }
}

impl LoginUse {
    pub fn trial_at(&self, cluster: &str) -> Option<&Trial> {
        self.trials.get(cluster).map(|(_, trial)| trial)
    }

    /// Why its clients have not got in since the switch that began this term. Once one has, a refusal is that of a wrong password.
    pub fn lockout_in(&self, term: Term) -> Option<&str> {
        let (refused_in, reason) = self.refused_in.as_ref()?;
        (*refused_in == term && self.accepted_in < term).then_some(reason)
    }

    /// Whether neither a client nor a trial has shown that it works at the `cluster` of this term.
    pub fn is_unproven_in(&self, term: Term, cluster: &str) -> bool {
        self.accepted_in < term && self.trial_at(cluster) != Some(&Trial::Accepted)
    }

    fn touch(&mut self, now_ms: i64) -> bool {
        now_ms.saturating_sub(std::mem::replace(&mut self.at_ms, now_ms)) >= LONG_BREAK_MS
    }

    fn merge(&mut self, other: Self) {
        (self.at_ms, self.accepted_in) =
            (self.at_ms.max(other.at_ms), self.accepted_in.max(other.accepted_in));
        self.refused_in = self.refused_in.take().max(other.refused_in);
        for (cluster, trial) in other.trials {
            if self.trials.get(&cluster).is_none_or(|known| *known < trial) {
                self.trials.insert(cluster, trial);
            }
        }
    }
}

impl Clients {
    pub fn logins(&self) -> &BTreeMap<Login, LoginUse> {
        &self.logins
    }

    /// Each risk with some of the client ids that have it.
    pub fn risks(&self) -> impl Iterator<Item = (Risk, impl Iterator<Item = &String>)> {
        self.risks.iter().map(|(risk, ids)| (*risk, ids.keys()))
    }

    /// Whether clients may have used further logins.
    pub fn is_incomplete(&self) -> bool {
        self.incomplete_at_ms.is_some()
    }

    /// For each login that has worked before the switch to this term and is refused since: what completes "The cluster refuses ...".
    pub fn lockouts_in(&self, term: Term) -> Vec<String> {
        let refused = self.logins.iter().filter_map(|(login, used)| Some((login, used.lockout_in(term)?)));
        refused.map(|(login, reason)| format!("{login} ({reason})")).collect()
    }

    pub fn on_accepted(&mut self, login: Login, term: Term, now_ms: i64) -> bool {
        if self.logins.len() >= MOST_LOGINS && !self.logins.contains_key(&login) {
            return self.incomplete_at_ms.replace(now_ms).is_none();
        }
        let used = self.logins.entry(login).or_default();
        let is_later = used.accepted_in < term;
        used.accepted_in = used.accepted_in.max(term);
        used.touch(now_ms) || is_later
    }

    /// Anybody can send any name, so only a login that has been accepted in an earlier term counts.
    pub fn on_refused(&mut self, login: &Login, (term, reason): (Term, &str), now_ms: i64) -> bool {
        let Some(used) = self.logins.get_mut(login).filter(|used| used.accepted_in < term) else {
            return false;
        };
        let is_first = used.lockout_in(term).is_none();
        used.refused_in = Some((term, shortened(reason, LONGEST_REASON)));
        used.touch(now_ms) || is_first
    }

    /// A broker refuses a mechanism before the client has named its user.
    pub fn on_refused_mechanism(&mut self, mechanism: &str, refusal: (Term, &str), now_ms: i64) -> bool {
        let logins = Vec::from_iter(self.logins.keys().filter(|login| login.mechanism == mechanism).cloned());
        logins.iter().filter(|login| self.on_refused(login, refusal, now_ms)).count() > 0
    }

    pub fn on_trial(&mut self, login: &Login, (cluster, mut trial): (&str, Trial), now_ms: i64) -> bool {
        let Some(used) = self.logins.get_mut(login) else { return false };
        if let Trial::Refused(reason) | Trial::Unknown(reason) = &mut trial {
            *reason = shortened(reason, LONGEST_REASON);
        }
        // A cluster that does not answer has not withdrawn its refusal.
        let known = used.trial_at(cluster);
        if matches!((known, &trial), (Some(Trial::Refused(_)), Trial::Unknown(_))) {
            return false;
        }
        let is_news = known.map(std::mem::discriminant) != Some(std::mem::discriminant(&trial));
        used.trials.insert(cluster.to_owned(), (now_ms, trial));
        is_news
    }

    pub fn on_risk(&mut self, risk: Risk, client_id: &str, now_ms: i64) -> bool {
        let ids = self.risks.entry(risk).or_default();
        let was_named = ids.values().any(|at_ms| now_ms.saturating_sub(*at_ms) < LONG_BREAK_MS);
        let is_new = ids.insert(shortened(client_id, LONGEST_NAME), now_ms).is_none();
        if ids.len() <= MOST_CLIENT_IDS {
            return is_new || !was_named;
        }
        let oldest = ids.iter().min_by_key(|(_, at_ms)| **at_ms).map(|(id, _)| id.clone());
        ids.retain(|id, _| Some(id) != oldest.as_ref());
        !was_named
    }

    /// Adds what another instance has seen.
    pub fn merge(&mut self, other: Self) {
        self.incomplete_at_ms = self.incomplete_at_ms.max(other.incomplete_at_ms);
        for (login, used) in other.logins {
            match self.logins.len() < MOST_LOGINS || self.logins.contains_key(&login) {
                true => self.logins.entry(login).or_default().merge(used),
                false => self.incomplete_at_ms = self.incomplete_at_ms.max(Some(used.at_ms)),
            }
        }
        for (risk, ids) in other.risks {
            for (id, at_ms) in ids {
                if self.risks.get(&risk).and_then(|ids| ids.get(&id)) < Some(&at_ms) {
                    self.on_risk(risk, &id, at_ms);
                }
            }
        }
    }

    /// Forgets what no longer counts.
    pub fn expire(&mut self, now_ms: i64) {
        let counts = |at_ms: i64| now_ms.saturating_sub(at_ms) < REMEMBERED_MS;
        self.logins.retain(|_, used| counts(used.at_ms));
        self.risks.values_mut().for_each(|ids| ids.retain(|_, at_ms| counts(*at_ms)));
        self.risks.retain(|_, ids| !ids.is_empty());
        self.incomplete_at_ms.take_if(|at_ms| !counts(*at_ms));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_800_000_000_000;
    const SECOND: Term = Term::new(1);

    fn billing() -> Login {
        Login::new("PLAIN", "bill/ing")
    }

    fn before_the_switch() -> Clients {
        let mut clients = Clients::default();
        assert!(clients.on_accepted(billing(), Term::FIRST, NOW));
        clients
    }

    #[test]
    fn a_lockout_lasts_for_as_long_as_clients_try_and_none_gets_in() {
        let (mut clients, mut other) = (before_the_switch(), before_the_switch());
        for hours in 0..5 {
            clients.on_refused(&billing(), (SECOND, "no such user"), NOW + hours * REMEMBERED_MS);
            clients.expire(NOW + hours * REMEMBERED_MS);
            assert_eq!(clients.lockouts_in(SECOND), ["the login of bill/ing with PLAIN (no such user)"]);
        }
        assert!(other.on_accepted(billing(), SECOND, NOW));
        clients.merge(serde_json::from_str(&serde_json::to_string(&other).expect("JSON")).expect("clients"));
        assert!(clients.lockouts_in(SECOND).is_empty());
    }

    #[test]
    fn a_wrong_password_and_an_unknown_user_are_no_lockouts() {
        let mut clients = before_the_switch();
        assert!(!clients.on_refused(&billing(), (Term::FIRST, "wrong password"), NOW));
        assert!(!clients.on_refused(&Login::new("PLAIN", "stranger"), (SECOND, "no such user"), NOW));
        assert_eq!(clients, before_the_switch());
    }

    #[test]
    fn a_cluster_without_a_mechanism_locks_out_all_its_users() {
        let mut clients = before_the_switch();
        let is_news =
            ["OAUTHBEARER", "PLAIN"].map(|one| clients.on_refused_mechanism(one, (SECOND, "disabled"), NOW));
        assert_eq!((is_news, clients.lockouts_in(SECOND).len()), ([false, true], 1));
    }

    #[test]
    fn only_an_answer_ends_a_refusal() {
        let (mut clients, refused) = (before_the_switch(), Trial::Refused("no".to_owned()));
        let trials = [refused.clone(), Trial::Unknown("timeout".to_owned()), Trial::Accepted].map(|trial| {
            clients.on_trial(&billing(), ("west", trial), NOW);
            clients.logins[&billing()].trial_at("west").cloned()
        });
        assert_eq!(trials, [refused.clone(), refused, Trial::Accepted].map(Some));
    }

    #[test]
    fn a_full_record_fits_into_a_batch_and_says_that_it_is_full() {
        let (mut clients, long) = (Clients::default(), "\u{1}\"".repeat(500));
        for number in 0..=MOST_LOGINS {
            let login = Login::new("SCRAM-SHA-512", &format!("{number}{long}"));
            clients.on_accepted(login.clone(), Term::FIRST, NOW);
            clients.on_refused(&login, (SECOND, &long), NOW);
            clients.on_trial(&login, ("east", Trial::Refused(long.clone())), NOW);
            clients.on_trial(&login, ("west", Trial::Refused(long.clone())), NOW);
            clients.on_risk(Risk::NoAcks, login.user(), NOW);
        }
        assert!(clients.is_incomplete() && clients.risks[&Risk::NoAcks].len() == MOST_CLIENT_IDS);
        assert!(clients.record("a").1.len() < 900_000);
    }
}
