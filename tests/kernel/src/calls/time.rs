//! Clocks, sleep and randomness.

use std::slice;
use std::time::Duration;

use libc::{
    CLOCK_REALTIME, CLOCK_REALTIME_COARSE, TIMER_ABSTIME, c_int, c_uint, c_void, clockid_t, size_t, ssize_t,
    timespec,
};

use super::deadline_after;
use crate::machine::{block, is_simulated, with_kernel};
use crate::scheduler::Event;

/// The wall clock when a run begins: 2030-01-01 at 00:00 UTC.
const WALL_CLOCK_START: Duration = Duration::from_secs(1_893_456_000);
/// The monotonic clock at that moment. Programs subtract from it, so it does not begin at zero.
const MONOTONIC_START: Duration = Duration::from_secs(1_000_000);

fn start_of(clock: clockid_t) -> Duration {
    if matches!(clock, CLOCK_REALTIME | CLOCK_REALTIME_COARSE) { WALL_CLOCK_START } else { MONOTONIC_START }
}

pub(super) fn duration_of(time: &timespec) -> Duration {
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// The time of the run at which `clock` shows `time`.
pub(super) fn deadline_at(clock: clockid_t, time: &timespec) -> Duration {
    duration_of(time).saturating_sub(start_of(clock))
}

replace! {
    fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int, if is_simulated() => {
        let now = start_of(clock) + with_kernel(|kernel| kernel.scheduler.read_clock());
        time.write(timespec { tv_sec: now.as_secs() as i64, tv_nsec: now.subsec_nanos().into() });
        0
    }

    fn nanosleep(time: *const timespec, left: *mut timespec) -> c_int, if is_simulated() => {
        clock_nanosleep(CLOCK_REALTIME, 0, time, left)
    }

    fn clock_nanosleep(clock: clockid_t, flags: c_int, time: *const timespec, left: *mut timespec) -> c_int,
    if is_simulated() => {
        let is_absolute = flags & TIMER_ABSTIME != 0;
        let deadline = if is_absolute { deadline_at(clock, &*time) } else { deadline_after(duration_of(&*time)) };
        block(Event::Never, Some(deadline));
        0
    }

    fn getrandom(buffer: *mut c_void, length: size_t, flags: c_uint) -> ssize_t, if is_simulated() && length > 0 => {
        with_kernel(|kernel| kernel.random.fill(slice::from_raw_parts_mut(buffer.cast(), length)));
        length as ssize_t
    }
}
