//! SASL sessions have a lifetime (KIP-368): before it ends, the client authenticates again on the same connection.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tracing::debug;

use super::Connection;
use super::sasl::Authenticator;
use crate::retry::Jitter;

/// Between two authentications, however short the lifetime is. Kafka refuses a second one within a second.
const SHORTEST_PAUSE: Duration = Duration::from_millis(1_100);

/// Authenticates again until the connection is closed; a refusal closes it.
pub(super) fn keep_authenticated(connection: &Connection, authenticator: Authenticator, lifetime: Duration) {
    if lifetime.is_zero() {
        return;
    }
    let (shared, requests) = (Arc::downgrade(&connection.shared), connection.shared.requests.clone());
    let address = connection.address().to_owned();
    let mut jitter = Jitter::from_process();
    tokio::spawn(async move {
        let (mut began, mut lifetime) = (Instant::now(), lifetime);
        let mut wait = pause(lifetime, &mut jitter);
        while !lifetime.is_zero() {
            tokio::select! {
                () = sleep(wait) => {}
                () = requests.closed() => return,
            }
            let prepared = authenticator.prepare(&address).await;
            let Some(shared) = shared.upgrade() else { return };
            let connection = Connection { shared };
            let outcome = match prepared {
                Ok(prepared) => connection.authenticate(&authenticator, prepared).await,
                // The session is still valid, and the issuer of the credentials may be back before it ends.
                Err(error) if !error.is_unauthorized() && began.elapsed() + SHORTEST_PAUSE < lifetime => {
                    wait = SHORTEST_PAUSE;
                    continue;
                }
                Err(error) => Err(error),
            };
            match (outcome, &authenticator) {
                (Ok(next), _) => {
                    debug!(broker = address, "SASL re-authentication succeeded");
                    (began, lifetime, wait) = (Instant::now(), next, pause(next, &mut jitter));
                }
                (Err(error), Authenticator::Configured(_)) => return connection.shared.close_refused(&error),
                // Renewed credentials may belong to another principal, which brokers accept only on a new connection.
                // That connection shows whether the credentials are really refused.
                (Err(error), Authenticator::Login(_)) => {
                    debug!(broker = address, %error, "SASL re-authentication failed");
                    return connection.shared.close("its SASL session could not be renewed");
                }
            }
        }
    });
}

/// 80 to 85 percent of the lifetime.
fn pause(lifetime: Duration, jitter: &mut Jitter) -> Duration {
    let pause = lifetime.mul_f64(0.75) + jitter.shorten(lifetime.mul_f64(0.1));
    pause.max(SHORTEST_PAUSE)
}
