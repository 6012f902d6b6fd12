//! Reads one generation, and checks it meanwhile: its files, its records, and the image that they give.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use strait_broker_core::metadata::{
    Digest, LogPosition, MetadataLoader, checked_batches, decode_batch, read_snapshot, snapshot_batches,
};
use strait_wire::batch::ClosedBatch;

use super::encryption::Key;
use super::error::{BackupError, Damage, Level};
use super::folder::{Backup, LOG, MANIFEST, SNAPSHOT};
use super::manifest::{FileEntry, Manifest};

/// How much of a backup is used. A batch or a transaction that reaches beyond is left out whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Until {
    End,
    /// Up to the record at this offset.
    Offset(i64),
    /// Milliseconds since 1970.
    Time(i64),
}

impl Until {
    pub(super) fn includes(self, batch: &ClosedBatch) -> bool {
        match self {
            Self::End => true,
            Self::Offset(offset) => batch.header().last_offset() <= offset,
            Self::Time(time) => batch.header().max_timestamp <= time,
        }
    }

    fn is_within(self, Manifest { snapshot, log, .. }: &Manifest) -> bool {
        match self {
            Self::End => true,
            Self::Offset(offset) => (snapshot.last_offset()..=log.last_offset()).contains(&offset),
            Self::Time(time) => (snapshot.timestamp_ms..=log.timestamp_ms).contains(&time),
        }
    }
}

/// A generation whose batches are intact.
pub(super) struct Generation {
    pub(super) path: PathBuf,
    pub(super) manifest: Manifest,
    pub(super) snapshot: Vec<ClosedBatch>,
    pub(super) log: Vec<ClosedBatch>,
}

impl Generation {
    /// The newest generation that has `until`. An older one never takes the place of one that is damaged.
    pub(super) fn find(backup: &Backup, until: Until) -> Result<Self, BackupError> {
        let generations = backup.generations()?;
        for path in generations.iter().rev() {
            if until.is_within(&Manifest::read(path)?) {
                return Self::read(backup, path, until);
            }
        }
        let path = backup.path.clone();
        Err(if generations.is_empty() { BackupError::NoBackup(path) } else { BackupError::NotCovered(path) })
    }

    pub(super) fn read(backup: &Backup, path: &Path, until: Until) -> Result<Self, BackupError> {
        let manifest = Manifest::read(path)?;
        let key = match (&manifest.salt, &backup.passphrase) {
            (None, _) => None,
            (Some(salt), Some(passphrase)) => Some(Key::derive(passphrase, salt)?),
            (Some(_), None) => return Err(BackupError::NoPassphrase(path.to_owned())),
        };
        let file = path.join(SNAPSHOT);
        let (bytes, hash) = read_file(&file, &manifest.snapshot, key.as_ref())?;
        if key.is_some() && bytes.is_empty() {
            hash?;
            return Err(BackupError::WrongPassphrase(path.to_owned()));
        }
        let snapshot = snapshot_batches(bytes).map_err(Damage::loading(&file))?;
        hash?;
        let log = read_log(&path.join(LOG), &manifest, key.as_ref(), until)?;
        Ok(Self { path: path.to_owned(), manifest, snapshot, log })
    }

    /// Decodes every record.
    pub(super) fn count_records(&self) -> Result<usize, Damage> {
        let count = |batches: &[ClosedBatch], file| {
            let counts = batches.iter().map(|batch| decode_batch(batch).map(|records| records.len()));
            counts.sum::<Result<usize, _>>().map_err(Damage::loading(&self.path.join(file)))
        };
        Ok(count(&self.snapshot, SNAPSHOT)? + count(&self.log, LOG)?)
    }

    /// Replays it. The image at the end of the log must be the one that the writer had.
    pub(super) fn load(&self) -> Result<MetadataLoader, Damage> {
        let image = read_snapshot(&self.snapshot, self.manifest.snapshot.end());
        let mut loader = MetadataLoader::new(image.map_err(Damage::loading(&self.path.join(SNAPSHOT)))?);
        self.log
            .iter()
            .try_for_each(|batch| loader.load(batch))
            .map_err(Damage::loading(&self.path.join(LOG)))?;
        let (digest, expected) = (loader.image().digest().to_string(), &self.manifest.image.digest);
        if loader.end().offset == self.manifest.log.end_offset && digest != *expected {
            let problem = format!(
                "offset {}: the loaded metadata has the digest {digest}, but the manifest expects {expected}",
                loader.image().offset()
            );
            return Err(Damage { level: Level::Image, file: self.path.join(MANIFEST), problem });
        }
        Ok(loader)
    }
}

/// The contents, and whether the hash matches. Callers report that last, since batches tell where a damage is.
fn read_file(
    path: &Path,
    entry: &FileEntry,
    key: Option<&Key>,
) -> Result<(Bytes, Result<(), Damage>), Damage> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(entry.bytes as u64).read_to_end(&mut bytes));
    read.map_err(|error| Damage::of_file(path, error))?;
    let hash = match Digest::of(&bytes).to_string() == entry.sha256 {
        true => Ok(()),
        false => Err(Damage::of_file(
            path,
            format!(
                "the SHA-256 checksum of the data up to offset {} does not match the manifest",
                entry.last_offset()
            ),
        )),
    };
    if let Some(key) = key {
        bytes = key.decrypt(&mut bytes);
    }
    Ok((bytes.into(), hash))
}

/// What lies before a damage can still be used by its offset.
fn read_log(
    path: &Path,
    manifest: &Manifest,
    key: Option<&Key>,
    until: Until,
) -> Result<Vec<ClosedBatch>, Damage> {
    let (bytes, hash) = read_file(path, &manifest.log, key)?;
    let (batches, outcome) = checked_batches(bytes, manifest.snapshot.end());
    let end = batches.last().map_or(manifest.snapshot.end(), LogPosition::after).offset;
    if end >= manifest.log.end_offset {
        hash?;
    } else if !matches!(until, Until::Offset(offset) if offset < end) {
        outcome.map_err(Damage::loading(path))?;
        let last = manifest.log.last_offset();
        return Err(Damage::of_file(
            path,
            format!("offset {end}: the records from here to offset {last} are missing or unreadable"),
        ));
    }
    Ok(batches.into_iter().take_while(|batch| until.includes(batch)).collect())
}
