//! The standard library and Tokio on the simulated kernel.

use std::cell::Cell;
use std::collections::HashSet;
use std::io::{ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Barrier, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use strait_kernel::{Process, run, skip_time};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const ADDRESS: &str = "127.0.0.1:7";
const WEEK: Duration = Duration::from_secs(7 * 86_400);

fn simulate<T: 'static>(main: impl FnOnce() -> T + Send + 'static) -> T {
    run(1, main).expect("no deadlock")
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime")
}

fn echo_server() -> Process {
    let started = Arc::new(Barrier::new(2));
    let is_started = Arc::clone(&started);
    let server = Process::spawn("echo", move || {
        runtime().block_on(async {
            let listener = tokio::net::TcpListener::bind(ADDRESS).await.expect("a free port");
            started.wait();
            while let Ok((stream, _)) = listener.accept().await {
                let (mut reader, mut writer) = stream.into_split();
                tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
            }
        });
    });
    is_started.wait();
    server
}

#[test]
fn idle_time_is_skipped_on_both_clocks() {
    let (monotonic, wall) = simulate(|| {
        let start = Instant::now();
        thread::sleep(WEEK);
        runtime().block_on(async { tokio::time::sleep(WEEK).await });
        skip_time(WEEK);
        (start.elapsed(), SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970"))
    });
    assert_eq!(monotonic.as_secs(), 3 * WEEK.as_secs());
    assert_eq!(wall.as_secs(), 1_893_456_000 + 3 * WEEK.as_secs());
}

#[test]
fn the_seed_decides_the_order_of_threads_and_of_hash_sets() {
    let orders = |seed| {
        let main = || {
            let arrived = Mutex::new(Vec::new());
            thread::scope(|scope| {
                for number in 0..20 {
                    let arrived = &arrived;
                    scope.spawn(move || arrived.lock().expect("no panic").push(number));
                }
            });
            let arrived: Vec<i32> = arrived.into_inner().expect("no panic");
            (arrived, Vec::from_iter((0..20).collect::<HashSet<i32>>()))
        };
        run(seed, main).expect("no deadlock")
    };
    assert_eq!(orders(1), orders(1));
    assert_ne!(orders(1).0, orders(2).0);
    assert_ne!(orders(1).1, orders(2).1);
}

#[test]
fn each_thread_has_its_own_variables_and_drops_them() {
    struct Farewell(mpsc::Sender<u8>);
    impl Drop for Farewell {
        fn drop(&mut self) {
            self.0.send(NUMBER.get()).expect("somebody listens");
        }
    }
    thread_local! {
        static NUMBER: Cell<u8> = const { Cell::new(7) };
        static FAREWELL: Cell<Option<Farewell>> = const { Cell::new(None) };
    }
    NUMBER.set(1);
    let seen = simulate(|| {
        let (sender, receiver) = mpsc::channel();
        NUMBER.set(2);
        thread::spawn(move || FAREWELL.set(Some(Farewell(sender)))).join().expect("no panic");
        (receiver.try_recv(), NUMBER.get())
    });
    assert_eq!((seen, NUMBER.get()), ((Ok(7), 2), 1));
}

#[test]
fn more_bytes_than_a_buffer_holds_arrive_in_order() {
    let sent: Vec<u8> = (0..5_000_000_u32).map(|number| (number % 251) as u8).collect();
    let bytes = sent.clone();
    let received = simulate(move || {
        let _server = echo_server();
        runtime().block_on(async {
            let stream = tokio::net::TcpStream::connect(ADDRESS).await.expect("a connection");
            let ((mut reader, mut writer), mut received) = (stream.into_split(), Vec::new());
            tokio::spawn(async move { writer.write_all(&bytes).await });
            reader.read_to_end(&mut received).await.expect("the echo");
            received
        })
    });
    assert!(received == sent);
}

#[test]
fn a_frozen_process_answers_late_and_a_killed_one_closes_its_sockets() {
    simulate(|| {
        let (server, mut byte) = (echo_server(), [0]);
        server.freeze();
        let mut stream = TcpStream::connect(ADDRESS).expect("the kernel accepts");
        stream.set_read_timeout(Some(WEEK)).expect("an option");
        stream.write_all(b"x").expect("room in the buffer");
        assert_eq!(stream.read(&mut byte).map_err(|error| error.kind()), Err(ErrorKind::WouldBlock));
        server.thaw();
        assert_eq!((stream.read(&mut byte).ok(), byte), (Some(1), *b"x"));
        assert!(!server.has_ended());
        server.kill();
        assert!(server.has_ended());
        assert_eq!(stream.read(&mut byte).ok(), Some(0));
        assert_eq!(
            TcpStream::connect(ADDRESS).map_err(|error| error.kind()).err(),
            Some(ErrorKind::ConnectionRefused)
        );
        TcpListener::bind(ADDRESS).expect("the port is free again");
    });
}

#[test]
fn a_process_ends_with_its_first_thread() {
    simulate(|| {
        let process = Process::spawn("short", || {
            let listener = TcpListener::bind(ADDRESS).expect("a free port");
            thread::spawn(move || listener.accept());
        });
        thread::sleep(WEEK);
        assert!(process.has_ended());
        assert!(TcpStream::connect(ADDRESS).is_err());
    });
}

#[test]
fn a_real_server_cannot_be_reached_from_a_simulation() {
    let real = TcpListener::bind("127.0.0.1:0").expect("a real port");
    let address = real.local_addr().expect("its address");
    assert!(simulate(move || TcpStream::connect(address).is_err()));
    TcpStream::connect(address).expect("real threads still use the real network");
}

#[test]
fn a_deadlock_ends_the_run() {
    assert!(run(1, thread::park).is_err());
}
