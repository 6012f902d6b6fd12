//! The application with librdkafka, in a thread. It does the same as `Application.java`.

mod consumer;
mod producer;

use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Result, anyhow};
use rdkafka::ClientConfig;
use rdkafka::error::KafkaError;

use self::consumer::Reading;
use self::producer::Writing;
use super::{Event, Options, Order, Orders, Role, Shared, lock};
use crate::topic;

/// Between two clients.
const BREATH: Duration = Duration::from_millis(200);

pub(super) fn start(
    role: Role,
    options: Options,
    journal: Shared,
) -> Result<(Orders, JoinHandle<Result<()>>)> {
    let (sender, receiver) = mpsc::channel();
    let running = thread::spawn(move || {
        let mut work: Box<dyn Work> = match role {
            Role::Producer { rate } => Box::new(Writing::new(rate, &options, journal.clone())),
            Role::Consumer { group } => Box::new(Reading::new(group, &options, journal.clone())),
        };
        run(work.as_mut(), &options, &journal, &receiver);
        Ok(())
    });
    let orders = move |order| sender.send(order).map_err(|_| anyhow!("its thread has ended"));
    Ok((Box::new(orders), running))
}

/// Settings that a test chose, after those of the application.
fn choose(config: &mut ClientConfig, options: &Options) {
    for (key, value) in &options.settings {
        config.set(key, value);
    }
}

/// Why a client can't continue.
struct Failure {
    reason: String,
    /// There is nobody who could answer what is under way.
    is_gone: bool,
}

impl From<KafkaError> for Failure {
    fn from(error: KafkaError) -> Self {
        Self { reason: error.to_string(), is_gone: false }
    }
}

trait Work {
    /// Makes a client.
    fn open(&mut self, config: ClientConfig) -> Result<(), Failure>;
    /// Does what is to be done, for some milliseconds.
    fn step(&mut self) -> Result<(), Failure>;
    /// Ends the client, if there is one; what it has begun may take so long.
    fn close(&mut self, within: Duration);
}

fn run(work: &mut dyn Work, options: &Options, journal: &Shared, orders: &Receiver<Order>) {
    let mut addresses = options.bootstrap.clone();
    loop {
        let outcome = work.open(config(&addresses[0], options)).and_then(|()| until_told(work, orders));
        let (reason, within) = match &outcome {
            Ok(_) => ("told to", options.closing()),
            Err(failure) if failure.is_gone => (failure.reason.as_str(), Duration::ZERO),
            Err(failure) => (failure.reason.as_str(), options.closing()),
        };
        work.close(within);
        let (address, reason) = (addresses[0].clone(), reason.to_owned());
        match outcome {
            Ok(Order::Stop) => return,
            Ok(Order::Move(address)) => {
                addresses.retain(|other| *other != address && options.bootstrap.len() > 1);
                addresses.insert(0, address);
            }
            Err(_) => {
                addresses.rotate_left(1);
                thread::sleep(BREATH);
            }
        }
        lock(journal).note(Event::Left { address, reason });
    }
}

fn until_told(work: &mut dyn Work, orders: &Receiver<Order>) -> Result<Order, Failure> {
    loop {
        match orders.try_recv() {
            Ok(order) => return Ok(order),
            Err(TryRecvError::Disconnected) => return Ok(Order::Stop),
            Err(TryRecvError::Empty) => work.step()?,
        }
    }
}

fn config(address: &str, options: &Options) -> ClientConfig {
    let mut config = match &options.login {
        Some((user, password)) => topic::client(&format!("{user}:{password}@{address}")),
        None => topic::client(address),
    };
    config.set("client.id", &options.name);
    config
}
