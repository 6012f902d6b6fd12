//! A client's request whose header has been read.

use bytes::Bytes;
use strait_failover::gateways::Offer;
use strait_wire::api_key::ApiKey;
use strait_wire::codec::{
    DecodeError, Decoder, EncodeError, Encoder, Message, Request, RequestHeader, decode_request_header,
    response_frame,
};

use crate::apis::{Need, api, is_offered};
use crate::kafka_3;

/// Where a header has the version.
const VERSION: std::ops::Range<usize> = 2..4;
/// The gateway keeps parts of the requests with which a client proves its password, before it knows who that client is.
pub(crate) const LARGEST_LOGIN: usize = 8 << 10;
/// Kafka refuses longer names.
pub(crate) const LONGEST_TOPIC: usize = 249;

/// Why a connection cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum Violation {
    #[error("failed to decode a frame: {0}")]
    Decode(#[from] DecodeError),
    #[error("failed to encode a frame: {0}")]
    Encode(#[from] EncodeError),
    #[error("the gateway does not offer version {version} of {key}")]
    NotOffered { key: ApiKey, version: i16 },
    #[error("the client sent {0} before it had logged in")]
    NotLoggedIn(ApiKey),
    #[error(transparent)]
    Sasl(#[from] strait_sasl::UnexpectedRequestError),
    #[error("the client logged in again, although its session does not expire or has only just been renewed")]
    NeedlessLogin,
    #[error("a request of the client's login has {0} bytes, but a password needs at most {LARGEST_LOGIN}")]
    LargeLogin(usize),
    #[error("gateway.proxy_protocol_from lists this peer, but it sent no valid PROXY protocol header: {0}")]
    ProxyHeader(String),
    #[error("the broker sent a response with correlation id {found}, but {expected} was next")]
    Correlation { expected: i32, found: i32 },
    #[error("the client has a producer id of a later term than this instance knows")]
    LaterTerm,
    #[error("the cluster issued the producer id {0}, but the gateway can translate only ids below 2^40")]
    ProducerIdTooLarge(i64),
}

/// From this version on, each EndTxn raises the epoch, and its response has the next ids (KIP-890).
const NEW_IDS_VERSION: i16 = 5;

/// A frame of a client, without its length.
#[derive(Clone, Debug)]
pub struct Incoming {
    pub(crate) frame: Bytes,
    pub(crate) header: RequestHeader,
    /// Where the body begins.
    body_at: usize,
    pub(crate) need: Need,
}

impl Incoming {
    pub(crate) fn parse(frame: Bytes, clusters: Option<&Offer>) -> Result<Self, Violation> {
        let mut input = Decoder::new(frame.clone());
        let is_flexible = |key, version| {
            api(ApiKey(key)).is_some_and(|api| (api.flexible_from..=api.max).contains(&version))
        };
        let header = decode_request_header(&mut input, is_flexible)?;
        let (key, version) = (ApiKey(header.api_key), header.api_version);
        // A client finds out with ApiVersions which versions of it there are.
        let api = api(key).filter(|_| is_offered(key, version, clusters) || key == ApiKey::API_VERSIONS);
        let need = api.ok_or(Violation::NotOffered { key, version })?.need;
        let incoming = Self { body_at: frame.len() - input.remaining(), frame, header, need };
        if (key, version) != (ApiKey::OFFSET_COMMIT, 1) {
            return Ok(incoming);
        }
        let converted = incoming.at_version(2);
        let segments = converted.with_body(&kafka_3::offset_commit_1(&mut input)?)?;
        Ok(Self { frame: segments[1..].concat().into(), ..converted })
    }

    /// A token of SASL after version 0 of SaslHandshake, which has no header.
    pub(crate) fn token(frame: Bytes) -> Self {
        let header = RequestHeader {
            api_key: ApiKey::SASL_AUTHENTICATE.0,
            api_version: -1,
            correlation_id: -1,
            client_id: None,
        };
        Self { frame, header, body_at: 0, need: Need::Nothing }
    }

    pub(crate) fn is_bare_token(&self) -> bool {
        self.body_at == 0
    }

    pub fn key(&self) -> ApiKey {
        ApiKey(self.header.api_key)
    }

    pub fn need(&self) -> Need {
        self.need
    }

    /// Whether it is an EndTxn after which a Produce to any broker can begin the next transaction (KIP-890). Only holding its response
    /// prevents that. Other producers begin at the coordinator, so their thread can continue, and end the transactions of further producers.
    pub fn ends_with_new_ids(&self) -> bool {
        self.need == Need::EndTransaction && self.version() >= NEW_IDS_VERSION
    }

    pub fn may_begin_transaction(&self) -> bool {
        matches!(self.key(), ApiKey::ADD_PARTITIONS_TO_TXN | ApiKey::ADD_OFFSETS_TO_TXN)
    }

    /// No client repeats a LeaveGroup. So one that is held at a switch goes to the old cluster, where the move notices it.
    pub fn outlasts_term(&self) -> bool {
        self.key() == ApiKey::LEAVE_GROUP
    }

    /// Whether the response has records or offsets from which a consumer takes its position.
    pub fn reads_log(&self) -> bool {
        matches!(self.key(), ApiKey::FETCH | ApiKey::LIST_OFFSETS)
    }

    pub fn client_id(&self) -> &str {
        self.header.client_id.as_deref().unwrap_or_default()
    }

    pub(crate) fn version(&self) -> i16 {
        self.header.api_version
    }

    pub(crate) fn body<R: Request>(&self) -> Result<R, Violation> {
        Ok(kafka_3::decode(self.version(), &mut Decoder::new(self.frame.slice(self.body_at..)))?)
    }

    /// The frame with the same header and another body. Record data is not copied.
    pub(crate) fn with_body(&self, body: &impl Message) -> Result<Vec<Bytes>, Violation> {
        let mut out = Encoder::new();
        out.slice(&self.frame.slice(..self.body_at));
        kafka_3::encode(body, self.version(), &mut out)?;
        Ok(framed(out.finish()))
    }

    /// A response that the gateway gives itself.
    pub(crate) fn answer<R: Request>(&self, response: &R::Response) -> Result<Vec<Bytes>, Violation> {
        response_in::<R>(response, self.version(), self.header.correlation_id)
    }

    /// The same request with another version in its header, for [`Self::with_body`]. Neither version may be flexible.
    pub(crate) fn at_version(&self, api_version: i16) -> Self {
        let mut head = self.frame[..self.body_at].to_vec();
        head[VERSION].copy_from_slice(&api_version.to_be_bytes());
        Self { frame: head.into(), header: RequestHeader { api_version, ..self.header.clone() }, ..*self }
    }
}

/// The frame of a response in any version that the gateway offers.
pub(crate) fn response_in<R: Request>(
    response: &R::Response,
    version: i16,
    correlation_id: i32,
) -> Result<Vec<Bytes>, Violation> {
    if version >= R::MIN_VERSION {
        return Ok(response_frame::<R>(response, version, correlation_id)?);
    }
    let mut out = Encoder::new();
    out.i32(correlation_id);
    kafka_3::encode(response, version, &mut out)?;
    Ok(framed(out.finish()))
}

/// Puts the length before the segments of a frame.
pub(crate) fn framed(mut segments: Vec<Bytes>) -> Vec<Bytes> {
    segments.retain(|segment| !segment.is_empty());
    let length = i32::try_from(segments.iter().map(Bytes::len).sum::<usize>()).unwrap_or(i32::MAX);
    segments.insert(0, Bytes::copy_from_slice(&length.to_be_bytes()));
    segments
}
