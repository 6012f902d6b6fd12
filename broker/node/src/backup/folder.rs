//! A backup folder and its generations. Files have secrets, so only their owner may read them.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use strait_client::Secret;

use super::error::{BackupError, at};

pub(super) const MANIFEST: &str = "manifest.json";
pub(super) const SNAPSHOT: &str = "snapshot.checkpoint";
pub(super) const LOG: &str = "metadata.log";
/// A generation while it is created or removed.
const PARTIAL: &str = ".generation.partial";

/// Where a backup is.
#[derive(Clone, Debug)]
pub struct Backup {
    /// The backup folder; for reading also one generation in it.
    pub path: PathBuf,
    pub passphrase: Option<Secret>,
}

impl Backup {
    /// The folders of all generations, the oldest first.
    pub(super) fn generations(&self) -> Result<Vec<PathBuf>, BackupError> {
        if self.is_generation() {
            return Ok(vec![self.path.clone()]);
        }
        let names = names(&self.path)?.into_iter().filter(|name| is_generation_name(name));
        Ok(names.map(|name| self.path.join(name)).collect())
    }

    pub(super) fn is_generation(&self) -> bool {
        [SNAPSHOT, LOG].iter().any(|file| self.path.join(file).exists())
    }

    pub(super) fn generation(&self, offset: i64, created_ms: i64) -> PathBuf {
        self.path.join(format!("{offset:020}-{created_ms:013}"))
    }

    /// A place that readers ignore, cleared of what a crash has left.
    pub(super) fn clear_partial(&self) -> Result<PathBuf, BackupError> {
        let path = self.path.join(PARTIAL);
        if path.exists() {
            fs::remove_dir_all(&path).map_err(at(&path))?;
        }
        Ok(path)
    }

    pub(super) fn keep_newest(&self, count: usize) -> Result<(), BackupError> {
        for old in self.generations()?.iter().rev().skip(count.max(1)) {
            rename(old, &self.clear_partial()?)?;
        }
        self.clear_partial().map(drop)
    }
}

fn is_generation_name(name: &str) -> bool {
    let is_number =
        |text: &str, digits| text.len() == digits && text.bytes().all(|byte| byte.is_ascii_digit());
    name.split_once('-').is_some_and(|(offset, time)| is_number(offset, 20) && is_number(time, 13))
}

pub(super) fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned()
}

/// The names in a folder, sorted.
pub(super) fn names(folder: &Path) -> Result<Vec<String>, BackupError> {
    let entries = fs::read_dir(folder).map_err(at(folder))?.map(|entry| Ok(name_of(&entry?.path())));
    let mut names = entries.collect::<io::Result<Vec<_>>>().map_err(at(folder))?;
    names.sort();
    Ok(names)
}

pub(super) fn create_private(path: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(true).mode(0o600).open(path)
}

/// The whole file or none, also after a power loss.
pub(super) fn replace(path: &Path, bytes: &[u8]) -> Result<(), BackupError> {
    let beside = path.with_added_extension("part");
    create_private(&beside)
        .and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_all()))
        .map_err(at(&beside))?;
    rename(&beside, path)
}

pub(super) fn rename(from: &Path, to: &Path) -> Result<(), BackupError> {
    fs::rename(from, to)
        .and_then(|()| to.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all()))
        .map_err(at(to))
}
