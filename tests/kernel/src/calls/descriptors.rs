//! Reading, writing and polling descriptors.

use std::slice;
use std::time::Duration;

use libc::{
    EAGAIN, EFD_NONBLOCK, EINVAL, EPOLL_CTL_DEL, F_DUPFD_CLOEXEC, F_GETFD, F_GETFL, F_SETFD, F_SETFL,
    FIONBIO, O_NONBLOCK, c_int, c_uint, c_ulong, c_void, epoll_event, iovec, size_t, ssize_t,
};

use super::{is_simulated_descriptor, returned, status, transfer, wait_for, with_descriptors};
use crate::descriptors::{Descriptors, Errno};
use crate::machine::{is_simulated, with_kernel};

fn control(all: &mut Descriptors, fd: c_int, command: c_int, argument: c_int) -> Result<c_int, Errno> {
    let options = all.options(fd)?;
    match command {
        F_DUPFD_CLOEXEC => all.copy_epoll(fd),
        F_GETFD | F_SETFD => Ok(0),
        F_GETFL => Ok(if options.is_nonblocking { O_NONBLOCK } else { 0 }),
        F_SETFL => {
            options.is_nonblocking = argument & O_NONBLOCK != 0;
            Ok(0)
        }
        _ => Err(EINVAL),
    }
}

fn write_slices(fd: c_int, slices: &[&[u8]]) -> ssize_t {
    returned(transfer(fd, |all| all.write(fd, slices)).map(|count| count as ssize_t))
}

replace! {
    fn close(fd: c_int) -> c_int, if is_simulated_descriptor(fd) => { status(with_descriptors(|all| all.close(fd))) }

    fn read(fd: c_int, buffer: *mut c_void, length: size_t) -> ssize_t, if is_simulated_descriptor(fd) => {
        let buffer = slice::from_raw_parts_mut(buffer.cast(), length);
        returned(transfer(fd, |all| all.read(fd, buffer)).map(|count| count as ssize_t))
    }

    fn recv(fd: c_int, buffer: *mut c_void, length: size_t, flags: c_int) -> ssize_t, if is_simulated_descriptor(fd) => {
        if flags == 0 { read(fd, buffer, length) } else { returned(Err(EINVAL)) }
    }

    fn write(fd: c_int, bytes: *const c_void, length: size_t) -> ssize_t, if is_simulated_descriptor(fd) => {
        write_slices(fd, &[slice::from_raw_parts(bytes.cast(), length)])
    }

    fn send(fd: c_int, bytes: *const c_void, length: size_t, flags: c_int) -> ssize_t, if is_simulated_descriptor(fd) => {
        write(fd, bytes, length)
    }

    fn writev(fd: c_int, parts: *const iovec, count: c_int) -> ssize_t, if is_simulated_descriptor(fd) => {
        let parts = slice::from_raw_parts(parts, count as usize).iter();
        let slices: Vec<&[u8]> = parts.map(|part| slice::from_raw_parts(part.iov_base.cast(), part.iov_len)).collect();
        write_slices(fd, &slices)
    }

    fn fcntl(fd: c_int, command: c_int, argument: usize) -> c_int, if is_simulated_descriptor(fd) => {
        returned(with_descriptors(|all| control(all, fd, command, argument as c_int)))
    }

    fn ioctl(fd: c_int, request: c_ulong, argument: *mut c_int) -> c_int, if is_simulated_descriptor(fd) => {
        match request {
            FIONBIO => fcntl(fd, F_SETFL, if *argument == 0 { 0 } else { O_NONBLOCK as usize }),
            _ => returned(Err(EINVAL)),
        }
    }

    fn eventfd(count: c_uint, flags: c_int) -> c_int, if is_simulated() => {
        let fd = with_kernel(|kernel| kernel.descriptors.open_counter(kernel.scheduler.current_process(), count.into()));
        fcntl(fd, F_SETFL, (flags & EFD_NONBLOCK) as usize);
        fd
    }

    fn epoll_create1(flags: c_int) -> c_int, if is_simulated() => {
        with_kernel(|kernel| kernel.descriptors.open_epoll(kernel.scheduler.current_process()))
    }

    // A real descriptor, such as the one through which Tokio learns of signals, never becomes ready.
    fn epoll_ctl(epoll: c_int, operation: c_int, fd: c_int, event: *mut epoll_event) -> c_int,
    if is_simulated_descriptor(epoll) => {
        let token = (operation != EPOLL_CTL_DEL).then(|| (*event).u64);
        if is_simulated_descriptor(fd) { status(with_descriptors(|all| all.watch(epoll, fd, token))) } else { 0 }
    }

    fn epoll_wait(epoll: c_int, events: *mut epoll_event, limit: c_int, timeout_ms: c_int) -> c_int,
    if is_simulated_descriptor(epoll) => {
        let mut next = events;
        let mut report = |token, flags| {
            next.write(epoll_event { events: flags as u32, u64: token });
            next = next.add(1);
        };
        let timeout = u64::try_from(timeout_ms).ok().map(Duration::from_millis);
        match wait_for(epoll, timeout, |all| all.poll(epoll, limit as usize, &mut report)) {
            Err(EAGAIN) => 0,
            result => returned(result.map(|count| count as c_int)),
        }
    }
}
