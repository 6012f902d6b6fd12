//! ACLs, SCRAM users and delegation tokens.

use bytes::Bytes;
use strait_wire_derive::Message;

use crate::ids::Uuid;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 18, versions = "0", flexible = "0+")]
pub struct AccessControlEntryRecord {
    #[field(versions = "0+")]
    pub id: Uuid,
    #[field(versions = "0+")]
    pub resource_type: i8,
    #[field(versions = "0+")]
    pub resource_name: String,
    #[field(versions = "0+")]
    pub pattern_type: i8,
    #[field(versions = "0+")]
    pub principal: String,
    #[field(versions = "0+")]
    pub host: String,
    #[field(versions = "0+")]
    pub operation: i8,
    #[field(versions = "0+")]
    pub permission_type: i8,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 19, versions = "0", flexible = "0+")]
pub struct RemoveAccessControlEntryRecord {
    #[field(versions = "0+")]
    pub id: Uuid,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 11, versions = "0", flexible = "0+")]
pub struct UserScramCredentialRecord {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub mechanism: i8,
    #[field(versions = "0+")]
    pub salt: Bytes,
    #[field(versions = "0+")]
    pub stored_key: Bytes,
    #[field(versions = "0+")]
    pub server_key: Bytes,
    #[field(versions = "0+")]
    pub iterations: i32,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 22, versions = "0", flexible = "0+")]
pub struct RemoveUserScramCredentialRecord {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub mechanism: i8,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 10, versions = "0", flexible = "0+")]
pub struct DelegationTokenRecord {
    #[field(versions = "0+")]
    pub owner: String,
    #[field(versions = "0+")]
    pub requester: String,
    #[field(versions = "0+")]
    pub renewers: Vec<String>,
    #[field(versions = "0+")]
    pub issue_timestamp: i64,
    #[field(versions = "0+")]
    pub max_timestamp: i64,
    #[field(versions = "0+")]
    pub expiration_timestamp: i64,
    #[field(versions = "0+")]
    pub token_id: String,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 26, versions = "0", flexible = "0+")]
pub struct RemoveDelegationTokenRecord {
    #[field(versions = "0+")]
    pub token_id: String,
}
