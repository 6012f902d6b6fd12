//! `strait replicate` as a process between real clusters. Each module says what it proves.

mod bench;
mod clients;
mod content;
mod control;
mod copy;
mod delivery;
mod distance;
mod failover;
mod failover_killed;
mod kill;
mod least_privilege;
mod memory;
mod mirror_maker;
mod offsets;
mod old_data;
mod peers;
mod readiness;
mod refused;
mod rings;
mod security;
mod standby;
mod states;
mod topics;
mod verify;
mod versions;
mod workers;
