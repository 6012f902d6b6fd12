//! From a client's certificate to the name that rules are written for (`DefaultKafkaPrincipalBuilder`).

// `ssl.principal.mapping.rules`.
mod mapping;
// Names as Java writes them.
mod x500;

pub use mapping::{MappingError, PrincipalMapping};
pub use x500::subject;

/// The principal of a client that did not authenticate (`KafkaPrincipal.ANONYMOUS`).
pub const ANONYMOUS: &str = "User:ANONYMOUS";
