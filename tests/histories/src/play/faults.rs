//! Injects faults, and notes what each of them excuses.

use std::time::{Duration, SystemTime};

use anyhow::Result;
use strait_wire::api_key::ApiKey;
use strum::VariantArray;

use super::applications::FIRST_LOOK;
use super::applications::allow_transactions;
use super::clients::OLD;
use super::logs::stores_move;
use super::observer::read_cluster;
use super::stage::Stage;
use super::standby::meddle;
use crate::check::{Circumstance, Excuse, Facts, LogId};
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
        Fault::Delay { site, seconds } => {
            lines.delay(site, Duration::from_secs(seconds));
            stage.note(Circumstance::LateRequest);
        }
        Fault::Elect(site, election) => match stage.world.elect(site, election).await? {
            true => stage.note(Circumstance::Election),
            false => stage.tell_result("(not possible now)"),
        },
        Fault::Mend(site) => lines.mend(site),
        Fault::Expire(site, topic) => delete_records(stage, site, topic, false).await?,
        Fault::DeleteRecords(site, topic) => delete_records(stage, site, topic, true).await?,
        Fault::AtStandby(flow, meddling) => meddle(stage, flow, meddling).await?,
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
    let topics = stage.facts().topics.clone();
    stage.long_kept.retain(|topic| topics[topic].producers_at != site);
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
    facts.accepted.clear();
    facts.stay += 1;
    facts.forget_unseen_strays(site, only);
    facts.calm.forget_sync();
    let cleaned = facts.cleaned_tombstones(site);
    for &topic in Topic::VARIANTS.iter().filter(|topic| only.is_none_or(|only| only == **topic)) {
        let state = facts.topic(topic);
        let (has_producers, has_consumers) = (state.producers_at == site, state.consumers_at == site);
        state.is_closed = false;
        state.rights.clear();
        // The cluster may have got the topic back.
        state.deleted = None;
        facts.note_lost(site, topic);
        facts.each_record(Some(topic), |record| record.not_expected_at.extend(has_producers.then_some(site)));
        for (_, reader) in facts.readers.iter_mut().filter(|((_, of), _)| *of == topic && has_consumers) {
            (reader.may_skip, reader.committed) = (true, None);
        }
    }
    for id in cleaned {
        facts.records[id].destroyed_at.remove(&site);
    }
}

/// Strait cannot name records that were deleted before it had a position for their partition.
fn excuse_unfollowed(facts: &mut Facts, topic: Topic) {
    let (state, followed) = (&facts.topics[&topic], facts.followed.clone());
    let is_known = state
        .changed_at
        .zip(state.copied_at)
        .is_some_and(|(changed, copied)| copied > changed + DISCOVERY_TIME);
    facts.excuse_records(Excuse::GoneBeforeRead, |record| {
        record.topic == topic
            && record.destroyed_at.contains(&record.log.site)
            && !(is_known && followed.contains(&record.log))
    });
}

fn note_days(facts: &mut Facts, now: Duration) {
    facts.circumstances.insert(Circumstance::Days);
    facts.each_record(Some(Topic::Events), |record| {
        if now + OLD >= record.at + RETENTION {
            record.not_expected_at.extend(Site::VARIANTS);
            record.destroyed_at.extend(Site::VARIANTS);
        }
    });
    excuse_unfollowed(facts, Topic::Events);
    if let Some(until) = now.checked_sub(RETENTION) {
        facts.expire_offsets(until);
    }
}

/// Deletes all records as retention does, or the older half as a person does who `erases` them.
async fn delete_records(stage: &mut Stage, site: Site, topic: Topic, erases: bool) -> Result<()> {
    let Some(admin) = stage.world.admin(site).filter(|_| !topic.is_compacted()) else {
        stage.tell_result("(not possible now)");
        return Ok(());
    };
    read_cluster(&stage.world, &stage.shared_facts, site).await?;
    let mut cuts = Vec::new();
    {
        let facts = &mut *stage.facts();
        for id in Vec::from_iter(facts.logs.keys().filter(|id| id.site == site && id.is_of(topic)).cloned()) {
            let entries = &facts.logs[&id].entries;
            let until = if erases {
                entries.get(entries.len() / 2).map_or(0, |entry| entry.offset)
            } else {
                i64::MAX
            };
            facts.note_deletion(&id, until);
            cuts.push(((id.name, id.partition), if erases { until } else { ALL_RECORDS }));
        }
    }
    let starts = admin.delete_records(&cuts).await?;
    read_cluster(&stage.world, &stage.shared_facts, site).await?;
    let facts = &mut *stage.facts();
    facts.circumstances.insert(Circumstance::Expiry);
    facts.forget_unseen_strays(site, Some(topic));
    for ((name, partition), start) in starts.into_iter().filter(|_| !erases) {
        facts.note_unseen_copies(&LogId { site, name, partition }, start.unwrap_or(0));
    }
    let is_active = facts.topics[&topic].producers_at == site;
    facts.each_record(Some(topic), |record| {
        // If all records are deleted, so is one that has arrived since the last look.
        if !erases || record.deleted_at.contains(&site) {
            record.is_erased |= erases && is_active && !record.destroyed_at.contains(&site);
            record.destroyed_at.insert(site);
            // A standby is meant to keep its copies.
            record.not_expected_at.extend((is_active || record.log.site == site).then_some(site));
        }
    });
    excuse_unfollowed(facts, topic);
    Ok(())
}
