//! Keeps the machine's memory alike for each task.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use crate::error::BenchError;

/// The kernel takes other memory for writes that are long and even than for odd ones, as those of batches are. A broker may
/// do both.
const CHUNKS: [usize; 2] = [100_001, 256 << 10];

/// Fills so many bytes of the page cache with each kind of write, and a quarter for what comes with them, and gives them
/// back. Where a host takes free memory from its machines (free page reporting), the first to use it pays for its return,
/// several times what a broker costs.
pub(super) fn warm(folder: &Path, bytes: u64) -> Result<(), BenchError> {
    let filled = |length: usize| {
        let mut file = tempfile::tempfile_in(folder)?;
        let chunk = vec![0; length];
        (0..(bytes + bytes / 4).div_ceil(length as u64)).try_for_each(|_| file.write_all(&chunk))?;
        Ok(file)
    };
    // Until all are filled none gives its memory back.
    let files: io::Result<Vec<File>> = CHUNKS.into_iter().map(filled).collect();
    files.map(drop).map_err(|source| BenchError::File { path: folder.to_owned(), source })
}

/// Has the kernel write back what was produced, so that it does not while readers are measured.
pub(super) async fn write_back() -> Result<(), BenchError> {
    tokio::task::spawn_blocking(rustix::fs::sync).await.map_err(|_| BenchError::DriverEnded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warming_leaves_no_file() {
        let folder = tempfile::tempdir().unwrap();
        warm(folder.path(), 3).unwrap();
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
    }
}
