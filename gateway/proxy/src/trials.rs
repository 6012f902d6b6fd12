//! Tries the logins of this instance's clients at the standby, so that no move takes them to a cluster that would lock them out.
//!
//! A trial is a connection of its own, which ends after the login. It goes only to a broker that the cluster has listed, with the same
//! credentials and encryption that the client would get after a move.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::{
    ClientConfig, Connection, ConnectionError, Conversation, Credentials, InlinePem, LoginError, Opening,
    Preparing, SecurityError, Transport,
};
use strait_failover::gateways::{Login, Term, Trial};
use strait_gateway_core::{FailedLogin, Observation, Token};
use strait_replicator_flow::clock::unix_ms;
use tokio::time::{Instant, sleep, timeout};

use crate::instance::{Instance, lock};
use crate::logins::LoginTable;
use crate::tls::{CertifiedClient, Tls};

/// With the next one, this limits the connections that trials open at the standby.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);
const TRIALS_IN_A_ROUND: usize = 8;
const TRIAL_LIMIT: Duration = Duration::from_secs(5);
const AFTER_SUCCESS: Duration = Duration::from_secs(60);
/// An operator is waiting to see that a correction has worked.
const AFTER_FAILURE: Duration = Duration::from_secs(15);

/// What a login is tried with.
#[derive(Clone)]
enum Means {
    Token(Token),
    /// The credentials that the logins file has for the user at the standby.
    Mapped(Box<ClientConfig>),
    Certificate,
    DelegationToken,
}

/// The trials of one term.
struct Trials<'a> {
    instance: &'a Instance,
    term: Term,
    /// The side at which clients work.
    active: usize,
    /// The subject with which to pass the TLS handshake, if clients have certificates.
    certified: Option<CertifiedClient>,
    /// Spreads the trials over the brokers.
    turn: usize,
}

/// Works forever. It also reports the certificates and the mapped users, whose files may change.
pub(crate) async fn run(instance: &Instance, tls: Option<&Tls>) {
    let (mut due_at, mut reported) = (BTreeMap::<(Term, Login), Instant>::new(), None);
    for turn in (0..usize::MAX).cycle() {
        let table = instance.logins.as_ref().map(|logins| logins.current());
        if let Some(table) =
            table.as_ref().filter(|table| reported.as_ref().is_none_or(|last| !Arc::ptr_eq(last, table)))
        {
            lock(&instance.clients).set_mapped_users(&instance.name, &table.names());
        }
        reported = table;
        let mut certified = None;
        if let Some(tls) = tls {
            certified = tls.last_client().await;
            let certificates = tls.certificates().await;
            lock(&instance.clients).certificates = certificates;
        }
        if let Some((route, _)) = instance.traffic.current_route() {
            let (term, active) = (route.term(), usize::from(instance.clusters[1].alias == route.cluster()));
            let trials = Trials { instance, term, active, certified, turn };
            trials.round(reported.as_deref(), &mut due_at).await;
        }
        sleep(ROUND_INTERVAL).await;
    }
}

