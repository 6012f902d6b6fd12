//! Threads, and the futex on which the standard library builds its locks.

use std::time::Duration;

use libc::{
    CLOCK_MONOTONIC, EAGAIN, ENOSYS, ETIMEDOUT, FUTEX_CMD_MASK, FUTEX_WAIT, FUTEX_WAIT_BITSET, FUTEX_WAKE,
    SYS_futex, c_int, c_long, c_void, cpu_set_t, pid_t, pthread_attr_t, pthread_t, size_t, timespec,
};

use super::time::{deadline_at, duration_of};
use super::{deadline_after, returned};
use crate::descriptors::Errno;
use crate::machine::{MAIN_STACK_BYTES, block, is_simulated, with_kernel};
use crate::scheduler::{Event, ThreadId};

type Start = unsafe extern "C" fn(*mut c_void) -> *mut c_void;
type Destructor = unsafe extern "C" fn(*mut c_void);

fn futex(word: &u32, operation: c_int, value: u32, timeout: Option<&timespec>) -> Result<c_long, Errno> {
    let event = Event::Futex { address: std::ptr::from_ref(word).addr() };
    let deadline = match operation & FUTEX_CMD_MASK {
        FUTEX_WAKE => return Ok(with_kernel(|kernel| kernel.scheduler.wake(event, value as usize)) as c_long),
        FUTEX_WAIT => timeout.map(|timeout| deadline_after(duration_of(timeout))),
        FUTEX_WAIT_BITSET => timeout.map(|time| deadline_at(CLOCK_MONOTONIC, time)),
        _ => return Err(ENOSYS),
    };
    match *word == value {
        true => block(event, deadline).then_some(0).ok_or(ETIMEDOUT),
        false => Err(EAGAIN),
    }
}

replace! {
    fn pthread_create(id: *mut pthread_t, attributes: *const pthread_attr_t, start: Start, argument: *mut c_void) -> c_int,
    if is_simulated() => {
        let mut stack_bytes = MAIN_STACK_BYTES;
        if !attributes.is_null() {
            libc::pthread_attr_getstacksize(attributes, &raw mut stack_bytes);
        }
        let body = Box::new(move || _ = start(argument));
        id.write(with_kernel(|kernel| kernel.spawn(kernel.scheduler.current_process(), stack_bytes, body)) as pthread_t);
        0
    }

    fn pthread_join(id: pthread_t, result: *mut *mut c_void) -> c_int, if is_simulated() => {
        if !with_kernel(|kernel| kernel.scheduler.has_ended(id as ThreadId)) {
            block(Event::Exit(id as ThreadId), None);
        }
        0
    }

    fn pthread_detach(id: pthread_t) -> c_int, if is_simulated() => { 0 }

    fn __cxa_thread_atexit_impl(destructor: Destructor, value: *mut c_void, object: *mut c_void) -> c_int,
    if is_simulated() => {
        let run = Box::new(move || destructor(value));
        with_kernel(|kernel| kernel.destructors.entry(kernel.scheduler.current_thread()).or_default().push(run));
        0
    }

    fn sched_yield() -> c_int, if is_simulated() => {
        block(Event::Never, Some(deadline_after(Duration::ZERO)));
        0
    }

    // Every process has one core, so that a run does not depend on the machine.
    fn sched_getaffinity(process: pid_t, bytes: size_t, cores: *mut cpu_set_t) -> c_int, if is_simulated() => {
        cores.cast::<u8>().write_bytes(0, bytes);
        libc::CPU_SET(0, &mut *cores);
        0
    }

    fn syscall(number: c_long, word: usize, operation: usize, value: usize, timeout: usize, fifth: usize, sixth: usize) -> c_long,
    if number == SYS_futex && is_simulated() => {
        // A caller that wakes others passes no timeout, and leaves any value in its place.
        let is_wake = operation as c_int & FUTEX_CMD_MASK == FUTEX_WAKE;
        let timeout = if is_wake { None } else { (timeout as *const timespec).as_ref() };
        returned(futex(&*(word as *const u32), operation as c_int, value as u32, timeout))
    }
}
