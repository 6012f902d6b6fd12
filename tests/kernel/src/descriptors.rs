//! TCP sockets, epoll instances and event counters.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use libc::{
    EADDRINUSE, EAGAIN, EBADF, ECONNREFUSED, EINVAL, ENOTCONN, EPIPE, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP,
};

use crate::scheduler::{Event, ProcessId};

/// Simulated descriptors begin above every real one, and their numbers are never reused.
pub(crate) const FIRST_DESCRIPTOR: i32 = 1 << 30;
/// The bytes that a connection holds in each direction before the writer has to wait.
const BUFFER_BYTES: usize = 1 << 20;
/// Ports from here on are assigned to sockets that ask for none.
const FIRST_FREE_PORT: u16 = 40_000;

pub(crate) type Errno = i32;

#[derive(Default)]
struct Stream {
    /// The other end, until that is closed.
    peer: Option<i32>,
    peer_port: u16,
    received: VecDeque<u8>,
    has_peer_finished: bool,
    is_writer_waiting: bool,
}

enum Kind {
    Unconnected,
    Listener {
        backlog: VecDeque<i32>,
    },
    Stream(Stream),
    Counter(u64),
    /// Edge-triggered, which is all that Tokio uses. `changed` has the descriptors to report.
    Epoll {
        changed: Vec<i32>,
    },
    /// A second descriptor of an epoll instance.
    EpollCopy(i32),
}

#[derive(Clone, Copy)]
struct Watcher {
    epoll: i32,
    token: u64,
}

/// The settings of a descriptor that its owner may change.
#[derive(Clone, Copy, Default)]
pub(crate) struct Options {
    pub(crate) is_nonblocking: bool,
    pub(crate) read_timeout: Option<Duration>,
}

struct Descriptor {
    process: ProcessId,
    kind: Kind,
    port: u16,
    options: Options,
    watcher: Option<Watcher>,
}

#[derive(Default)]
pub(crate) struct Descriptors {
    /// By number, counted from `FIRST_DESCRIPTOR`.
    table: Vec<Option<Box<Descriptor>>>,
    listeners: BTreeMap<u16, i32>,
    /// The events since the last `take_events`.
    events: Vec<Event>,
}

impl Descriptors {
    pub(crate) fn take_events(&mut self) -> impl Iterator<Item = Event> {
        self.events.drain(..)
    }

    fn open(&mut self, process: ProcessId, kind: Kind) -> i32 {
        let free_ports = usize::from(u16::MAX - FIRST_FREE_PORT);
        let port = FIRST_FREE_PORT + (self.table.len() % free_ports) as u16;
        let descriptor = Descriptor { process, kind, port, options: Options::default(), watcher: None };
        self.table.push(Some(Box::new(descriptor)));
        FIRST_DESCRIPTOR + self.table.len() as i32 - 1
    }

    fn slot(&mut self, fd: i32) -> Result<&mut Option<Box<Descriptor>>, Errno> {
        let index = usize::try_from(fd - FIRST_DESCRIPTOR).map_err(|_| EBADF)?;
        self.table.get_mut(index).ok_or(EBADF)
    }

    fn get(&mut self, fd: i32) -> Result<&mut Descriptor, Errno> {
        self.slot(fd)?.as_deref_mut().ok_or(EBADF)
    }

    fn stream(&mut self, fd: i32) -> Result<&mut Stream, Errno> {
        match &mut self.get(fd)?.kind {
            Kind::Stream(stream) => Ok(stream),
            _ => Err(ENOTCONN),
        }
    }

    pub(crate) fn options(&mut self, fd: i32) -> Result<&mut Options, Errno> {
        Ok(&mut self.get(fd)?.options)
    }

    /// Tells whoever waits for `fd`, directly or through epoll, to look at it again.
    fn notify(&mut self, fd: i32) {
        match self.get(fd).map(|descriptor| descriptor.watcher) {
            Ok(Some(Watcher { epoll, .. })) => {
                if let Ok(Descriptor { kind: Kind::Epoll { changed }, .. }) = self.get(epoll)
                    && !changed.contains(&fd)
                {
                    changed.push(fd);
                    self.events.push(Event::Descriptor(epoll));
                }
            }
            _ => self.events.push(Event::Descriptor(fd)),
        }
    }

