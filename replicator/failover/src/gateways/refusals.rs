//! The clients that an instance has turned away lately.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::clients::shortened;

/// They are part of a presence, which is written every second.
const MOST: usize = 20;
const LONGEST_TEXT: usize = 200;
const SHOWN_FOR_MS: i64 = 15 * 60_000;
/// A client that keeps trying returns within this time.
const RETRY_MS: i64 = 60_000;
/// A port scan, or a moment without memory, is over sooner.
const LASTING_MS: i64 = 30_000;
/// The reason for which a broker, and not the gateway, has turned a client away.
const LOGIN: &str = "login";

/// The attempts of one client that an instance has turned away for one reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = GatewayRefusal)]
pub struct Refusal {
    /// Its client id and its address, as far as they are known.
    pub client: String,
    /// `limit`, `tls`, `certificate`, `login`, `protocol`, `memory` or `topic`.
    pub reason: String,
    /// What was wrong with the last attempt.
    pub detail: String,
    /// Its attempts without a break of a minute.
    pub count: u64,
    /// The times of the first and the last of those, in milliseconds since 1970.
    pub first_at_ms: i64,
    pub last_at_ms: i64,
}

/// The latest comes last.
#[derive(Clone, Debug, Default)]
pub struct Refusals(Vec<Refusal>);

impl Refusal {
    /// Whether the gateway is keeping this client from working.
    pub fn is_lasting_at(&self, now_ms: i64) -> bool {
        self.reason != LOGIN
            && self.last_at_ms.saturating_sub(self.first_at_ms) >= LASTING_MS
            && now_ms.saturating_sub(self.last_at_ms) < RETRY_MS
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}", self.client, self.detail)
    }
}

impl Refusals {
    /// Returns whether it is the first of this client's attempts.
    pub fn note(&mut self, client: &str, (reason, detail): (&str, &str), now_ms: i64) -> bool {
        let [client, detail] = [client, detail].map(|text| shortened(text, LONGEST_TEXT));
        let known = self.0.iter().position(|one| one.client == client && one.reason == reason);
        let known =
            known.map(|at| self.0.remove(at)).filter(|one| now_ms.saturating_sub(one.last_at_ms) < RETRY_MS);
        let (count, first_at_ms) =
            known.map_or((1, now_ms), |one| (one.count.saturating_add(1), one.first_at_ms));
        if self.0.len() >= MOST {
            // Many clients that come once must not hide one that keeps failing.
            self.0.remove(self.0.iter().position(|one| !one.is_lasting_at(now_ms)).unwrap_or(0));
        }
        self.0.push(Refusal {
            client,
            reason: reason.to_owned(),
            detail,
            count,
            first_at_ms,
            last_at_ms: now_ms,
        });
        count == 1
    }

    pub fn shown_at(&self, now_ms: i64) -> Vec<Refusal> {
        self.0.iter().filter(|one| now_ms.saturating_sub(one.last_at_ms) < SHOWN_FOR_MS).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_that_keeps_failing_outlasts_those_that_come_once() {
        let (mut refusals, too_large) = (Refusals::default(), ("protocol", "the request is too large"));
        assert_eq!([0, LASTING_MS].map(|at_ms| refusals.note("shop", too_large, at_ms)), [true, false]);
        for number in 0..100 {
            refusals.note(&format!("10.0.0.{number}"), ("tls", "no handshake"), LASTING_MS);
        }
        let lasting = |now_ms| {
            let shown = refusals.shown_at(now_ms);
            (
                shown.len(),
                shown.iter().filter(|one| one.is_lasting_at(now_ms)).map(|one| one.count).sum::<u64>(),
            )
        };
        let times = [0, RETRY_MS, SHOWN_FOR_MS].map(|later_ms| LASTING_MS + later_ms);
        assert_eq!(times.map(lasting), [(MOST, 2), (MOST, 0), (0, 0)]);
    }
}
