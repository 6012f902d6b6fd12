//! Applications that move from one cluster to another, as those of users do: producers of numbered records and consumers of a
//! group, with Kafka's own Java client, librdkafka or franz-go. They recreate their client, from the next of their bootstrap
//! addresses, when writes are denied, when the cluster is gone, and when they are told to.

mod comparison;
mod event;
mod journal;
mod librdkafka;
mod number;
mod process;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};

pub use self::comparison::{Outcome, compare};
use self::event::Event;
pub use self::journal::{ClusterOffset, Journal, Move};
pub use self::number::{Number, Processed};
use crate::settings;
use crate::wait::{self, Attempt};

/// For the end of an application: the clusters may be gone.
const STOP_LIMIT: Duration = Duration::from_secs(60);

/// For the end of a client, also where the application leaves it to the client to find another cluster.
const MOST_CLOSING: Duration = Duration::from_secs(5);

/// Whose client an application uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Kafka's, 4.3.1, in a process of its own.
    Java,
    /// In a thread of the test.
    Librdkafka,
    /// In a process of its own; needs Go.
    FranzGo,
}

/// What an application does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// Writes numbered records to all partitions in turn, with `acks=all` and idempotence.
    Producer {
        /// Records in a second.
        rate: u32,
    },
    /// Reads from where its group has committed, else from the beginning, and commits what it processed.
    Consumer { group: String },
}

/// Where and how an application works.
#[derive(Clone, Debug)]
pub struct Options {
    /// Without spaces.
    pub name: String,
    /// Tried in turn, each the whole `bootstrap.servers` of a client. Without a user in it: `login` has that.
    pub bootstrap: Vec<String>,
    pub topics: Vec<String>,
    /// Of each topic; for producers.
    pub partitions: i32,
    /// User name and password for SASL/PLAIN without TLS.
    pub login: Option<(String, String)>,
    /// So long without a success the cluster counts as gone. A longer time leaves it to the client to find another one.
    pub patience: Duration,
    /// More settings of the client, in its own words.
    pub settings: Vec<(String, String)>,
}

impl Options {
    /// For topics of one partition, at clusters without users. The patience is long enough that a busy machine
    /// does not look like a dead cluster, except in the tier `long`, which measures the pauses of applications.
    pub fn new(name: &str, bootstrap: &[&str], topics: &[&str]) -> Self {
        let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        Self {
            name: name.to_owned(),
            bootstrap: owned(bootstrap),
            topics: owned(topics),
            partitions: 1,
            login: None,
            patience: Duration::from_secs(if settings::is_long() { 3 } else { 20 }),
            settings: vec![],
        }
    }

    /// What a client has begun may take so long when it ends; a producer sends the rest again with its next client.
    fn closing(&self) -> Duration {
        self.patience.min(MOST_CLOSING)
    }
}

/// What an application can be told.
#[derive(Clone, Debug)]
enum Order {
    Move(String),
    Stop,
}

type Orders = Box<dyn FnMut(Order) -> Result<()> + Send>;

/// What each of both kinds writes.
type Shared = Arc<Mutex<Journal>>;

fn lock(journal: &Shared) -> MutexGuard<'_, Journal> {
    journal.lock().unwrap_or_else(PoisonError::into_inner)
}

/// An application that runs. Dropping it ends it, too.
pub struct Application {
    name: String,
    journal: Shared,
    orders: Orders,
    running: Option<JoinHandle<Result<()>>>,
}

impl Application {
    /// Starts it; whether it can work shows in its journal.
    pub fn start(kind: Kind, role: Role, options: Options) -> Result<Self> {
        let name = options.name.clone();
        ensure!(
            !name.is_empty() && !name.contains(char::is_whitespace),
            "`{name}` is no name of an application"
        );
        ensure!(!options.bootstrap.is_empty(), "{name} has no bootstrap address");
        let group = match &role {
            Role::Producer { rate } => {
                ensure!(*rate > 0 && options.partitions > 0, "{name} would write nothing");
                None
            }
            Role::Consumer { group } => Some(group.clone()),
        };
        let journal = Journal {
            application: name.clone(),
            group,
            topics: options.topics.clone(),
            ..Journal::default()
        };
        let journal = Arc::new(Mutex::new(journal));
        let (orders, running) = match kind {
            Kind::Java => process::start(process::java(), &role, &options, Arc::clone(&journal))?,
            Kind::FranzGo => process::start(process::franz_go()?, &role, &options, Arc::clone(&journal))?,
            Kind::Librdkafka => librdkafka::start(role, options, Arc::clone(&journal))?,
        };
        Ok(Self { name, journal, orders, running: Some(running) })
    }

    /// Tells it to finish what it has begun, and to replace its client by one with this address. An application with a single address
    /// forgets its former one.
    pub fn move_to(&mut self, address: &str) -> Result<()> {
        (self.orders)(Order::Move(address.to_owned())).with_context(|| self.ended())
    }

    /// Looks at what it has done so far.
    pub fn look<T>(&self, at: impl FnOnce(&Journal) -> T) -> T {
        at(&lock(&self.journal))
    }

    /// Waits until so many more records are acknowledged by, or read from, the cluster with this id.
    pub fn wait_at(&self, cluster: &str, more: usize, limit: Duration) -> Result<()> {
        let wanted = more + self.look(|journal| journal.successes_at(cluster));
        self.wait(&format!("{more} more at {cluster}"), limit, |journal| {
            journal.successes_at(cluster) >= wanted
        })
    }

    /// Waits until its journal is as awaited; fails when the application has ended.
    pub fn wait(&self, what: &str, limit: Duration, is_so: impl Fn(&Journal) -> bool) -> Result<()> {
        let what = format!("{}: {what}", self.name);
        let is_over = || self.running.as_ref().is_none_or(JoinHandle::is_finished);
        let outcome = wait::until(&what, limit, || {
            let journal = lock(&self.journal);
            Ok(match is_so(&journal) {
                true => Attempt::Done(true),
                false if is_over() => Attempt::Done(false),
                false => Attempt::NotYet(format!(
                    "{} sent, {} acknowledged, {} processed, left {:?}",
                    journal.sent.len(),
                    journal.acknowledged.len(),
                    journal.processed.len(),
                    journal.left.last()
                )),
            })
        })?;
        ensure!(outcome, "{what}: {}", self.ended());
        Ok(())
    }

    /// Ends it after what it has begun, and gives all that it did. Records that could not be written by then stay unacknowledged.
    pub fn stop(mut self) -> Result<Journal> {
        self.end()?;
        let mut journal = lock(&self.journal);
        journal.end();
        Ok(std::mem::take(&mut *journal))
    }

    fn end(&mut self) -> Result<()> {
        let Some(running) = self.running.take() else { return Ok(()) };
        // It may have ended already; its thread says why.
        let _ = (self.orders)(Order::Stop);
        wait::until(&format!("{} ends", self.name), STOP_LIMIT, || {
            Ok(match running.is_finished() {
                true => Attempt::Done(()),
                false => Attempt::NotYet("it runs".to_owned()),
            })
        })?;
        let outcome = running.join().map_err(|_| anyhow!("{} panicked", self.name))?;
        outcome.with_context(|| self.ended())
    }

    fn ended(&self) -> String {
        format!("{} has ended", self.name)
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        if let Err(error) = self.end() {
            eprintln!("{error:#}");
        }
    }
}
