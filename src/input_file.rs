//! Reads a file that a user names, up to a size that no configuration reaches.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// A thousand typical flows take less than a tenth of this. Parsing takes up to a hundred times the size in memory.
pub(crate) const MAX_BYTES: usize = 4 << 20;

/// Returns the bytes of a file. The limit also ends the reading of a device or pipe that has no end.
pub(crate) fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > MAX_BYTES {
        let message = format!("the file is larger than the limit of {} MiB", MAX_BYTES >> 20);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    Ok(bytes)
}
