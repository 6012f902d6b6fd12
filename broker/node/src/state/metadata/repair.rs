//! Older releases let clients make a topic over the metadata log, and write into it, over records of the broker. A Kafka
//! that is started on a folder of this broker writes into it too, before it refuses it. What others wrote is taken out, and
//! all that is left of the broker's records stays.

use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use strait_broker_log::Store;
use strait_wire::batch::{BatchHeader, ClosedBatch, HEADER_LENGTH};

const LOG: &str = "__cluster_metadata-0/00000000000000000000.log";
/// Partitions of topics have it, the metadata log has not.
const OF_A_TOPIC: &str = "partition.metadata";
/// Where the format of a batch is, and where its checksum begins.
const MAGIC_AT: usize = 16;

/// The log can't be read or replaced.
#[derive(Debug, thiserror::Error)]
#[error("{}: {source}", path.display())]
pub struct RepairError {
    path: PathBuf,
    source: io::Error,
}

/// Whether others could write into the metadata log. Then it has batches of the broker only from here on, perhaps with some
/// missing.
pub(crate) fn repair(store: &dyn Store, data: &Path) -> Result<bool, RepairError> {
    let log = data.join(LOG);
    let failed = |source| RepairError { path: log.clone(), source };
    if store.open(&log.with_file_name(OF_A_TOPIC)).is_err() {
        return Ok(false);
    }
    let file = store.open(&log).map_err(failed)?;
    let mut bytes = vec![0; usize::try_from(file.length().map_err(failed)?).unwrap_or(usize::MAX)];
    let read = file.read_at(0, &mut bytes).map_err(failed)?;
    bytes.truncate(read);
    let bytes = Bytes::from(bytes);
    let Scan { kept, has_others, is_damaged } = Scan::in_log(&bytes);
    // The log as it was; another time it is longer.
    let copy = log.with_file_name(format!("others-{}.aside", bytes.len()));
    if has_others || is_damaged {
        replace(store, &log, (&copy, bytes), kept.into()).map_err(failed)?;
    }
    let copy = copy.display();
    if is_damaged {
        tracing::error!(%copy, "the metadata log is damaged: something other than this broker wrote to the log. Topics may be missing");
    } else if has_others {
        tracing::warn!(%copy, "removed records from the metadata log, because this broker had not written them; no metadata was lost");
    }
    Ok(true)
}

/// The batches of a log.
#[derive(Debug, Default)]
struct Scan {
    /// Whole batches that this broker wrote, in order.
    kept: Vec<u8>,
    has_others: bool,
    /// There are bytes of no batch. Zeros are room for more.
    is_damaged: bool,
}

impl Scan {
    fn in_log(bytes: &Bytes) -> Self {
        let (mut found, mut at, mut end) = (Self::default(), 0, 0);
        while at + HEADER_LENGTH <= bytes.len() {
            let Some(batch) = batch_at(bytes, at).filter(|batch| batch.header().base_offset >= end) else {
                found.is_damaged |= bytes[at] != 0;
                at += 1;
                continue;
            };
            let BatchHeader { attributes, producer_id, .. } = *batch.header();
            if producer_id < 0 && !attributes.is_control() {
                found.kept.extend_from_slice(batch.bytes());
                end = batch.header().next_offset();
            } else {
                found.has_others = true;
            }
            at += batch.size();
        }
        found
    }
}

fn batch_at(bytes: &Bytes, at: usize) -> Option<ClosedBatch> {
    if bytes.get(at + MAGIC_AT) != Some(&2) {
        return None;
    }
    let size = BatchHeader::peek(&bytes[at..])?.total_size()?;
    let batch =
        ClosedBatch::new(bytes.get(at..at.checked_add(size)?).map(|part| bytes.slice_ref(part))?).ok()?;
    batch.verify_crc().ok().map(|()| batch)
}

/// The old log is copied before the new one replaces it. Indexes are rebuilt.
fn replace(store: &dyn Store, log: &Path, (copy, old): (&Path, Bytes), kept: Bytes) -> io::Result<()> {
    let new = log.with_file_name("mended.tmp");
    for (path, bytes) in [(copy, old), (&new, kept)] {
        let file = store.open_to_write(path)?;
        file.truncate(0)?;
        file.write_at(0, &[bytes])?;
        file.sync()?;
    }
    for index in ["index", "timeindex"] {
        match store.remove(&log.with_extension(index)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    store.rename(&new, log)?;
    log.parent().map_or(Ok(()), |folder| store.sync_folder(folder))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::Arc;

    use strait_broker_core::batch_header::assign_offset;
    use strait_broker_log::{DataFolder, DiskStore};
    use strait_wire::batch::{BatchBuilder, Compression, Stamp};
    use strait_wire::ids::Uuid;

    use super::*;
    use crate::state::metadata::{MetadataLog, MetadataRecord};

    fn batch(value: Bytes, offset: i64, stamp: Stamp) -> Vec<u8> {
        let mut builder = BatchBuilder::new(Compression::None, 1);
        builder.push(1, None, Some(&value), &[]);
        let placed = assign_offset(&builder.finish(stamp, 0).expect("a batch"), offset, 0);
        [placed.head, placed.payload].concat()
    }

    fn own(name: &str, offset: i64) -> Vec<u8> {
        let topic = MetadataRecord::Topic { name: name.to_owned(), id: Uuid([offset as u8 + 1; 16]) };
        batch(topic.encode().expect("encoded"), offset, Stamp::NONE)
    }

    #[test]
    fn what_clients_wrote_is_taken_out_and_the_rest_stays() {
        let folder = tempfile::tempdir().expect("a folder");
        let log = folder.path().join(LOG);
        fs::create_dir(log.parent().expect("a folder")).expect("made");
        let client = Stamp { producer_id: 7, producer_epoch: 0, base_sequence: 0, transactional: false };
        let sent = batch(Bytes::from_static(b"hello"), 1, client);
        // Over a longer batch of the broker, whose end is left.
        let left = own("overwritten", 1).split_off(sent.len());
        let all = [own("orders", 0), sent, left, own("later", 2), vec![0; 100]].concat();
        fs::write(&log, &all).expect("written");
        assert!(!repair(&DiskStore, folder.path()).expect("read"), "it was no topic");
        assert_eq!(fs::read(&log).expect("read"), all);
        fs::write(log.with_file_name(OF_A_TOPIC), "").expect("written");
        for _ in 0..2 {
            assert!(repair(&DiskStore, folder.path()).expect("written again"));
            assert_eq!(
                fs::read(log.with_file_name(format!("others-{}.aside", all.len()))).expect("read"),
                all
            );
            let data = DataFolder::open(Arc::new(DiskStore), folder.path()).expect("a data folder");
            let (_, image) = MetadataLog::open(&data, true, 1).expect("opened");
            let names: Vec<&str> = image.topics().map(|(_, topic)| topic.name.as_str()).collect();
            assert_eq!(names, ["orders", "later"]);
        }
    }
}
