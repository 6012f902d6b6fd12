//! Kafka's Java producer, a transactional copy of its topic, and a group of each kind.

use anyhow::Result;
use strait_cluster_tests::mixed::MixedCluster;

use super::{Run, STRAIT};
use crate::joined::load::numbers::{self, History};
use crate::joined::load::transactional_copy::{self, Counts};
use crate::joined::load::{Application, java_numbers, member};
use crate::joined::partitions::{self, INTERNAL};

pub(super) const PARTITIONS: i32 = 6;

pub(super) struct Workload {
    topic: String,
    copy_topic: String,
    producer: Application<History>,
    copy: Application<Counts>,
    members: Vec<Application<u64>>,
}

/// What the applications saw. No record and no commit was lost, and none was repeated.
pub(super) struct Outcome {
    pub(super) history: History,
    pub(super) transactions: Counts,
    pub(super) revocations: Vec<u64>,
}

impl Workload {
    pub(super) fn start(run: &mut Run, name: &str) -> Result<Self> {
        let (bootstrap, copy_topic) = (run.cluster.addresses(), format!("{name}-copy"));
        for topic in [name, &copy_topic] {
            partitions::create(&run.cluster, topic, PARTITIONS, &[1, 2, STRAIT])?;
        }
        let members = member::KINDS.map(|(kind, setting)| {
            member::start(&bootstrap, (name, PARTITIONS), &format!("{name}-{kind}"), setting)
        });
        let mut load = Self {
            producer: java_numbers::start(&bootstrap, name, PARTITIONS, numbers::rate()),
            copy: transactional_copy::start(&bootstrap, (name, &copy_topic), PARTITIONS, run.random.bits()),
            members: members.into(),
            topic: name.to_owned(),
            copy_topic,
        };
        load.advance().map(|()| load)
    }

    /// With those of the coordinators.
    pub(super) fn all_topics(&self) -> [&str; 4] {
        [&self.topic, &self.copy_topic, INTERNAL[0], INTERNAL[1]]
    }

    /// Waits until all applications have committed records that are not written yet.
    pub(super) fn advance(&mut self) -> Result<()> {
        let records = self.producer.done() + 60;
        self.producer.reach(records)?;
        self.consume(records)
    }

    fn consume(&mut self, records: u64) -> Result<()> {
        self.copy.reach(records)?;
        self.members.iter_mut().try_for_each(|member| member.reach(records))
    }

    pub(super) fn finish(mut self, cluster: &MixedCluster) -> Result<Outcome> {
        partitions::in_sync(cluster, &[])?;
        let history = self.producer.stop()?;
        self.consume(history.records())?;
        let transactions = self.copy.stop()?;
        let revocations = self.members.iter_mut().map(Application::stop).collect::<Result<Vec<_>>>()?;
        history.check(&cluster.addresses(), &self.topic)?;
        history.check(&cluster.addresses(), &self.copy_topic)?;
        eprintln!(
            "{}: {} records, transactions {transactions:?}, revocations {revocations:?}",
            self.topic,
            history.records()
        );
        Ok(Outcome { history, transactions, revocations })
    }
}
