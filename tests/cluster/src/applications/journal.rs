//! What an application did: which records it sent, which were acknowledged, which it processed, and how long it could not work.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::event::Event;
use super::number::{Number, Processed};

/// Where a record was acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterOffset {
    /// The cluster's id; `Kafka::cluster_id` tells it.
    pub cluster: String,
    pub offset: i64,
}

/// The first success at another cluster than the one before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    /// Ids of the clusters.
    pub from: String,
    pub to: String,
    /// Why the application replaced its client; none where the client itself went to the other cluster.
    pub reason: Option<String>,
    /// Between the last success there and the first one here.
    pub pause: Duration,
}

/// What an application has done so far.
#[derive(Clone, Debug, Default)]
pub struct Journal {
    /// Its name.
    pub application: String,
    /// Of a consumer.
    pub group: Option<String>,
    pub topics: Vec<String>,
    /// All records that a producer made; it retries until they are acknowledged.
    pub sent: BTreeSet<Number>,
    pub acknowledged: BTreeMap<Number, ClusterOffset>,
    /// In the order of processing.
    pub processed: Vec<Processed>,
    pub moves: Vec<Move>,
    /// The longest time between two records that were acknowledged, or processed. For a producer that ended before it could write
    /// again, until its end.
    pub longest_pause: Duration,
    /// Address and reason of each client that was given up.
    pub left: Vec<(String, String)>,
    /// When and where the last record was acknowledged or processed, and how many clients had been given up.
    pub(super) last: Option<(Instant, String, usize)>,
}

impl Journal {
    pub(super) fn note(&mut self, event: Event) {
        match event {
            Event::Sent(number) => {
                self.sent.insert(number);
            }
            Event::Acknowledged { cluster, offset, number } => {
                self.succeeded(&cluster);
                self.acknowledged.insert(number, ClusterOffset { cluster, offset });
            }
            Event::Processed(processed) => {
                self.succeeded(&processed.cluster);
                self.processed.push(processed);
            }
            Event::Left { address, reason } => self.left.push((address, reason)),
        }
    }

    fn succeeded(&mut self, cluster: &str) {
        let now = Instant::now();
        if let Some((before, from, left)) = self.last.take() {
            let pause = now - before;
            self.longest_pause = self.longest_pause.max(pause);
            if from != cluster {
                let reason = self.left[left..].last().map(|(_, reason)| reason.clone());
                self.moves.push(Move { from, to: cluster.to_owned(), reason, pause });
            }
        }
        self.last = Some((now, cluster.to_owned(), self.left.len()));
    }

    pub(super) fn end(&mut self) {
        if let Some((last, ..)) = &self.last
            && self.acknowledged.len() < self.sent.len()
        {
            self.longest_pause = self.longest_pause.max(last.elapsed());
        }
    }

    /// Records that were made and, as far as the application knows, are not written.
    pub fn unacknowledged(&self) -> impl Iterator<Item = &Number> {
        self.sent.iter().filter(|number| !self.acknowledged.contains_key(*number))
    }

    /// How many records were acknowledged by, or read from, the cluster with this id.
    pub fn successes_at(&self, cluster: &str) -> usize {
        let acknowledged = self.acknowledged.values().filter(|place| place.cluster == cluster).count();
        acknowledged + self.processed.iter().filter(|processed| processed.cluster == cluster).count()
    }
}
