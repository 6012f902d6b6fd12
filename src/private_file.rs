//! Files that may hold secrets, which only their owner may read.

use std::fs::{File, Permissions};
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

use crate::{Failure, load, output, secret_references};

const OWNER_ONLY: u32 = 0o600;

/// Writes a file that must not exist yet.
pub(crate) fn create(path: &Path, text: &str) -> Result<(), Failure> {
    let file = File::options().write(true).create_new(true).mode(OWNER_ONLY).open(path);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|error| load::wrong(path, &format!("can't be written: {error}")))
}

/// Prints a configuration in TOML. If it holds a secret, and a shell redirects it to a file, that file is closed to others first.
pub(crate) fn print_configuration(text: &str) -> Result<(), Failure> {
    let tables = load::parse_toml(text);
    if tables.ok().is_none_or(|tables| secret_references::has_plain_secret(&tables)) {
        let out = File::from(io::stdout().as_fd().try_clone_to_owned()?);
        let metadata = out.metadata()?;
        if metadata.is_file() && metadata.permissions().mode() & 0o077 != 0 {
            out.set_permissions(Permissions::from_mode(OWNER_ONLY)).map_err(|error| {
                let reason =
                    format!("others can read it, and it can't be given the mode 0600 for a secret: {error}");
                load::wrong(Path::new("standard output"), &reason)
            })?;
        }
    }
    Ok(output::print(text)?)
}
