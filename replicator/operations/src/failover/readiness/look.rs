//! One look at a flow: both clusters are asked at once, and what does not answer in time is not known.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use strait_failover::readiness::facts::{
    ClusterFacts, CopyFacts, Facts, Known, Outage, SelectionFacts, SourceTopic, SyncState, UnsyncedFacts,
};
use strait_failover::scale::Scale;
use strait_failover::verification::FindingKind;
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::{DaemonStatus, FlowStatus, SchemasState};

use super::acls::AccessChecker;
use super::copied::{Rates, copied_topics, copy_facts, groups_facts};
use super::history::KeptHistory;
use super::open_transactions::OpenTransactions;
use super::selection::{self, CompiledSelection};
use super::{
    Evaluations, brokers, gateway, history, log_starts, reverse, schemas, stranded, synced, topics, unsynced,
    worker_reports,
};
use crate::failover::reports::LAST_DRILL;
use crate::failover::{acceptances, verification};
use crate::wait::Wait;

/// How long readiness waits for a starting flow to show its partitions. The copy task shows them twice a second.
const START_LIMIT: Duration = Duration::from_secs(3);
const START_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Why a flow is looked at.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Occasion {
    Periodic,
    /// Somebody waits for the result, which also compares the starts of the logs, and what no sync compares.
    Request,
}

/// What is kept from one look to the next.
#[derive(Default)]
pub(super) struct Looker {
    rates: Rates,
    open_transactions: OpenTransactions,
    selection: CompiledSelection,
    access: AccessChecker,
    way_back: reverse::KnownWayBack,
    /// As the source had them when it answered last.
    source_topics: Option<Vec<SourceTopic>>,
    /// As the flow has listed them last.
    changelogs: BTreeMap<String, bool>,
}

impl Looker {
    /// Nothing where there is no such flow.
    pub(super) async fn look(
        &mut self,
        evaluations: &Evaluations,
        id: &str,
        kept: &Mutex<KeptHistory>,
        occasion: Occasion,
    ) -> Option<Facts> {
        let context = &evaluations.context;
        let configured = context.control.monitored().borrow().clone();
        let flow = configured.flows.iter().find(|flow| flow.id() == id)?;
        history::restore(context, id, kept);
        let scale = context.scale(flow);
        let clusters = &evaluations.clusters.scaled(scale);
        let mut status = status_after_start(&context.status, flow, scale).await?;
        if flow.paused {
            // A worker without shards stays a standby, and nobody reports the shards of a paused flow.
            let unowned = status.partitions.iter_mut().filter(|one| one.state == StateName::Standby);
            unowned.for_each(|one| one.state = StateName::Paused);
        }
        let copied = copied_topics(&status);
        let remote =
            Vec::from_iter(status.partitions.iter().map(|one| (one.remote_topic.clone(), one.partition)));
        let (source, target) = (flow.source.as_str(), flow.target.as_str());
        let rules = self.selection.of(flow);
        if let (Some(running), Ok(rules)) = (context.flows.get(id), rules) {
            self.changelogs = selection::changelogs(rules, &*running.source.metadata().await);
        }
        let counts = |topic: &&str| rules.as_ref().is_ok_and(|rules| rules.is_of_applications(topic));
        let of_applications: BTreeSet<&str> = copied.keys().map(String::as_str).filter(counts).collect();
        let own_topics =
            copied.keys().filter(|topic| rules.is_ok() && !counts(&topic.as_str())).cloned().collect();
        let mut returning = copied.clone();
        returning.retain(|topic, _| of_applications.contains(topic.as_str()));
        let way_back = self.way_back.of(context, flow, returning.clone());
        let open_transactions = &mut self.open_transactions;
        // If single topics have moved, one flow of the pair may have none left, or only the copies of deleted ones.
        let is_split =
            [flow.id(), flow.reversed().id()].iter().any(|id| context.control.wanted(id).split().is_some());
        let leftovers = context.leftovers(flow).ok().filter(|_| is_split).unwrap_or_default();
        let credentials = |alias| evaluations.credentials.of(clusters, context, alias);
        let log_starts = async {
            if occasion == Occasion::Periodic || status.is_resting() {
                return Ok(Vec::new());
            }
            let compared =
                status.partitions.iter().filter(|one| of_applications.contains(one.topic.as_str()));
            let remote = compared.map(|one| ((one.topic.clone(), one.partition), one.remote_topic.clone()));
            Box::pin(log_starts::look(context, clusters, flow, remote.collect())).await
        };
        let unsynced = async {
            match occasion == Occasion::Periodic || status.is_resting() || context.is_away(source) {
                true => UnsyncedFacts::default(),
                false => Box::pin(unsynced::look(clusters, flow, &returning)).await,
            }
        };
        let (
            unsynced,
            log_starts,
            source_topics,
            target_topics,
            disks,
            _,
            reverse,
            clocks,
            credentials,
            selection,
            access,
        ) = tokio::join!(
            unsynced,
            log_starts,
            clusters.ask(source, |cluster| topics::of_source(cluster, &copied)),
            clusters.ask(target, |cluster| topics::of_target(cluster, &copied)),
            clusters.ask(target, brokers::disks),
            clusters.ask(target, |cluster| open_transactions.look(cluster, remote)),
            reverse::look(context, clusters, flow, way_back, &returning, &status),
            async {
                tokio::join!(
                    clusters.ask(source, brokers::clock_ahead),
                    clusters.ask(target, brokers::clock_ahead)
                )
            },
            async { tokio::join!(credentials(source), credentials(target)) },
            selection::look(clusters, source, rules, &of_applications, &leftovers),
            self.access.look(clusters, &configured, flow, &of_applications),
        );
        evaluations.audits.await_first_round(flow).await;
        let (strays, losses): (Vec<_>, Vec<_>) = evaluations
            .audits
            .losses
            .open(id)
            .partition(|one| one.reason == FindingKind::WrittenAtTarget.as_str());
        let now_ms = unix_ms();
        let mut unknown_configs = Vec::new();
        let source_topics = known_source_topics(
            &mut self.source_topics,
            with_configs(source_topics, source, &mut unknown_configs),
        );
        let cluster = |alias: &str, clock_ahead_seconds, credentials| ClusterFacts {
            alias: alias.to_owned(),
            outage: context.status.cluster_failure(alias).map(|(state, error, since_ms)| Outage {
                error,
                since_ms,
                is_login_refused: state == StateName::Unauthorized,
            }),
            clock_ahead_seconds,
            credentials,
        };
        let is_shared =
            !context.control.configuration().worker_group.is_empty() || status.is_synced_elsewhere;
        // A move has named the topics of such a flow, so a missing one was deleted, and is no mistake that a user could correct.
        let selection = selection.map(|mut found| {
            if is_split && context.control.is_derived(&flow.id()) {
                found.missing_topics.clear();
            }
            found
        });
        let selection = match (selection, rules) {
            (Ok(found), Ok(rules)) => stranded::look(context, clusters, flow, rules, &returning)
                .await
                .map(|stranded_topics| SelectionFacts { stranded_topics, ..found }),
            (unknown, _) => unknown,
        };
        let has_handed_over = is_split && selection.as_ref().is_ok_and(|selection| !selection.has_topics);
        let gateway = Box::pin(gateway::look(context, clusters, flow)).await;
        let reported = worker_reports::read(context, id).unwrap_or_default().facts;
        Some(Facts {
            flow: id.to_owned(),
            now_ms,
            rpo_target_seconds: flow.rpo_target_ms as f64 / 1_000.0,
            source: cluster(source, clocks.0, credentials.0),
            target: cluster(target, clocks.1, credentials.1),
            source_topics,
            target_topics: with_configs(target_topics, target, &mut unknown_configs),
            unknown_configs,
            config_policy: topics::config_policy(context, flow),
            not_copied: selection::uncopied(rules, &configured, flow, &status),
            log_starts,
            unsynced,
            acceptances: acceptances::stored(context, id),
            groups: groups_facts(&status, flow, self.changelogs.clone(), &mut self.rates),
            synced: synced::facts(&status),
            schemas: schemas::facts(&configured.clusters, flow, &status.schemas),
            is_synced_elsewhere: status.is_synced_elsewhere,
            selection,
            access,
            open_losses: losses.into_iter().map(|one| (one.topic, one.reason)).collect(),
            uncompared_partitions: evaluations.audits.backlog(flow, &status.partitions).comparing
                + reported.iter().map(|(_, shards, _)| shards.audit.comparing).sum::<usize>(),
            verification: context.control.intact_document(id, verification::SUMMARY),
            drill: context.control.intact_document(id, LAST_DRILL),
            disks,
            stray_records: strays
                .into_iter()
                .map(|one| (one.topic, one.partition, one.first_offset))
                .collect(),
            reverse,
            gateway,
            next_step_if_inactive: status
                .inactive
                .as_ref()
                .filter(|_| status.is_resting())
                .map(|inactive| inactive.next_step.clone()),
            copy: CopyFacts {
                has_application_topics: !of_applications.is_empty() || has_handed_over,
                own_topics,
                is_shared,
                open_at_target: self.open_transactions.found(),
                same_offsets: super::copied::same_offsets_facts(&status, flow),
                ..copy_facts(status, kept, now_ms)
            },
        })
    }
}

