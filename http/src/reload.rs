//! What is read from files, and read again when they change. A file that can't be used leaves the last good value.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tracing::{error, info};

/// Between looks at the files.
const INTERVAL: Duration = Duration::from_secs(1);

type Read<T> = Arc<dyn Fn() -> Result<T, String> + Send + Sync>;

/// Files, and how a value is read from them.
#[derive(Clone)]
pub struct Source<T> {
    files: Vec<PathBuf>,
    read: Read<T>,
}

impl<T: 'static> Source<T> {
    /// `read` may block; its error says which file is wrong and why, without anything secret.
    pub fn new(files: Vec<PathBuf>, read: impl Fn() -> Result<T, String> + Send + Sync + 'static) -> Self {
        Self { files, read: Arc::new(read) }
    }

    /// The same files, with a further step after they are read.
    pub(crate) fn then<U>(self, next: impl Fn(T) -> Result<U, String> + Send + Sync + 'static) -> Source<U> {
        let read = self.read;
        Source { files: self.files, read: Arc::new(move || read().and_then(&next)) }
    }

    /// The value as it is in the files now. Blocks.
    pub(crate) fn read(&self) -> Result<T, String> {
        (self.read)()
    }

    /// What shows that a file was changed or replaced. None: it can't be seen.
    fn fingerprints(&self) -> Vec<Option<Fingerprint>> {
        let fingerprint = |file: &PathBuf| {
            let metadata = fs::metadata(file).ok()?;
            Some((metadata.ino(), metadata.size(), metadata.ctime(), metadata.ctime_nsec()))
        };
        self.files.iter().map(fingerprint).collect()
    }
}

/// Inode, size, and time of the last change in seconds and nanoseconds.
type Fingerprint = (u64, u64, i64, i64);

/// The last good value of a source.
pub struct Reloaded<T> {
    /// What it is, for the log.
    name: &'static str,
    source: Source<T>,
    state: Mutex<State<T>>,
}

struct State<T> {
    value: Arc<T>,
    seen: Vec<Option<Fingerprint>>,
    looked: Instant,
    /// Why the last read failed.
    error: Option<String>,
}

impl<T: Send + Sync + 'static> Reloaded<T> {
    /// Reads it for the first time. Blocks.
    pub fn new(name: &'static str, source: Source<T>) -> Result<Self, String> {
        // Taken first: what changes while it is read is seen at the next look.
        let seen = source.fingerprints();
        let value = Arc::new(source.read()?);
        Ok(Self {
            name,
            source,
            state: Mutex::new(State { value, seen, looked: Instant::now(), error: None }),
        })
    }

    /// The value as it is in the files, seen at most a second ago. Others get the last one while one caller looks.
    pub async fn current(self: &Arc<Self>) -> Arc<T> {
        {
            let mut state = self.state();
            if state.looked.elapsed() < INTERVAL {
                return Arc::clone(&state.value);
            }
            state.looked = Instant::now();
        }
        let this = Arc::clone(self);
        // An error means that the runtime ends.
        let _ = tokio::task::spawn_blocking(move || this.look()).await;
        Arc::clone(&self.state().value)
    }

    /// Reads the files if they have changed since the last good read, because a failure may have passed. Blocks.
    fn look(&self) {
        let found = self.source.fingerprints();
        if found == self.state().seen {
            return;
        }
        let read = (self.source.read)();
        let mut state = self.state();
        match read {
            Ok(value) => {
                (state.value, state.seen, state.error) = (Arc::new(value), found, None);
                info!("reloaded {}, because the file changed", self.name);
            }
            Err(error) if state.error.as_ref() == Some(&error) => {}
            Err(error) => {
                error!(code = "http_file_invalid", %error, "failed to reload {}, so Strait keeps using the previous contents; correct the \
                    file, and Strait will reload the file automatically", self.name);
                state.error = Some(error);
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_that_has_failed_is_repeated_without_a_further_change() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let results = Mutex::new(vec![Ok(2), Err("too many open files".to_owned()), Ok(1)]);
        let read = move || results.lock().expect("no panic").pop().expect("at most three reads");
        let reloaded =
            Reloaded::new("numbers", Source::new(vec![file.path().to_owned()], read)).expect("a number");
        fs::write(&file, "changed").expect("written");
        for expected in [1, 2, 2] {
            reloaded.look();
            assert_eq!(*reloaded.state().value, expected);
        }
    }

    #[test]
    fn a_broken_file_leaves_the_last_value() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("number");
        let read = {
            let file = file.clone();
            move || fs::read_to_string(&file).map_err(|error| error.to_string())
        };
        let source = Source::new(vec![file.clone()], read);
        let source = source.then(|text| text.parse::<u8>().map_err(|error| error.to_string()));
        assert!(Reloaded::new("numbers", source.clone()).is_err(), "there is no file yet");
        fs::write(&file, "1").expect("written");
        let reloaded = Reloaded::new("numbers", source).expect("a number");
        for (text, expected) in
            [(Some("2"), 2), (Some("broken"), 2), (Some("3"), 3), (None, 3), (Some("4"), 4)]
        {
            match text {
                Some(text) => {
                    // Replaced, as editors and Kubernetes do it.
                    let next = folder.path().join("next");
                    fs::write(&next, text).expect("written");
                    fs::rename(&next, &file).expect("renamed");
                }
                None => fs::remove_file(&file).expect("removed"),
            }
            reloaded.look();
            assert_eq!(*reloaded.state().value, expected, "{text:?}");
        }
    }
}
