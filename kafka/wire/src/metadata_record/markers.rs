//! Records that change nothing: the bounds of transactions (KIP-868), and what an idle controller writes (KIP-835).

use strait_wire_derive::Message;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 23, versions = "0", flexible = "0+")]
pub struct BeginTransactionRecord {
    #[field(versions = "0+", nullable = "0+", tag = 0, tagged = "0+", default = "null")]
    pub name: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 24, versions = "0", flexible = "0+")]
pub struct EndTransactionRecord {}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 25, versions = "0", flexible = "0+")]
pub struct AbortTransactionRecord {
    #[field(versions = "0+", nullable = "0+", tag = 0, tagged = "0+", default = "null")]
    pub reason: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 20, versions = "0", flexible = "0+")]
pub struct NoOpRecord {}
