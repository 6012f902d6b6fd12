//! A line between clients and a broker that can be disturbed: a broker behind it looks dead, hung, cut off or slow, while others
//! still reach it.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use tokio::net::TcpSocket;
use tokio::runtime::Runtime;

use crate::ports;

/// Between looks for new connections.
const ACCEPT_INTERVAL: Duration = Duration::from_millis(5);
/// What everything takes longer on a slow line, each way.
const DELAY: Duration = Duration::from_secs(7);

/// How a line is disturbed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// It is not.
    Nothing,
    /// As with a process that is gone: connections end, new ones are refused.
    Dead,
    /// As with a process that is stopped: connections are taken and nothing is answered.
    Hung,
    /// Nothing arrives, and nobody says so.
    Cut,
    Slow,
}

#[derive(Debug)]
struct Line {
    fault: Mutex<Fault>,
    changed: Condvar,
    connections: Mutex<Vec<TcpStream>>,
    to: u16,
}

/// Forwards from a port of its own for as long as the process runs.
#[derive(Clone, Debug)]
pub struct Proxy {
    /// Where clients connect.
    pub port: u16,
    line: Arc<Line>,
}

impl Proxy {
    /// A free port that leads to port `to`.
    pub fn start(to: u16) -> Result<Self> {
        let (port, fault) = (ports::free(), Mutex::new(Fault::Nothing));
        let line = Arc::new(Line { fault, changed: Condvar::new(), connections: Mutex::default(), to });
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
        let served = Arc::clone(&line);
        thread::spawn(move || served.serve(([127, 0, 0, 1], port).into(), &runtime));
        Ok(Self { port, line })
    }

    /// Disturbs the line from now on.
    pub fn set(&self, fault: Fault) {
        *lock(&self.line.fault) = fault;
        self.line.changed.notify_all();
    }

    /// Ends all connections; new ones are taken.
    pub fn reset(&self) {
        for connection in lock(&self.line.connections).drain(..) {
            // It may have ended before.
            let _ = connection.shutdown(Shutdown::Both);
        }
    }
}

fn lock<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Line {
    fn serve(self: Arc<Self>, address: SocketAddr, runtime: &Runtime) {
        let mut listener: Option<(TcpListener, Option<TcpStream>)> = None;
        let mut before = Fault::Nothing;
        loop {
            let fault = *lock(&self.fault);
            if fault != before {
                let forwards = |fault| fault != Fault::Dead && fault != Fault::Cut;
                listener.take_if(|_| !(forwards(before) && forwards(fault)));
                before = fault;
            }
            match (&listener, fault) {
                (_, Fault::Dead) => Proxy { port: 0, line: Arc::clone(&self) }.reset(),
                (None, Fault::Cut) => listener = full(address, runtime).ok(),
                (None, _) => listener = open(address).ok(),
                (Some(_), Fault::Cut) => {}
                (Some((listener, _)), _) => {
                    while let Ok((client, _)) = listener.accept() {
                        self.connect(&client);
                    }
                }
            }
            thread::sleep(ACCEPT_INTERVAL);
        }
    }

    fn connect(self: &Arc<Self>, client: &TcpStream) {
        let Ok(server) = TcpStream::connect(("127.0.0.1", self.to)) else { return };
        for (from, to) in [(client, &server), (&server, client)] {
            let (Ok(from), Ok(to), Ok(kept)) = (from.try_clone(), to.try_clone(), from.try_clone()) else {
                return;
            };
            lock(&self.connections).push(kept);
            let line = Arc::clone(self);
            thread::spawn(move || line.pump(from, to));
        }
    }

    fn pump(&self, mut from: TcpStream, mut to: TcpStream) {
        // What is accepted from a listener that does not block may not block either.
        let _ = from.set_nonblocking(false);
        let mut buffer = vec![0; 65_536];
        while let Ok(read @ 1..) = from.read(&mut buffer) {
            self.hold();
            if to.write_all(&buffer[..read]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both);
    }

    /// Waits until the line lets something through.
    fn hold(&self) {
        let fault = lock(&self.fault);
        let is_held = |fault: &mut Fault| [Fault::Hung, Fault::Cut].contains(fault);
        let slow = self.changed.wait_timeout_while(fault, DELAY, |fault| *fault == Fault::Slow);
        let (fault, _) = slow.unwrap_or_else(PoisonError::into_inner);
        drop(self.changed.wait_while(fault, is_held));
    }
}

fn open(address: SocketAddr) -> Result<(TcpListener, Option<TcpStream>)> {
    let listener = TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    Ok((listener, None))
}

/// A listener with room for one connection, which is taken: the kernel drops what others send.
fn full(address: SocketAddr, runtime: &Runtime) -> Result<(TcpListener, Option<TcpStream>)> {
    let _entered = runtime.enter();
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    let listener = socket.listen(0)?.into_std()?;
    Ok((listener, Some(TcpStream::connect(address)?)))
}
