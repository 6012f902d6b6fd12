//! The mechanism GSSAPI (RFC 4752), from a keytab or a ticket cache.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use strait_client::{Conversation, Credentials, Login, LoginError, Preparing, SecurityError};
use strait_gssapi::{Context, GssError, Initiator};

use crate::renewal::lock;

/// For the turn at the ticket cache and the KDC's answers together.
const TIMEOUT: Duration = Duration::from_secs(45);
/// The bit for "no security layer" in the last two messages. Kafka uses no other.
const NO_SECURITY_LAYER: u8 = 1;

/// A login with Kerberos. The realm and the KDC come from `krb5.conf`.
#[derive(Clone, Debug)]
pub struct Kerberos {
    /// The first part of the brokers' principals, such as `kafka`.
    pub service: String,
    /// By default, the first principal of the keytab, or the owner of the ticket cache.
    pub principal: Option<String>,
    pub keytab: Option<PathBuf>,
    /// Without this and `keytab`, the default cache is used.
    pub ticket_cache: Option<String>,
}

impl Kerberos {
    /// Tickets from a keytab stay in memory, in a cache for each identity, so that two clusters can have different ones.
    fn initiator(&self) -> Initiator {
        let mut identity = DefaultHasher::new();
        (&self.principal, &self.keytab).hash(&mut identity);
        let own_cache = self.keytab.as_ref().map(|_| format!("MEMORY:strait-{:x}", identity.finish()));
        Initiator {
            principal: self.principal.clone(),
            keytab: self.keytab.as_ref().map(|file| format!("FILE:{}", file.display())),
            ticket_cache: own_cache.or_else(|| self.ticket_cache.clone()),
        }
    }

    async fn begin(&self, host: &str) -> Result<Credentials, LoginError> {
        let (initiator, service, host) = (self.initiator(), self.service.clone(), host.to_owned());
        let turn = turn_at(initiator.ticket_cache.clone()).lock_owned().await;
        let begun = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            let failed = |error| failure(&format!("could not get a ticket for {service}/{host}"), &error);
            let mut context = Context::new(&initiator, &service, &host).map_err(failed)?;
            let first = context.step(&[]).map_err(failed)?;
            let conversation = Box::new(Negotiation { context, is_complete: false });
            Ok(Credentials::Messages { first, conversation })
        });
        begun.await.unwrap_or_else(|error| Err(LoginError::temporary(format!("Kerberos: {error}"))))
    }
}

/// Connections take turns at a ticket cache, so that only the first one asks the KDC, and one thread waits for it.
fn turn_at(cache: Option<String>) -> Arc<tokio::sync::Mutex<()>> {
    static TURNS: Mutex<BTreeMap<Option<String>, Arc<tokio::sync::Mutex<()>>>> = Mutex::new(BTreeMap::new());
    let mut turns = lock(&TURNS);
    turns.retain(|_, turn| Arc::strong_count(turn) > 1);
    turns.entry(cache).or_default().clone()
}

fn failure(what: &str, error: &GssError) -> LoginError {
    let reason = format!("Kerberos: {what}: {error}");
    if error.is_kdc_unreachable() { LoginError::temporary(reason) } else { LoginError::refused(reason) }
}

impl Login for Kerberos {
    fn mechanism(&self) -> &'static str {
        "GSSAPI"
    }

    fn prepare<'a>(&'a self, host: &'a str) -> Preparing<'a> {
        Box::pin(async move {
            let late = |_| {
                Err(LoginError::temporary(format!("Kerberos: the KDC did not answer within {TIMEOUT:?}")))
            };
            tokio::time::timeout(TIMEOUT, self.begin(host)).await.unwrap_or_else(late)
        })
    }

    fn check(&self) -> Result<(), SecurityError> {
        if let Some(file) = &self.keytab {
            std::fs::File::open(file)
                .map_err(|source| SecurityError::Unreadable { file: file.clone(), source })?;
        }
        let unusable = |error: GssError| SecurityError::Unusable {
            file: strait_gssapi::LIBRARY.into(),
            reason: error.to_string(),
        };
        strait_gssapi::load().map_err(unusable)
    }
}

struct Negotiation {
    context: Context,
    is_complete: bool,
}

impl Conversation for Negotiation {
    fn reply(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, LoginError> {
        let failed = |error| failure("the broker's answer is invalid", &error);
        if self.is_complete {
            return Ok(None);
        }
        if !self.context.is_established() {
            // The last token is empty, and the broker still waits for it.
            return self.context.step(message).map(Some).map_err(failed);
        }
        match self.context.unwrap(message).map_err(failed)?.as_slice() {
            [layers, _, _, _] if layers & NO_SECURITY_LAYER != 0 => {
                self.is_complete = true;
                self.context.wrap(&[NO_SECURITY_LAYER, 0, 0, 0]).map(Some).map_err(failed)
            }
            _ => Err(LoginError::refused(
                "Kerberos: the broker requires a SASL security layer, which Strait does not support",
            )),
        }
    }
}