impl Trials<'_> {
    async fn round(&self, table: Option<&LoginTable>, due_at: &mut BTreeMap<(Term, Login), Instant>) {
        let mut all = BTreeMap::from_iter(self.certified.iter().map(|_| (Login::of_certificates(), None)));
        all.extend(
            lock(&self.instance.clients).logins().map(|(login, token)| (login.clone(), token.cloned())),
        );
        due_at.retain(|(term, login), _| *term == self.term && all.contains_key(login));
        // New logins come first, and then those that have waited longest.
        let (now, all) = (
            Instant::now(),
            all.into_iter()
                .map(|(login, token)| (due_at.get(&(self.term, login.clone())).copied(), login, token)),
        );
        let due = BTreeSet::from_iter(all.filter(|(at, ..)| *at <= Some(now)));
        let due =
            due.into_iter().filter_map(|(_, login, token)| Some((self.means(&login, token, table)?, login)));
        let tried = due.take(TRIALS_IN_A_ROUND).map(async |(means, login)| {
            let trial = self.compare(&login, means).await;
            let pause = if trial == Some(Trial::Accepted) { AFTER_SUCCESS } else { AFTER_FAILURE };
            if let Some(trial) = trial {
                lock(&self.instance.clients).on_trial(&login, (self.standby(), trial), unix_ms());
            }
            ((self.term, login), Instant::now() + pause)
        });
        due_at.extend(join_all(tried).await);
    }

    fn standby(&self) -> &str {
        &self.instance.clusters[1 - self.active].alias
    }

    /// `None` if this instance cannot try the login.
    fn means(&self, login: &Login, token: Option<Token>, table: Option<&LoginTable>) -> Option<Means> {
        match token {
            Some(token) => Some(Means::Token(token)),
            None if login.is_mapped() => Some(Means::Mapped(Box::new(
                table?.users.get(login.user())?.configs.get(self.standby())?.clone(),
            ))),
            None if *login == Login::of_certificates() => self.certified.as_ref().map(|_| Means::Certificate),
            None => (*login == Login::of_delegation_tokens()).then_some(Means::DelegationToken),
        }
    }

    /// What the standby says to the login. `None` if the trial shows nothing about the standby.
    async fn compare(&self, login: &Login, means: Means) -> Option<Trial> {
        let (standby, clusters) = (1 - self.active, &self.instance.clusters);
        let has_tls = |side: usize| clusters[side].config.security.tls.is_some();
        match means {
            Means::DelegationToken => {
                Some(Trial::Refused("Strait does not copy delegation tokens".to_owned()))
            }
            Means::Mapped(config) => {
                Some(self.log_in(standby, &config, ConnectionError::is_unauthorized).await)
            }
            Means::Token(_) if has_tls(self.active) && !has_tls(standby) => Some(Trial::Unknown(
                "it has no TLS, so the gateway does not send it the client's secret before a move".to_owned(),
            )),
            Means::Token(token) => {
                let replay = Replay { is_plain: login.mechanism() == "PLAIN", token: token.clone() };
                let at = async |side| {
                    let config = self.config_of(side, Some(replay.clone()));
                    self.log_in(side, &config, |error| matches!(error, ConnectionError::Unauthorized { .. }))
                        .await
                };
                let trial = at(standby).await;
                // A token expires and a password changes while the connection that brought it lasts.
                match matches!(trial, Trial::Refused(_)).then(|| at(self.active)) {
                    None => Some(trial),
                    Some(control) => match control.await {
                        Trial::Accepted => Some(trial),
                        Trial::Refused(_) => {
                            lock(&self.instance.clients).forget_token(login, &token);
                            None
                        }
                        Trial::Unknown(_) => None,
                    },
                }
            }
            Means::Certificate => {
                // With TLS 1.3, a broker may close the connection before its alert has been read.
                let is_refusal = |error: &ConnectionError| {
                    matches!(error, ConnectionError::Unauthorized { .. } | ConnectionError::Closed { .. })
                };
                let at = async |side| self.log_in(side, &self.config_of(side, None), is_refusal).await;
                self.note_active(login.clone(), at(self.active).await);
                Some(at(standby).await)
            }
        }
    }

    /// Clients cannot tell a refused certificate from a broker that is down, so the trial at the active side stands in for them.
    fn note_active(&self, login: Login, trial: Trial) {
        let (mut clients, term) = (lock(&self.instance.clients), self.term);
        match trial {
            Trial::Accepted => clients.note(Observation::LoggedIn { login, term, token: None }, unix_ms()),
            Trial::Refused(reason) => {
                let failed =
                    FailedLogin { mechanism: login.mechanism().to_owned(), login: Some(login), reason };
                clients.on_failed_login(&failed, term, unix_ms());
            }
            Trial::Unknown(_) => {}
        }
    }

    /// The settings of a cluster without Strait's own SASL login.
    fn config_of(&self, side: usize, login: Option<Replay>) -> ClientConfig {
        let mut config = self.instance.clusters[side].config.clone();
        config.security.sasl = None;
        config.transport = Arc::new(OnBehalf { transport: config.transport, login: login.map(Arc::new) });
        config
    }

    async fn log_in(
        &self,
        side: usize,
        config: &ClientConfig,
        is_refusal: impl Fn(&ConnectionError) -> bool,
    ) -> Trial {
        let brokers = &self.instance.clusters[side];
        let is_reached = self.instance.traffic.look(|agreement, now| agreement.reaches(side, now));
        let Some(address) = brokers.choose(None, self.turn).filter(|_| is_reached) else {
            return Trial::Unknown(format!("the gateway cannot reach {}", brokers.alias));
        };
        let Ok(identity) = self.certified.as_ref().map(CertifiedClient::identity).transpose() else {
            return Trial::Unknown("the gateway has failed to issue a certificate".to_owned());
        };
        match timeout(TRIAL_LIMIT, Connection::open_for(config, &address, identity)).await {
            Ok(Ok(_)) => Trial::Accepted,
            Ok(Err(error)) if is_refusal(&error) => Trial::Refused(match error {
                ConnectionError::Unauthorized { reason, .. } => reason,
                other => other.to_string(),
            }),
            Ok(Err(error)) => Trial::Unknown(error.to_string()),
            Err(_) => Trial::Unknown(format!("{address} did not answer within {TRIAL_LIMIT:?}")),
        }
    }
}

/// A cluster's transport, with a client's login or none in place of Strait's.
#[derive(Debug)]
struct OnBehalf {
    transport: Arc<dyn Transport>,
    login: Option<Arc<Replay>>,
}

/// Sends a client's token as that client has sent it.
#[derive(Clone, Debug)]
struct Replay {
    is_plain: bool,
    token: Token,
}

impl Transport for OnBehalf {
    fn open<'a>(&'a self, address: &'a str) -> Opening<'a> {
        self.transport.open(address)
    }

    fn login(&self) -> Option<Arc<dyn strait_client::Login>> {
        self.login.clone().map(|login| login as _)
    }

    fn inline_pem(&self) -> Option<&InlinePem> {
        self.transport.inline_pem()
    }
}

impl strait_client::Login for Replay {
    fn mechanism(&self) -> &'static str {
        if self.is_plain { "PLAIN" } else { "OAUTHBEARER" }
    }

    fn prepare<'a>(&'a self, _: &'a str) -> Preparing<'a> {
        let credentials = Credentials::Messages {
            first: self.token.expose().to_vec(),
            conversation: Box::new(self.clone()),
        };
        Box::pin(async { Ok(credentials) })
    }

    fn check(&self) -> Result<(), SecurityError> {
        Ok(())
    }
}

impl Conversation for Replay {
    /// A broker refuses a bearer token with a challenge that has the reason (RFC 7628).
    fn reply(&mut self, challenge: &[u8]) -> Result<Option<Vec<u8>>, LoginError> {
        match self.is_plain || challenge.is_empty() {
            true => Ok(None),
            false => Err(LoginError::refused(String::from_utf8_lossy(challenge))),
        }
    }
}
