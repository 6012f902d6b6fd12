//! Free loopback ports below the range that the kernel gives to outgoing connections, so that a killed broker finds its own
//! port again. Test processes that run at the same time reserve blocks of ports by locking a file.

use std::env;
use std::fs::{self, File};
use std::net::TcpListener;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

const PORTS: Range<u16> = 20_000..32_000;
const BLOCK: u16 = 100;

struct Reserved {
    /// The locks last until the process ends.
    locks: Vec<File>,
    unused: Range<u16>,
}

static RESERVED: Mutex<Reserved> = Mutex::new(Reserved { locks: Vec::new(), unused: 0..0 });

/// A port on which nothing listens, and which no other running test has been given.
pub fn free() -> u16 {
    let mut reserved = RESERVED.lock().unwrap_or_else(PoisonError::into_inner);
    loop {
        if let Some(port) = reserved.unused.find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()) {
            return port;
        }
        let (first, lock) = reserve_block().unwrap_or_else(|| panic!("all ports in {PORTS:?} are taken"));
        reserved.locks.push(lock);
        reserved.unused = first..first + BLOCK;
    }
}

fn reserve_block() -> Option<(u16, File)> {
    let folder = env::temp_dir().join(format!("strait-ports-{}", env::var("USER").unwrap_or_default()));
    fs::create_dir_all(&folder).expect("a folder for the locks of ports");
    PORTS.step_by(BLOCK.into()).find_map(|first| {
        let lock = File::create(folder.join(first.to_string())).ok()?;
        lock.try_lock().ok().map(|()| (first, lock))
    })
}
