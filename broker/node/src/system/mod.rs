//! Services of the operating system: time, randomness, tasks, threads.

pub(crate) mod clock;
pub(crate) mod random;
pub(crate) mod tasks;
pub(crate) mod threads;
