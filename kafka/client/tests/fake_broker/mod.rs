//! Brokers with invalid responses, without responses, or that fail: no panic, bounded memory, a typed error, and the
//! next connection works.

mod broker;
mod cluster;
mod lies;
mod time;
