//! A recopy and a restore destroy no record: what the remote topic had is at the source afterwards, or in the topic for saved records.

use std::collections::{BTreeMap, BTreeSet};

use super::logs::read_logs_named;
use super::stage::Stage;
use crate::check::{
    Circumstance, Failure, Log, LogId, RecordId, Rescued, check_rescue, check_restored_offsets,
};
use crate::history::{Flow, Pair, Site, Topic};

/// The logs of a topic just before such a command.
pub(super) struct Before {
    flow: Pair,
    topic: Topic,
    at_source: BTreeSet<RecordId>,
    at_target: BTreeMap<LogId, Log>,
}

/// `None` if the cluster is down, or the logs change too quickly.
async fn logs_at(
    stage: &Stage,
    site: Site,
    is_wanted: impl Fn(&str) -> bool,
) -> Option<BTreeMap<LogId, Log>> {
    read_logs_named(stage.world.admin(site)?, site, is_wanted).await.ok()
}

async fn records_at(
    stage: &Stage,
    site: Site,
    is_wanted: impl Fn(&str) -> bool,
) -> Option<BTreeSet<RecordId>> {
    Some(logs_at(stage, site, is_wanted).await?.values().flat_map(Log::records).collect())
}

impl Before {
    pub(super) async fn read(stage: &Stage, flow: Pair, topic: Topic) -> Option<Self> {
        let is_of_topic = |name: &str| Topic::named(name) == Some(topic);
        let at_source = records_at(stage, flow.source, is_of_topic).await?;
        Some(Self { flow, topic, at_source, at_target: logs_at(stage, flow.target, is_of_topic).await? })
    }

    /// A restore has said that it has `renumbered` so many records. That is wrong if all offsets were free, and the flow knew them.
    pub(super) async fn judge_offsets(&self, stage: &Stage, renumbered: usize) -> Option<Failure> {
        let logs = logs_at(stage, self.flow.source, |name| Topic::named(name) == Some(self.topic)).await?;
        let facts = stage.facts();
        // With translated offsets, the clusters need not allow markers, and a way back has no map of the earlier records.
        let obstacles = [
            Circumstance::Move,
            Circumstance::Damage,
            Circumstance::MissingCalls,
            Circumstance::OpenByDefault,
        ];
        let knows_all =
            |flow: &Flow| flow.keeps_offsets() || !obstacles.into_iter().any(|one| facts.has(one));
        let must_keep =
            facts.topics[&self.topic].deleted.is_some() && facts.setup.flows.iter().all(knows_all);
        check_restored_offsets(&facts, &logs, if must_keep { 0 } else { renumbered })
    }

    /// The command has deleted the `remote` topic.
    pub(super) async fn judge(self, stage: &Stage, remote: &str, is_restore: bool) -> Option<Failure> {
        let Self { flow, topic, at_source, mut at_target } = self;
        at_target.retain(|log, _| log.name == remote);
        let ever_at_source = stage.facts().ever_at_site(flow.source);
        let rescued = Rescued {
            ever_at_source,
            deleted: at_target,
            at_source: &at_source
                | &records_at(stage, flow.source, |name| Topic::named(name) == Some(topic)).await?,
            saved: records_at(stage, flow.target, |name| name == format!("__strait_saved.{remote}")).await?,
        };
        let facts = &mut *stage.facts();
        if is_restore {
            facts.restore_topic(topic, flow.source, &(&rescued.at_source - &at_source), stage.now());
        }
        check_rescue(facts, &rescued, is_restore)
    }
}
