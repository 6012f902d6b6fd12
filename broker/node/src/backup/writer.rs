//! Writes one generation.

use std::fs::{DirBuilder, File};
use std::io::Write;
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;

use aws_lc_rs::digest::{Context, SHA256};
use strait_broker_core::metadata::{ClusterImage, Digest, MetadataLoader, write_snapshot};

use super::encryption::Key;
use super::error::{BackupError, at};
use super::folder::{Backup, LOG, SNAPSHOT, create_private, rename, replace};
use super::manifest::{FORMAT, FileEntry, ImageSummary, Manifest};
use crate::system::{clock, random};

pub(super) struct GenerationWriter {
    pub(super) path: PathBuf,
    pub(super) manifest: Manifest,
    key: Option<Key>,
    log: File,
    log_hash: Context,
    /// The image that the manifest describes.
    image: ClusterImage,
}

fn stored(key: Option<&Key>, bytes: Vec<u8>) -> Result<Vec<u8>, BackupError> {
    match key {
        Some(key) => key.encrypt(bytes),
        None => Ok(bytes),
    }
}

impl GenerationWriter {
    /// Begins a generation with the snapshot of an image. Its folder appears when it is complete.
    pub(super) fn create(
        backup: &Backup,
        cluster_id: &str,
        image: &ClusterImage,
    ) -> Result<Self, BackupError> {
        let salt = random::printable()?;
        let key = backup.passphrase.as_ref().map(|passphrase| Key::derive(passphrase, &salt)).transpose()?;
        let snapshot = stored(key.as_ref(), write_snapshot(image, None)?)?;
        let loader = MetadataLoader::new(image.clone());
        let mut manifest = Manifest {
            format: FORMAT,
            written_by: concat!("strait ", env!("CARGO_PKG_VERSION")).to_owned(),
            cluster_id: cluster_id.to_owned(),
            salt: key.is_some().then_some(salt),
            snapshot: FileEntry::new(snapshot.len(), &Digest::of(&snapshot), &loader),
            log: FileEntry::new(0, &Digest::of(&[]), &loader),
            image: ImageSummary::of(image),
            checksum: String::new(),
        };
        let (partial, path) = (backup.clear_partial()?, backup.generation(image.offset(), clock::now_ms()));
        DirBuilder::new().mode(0o700).create(&partial).map_err(at(&partial))?;
        let log = create_private(&partial.join(LOG)).map_err(at(&partial))?;
        replace(&partial.join(SNAPSHOT), &snapshot)?;
        manifest.write(&partial)?;
        rename(&partial, &path)?;
        Ok(Self { path, manifest, key, log, log_hash: Context::new(&SHA256), image: image.clone() })
    }

    /// Stores batches durably. `loader` has loaded exactly up to their end.
    pub(super) fn append(&mut self, batches: Vec<u8>, loader: &MetadataLoader) -> Result<(), BackupError> {
        let bytes = stored(self.key.as_ref(), batches)?;
        self.log.write_all(&bytes).and_then(|()| self.log.sync_data()).map_err(at(&self.path.join(LOG)))?;
        self.log_hash.update(&bytes);
        self.manifest.log =
            FileEntry::new(self.manifest.log.bytes + bytes.len(), &self.log_hash.clone().into(), loader);
        if !loader.image().has_contents_of(&self.image) {
            self.manifest.image = ImageSummary::of(loader.image());
        }
        self.image = loader.image().clone();
        self.manifest.write(&self.path)
    }
}
