//! Injects faults, and notes what each of them excuses.

use std::time::{Duration, SystemTime};

use anyhow::Result;
use strait_client::TopicPartition;
use strait_wire::api_key::ApiKey;
use strum::VariantArray;

use super::applications::FIRST_LOOK;
use super::applications::allow_transactions;
use super::clients::OLD;
use super::logs::stores_move;
use super::observer::read_cluster;
use super::stage::Stage;
use crate::check::{Circumstance, Facts, LogId};
use crate::history::{Disk, Fault, Process, Site, Topic};

const DAY: Duration = Duration::from_secs(86_400);
/// Kafka's default for records and for the offsets of groups.
const RETENTION: Duration = DAY.saturating_mul(7);
/// Makes DeleteRecords delete up to the high watermark.
const ALL_RECORDS: i64 = -1;
/// The default of `--step-timeout`.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);
/// A flow lists the source's partitions every 2 s.
const DISCOVERY_TIME: Duration = Duration::from_millis(2_900);

pub(super) async fn inject(stage: &mut Stage, fault: &Fault) -> Result<()> {
    let lines = &stage.world.lines;
    match *fault {
        Fault::Snapshot(site) => {
            {
                let facts = &mut *stage.facts();
                facts.aware_in_snapshot.retain(|other| *other != site);
                facts.aware_in_snapshot.extend(facts.aware_of_moves.get(&site));
            }
            return stage.world.snapshot(site);
        }
        Fault::Refuse(site, refusal) => {
            lines.refuse(site, refusal);
            stage.note(Circumstance::Refusal);
            stage.facts().troubled_topics.extend(refusal.topic);
            if refusal.api_key == ApiKey::OFFSET_COMMIT.0
                && let Some(time) =
                    refusal.seconds.map(Duration::from_secs).filter(|time| *time >= STEP_TIMEOUT)
            {
                stage.facts().refused_commits.push((site, refusal.topic, SystemTime::now() + time));
            }
            if refusal.takes_effect && refusal.api_key == ApiKey::PRODUCE.0 {
                *stage.facts().unacknowledged_seconds.entry(site).or_default() +=
                    refusal.seconds.unwrap_or(0);
            }
            // The next look finds out whether this disturbs all topics.
            return Ok(());
        }
        Fault::Stop(process, _) | Fault::Start(process, _) if !stage.world.has(process) => {
            stage.tell_result("(not possible now)");
        }
        Fault::Stop(process, signal) => {
            stage.facts().has_restarted_broker |= matches!(process, Process::Broker(_));
            stage.world.stop(process, signal).await?;
            forget_unstored_moves(stage).await?;
        }
        Fault::Start(process, disk) => start(stage, process, disk).await?,
        Fault::Cut { site, daemon } => lines.cut(site, daemon),
        Fault::Slow { site, round_trip_ms } => lines.slow(site, Duration::from_millis(round_trip_ms)),
        Fault::Stall { site, seconds } => lines.stall(site, Duration::from_secs(seconds)),
        Fault::Mend(site) => lines.mend(site),
        Fault::Expire(site, topic) => expire(stage, site, topic).await?,
        Fault::PassDays(days) => {
            // Real days would give Strait the time to see a stray write before retention deletes it.
            if !stage.facts().strayed.is_empty() {
                stage.pause(FIRST_LOOK).await?;
            }
            stage.world.skip_time(DAY * days)?;
            note_days(&mut stage.facts(), stage.now());
            // Every periodic task of the brokers is due now.
            stage.pause(Duration::from_secs(2)).await?;
        }
    }
    stage.facts().disturb();
    Ok(())
}

async fn start(stage: &mut Stage, process: Process, disk: Disk) -> Result<()> {
    let is_restarted = stage.world.run(process, disk).await?;
    let (Process::Broker(site), true) = (process, is_restarted && disk != Disk::Whole) else {
        return Ok(());
    };

    note_damage(&mut stage.facts(), site, if let Disk::Without(topic) = disk { Some(topic) } else { None });
    stage.facts().rebuilt.extend((disk == Disk::Rebuilt).then_some(site));
    stage.facts().wiped.extend(matches!(disk, Disk::Empty | Disk::Rebuilt).then_some(site));
    if matches!(disk, Disk::Snapshot | Disk::Empty | Disk::Rebuilt) {
        {
            let facts = &mut *stage.facts();
            if disk != Disk::Snapshot || !facts.aware_in_snapshot.contains(&site) {
                facts.aware_of_moves.remove(&site);
            } else {
                facts.aware_of_moves.insert(site);
            }
            let is_remembered = stage.world.has_living_daemon() && !facts.have_daemons_forgotten_moves;
            if facts.aware_of_moves.is_empty() && !is_remembered {
                facts.forget_moves();
            }
        }
        stage.observer.on_state_lost(&stage.shared_facts.borrow().setup, |flow| flow.target == site);
    }
    allow_transactions(stage, site).await
}

