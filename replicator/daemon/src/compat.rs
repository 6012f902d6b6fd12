//! The configuration types and functions of versions 0.2.0 and 0.3.0.
//!
//! Programs may name every field and variant of these types, so they can never gain one. Each converts into its counterpart in
//! [`config`](crate::config), which is non-exhaustive and is what the daemon uses. A new key or value therefore needs no
//! change here: it has its default in a converted configuration.

// The functions that take a released configuration.
pub(crate) mod entry_points;
// The methods of the released types, which ask their counterparts.
mod methods;
// Defines a released type and its conversions.
mod released;
// The types of each version.
pub(crate) mod v0_2;
pub(crate) mod v0_3;

#[cfg(test)]
mod tests;
