//! What a person changed of a flow while it was running.

use super::StateRecordError;
use super::codec::{Reader, Writer};

/// A value that somebody gave to a setting of a flow, in the place of that of the configuration file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Setting {
    /// As JSON.
    pub value: String,
    /// Who changed it, by the name of their token or certificate.
    pub changed_by: String,
    /// What they gave as the reason.
    pub reason: String,
    /// Milliseconds since 1970.
    pub at_ms: i64,
}

impl Setting {
    pub(super) fn write(&self, out: &mut Writer) {
        out.string(&self.value);
        out.string(&self.changed_by);
        out.string(&self.reason);
        out.i64(self.at_ms);
    }

    pub(super) fn read(input: &mut Reader<'_>) -> Result<Self, StateRecordError> {
        Ok(Self {
            value: input.string()?,
            changed_by: input.string()?,
            reason: input.string()?,
            at_ms: input.i64()?,
        })
    }
}
