//! The client's side of GSS-API (RFC 2743), through the system's MIT Kerberos library. The library is loaded on first
//! use, so a program that never logs in with Kerberos does not need it.

// A security context, and the handles that it owns.
mod context;
// The library's functions and types.
mod library;

pub use context::{Context, Initiator};
pub use library::{GssError, LIBRARY, load};
