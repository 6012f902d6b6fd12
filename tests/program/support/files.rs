//! The project's files.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// All files below a folder of the project, by their paths from its root, without those in or at `others`.
pub(crate) fn below(folder: &str, others: &[&str]) -> io::Result<Vec<PathBuf>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let (mut files, mut folders) = (vec![], vec![PathBuf::from(folder)]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root.join(&folder))? {
            let entry = entry?;
            let path = folder.join(entry.file_name());
            if others.iter().any(|other| path == Path::new(other)) {
                continue;
            }
            if entry.file_type()?.is_dir() { folders.push(path) } else { files.push(path) }
        }
    }
    Ok(files)
}
