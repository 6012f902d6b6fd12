//! Reads whole logs with plain Fetch requests, and decides by the markers which records are committed.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt, TopicPartition};
use strait_wire::batch::Record;
use strait_wire::batch::{self, ClosedBatch, Compression, ControlKind, DecompressionLimit};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};

use super::clients::record_id;
use crate::check::{Entry, Log, LogId};
use crate::history::{Site, Topic};

/// The last version that names topics.
const FETCH_VERSION: i16 = 12;
const FETCH_BYTES: i32 = 8 << 20;
/// Applications write far fewer records, so the beginning of a longer log already shows what is wrong.
const MOST_RECORDS: usize = 200_000;
/// Topics may be created, deleted and cleaned during a read.
const ATTEMPTS: u32 = 100;
const CORRECTION_HEADER: &str = "strait.repair";
const STATE_TOPIC: &str = "__strait_state";
const HOLE_KEY: &[u8] = b"\xc0\xc0\xc0\xc0\xc0strait.hole";

pub(super) async fn read_logs(admin: &Cluster, site: Site) -> Result<BTreeMap<LogId, Log>> {
    read_logs_named(admin, site, |name| Topic::named(name).is_some()).await
}

pub(super) async fn read_logs_named(
    admin: &Cluster,
    site: Site,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<BTreeMap<LogId, Log>> {
    let mut attempt = 1;
    loop {
        match try_read_logs(admin, site, &is_wanted).await {
            Err(_) if attempt < ATTEMPTS => tokio::time::sleep(Duration::from_millis(100)).await,
            result => return result.with_context(|| format!("failed to read the logs of {site}")),
        }
        attempt += 1;
    }
}

async fn try_read_logs(
    admin: &Cluster,
    site: Site,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<BTreeMap<LogId, Log>> {
    let metadata = admin.refresh(None).await?;
    let topics = metadata.topics.values().filter(|topic| is_wanted(&topic.name));
    let partitions: Vec<TopicPartition> =
        topics.flat_map(|topic| topic.partitions.keys().map(|index| (topic.name.clone(), *index))).collect();
    let mut logs = BTreeMap::new();
    for ((name, partition), start) in
        admin.list_offsets(&partitions, ListOffsetsAt::Earliest, IsolationLevel::ReadUncommitted).await?
    {
        let id = LogId { site, name, partition };
        let log = read_log(admin, &id, start?.offset).await?;
        logs.insert(id, log);
    }
    Ok(logs)
}

/// Whether a cluster that has just been wiped has got the record of the active side again. Its state topic fits into one fetch.
pub(crate) async fn stores_move(admin: &Cluster) -> Result<bool> {
    const KEY: &[u8] = b"document/active";
    if !admin.refresh(None).await?.topics.contains_key(STATE_TOPIC) {
        return Ok(false);
    }
    for entry in
        batch::closed_batches(fetch(admin, STATE_TOPIC, 0, 0).await?.records.unwrap_or_default().into_bytes())
    {
        let batch::Entry::Closed(batch) = entry? else { continue };
        let records = batch::open(&batch, DecompressionLimit(1 << 30))?;
        if records
            .iter()
            .filter_map(|record| record.key.as_ref())
            .any(|key| key.windows(KEY.len()).any(|part| part == KEY))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn fetch(admin: &Cluster, topic: &str, partition: i32, fetch_offset: i64) -> Result<PartitionData> {
    let partitions = vec![FetchPartition {
        partition,
        fetch_offset,
        partition_max_bytes: FETCH_BYTES,
        ..Default::default()
    }];
    let topics = vec![FetchTopic { topic: topic.to_owned(), partitions, ..Default::default() }];
    let request = FetchRequest { max_bytes: FETCH_BYTES, topics, ..Default::default() };
    let response = admin.controller().await?.call_at(&request, FETCH_VERSION).await?;
    let data =
        response.responses.into_iter().flat_map(|topic| topic.partitions).next().context("no partition")?;
    ensure!(data.error_code == 0, "{topic}-{partition}: {}", ErrorCode(data.error_code).name());
    Ok(data)
}

async fn read_log(admin: &Cluster, id: &LogId, start: i64) -> Result<Log> {
    let (mut reading, mut next, mut end) = (Reading::default(), start, None);
    while end.is_none_or(|end| next < end) && reading.log.entries.len() < MOST_RECORDS {
        let data = fetch(admin, &id.name, id.partition, next).await?;
        end.get_or_insert(data.high_watermark);
        let before = next;
        for entry in batch::closed_batches(data.records.unwrap_or_default().into_bytes()) {
            let batch::Entry::Closed(batch) = entry? else { bail!("{id} has messages of an old format") };
            reading.add(&batch, next)?;
            next = batch.header().next_offset();
        }
        if next == before {
            break;
        }
    }
    Ok(reading.finish())
}

#[derive(Default)]
struct Reading {
    log: Log,
    /// The records of open transactions, by producer id.
    open: BTreeMap<i64, Vec<Entry>>,
}

impl Reading {
    fn add(&mut self, batch: &ClosedBatch, from: i64) -> Result<()> {
        let header = batch.header();
        if header.records_count == 0 {
            return Ok(());
        }
        if header.attributes.is_control() {
            if let Some(ended) = self.open.remove(&header.producer_id) {
                let is_commit = batch::control_record(batch)?.kind == ControlKind::Commit;
                if is_commit { &mut self.log.entries } else { &mut self.log.uncommitted }.extend(ended);
            }
            return Ok(());
        }
        let mut records = batch::open(batch, DecompressionLimit(1 << 30))?;
        // With equal offsets, these tombstones stand for the holes of a compacted topic.
        records.retain(|record| record.value.is_some() || record.key.as_deref() != Some(HOLE_KEY));
        for record in records.iter().filter(|record| record.offset >= from) {
            if let Some(&[0, id @ ..]) = record.value.as_ref().and_then(|value| value.first_chunk::<5>()) {
                self.log.schema_ids.insert(record.offset, i32::from_be_bytes(id).into());
            }
        }
        let is_correction =
            |record: &mut Record| record.headers.iter().any(|header| header.key == CORRECTION_HEADER);
        for record in records.extract_if(.., is_correction).filter(|record| record.offset >= from) {
            let key = record
                .key
                .as_ref()
                .and_then(|key| str::from_utf8(key).ok()?.strip_prefix("key-")?.parse().ok());
            let entry = Entry { offset: record.offset, record: record_id(&record.headers) };
            match key.filter(|_| entry.record.is_some() || record.value.is_none()) {
                Some(key) => self.log.corrections.push((key, entry)),
                None => self.log.entries.push(entry),
            }
        }
        let entries = records
            .iter()
            .filter(|record| record.offset >= from)
            .map(|record| Entry { offset: record.offset, record: record_id(&record.headers) });
        let entries: Vec<Entry> = entries.collect();
        let is_compressed = header.attributes.compression()? != Compression::None;
        self.log.has_compressed_records |=
            is_compressed && entries.iter().any(|entry| entry.record.is_some());
        match header.attributes.is_transactional() {
            true => self.open.entry(header.producer_id).or_default().extend(entries),
            false => self.log.entries.extend(entries),
        }
        Ok(())
    }

    fn finish(mut self) -> Log {
        self.log.uncommitted.extend(self.open.into_values().flatten());
        self.log.entries.sort_by_key(|entry| entry.offset);
        self.log
    }
}
