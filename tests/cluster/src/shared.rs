//! Apache Kafka brokers that tests use one after the other, because a start costs more CPU time than most tests do.

use std::ops::Deref;
use std::process::{Child, Stdio};
use std::sync::{Mutex, PoisonError};
use std::thread;

use anyhow::Result;

use crate::admin;
use crate::kafka::{Kafka, OURS, Release};

/// Empty brokers that wait for their next test, each with the process that will end it.
static IDLE: Mutex<Vec<(Kafka, Child)>> = Mutex::new(Vec::new());

/// A broker that one test has to itself until it drops this value.
///
/// The test may create topics and groups, which are deleted afterwards. A test that kills the broker, or that changes its
/// configuration, ACLs, quotas or users, must start a [`Kafka`] of its own.
#[derive(Debug)]
pub struct SharedKafka {
    kafka: Option<Kafka>,
    /// Present if another test will get the broker.
    reaper: Option<Child>,
}

impl SharedKafka {
    /// Takes an idle broker with the default properties, or starts one.
    pub fn take(release: Release) -> Result<Self> {
        if release == OURS {
            // It starts in milliseconds.
            return Kafka::start(release).map(Self::from);
        }
        let idle = {
            let mut idle = IDLE.lock().unwrap_or_else(PoisonError::into_inner);
            idle.iter().position(|(kafka, _)| kafka.release() == release).map(|index| idle.swap_remove(index))
        };
        let (kafka, reaper) = idle.map_or_else(|| start(release), Ok)?;
        Ok(Self { kafka: Some(kafka), reaper: Some(reaper) })
    }
}

/// Statics are never dropped, so a second process removes the broker when this process has closed its end of a pipe.
fn start(release: Release) -> Result<(Kafka, Child)> {
    let kafka = Kafka::start(release)?;
    let reaper = kafka
        .wipe_at_end_of_input()
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    Ok((kafka, reaper))
}

/// A broker of the test's own, which no other test gets.
impl From<Kafka> for SharedKafka {
    fn from(kafka: Kafka) -> Self {
        Self { kafka: Some(kafka), reaper: None }
    }
}

impl Deref for SharedKafka {
    type Target = Kafka;

    fn deref(&self) -> &Kafka {
        self.kafka.as_ref().expect("the broker is there until it is dropped")
    }
}

impl Drop for SharedKafka {
    fn drop(&mut self) {
        let (Some(kafka), Some(reaper)) = (self.kafka.take(), self.reaper.take()) else { return };
        // A broker that cannot be emptied, for example because a group still has members, ends here.
        if !thread::panicking() && admin::delete_everything(&kafka).is_ok() {
            IDLE.lock().unwrap_or_else(PoisonError::into_inner).push((kafka, reaper));
        }
    }
}
