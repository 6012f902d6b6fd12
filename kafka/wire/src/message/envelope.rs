//! Envelope (API key 58), version 0, flexible.

use bytes::Bytes;
use strait_wire_derive::Message;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 58, versions = "0", flexible = "0+", response = EnvelopeResponse)]
pub struct EnvelopeRequest {
    #[field(versions = "0+")]
    pub request_data: Bytes,
    #[field(versions = "0+", nullable = "0+")]
    pub request_principal: Option<Bytes>,
    #[field(versions = "0+")]
    pub client_host_address: Bytes,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 58, versions = "0", flexible = "0+")]
pub struct EnvelopeResponse {
    #[field(versions = "0+", nullable = "0+", default = "null")]
    pub response_data: Option<Bytes>,
    #[field(versions = "0+")]
    pub error_code: i16,
}
