//! Opening TCP connections. Every socket has the address 127.0.0.1, and is found by its port alone.

use std::net::Ipv4Addr;
use std::time::Duration;

use libc::{
    AF_INET, EAFNOSUPPORT, SHUT_RD, SO_RCVTIMEO, SOCK_NONBLOCK, SOL_SOCKET, c_int, c_void, in_addr,
    sa_family_t, sockaddr, sockaddr_in, socklen_t, timeval,
};

use super::{is_simulated_descriptor, returned, status, transfer, with_descriptors};
use crate::descriptors::Errno;
use crate::machine::{is_simulated, with_kernel};

/// # Safety
/// `address` must point to an IPv4 address.
unsafe fn port_of(address: *const sockaddr) -> u16 {
    // SAFETY: the caller has promised it.
    u16::from_be(unsafe { address.cast::<sockaddr_in>().read_unaligned() }.sin_port)
}

/// # Safety
/// `address` must be null, or have room for an IPv4 address and come with a valid `length`.
unsafe fn return_address(port: Result<u16, Errno>, address: *mut sockaddr, length: *mut socklen_t) -> c_int {
    if let Ok(port) = port
        && !address.is_null()
    {
        let sin_addr = in_addr { s_addr: Ipv4Addr::LOCALHOST.to_bits().to_be() };
        let sin_family = AF_INET as sa_family_t;
        // SAFETY: the caller has promised it.
        unsafe {
            let whole = sockaddr_in { sin_family, sin_port: port.to_be(), sin_addr, sin_zero: [0; 8] };
            address.cast::<sockaddr_in>().write_unaligned(whole);
            length.write(size_of::<sockaddr_in>() as socklen_t);
        }
    }
    status(port.map(drop))
}

fn with_flags(fd: c_int, flags: c_int) -> Result<c_int, Errno> {
    with_descriptors(|all| {
        all.options(fd)?.is_nonblocking = flags & SOCK_NONBLOCK != 0;
        Ok(fd)
    })
}

replace! {
    fn socket(family: c_int, flags: c_int, protocol: c_int) -> c_int, if is_simulated() => {
        let open = || with_kernel(|kernel| kernel.descriptors.open_socket(kernel.scheduler.current_process()));
        returned(if family == AF_INET { with_flags(open(), flags) } else { Err(EAFNOSUPPORT) })
    }

    fn bind(fd: c_int, address: *const sockaddr, length: socklen_t) -> c_int, if is_simulated_descriptor(fd) => {
        status(with_descriptors(|all| all.bind(fd, port_of(address))))
    }

    fn listen(fd: c_int, backlog: c_int) -> c_int, if is_simulated_descriptor(fd) => {
        status(with_descriptors(|all| all.listen(fd)))
    }

    fn connect(fd: c_int, address: *const sockaddr, length: socklen_t) -> c_int, if is_simulated_descriptor(fd) => {
        status(with_descriptors(|all| all.connect(fd, port_of(address))))
    }

    fn accept4(fd: c_int, address: *mut sockaddr, length: *mut socklen_t, flags: c_int) -> c_int,
    if is_simulated_descriptor(fd) => {
        returned(transfer(fd, |all| all.accept(fd)).and_then(|accepted| {
            getpeername(accepted, address, length);
            with_flags(accepted, flags)
        }))
    }

    fn getsockname(fd: c_int, address: *mut sockaddr, length: *mut socklen_t) -> c_int, if is_simulated_descriptor(fd) => {
        return_address(with_descriptors(|all| all.local_port(fd)), address, length)
    }

    fn getpeername(fd: c_int, address: *mut sockaddr, length: *mut socklen_t) -> c_int, if is_simulated_descriptor(fd) => {
        return_address(with_descriptors(|all| all.peer_port(fd)), address, length)
    }

    fn shutdown(fd: c_int, direction: c_int) -> c_int, if is_simulated_descriptor(fd) => {
        if direction == SHUT_RD { 0 } else { status(with_descriptors(|all| all.finish_writing(fd))) }
    }

    // The other options tune a real network.
    fn setsockopt(fd: c_int, level: c_int, name: c_int, value: *const c_void, length: socklen_t) -> c_int,
    if is_simulated_descriptor(fd) => {
        status(with_descriptors(|all| {
            if (level, name) == (SOL_SOCKET, SO_RCVTIMEO) {
                let time = value.cast::<timeval>().read_unaligned();
                let timeout = Duration::from_secs(time.tv_sec as u64) + Duration::from_micros(time.tv_usec as u64);
                all.options(fd)?.read_timeout = Some(timeout).filter(|timeout| !timeout.is_zero());
            }
            Ok(())
        }))
    }

    // Every option reads as zero, which for `SO_ERROR` means that the connection is established.
    fn getsockopt(fd: c_int, level: c_int, name: c_int, value: *mut c_void, length: *mut socklen_t) -> c_int,
    if is_simulated_descriptor(fd) => {
        value.cast::<u8>().write_bytes(0, *length as usize);
        0
    }
}
