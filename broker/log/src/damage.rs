//! Damage that was found when a log was opened.

use std::fmt;
use std::path::PathBuf;

/// Damage of a log. Whole batches are never removed: they stay where they are or are moved to a file next to the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Damage {
    /// Records can't be read. Their bytes were moved to `quarantine`; what follows them is still there.
    Unreadable { path: PathBuf, position: u64, from: i64, to: i64, quarantine: PathBuf },
    /// A batch was damaged and could be repaired.
    Repaired { path: PathBuf, position: u64, from: i64, to: i64 },
    /// What was after the last batch that can be read, or could not follow it, was moved to `quarantine`.
    Quarantined { path: PathBuf, position: u64, from: i64, quarantine: PathBuf },
    /// Records are missing at the end of a segment. Their offsets are not used again, unless a replica fetches them.
    Missing { path: PathBuf, position: u64, from: i64, to: i64 },
}

impl fmt::Display for Damage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unreadable { path, position, from, to, quarantine } => {
                let (path, quarantine) = (path.display(), quarantine.display());
                write!(
                    formatter,
                    "{path} is damaged at byte {position}: offsets from {from} up to but excluding {to} \
                     can't be read; the damaged bytes were moved to {quarantine}"
                )
            }
            Self::Repaired { path, position, from, to } => {
                let path = path.display();
                write!(
                    formatter,
                    "{path} was damaged at byte {position} and has been repaired: offsets from {from} up to but excluding {to} were restored"
                )
            }
            Self::Quarantined { path, position, from, quarantine } => {
                let (path, quarantine) = (path.display(), quarantine.display());
                write!(
                    formatter,
                    "{path} is damaged at byte {position}: offsets {from} and later were moved out of the log to {quarantine}"
                )
            }
            Self::Missing { path, position, from, to } => {
                let path = path.display();
                write!(
                    formatter,
                    "{path} ends prematurely at byte {position}: offsets from {from} up to but excluding {to} are missing"
                )
            }
        }
    }
}
