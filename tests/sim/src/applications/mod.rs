//! Clients of both clusters: what they write, read and commit.

// Members of consumer groups.
mod consumers;
// Producers with and without transactions.
mod producers;

pub(crate) use consumers::{read, wander};
pub(crate) use producers::{
    fill, write, write_at_target, write_burst, write_in_transactions, write_last_records,
};