    pub(crate) fn close(&mut self, fd: i32) -> Result<(), Errno> {
        let closed = self.slot(fd)?.take().ok_or(EBADF)?;
        match closed.kind {
            Kind::Listener { backlog } => {
                self.listeners.remove(&closed.port);
                // If the whole process ends, some of these may be closed already.
                backlog.into_iter().for_each(|unaccepted| _ = self.close(unaccepted));
            }
            Kind::Stream(Stream { peer: Some(peer), .. }) => {
                let other = self.stream(peer)?;
                (other.peer, other.has_peer_finished) = (None, true);
                self.notify(peer);
            }
            _ => {}
        }
        Ok(())
    }

    pub(crate) fn close_all_of(&mut self, process: ProcessId) {
        for fd in (FIRST_DESCRIPTOR..).take(self.table.len()) {
            if self.get(fd).is_ok_and(|descriptor| descriptor.process == process) {
                _ = self.close(fd);
            }
        }
    }

    pub(crate) fn open_socket(&mut self, process: ProcessId) -> i32 {
        self.open(process, Kind::Unconnected)
    }

    pub(crate) fn bind(&mut self, fd: i32, port: u16) -> Result<(), Errno> {
        if self.listeners.contains_key(&port) {
            return Err(EADDRINUSE);
        }
        if port != 0 {
            self.get(fd)?.port = port;
        }
        Ok(())
    }

    pub(crate) fn listen(&mut self, fd: i32) -> Result<(), Errno> {
        let socket = self.get(fd)?;
        socket.kind = Kind::Listener { backlog: VecDeque::new() };
        let port = socket.port;
        self.listeners.insert(port, fd);
        Ok(())
    }

    pub(crate) fn connect(&mut self, fd: i32, port: u16) -> Result<(), Errno> {
        let listener = *self.listeners.get(&port).ok_or(ECONNREFUSED)?;
        let end = |peer, peer_port| Kind::Stream(Stream { peer: Some(peer), peer_port, ..Stream::default() });
        let (server, client_port) = (self.get(listener)?.process, self.get(fd)?.port);
        let accepted = self.open(server, end(fd, client_port));
        self.get(accepted)?.port = port;
        self.get(fd)?.kind = end(accepted, port);
        if let Kind::Listener { backlog } = &mut self.get(listener)?.kind {
            backlog.push_back(accepted);
        }
        self.notify(listener);
        Ok(())
    }

    pub(crate) fn accept(&mut self, fd: i32) -> Result<i32, Errno> {
        match &mut self.get(fd)?.kind {
            Kind::Listener { backlog } => backlog.pop_front().ok_or(EAGAIN),
            _ => Err(EINVAL),
        }
    }

    pub(crate) fn local_port(&mut self, fd: i32) -> Result<u16, Errno> {
        Ok(self.get(fd)?.port)
    }

    pub(crate) fn peer_port(&mut self, fd: i32) -> Result<u16, Errno> {
        Ok(self.stream(fd)?.peer_port)
    }

    pub(crate) fn finish_writing(&mut self, fd: i32) -> Result<(), Errno> {
        let peer = self.stream(fd)?.peer.ok_or(ENOTCONN)?;
        self.stream(peer)?.has_peer_finished = true;
        self.notify(peer);
        Ok(())
    }

    pub(crate) fn read(&mut self, fd: i32, buffer: &mut [u8]) -> Result<usize, Errno> {
        if let Kind::Counter(count) = &mut self.get(fd)?.kind {
            let bytes = buffer.first_chunk_mut().ok_or(EINVAL)?;
            *bytes = std::mem::take(count).to_ne_bytes();
            return if *bytes == [0; 8] { Err(EAGAIN) } else { Ok(bytes.len()) };
        }
        let stream = self.stream(fd)?;
        if stream.received.is_empty() && !stream.has_peer_finished {
            return Err(EAGAIN);
        }
        let count = buffer.len().min(stream.received.len());
        buffer[..count].copy_from_slice(&stream.received.make_contiguous()[..count]);
        stream.received.drain(..count);
        if let Some(peer) = stream.peer
            && std::mem::take(&mut stream.is_writer_waiting)
        {
            self.notify(peer);
        }
        Ok(count)
    }

