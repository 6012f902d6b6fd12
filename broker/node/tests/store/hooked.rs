//! The real disk, except that the first attempt to open a chosen file stalls or panics.

use std::io;
use std::path::Path;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use strait_broker_log::store::FolderEntry;
use strait_broker_log::{DiskStore, Store, StoreFile};

/// A failed test releases the broker after this time at the latest.
const LONGEST_STALL: Duration = Duration::from_secs(300);

#[derive(Debug)]
pub(crate) struct HookedStore {
    /// A part of the file's path.
    chosen: &'static str,
    hook: Mutex<Option<(Sender<()>, Receiver<Release>)>>,
}

/// How the stalled thread continues.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Release {
    Open,
    Panic,
}

/// The test's side of the hook.
pub(crate) struct Stall {
    pub(crate) reached: Receiver<()>,
    pub(crate) release: Sender<Release>,
}

impl HookedStore {
    pub(crate) fn stalling_at(chosen: &'static str) -> (Arc<Self>, Stall) {
        let ((tell, reached), (release, released)) = (mpsc::channel(), mpsc::channel());
        (Arc::new(Self { chosen, hook: Mutex::new(Some((tell, released))) }), Stall { reached, release })
    }

    fn pass(&self, path: &Path) {
        let hook =
            self.hook.lock().expect("the hook").take_if(|_| path.to_string_lossy().contains(self.chosen));
        if let Some((tell, released)) = hook {
            tell.send(()).expect("the test waits");
            assert!(released.recv_timeout(LONGEST_STALL) != Ok(Release::Panic), "planted");
        }
    }
}

impl Store for HookedStore {
    fn open(&self, path: &Path) -> io::Result<Arc<dyn StoreFile>> {
        self.pass(path);
        DiskStore.open(path)
    }

    fn open_to_write(&self, path: &Path) -> io::Result<Arc<dyn StoreFile>> {
        self.pass(path);
        DiskStore.open_to_write(path)
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<FolderEntry>> {
        DiskStore.list(folder)
    }

    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        DiskStore.create_folder(folder)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        DiskStore.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        DiskStore.remove(path)
    }

    fn remove_folder(&self, folder: &Path) -> io::Result<()> {
        DiskStore.remove_folder(folder)
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        DiskStore.sync_folder(folder)
    }

    fn modified_ms(&self, path: &Path) -> io::Result<i64> {
        DiskStore.modified_ms(path)
    }
}
