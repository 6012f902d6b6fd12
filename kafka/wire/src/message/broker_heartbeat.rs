//! BrokerHeartbeat (API key 63), versions 0 to 2, flexible.
//!
//! - 1: offline directories (KIP-858)
//! - 2: cordoned directories (KIP-1066)

use strait_wire_derive::Message;

use crate::ids::Uuid;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 63, versions = "0-2", flexible = "0+", response = BrokerHeartbeatResponse)]
pub struct BrokerHeartbeatRequest {
    #[field(versions = "0+")]
    pub broker_id: i32,
    #[field(versions = "0+", default = "-1")]
    pub broker_epoch: i64,
    #[field(versions = "0+")]
    pub current_metadata_offset: i64,
    #[field(versions = "0+")]
    pub want_fence: bool,
    #[field(versions = "0+")]
    pub want_shut_down: bool,
    #[field(versions = "1+", tag = 0, tagged = "1+")]
    pub offline_log_dirs: Vec<Uuid>,
    #[field(versions = "2+", nullable = "2+", tag = 1, tagged = "2+", default = "null")]
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 63, versions = "0-2", flexible = "0+")]
pub struct BrokerHeartbeatResponse {
    #[field(versions = "0+")]
    pub throttle_time_ms: i32,
    #[field(versions = "0+")]
    pub error_code: i16,
    #[field(versions = "0+")]
    pub is_caught_up: bool,
    #[field(versions = "0+", default = "true")]
    pub is_fenced: bool,
    #[field(versions = "0+")]
    pub should_shut_down: bool,
}
