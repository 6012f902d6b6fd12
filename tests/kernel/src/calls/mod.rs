//! The functions of the C library that this crate replaces. Each relies on the promises that the library asks of its callers.

use std::time::Duration;

use libc::EAGAIN;

use crate::descriptors::{Descriptors, Errno, FIRST_DESCRIPTOR};
use crate::machine::{block, with_kernel};
use crate::scheduler::Event;

/// Defines functions of the C library. If the condition holds, the body runs; otherwise the real function does.
///
/// Variadic functions are defined with fixed integer arguments, which Linux passes in the same way on x86-64 and on ARM64.
macro_rules! replace {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty, if $condition:expr => $body:block)+) => {$(
        #[unsafe(no_mangle)]
        #[allow(clippy::too_many_arguments)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            use std::sync::atomic::{AtomicPtr, Ordering::Relaxed};
            static REAL: AtomicPtr<libc::c_void> = AtomicPtr::new(std::ptr::null_mut());
            type Real = unsafe extern "C" fn($($type),*) -> $result;
            // SAFETY: the caller has passed what the C function requires, and `Real` is that function's signature.
            unsafe {
                if $condition {
                    return $body;
                }
                if REAL.load(Relaxed).is_null() {
                    let name = concat!(stringify!($name), "\0");
                    REAL.store(libc::dlsym(libc::RTLD_NEXT, name.as_ptr().cast()), Relaxed);
                }
                std::mem::transmute::<*mut libc::c_void, Real>(REAL.load(Relaxed))($($argument),*)
            }
        }
    )+};
}

mod descriptors;
mod sockets;
mod threads;
mod time;

fn is_simulated_descriptor(fd: i32) -> bool {
    fd >= FIRST_DESCRIPTOR
}

fn with_descriptors<T>(call: impl FnOnce(&mut Descriptors) -> T) -> T {
    with_kernel(|kernel| call(&mut kernel.descriptors))
}

fn deadline_after(timeout: Duration) -> Duration {
    with_kernel(|kernel| kernel.scheduler.now()).saturating_add(timeout)
}

/// Repeats `attempt` whenever `fd` changes, for as long as it fails with `EAGAIN` and the timeout has not passed.
fn wait_for<T>(
    fd: i32,
    timeout: Option<Duration>,
    mut attempt: impl FnMut(&mut Descriptors) -> Result<T, Errno>,
) -> Result<T, Errno> {
    let deadline = timeout.map(deadline_after);
    loop {
        match with_descriptors(&mut attempt) {
            Err(EAGAIN) if block(Event::Descriptor(fd), deadline) => {}
            result => return result,
        }
    }
}

/// Tries `attempt` once or waits for it, as the descriptor's options say.
fn transfer<T>(fd: i32, attempt: impl FnMut(&mut Descriptors) -> Result<T, Errno>) -> Result<T, Errno> {
    let options = with_descriptors(|all| all.options(fd).copied())?;
    if options.is_nonblocking {
        with_descriptors(attempt)
    } else {
        wait_for(fd, options.read_timeout, attempt)
    }
}

/// Returns a result as C does: a failure is -1, and its cause is in `errno`.
fn returned<T: From<i8>>(result: Result<T, Errno>) -> T {
    result.unwrap_or_else(|errno| {
        // SAFETY: the C library returns the address of this thread's `errno`.
        unsafe { *libc::__errno_location() = errno };
        T::from(-1)
    })
}

fn status(result: Result<(), Errno>) -> i32 {
    returned(result.map(|()| 0))
}