/// The last daemon may have died before it had stored the moves at the wiped clusters again.
async fn forget_unstored_moves(stage: &Stage) -> Result<()> {
    let aware = stage.facts().aware_of_moves.clone();
    if aware.is_empty() || stage.world.has_living_daemon() || !aware.is_subset(&stage.facts().wiped) {
        return Ok(());
    }
    for site in aware {
        let Some(admin) = stage.world.admin(site) else { return Ok(()) };
        if stores_move(admin).await? {
            return Ok(());
        }
    }
    let facts = &mut *stage.facts();
    facts.aware_of_moves.clear();
    facts.forget_moves();
    Ok(())
}

fn note_damage(facts: &mut Facts, site: Site, only: Option<Topic>) {
    facts.circumstances.insert(Circumstance::Damage);
    facts.damaged.insert(site);
    facts.wholly_damaged.extend(only.is_none().then_some(site));
    facts.stay += 1;
    facts.forget_unseen_strays(site, only);
    // A flow that has lost its positions begins at `latest` again.
    let is_latest = facts.has(Circumstance::Latest);
    let cleaned = facts.cleaned_tombstones(site);
    for &topic in Topic::VARIANTS.iter().filter(|topic| only.is_none_or(|only| only == **topic)) {
        let state = facts.topic(topic);
        let (has_producers, has_consumers) = (state.producers_at == site, state.consumers_at == site);
        state.is_closed = false;
        state.rights.clear();
        facts.each_record(Some(topic), |record| {
            record.may_vanish = true;
            record.destroyed_at.insert(site);
            record.is_optional |= is_latest;
            record.not_expected_at.extend(has_producers.then_some(site));
        });
        for (_, reader) in facts.readers.iter_mut().filter(|((_, of), _)| *of == topic) {
            reader.may_skip |= has_consumers;
        }
        if only.is_some() {
            facts.excuse_orphaned_offsets(topic, site);
        }
    }
    for id in cleaned {
        facts.records[id].destroyed_at.remove(&site);
    }
}

/// Strait cannot name records that were deleted before it had a position for their partition.
fn is_unknown_to_strait(facts: &Facts, topic: Topic) -> bool {
    let state = &facts.topics[&topic];
    let is_known = state
        .changed_at
        .zip(state.copied_at)
        .is_some_and(|(changed, copied)| copied > changed + DISCOVERY_TIME);
    !is_known
        || [
            Circumstance::Edit,
            Circumstance::Recopy,
            Circumstance::Damage,
            Circumstance::Graph,
            Circumstance::TwoWay,
        ]
        .into_iter()
        .any(|one| facts.has(one))
}

fn note_days(facts: &mut Facts, now: Duration) {
    facts.circumstances.insert(Circumstance::Days);
    let may_vanish = is_unknown_to_strait(facts, Topic::Events);
    facts.each_record(Some(Topic::Events), |record| {
        if now + OLD >= record.at + RETENTION {
            record.may_vanish |= may_vanish;
            record.not_expected_at.extend(Site::VARIANTS);
            record.destroyed_at.extend(Site::VARIANTS);
        }
    });
    for &topic in Topic::VARIANTS {
        let sites = facts.with_shorter_retention(topic);
        facts.each_record(Some(topic), |record| {
            if now + OLD >= record.at + RETENTION {
                record.not_expected_at.extend(&sites);
                record.destroyed_at.extend(&sites);
            }
        });
    }
    if let Some(until) = now.checked_sub(RETENTION) {
        facts.expire_offsets(until);
    }
}

async fn expire(stage: &mut Stage, site: Site, topic: Topic) -> Result<()> {
    let Some(admin) = stage.world.admin(site).filter(|_| !topic.is_compacted()) else {
        stage.tell_result("(not possible now)");
        return Ok(());
    };
    let logs: Vec<TopicPartition> = stage
        .facts()
        .logs
        .keys()
        .filter(|log| log.site == site && log.is_of(topic))
        .map(|log| (log.name.clone(), log.partition))
        .collect();
    read_cluster(&stage.world, &stage.shared_facts, site).await?;
    stage.facts().note_deletion(site, topic);
    let starts =
        admin.delete_records(&Vec::from_iter(logs.into_iter().map(|log| (log, ALL_RECORDS)))).await?;
    read_cluster(&stage.world, &stage.shared_facts, site).await?;
    let facts = &mut *stage.facts();
    facts.circumstances.insert(Circumstance::Expiry);
    facts.forget_unseen_strays(site, Some(topic));
    for ((name, partition), start) in starts {
        facts.note_unseen_copies(&LogId { site, name, partition }, start.unwrap_or(0));
    }
    let may_vanish = is_unknown_to_strait(facts, topic);
    facts.each_record(Some(topic), |record| {
        record.may_vanish |= may_vanish;
        record.not_expected_at.insert(site);
        // It may have arrived just before the deletion.
        record.destroyed_at.insert(site);
    });
    Ok(())
}
