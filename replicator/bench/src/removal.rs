//! Waits until a broker has removed the files of deleted topics.

use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, io};

use crate::error::BenchError;

/// Thousands of partitions on a slow disk take minutes.
const LIMIT: Duration = Duration::from_secs(300);
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Waits until the brokers that keep their data below `folder` have removed that of `topics`, so that they neither do it
/// during the next measurement nor fill the memory with it.
pub(crate) async fn wait_until_removed(folder: &Path, topics: &[String]) -> Result<(), BenchError> {
    let begun = Instant::now();
    let prefixes: Vec<String> = topics.iter().map(|topic| format!("{topic}-")).collect();
    loop {
        let seen = match partition_folder(folder, &prefixes) {
            Ok(None) => return Ok(()),
            Ok(Some(seen)) => seen,
            // A folder was removed while it was being read.
            Err(source) if source.kind() == io::ErrorKind::NotFound => source.to_string(),
            Err(source) => return Err(BenchError::File { path: folder.to_owned(), source }),
        };
        if begun.elapsed() > LIMIT {
            let what = "the broker to remove the files of deleted topics".to_owned();
            return Err(BenchError::Deadline { what, after: LIMIT, seen });
        }
        tokio::time::sleep(LOOK_AGAIN).await;
    }
}

/// Finds a folder whose name starts with one of the prefixes. A deleted partition's folder keeps its prefix.
fn partition_folder(folder: &Path, prefixes: &[String]) -> io::Result<Option<String>> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if !entry.file_type()?.is_dir() {
            continue;
        }
        let name = entry.file_name();
        if prefixes.iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            return Ok(Some(entry.path().display().to_string()));
        }
        if let Some(found) = partition_folder(&entry.path(), prefixes)? {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_is_found_until_it_is_gone() {
        let (folder, prefixes) = (tempfile::tempdir().unwrap(), ["orders-".to_owned()]);
        let partition = folder.path().join("broker/data/orders-0.0123-delete");
        fs::create_dir_all(&partition).unwrap();
        assert_eq!(
            partition_folder(folder.path(), &prefixes).unwrap(),
            Some(partition.display().to_string())
        );
        fs::remove_dir(&partition).unwrap();
        assert_eq!(partition_folder(folder.path(), &prefixes).unwrap(), None);
    }
}
