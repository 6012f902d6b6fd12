//! BrokerRegistration (API key 62), versions 0 to 4, flexible.
//!
//! - 2: log directories (KIP-858)
//! - 3: the epoch before a clean shutdown (KIP-966)
//! - 4: features whose lowest level is 0

use strait_wire_derive::Message;

use crate::ids::Uuid;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 62, versions = "0-4", flexible = "0+", response = BrokerRegistrationResponse)]
pub struct BrokerRegistrationRequest {
    #[field(versions = "0+")]
    pub broker_id: i32,
    #[field(versions = "0+")]
    pub cluster_id: String,
    #[field(versions = "0+")]
    pub incarnation_id: Uuid,
    #[field(versions = "0+")]
    pub listeners: Vec<Listener>,
    #[field(versions = "0+")]
    pub features: Vec<Feature>,
    #[field(versions = "0+", nullable = "0+")]
    pub rack: Option<String>,
    #[field(versions = "1+")]
    pub is_migrating_zk_broker: bool,
    #[field(versions = "2+", ignorable)]
    pub log_dirs: Vec<Uuid>,
    #[field(versions = "3+", default = "-1", ignorable)]
    pub previous_broker_epoch: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct Listener {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub host: String,
    #[field(versions = "0+")]
    pub port: u16,
    #[field(versions = "0+")]
    pub security_protocol: i16,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct Feature {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub min_supported_version: i16,
    #[field(versions = "0+")]
    pub max_supported_version: i16,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 62, versions = "0-4", flexible = "0+")]
pub struct BrokerRegistrationResponse {
    #[field(versions = "0+")]
    pub throttle_time_ms: i32,
    #[field(versions = "0+")]
    pub error_code: i16,
    #[field(versions = "0+", default = "-1")]
    pub broker_epoch: i64,
}
