//! A simulated kernel: unchanged Rust programs run as *processes* on one real thread, and a seed repeats a run exactly.
//!
//! A binary that links this crate defines the functions of the C library through which programs reach threads, clocks,
//! randomness and TCP. Inside [`run`], these functions are simulated. Everywhere else they call the real library, so the same
//! binary can also talk to real servers. The standard library and Tokio are used as they are.
//!
//! - A thread is a coroutine, and runs until it blocks. The seed then chooses the next one.
//! - When every thread is blocked, the clock moves to the earliest deadline, so idle time costs nothing.
//! - Sockets connect to listeners of the same run by port, and never leave the process.
//!
//! Files are not simulated. Processes share the binary's `static` items, so only a fresh real process repeats a run. A
//! thread-local variable has the same address in every thread, so a thread must not wait for a channel of `std::sync::mpsc` or
//! for a lock of `parking_lot`: both tell threads apart by such addresses, and would never wake it.
#![cfg(all(target_os = "linux", target_env = "gnu"))]

// The functions of the C library.
mod calls;
// The interface for simulations.
mod process;
// Switches between threads.
mod machine;
mod thread_locals;
// The state of a run, which needs no `unsafe`.
mod descriptors;
mod scheduler;

pub use machine::{Deadlock, run};
pub use process::{Process, skip_time, time_of_run};