/// A source that does not answer any more had the `last` topics.
fn known_source_topics(
    last: &mut Option<Vec<SourceTopic>>,
    found: Known<Vec<SourceTopic>>,
) -> Known<Vec<SourceTopic>> {
    match found {
        Ok(topics) => Ok(last.insert(topics).clone()),
        Err(reason) => last.clone().ok_or(reason),
    }
}

/// A flow that has just started or resumed shows its partitions and groups only after a moment, and must not be taken for one that has none.
async fn status_after_start(daemon: &DaemonStatus, flow: &Flow, scale: Scale) -> Option<FlowStatus> {
    let wait = Wait::every(scale.apply(START_POLL_INTERVAL)).at_most(START_LIMIT);
    loop {
        let status = daemon.flow(&flow.id())?;
        // A resumed flow still shows the state `paused` until then.
        let shows_nothing =
            [StateName::Waiting, StateName::Paused].contains(&status.state) && status.partitions.is_empty();
        let shows_ended_pause = status.state == StateName::Paused && flow.paused_topics.is_empty();
        let awaits_sync = status.state == StateName::Running
            && !status.is_synced_elsewhere
            && (status.schemas.state == SchemasState::Waiting
                || synced::facts(&status).iter().any(|one| one.state == SyncState::Waiting));
        let may_be_starting = !flow.paused
            && status.last_error.is_none()
            && (shows_nothing || shows_ended_pause || status.awaits_group_sync() || awaits_sync);
        if !may_be_starting || !wait.pause().await {
            return Some(status);
        }
    }
}

fn with_configs<T>(
    found: Known<topics::WithConfigs<T>>,
    alias: &str,
    unknown: &mut Vec<(String, String)>,
) -> Known<T> {
    found.map(|(topics, reason)| {
        unknown.extend(reason.map(|reason| (alias.to_owned(), reason)));
        topics
    })
}
