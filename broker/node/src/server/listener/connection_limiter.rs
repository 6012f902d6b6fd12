//! Counts connections (`ConnectionQuotas`). A permit is given back when it is dropped.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use strait_broker_core::connection_limits::{Acceptance, Admission, ConnectionLimits};
use strait_broker_core::topic_config::BrokerConfigs;
use tokio::sync::Notify;

use crate::settings::{Listener, SettingError, Settings};
use crate::system::clock::monotonic_ms;

/// All connections of a broker, counted.
#[derive(Debug)]
pub(crate) struct ConnectionLimiter {
    settings: Arc<Settings>,
    listeners: Vec<Listener>,
    counted: Mutex<Counted>,
    closed: Notify,
}

#[derive(Debug)]
struct Counted {
    limits: ConnectionLimits,
    /// The settings that the limits are from.
    configs: Arc<BrokerConfigs>,
}

/// Permission for one connection.
#[derive(Debug)]
pub(crate) struct ConnectionPermit {
    limiter: Arc<ConnectionLimiter>,
    listener: String,
    ip: String,
}

/// What to do with an accepted connection.
#[derive(Debug)]
pub(crate) enum Decision {
    Serve(ConnectionPermit),
    Close,
    /// It is held for a while first, to slow down clients that connect too often.
    CloseAfter(Duration),
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.limiter.counted().limits.closed(&self.listener, &self.ip);
        self.limiter.closed.notify_waiters();
    }
}

impl ConnectionLimiter {
    /// # Errors
    /// Exceptions for addresses that can't be read.
    pub(crate) fn new(settings: Arc<Settings>, listeners: Vec<Listener>) -> Result<Self, SettingError> {
        let limits = ConnectionLimits::new(settings.connection_limits(&listeners)?);
        let counted = Mutex::new(Counted { limits, configs: settings.in_force() });
        Ok(Self { settings, listeners, counted, closed: Notify::new() })
    }

    fn counted(&self) -> MutexGuard<'_, Counted> {
        self.counted.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Connections that are open, by listener.
    pub(crate) fn open_connections(&self) -> Vec<(String, usize)> {
        let counted = self.counted();
        let open = counted.limits.open_by_listener();
        open.map(|(listener, count)| (listener.to_owned(), count)).collect()
    }

    /// Limits that were changed while the broker runs count from the next connection on.
    fn follow(&self, counted: &mut Counted) {
        let configs = self.settings.in_force();
        if Arc::ptr_eq(&configs, &counted.configs) {
            return;
        }
        match self.settings.as_if_started(&configs).connection_limits(&self.listeners) {
            Ok(limits) => counted.limits.configure(limits),
            Err(error) => {
                tracing::warn!(%error, "the updated connection limits are invalid; keeping the previous limits")
            }
        }
        counted.configs = configs;
    }

    /// Waits until there is room for a connection that was accepted. `ip_rate` is what its address may make in a second.
    pub(crate) async fn admit(
        self: &Arc<Self>,
        listener: &str,
        ip: IpAddr,
        ip_rate: Option<f64>,
    ) -> Decision {
        let ip = ip.to_string();
        loop {
            let (ended, changed) = (self.closed.notified(), self.settings.changed());
            tokio::pin!(ended, changed);
            ended.as_mut().enable();
            changed.as_mut().enable();
            match self.try_admit(listener, &ip, ip_rate) {
                (Acceptance::Now, Some(Admission::Open)) => {
                    let (limiter, listener) = (Arc::clone(self), listener.to_owned());
                    return Decision::Serve(ConnectionPermit { limiter, listener, ip });
                }
                (Acceptance::Now, Some(Admission::CloseAfter { ms })) => {
                    tracing::debug!(
                        listener,
                        ip,
                        ms,
                        "closing the connection, because its IP address exceeded the connection rate quota"
                    );
                    return Decision::CloseAfter(Duration::from_millis(ms.unsigned_abs()));
                }
                (Acceptance::Now, _) => {
                    tracing::info!(
                        listener,
                        ip,
                        "rejected the connection, because its IP address has reached the connection limit (max.connections.per.ip)"
                    );
                    return Decision::Close;
                }
                (Acceptance::After { ms }, _) => {
                    tokio::time::sleep(Duration::from_millis(ms.unsigned_abs())).await;
                }
                (Acceptance::WhenOneEnds, _) => tokio::select! {
                    () = ended => {}
                    () = changed => {}
                },
            }
        }
    }