    pub(crate) fn write(&mut self, fd: i32, slices: &[&[u8]]) -> Result<usize, Errno> {
        if let Kind::Counter(count) = &mut self.get(fd)?.kind {
            let bytes = slices.first().and_then(|slice| slice.first_chunk()).ok_or(EINVAL)?;
            *count += u64::from_ne_bytes(*bytes);
            self.notify(fd);
            return Ok(bytes.len());
        }
        let peer = self.stream(fd)?.peer.ok_or(EPIPE)?;
        let other = self.stream(peer)?;
        let before = other.received.len();
        for slice in slices {
            other.received.extend(&slice[..slice.len().min(BUFFER_BYTES - other.received.len())]);
        }
        other.is_writer_waiting = other.received.len() == BUFFER_BYTES;
        let written = other.received.len() - before;
        if before == BUFFER_BYTES {
            return Err(EAGAIN);
        }
        self.notify(peer);
        Ok(written)
    }

    pub(crate) fn open_counter(&mut self, process: ProcessId, count: u64) -> i32 {
        self.open(process, Kind::Counter(count))
    }

    pub(crate) fn open_epoll(&mut self, process: ProcessId) -> i32 {
        self.open(process, Kind::Epoll { changed: Vec::new() })
    }

    pub(crate) fn copy_epoll(&mut self, fd: i32) -> Result<i32, Errno> {
        let (original, process) = (self.original_epoll(fd)?, self.get(fd)?.process);
        Ok(self.open(process, Kind::EpollCopy(original)))
    }

    fn original_epoll(&mut self, fd: i32) -> Result<i32, Errno> {
        match self.get(fd)?.kind {
            Kind::Epoll { .. } => Ok(fd),
            Kind::EpollCopy(original) => Ok(original),
            _ => Err(EINVAL),
        }
    }

    /// Reports `fd` to `epoll` with this token from now on, or no longer.
    pub(crate) fn watch(&mut self, epoll: i32, fd: i32, token: Option<u64>) -> Result<(), Errno> {
        let epoll = self.original_epoll(epoll)?;
        self.get(fd)?.watcher = token.map(|token| Watcher { epoll, token });
        self.notify(fd);
        Ok(())
    }

    /// Passes the token and the flags of at most `limit` changed descriptors to `report`, and returns their number.
    pub(crate) fn poll(
        &mut self,
        epoll: i32,
        limit: usize,
        mut report: impl FnMut(u64, i32),
    ) -> Result<usize, Errno> {
        let Kind::Epoll { changed } = &mut self.get(epoll)?.kind else { return Err(EINVAL) };
        let due: Vec<i32> = changed.drain(..limit.min(changed.len())).collect();
        let ready = due.into_iter().filter_map(|fd| self.readiness(fd));
        match ready.map(|(token, flags)| report(token, flags)).count() {
            0 => Err(EAGAIN),
            count => Ok(count),
        }
    }

    fn readiness(&mut self, fd: i32) -> Option<(u64, i32)> {
        let descriptor = self.get(fd).ok()?;
        let flag = |is_set: bool, flag: i32| if is_set { flag } else { 0 };
        let flags = match &descriptor.kind {
            Kind::Listener { backlog } => flag(!backlog.is_empty(), EPOLLIN),
            Kind::Counter(count) => flag(*count > 0, EPOLLIN),
            // A connection always counts as writable, which at worst costs one write that fails.
            Kind::Stream(stream) => {
                EPOLLOUT
                    | flag(!stream.received.is_empty(), EPOLLIN)
                    | flag(stream.has_peer_finished, EPOLLIN | EPOLLRDHUP)
                    | flag(stream.peer.is_none(), EPOLLHUP)
            }
            _ => 0,
        };
        (flags != 0).then_some((descriptor.watcher?.token, flags))
    }
}
