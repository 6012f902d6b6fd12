//! Errors of decoding and encoding.

/// Invalid bytes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    #[error("the data is truncated: expected {wanted} bytes, but only {present} remain")]
    Truncated { wanted: usize, present: usize },
    #[error("{what} has the invalid length {length}")]
    InvalidLength { what: &'static str, length: i64 },
    #[error(
        "the data is truncated: expected {count} array elements of at least {element_size} bytes each, but only {present} bytes remain"
    )]
    TooManyElements { count: usize, element_size: usize, present: usize },
    #[error(
        "decoding an array would take {wanted} bytes of memory, but the limit for this Kafka request or response leaves only {allowance} bytes"
    )]
    TooMuchMemory { wanted: usize, allowance: usize },
    #[error("a varint is longer than {limit} bytes")]
    VarintTooLong { limit: usize },
    #[error("a string is not valid UTF-8 after {valid} bytes")]
    InvalidUtf8 { valid: usize },
    #[error("{field} is null, which version {version} does not allow")]
    UnexpectedNull { field: &'static str, version: i16 },
    #[error("tagged field {tag} follows tagged field {previous}, but tags must be in ascending order")]
    TagOrder { tag: u32, previous: u32 },
    #[error("version {version} of {message} is not supported, expected {min} to {max}")]
    UnsupportedVersion { message: &'static str, version: i16, min: i16, max: i16 },
    #[error("field {field}: {source}")]
    Field { field: &'static str, source: Box<DecodeError> },
}

impl DecodeError {
    /// Adds the name of the field with the error.
    pub fn in_field(self, field: &'static str) -> Self {
        Self::Field { field, source: Box::new(self) }
    }
}

/// A value that can't be encoded in a version.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EncodeError {
    #[error("version {version} of {message} is not supported, expected {min} to {max}")]
    UnsupportedVersion { message: &'static str, version: i16, min: i16, max: i16 },
    #[error("field {field} can't be encoded in version {version}")]
    FieldNotInVersion { field: &'static str, version: i16 },
    #[error("{field} is null, which version {version} does not allow")]
    UnexpectedNull { field: &'static str, version: i16 },
    #[error("{what} of length {length} is too long to encode")]
    TooLong { what: &'static str, length: usize },
}