    fn try_admit(&self, listener: &str, ip: &str, ip_rate: Option<f64>) -> (Acceptance, Option<Admission>) {
        let (mut counted, now_ms) = (self.counted(), monotonic_ms());
        self.follow(&mut counted);
        let limits = &mut counted.limits;
        match limits.acceptance(listener, now_ms) {
            Acceptance::Now => (Acceptance::Now, Some(limits.accepted(listener, ip, ip_rate, now_ms))),
            wait => (wait, None),
        }
    }

    #[cfg(test)]
    fn open_count(&self) -> usize {
        self.counted().limits.open_connections()
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::settings::Values;

    fn limiter(pairs: &[(&str, &str)]) -> Result<Arc<ConnectionLimiter>, SettingError> {
        let mut settings = Settings::new(PathBuf::new(), "127.0.0.1:0".to_owned());
        for (key, value) in pairs {
            assert_eq!(settings.set(key, value), Ok(true), "{key}");
        }
        let listeners = settings.listeners()?;
        ConnectionLimiter::new(Arc::new(settings), listeners).map(Arc::new)
    }

    const HOME: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);
    const AWAY: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));

    async fn admitted(limiter: &Arc<ConnectionLimiter>, ip: IpAddr) -> Option<ConnectionPermit> {
        match limiter.admit("PLAINTEXT", ip, None).await {
            Decision::Serve(permit) => Some(permit),
            Decision::Close | Decision::CloseAfter(_) => None,
        }
    }

    #[tokio::test]
    async fn connections_that_come_too_fast_are_held_before_they_are_closed() {
        let limiter = limiter(&[]).expect("a limiter");
        let admit = || limiter.admit("PLAINTEXT", HOME, Some(0.1));
        let first = admit().await;
        assert!(matches!(first, Decision::Serve(_)), "{first:?}");
        assert!(matches!(admit().await, Decision::CloseAfter(_)));
        assert_eq!(limiter.open_count(), 1);
    }

    #[tokio::test]
    async fn a_permit_is_given_back_when_it_is_dropped() {
        let limiter =
            limiter(&[("max.connections.per.ip", "1"), ("max.connections.per.ip.overrides", "10.0.0.1:0")])
                .expect("a limiter");
        let permit = admitted(&limiter, HOME).await.expect("a permit");
        assert!(admitted(&limiter, HOME).await.is_none());
        assert!(admitted(&limiter, AWAY).await.is_none());
        assert_eq!(limiter.open_count(), 1);
        drop(permit);
        assert_eq!(limiter.open_count(), 0);
        assert!(admitted(&limiter, HOME).await.is_some());
    }

    #[tokio::test]
    async fn a_connection_above_the_limit_waits_for_another_to_close() {
        let limiter = limiter(&[("listener.name.plaintext.max.connections", "1")]).expect("a limiter");
        let permit = admitted(&limiter, HOME).await.expect("a permit");
        let next = admitted(&limiter, AWAY);
        tokio::pin!(next);
        assert!(futures_are_pending(next.as_mut()).await);
        drop(permit);
        assert!(next.await.is_some());
    }

    #[tokio::test]
    async fn limits_change_while_the_broker_runs() {
        let limiter = limiter(&[("max.connections", "1")]).expect("a limiter");
        let permit = admitted(&limiter, HOME).await.expect("a permit");
        let next = admitted(&limiter, AWAY);
        tokio::pin!(next);
        assert!(futures_are_pending(next.as_mut()).await);
        limiter
            .settings
            .set_dynamic(Values::new(), Values::from([("max.connections".to_owned(), "2".to_owned())]));
        let second = next.await.expect("there is room for two now");
        limiter.settings.set_dynamic(
            Values::from([("max.connections.per.ip".to_owned(), "0".to_owned())]),
            Values::new(),
        );
        drop((permit, second));
        assert!(admitted(&limiter, HOME).await.is_none(), "no address may connect");
    }

    async fn futures_are_pending<F: Future + Unpin>(mut future: F) -> bool {
        std::future::poll_fn(|context| {
            std::task::Poll::Ready(std::pin::Pin::new(&mut future).poll(context).is_pending())
        })
        .await
    }
}
