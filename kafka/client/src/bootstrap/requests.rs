//! Which requests a client makes while it bootstraps: those that it sends to any broker, before it knows the brokers.

use strait_wire::api_key::ApiKey;

/// Length, API key and version, with which each request begins.
pub(super) const HEAD: usize = 8;
/// Of the head, what the length counts.
const COUNTED: usize = 4;
/// Largest request: a client may name many topics, and a token may be long.
const MOST_BYTES: usize = 1 << 20;
/// The first byte of a TLS connection: a handshake. A request of Kafka's so long would have 350 MB.
const TLS_HANDSHAKE: u8 = 0x16;

const PASSED: [ApiKey; 9] = [
    ApiKey::API_VERSIONS,
    ApiKey::SASL_HANDSHAKE,
    ApiKey::SASL_AUTHENTICATE,
    ApiKey::METADATA,
    ApiKey::DESCRIBE_CLUSTER,
    ApiKey::FIND_COORDINATOR,
    ApiKey::INIT_PRODUCER_ID,
    ApiKey::GET_TELEMETRY_SUBSCRIPTIONS,
    ApiKey::PUSH_TELEMETRY,
];

/// Why a client's connection is closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Refusal {
    #[error("invalid request size of {length} bytes, expected {} to {MOST_BYTES}", HEAD - COUNTED)]
    Length { length: i32 },
    #[error("the bootstrap address does not serve {} requests (API key {})", key.name(), key.0)]
    Request { key: ApiKey },
    #[error("SaslHandshake version 0 (SASL without SaslAuthenticate requests) is not supported")]
    BareTokens,
}

pub(super) fn is_tls(first: u8) -> bool {
    first == TLS_HANDSHAKE
}

/// How many bytes follow the head of a request that may pass.
pub(super) fn check(head: [u8; HEAD]) -> Result<usize, Refusal> {
    let [l0, l1, l2, l3, k0, k1, v0, v1] = head;
    let length = i32::from_be_bytes([l0, l1, l2, l3]);
    let (key, version) = (ApiKey(i16::from_be_bytes([k0, k1])), i16::from_be_bytes([v0, v1]));
    let rest = usize::try_from(length).ok().filter(|length| *length <= MOST_BYTES);
    let rest = rest.and_then(|length| length.checked_sub(COUNTED)).ok_or(Refusal::Length { length })?;
    if key == ApiKey::SASL_HANDSHAKE && version == 0 {
        return Err(Refusal::BareTokens);
    }
    if PASSED.contains(&key) { Ok(rest) } else { Err(Refusal::Request { key }) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn head(length: i32, key: i16, version: i16) -> [u8; HEAD] {
        let mut head = [0; HEAD];
        head[..4].copy_from_slice(&length.to_be_bytes());
        head[4..6].copy_from_slice(&key.to_be_bytes());
        head[6..].copy_from_slice(&version.to_be_bytes());
        head
    }

    #[test]
    fn only_requests_of_a_bootstrap_pass() {
        let table = [
            ((30, 3, 13), Ok(26)),
            ((4, 18, 4), Ok(0)),
            ((1 << 20, 36, 2), Ok((1 << 20) - 4)),
            ((50, 17, 1), Ok(46)),
            ((50, 17, 0), Err(Refusal::BareTokens)),
            ((50, 0, 9), Err(Refusal::Request { key: ApiKey::PRODUCE })),
            ((50, 1, 13), Err(Refusal::Request { key: ApiKey::FETCH })),
            ((50, -1, 0), Err(Refusal::Request { key: ApiKey(-1) })),
            ((3, 3, 13), Err(Refusal::Length { length: 3 })),
            ((-1, 3, 13), Err(Refusal::Length { length: -1 })),
            (((1 << 20) + 1, 3, 13), Err(Refusal::Length { length: (1 << 20) + 1 })),
        ];
        for ((length, key, version), expected) in table {
            assert_eq!(check(head(length, key, version)), expected, "{length} {key} {version}");
        }
        assert!(is_tls(0x16) && !is_tls(head(1 << 20, 3, 13)[0]));
        let refusal = check(head(50, 0, 9)).expect_err("it writes").to_string();
        assert_eq!(refusal, "the bootstrap address does not serve PRODUCE requests (API key 0)");
    }
}
