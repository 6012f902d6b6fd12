//! The principal of a request that a broker forwards in an Envelope (`DefaultKafkaPrincipalBuilder`).

use bytes::Bytes;
use strait_wire_derive::Message;

use crate::codec::{EncodeError, Encoder, Message as _};

#[derive(Clone, Debug, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct DefaultPrincipalData {
    #[field(versions = "0+", name = "type")]
    pub principal_type: String,
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub token_authenticated: bool,
}

impl DefaultPrincipalData {
    /// The version, then the fields.
    pub fn to_bytes(&self) -> Result<Bytes, EncodeError> {
        let mut out = Encoder::new();
        out.i16(Self::MAX_VERSION);
        self.encode(Self::MAX_VERSION, &mut out)?;
        Ok(out.finish().concat().into())
    }
}
