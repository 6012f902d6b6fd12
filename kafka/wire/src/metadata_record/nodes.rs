//! Registrations of brokers and controllers.

use strait_wire_derive::Message;

use crate::ids::Uuid;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 0, versions = "0-4", flexible = "0+")]
pub struct RegisterBrokerRecord {
    #[field(versions = "0+")]
    pub broker_id: i32,
    #[field(versions = "2+")]
    pub is_migrating_zk_broker: bool,
    #[field(versions = "0+")]
    pub incarnation_id: Uuid,
    #[field(versions = "0+")]
    pub broker_epoch: i64,
    #[field(versions = "0+")]
    pub end_points: Vec<BrokerEndpoint>,
    #[field(versions = "0+")]
    pub features: Vec<BrokerFeature>,
    #[field(versions = "0+", nullable = "0+")]
    pub rack: Option<String>,
    #[field(versions = "0+", default = "true")]
    pub fenced: bool,
    #[field(versions = "1+")]
    pub in_controlled_shutdown: bool,
    #[field(versions = "3+", tag = 0, tagged = "3+")]
    pub log_dirs: Vec<Uuid>,
    #[field(versions = "4+", nullable = "4+", tag = 1, tagged = "4+", default = "null")]
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct BrokerEndpoint {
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
pub struct BrokerFeature {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub min_supported_version: i16,
    #[field(versions = "0+")]
    pub max_supported_version: i16,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 1, versions = "0", flexible = "0+")]
pub struct UnregisterBrokerRecord {
    #[field(versions = "0+")]
    pub broker_id: i32,
    #[field(versions = "0+")]
    pub broker_epoch: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 7, versions = "0", flexible = "0+")]
pub struct FenceBrokerRecord {
    #[field(versions = "0+")]
    pub id: i32,
    #[field(versions = "0+")]
    pub epoch: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 8, versions = "0", flexible = "0+")]
pub struct UnfenceBrokerRecord {
    #[field(versions = "0+")]
    pub id: i32,
    #[field(versions = "0+")]
    pub epoch: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 17, versions = "0-3", flexible = "0+")]
pub struct BrokerRegistrationChangeRecord {
    #[field(versions = "0+")]
    pub broker_id: i32,
    #[field(versions = "0+")]
    pub broker_epoch: i64,
    #[field(versions = "0+", tag = 0, tagged = "0+")]
    pub fenced: i8,
    #[field(versions = "1+", tag = 1, tagged = "1+")]
    pub in_controlled_shutdown: i8,
    #[field(versions = "2+", tag = 2, tagged = "2+")]
    pub log_dirs: Vec<Uuid>,
    #[field(versions = "3+", nullable = "3+", tag = 3, tagged = "3+", default = "null")]
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 27, versions = "0", flexible = "0+")]
pub struct RegisterControllerRecord {
    #[field(versions = "0+")]
    pub controller_id: i32,
    #[field(versions = "0+")]
    pub incarnation_id: Uuid,
    #[field(versions = "0+")]
    pub zk_migration_ready: bool,
    #[field(versions = "0+")]
    pub end_points: Vec<ControllerEndpoint>,
    #[field(versions = "0+")]
    pub features: Vec<ControllerFeature>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct ControllerEndpoint {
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
pub struct ControllerFeature {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub min_supported_version: i16,
    #[field(versions = "0+")]
    pub max_supported_version: i16,
}

/// Removes the registration of a controller. Controllers write it from `metadata.version` 4.4-IV2 on.
#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 29, versions = "0", flexible = "0+")]
pub struct UnregisterControllerRecord {
    #[field(versions = "0+")]
    pub controller_id: i32,
}

impl RegisterBrokerRecord {
    /// The endpoint of a listener.
    pub fn endpoint(&self, listener: &str) -> Option<&BrokerEndpoint> {
        self.end_points.iter().find(|endpoint| endpoint.name.eq_ignore_ascii_case(listener))
    }
}

impl BrokerEndpoint {
    pub fn address(&self) -> String {
        address(&self.host, self.port.into())
    }
}

/// `host:port`, with brackets around an IPv6 address.
pub fn address(host: &str, port: i32) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}
