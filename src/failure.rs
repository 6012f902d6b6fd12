//! Why the program ends with an error, and the exit code for it. docs/operate.md lists them.

use std::process::ExitCode;

use strait_failover::report::printable;

use crate::output;

/// Something failed while running.
const FAILED: u8 = 1;
/// The arguments or the configuration are wrong; nothing was started.
pub(crate) const WRONG_INPUT: u8 = 2;

/// Why the program ends with an error.
#[derive(Debug)]
pub(crate) enum Failure {
    WrongInput(String),
    Failed(anyhow::Error),
}

/// A failure that scripts tell from others by its exit code.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
struct Known {
    cause: Cause,
    message: String,
    /// Each gets a line below the message.
    details: Vec<String>,
}

/// What a failure is known by; the number is the exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Cause {
    /// As `WRONG_INPUT`, but found by a replicator.
    Refused = 2,
    NotReady = 3,
    NotFound = 4,
    Conflict = 5,
    Unreachable = 6,
    TimedOut = 7,
    Differs = 8,
    /// The replicator answers, but a Kafka cluster does not, or refuses.
    ClusterFailed = 9,
    /// Nothing is known to be wrong, but the replicator cannot tell that all is well.
    Unknown = 10,
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        Self::Failed(error.into())
    }
}

impl Failure {
    pub(crate) fn known(cause: Cause, message: String) -> Self {
        Self::with_details(cause, message, Vec::new())
    }

    pub(crate) fn with_details(cause: Cause, message: String, details: Vec<String>) -> Self {
        Self::Failed(Known { cause, message, details }.into())
    }

    pub(crate) fn cause(&self) -> Option<Cause> {
        match self {
            Self::WrongInput(_) => None,
            Self::Failed(error) => error.downcast_ref::<Known>().map(|known| known.cause),
        }
    }

    pub(crate) fn message(&self) -> String {
        match self {
            Self::WrongInput(message) => message.clone(),
            Self::Failed(error) => {
                let details = error.downcast_ref::<Known>().into_iter().flat_map(|known| &known.details);
                let lines = details.map(|detail| format!("\n  {}", printable(detail)));
                printable(&with_causes(error)) + &String::from_iter(lines)
            }
        }
    }

    /// For commands whose manual says that they end with 1, whatever failed.
    pub(crate) fn without_cause(self) -> Self {
        match self {
            Self::Failed(error) if error.is::<Known>() => Self::Failed(anyhow::Error::msg(error.to_string())),
            other => other,
        }
    }

    /// Says what failed and gives the exit code.
    pub(crate) fn tell(self) -> ExitCode {
        let code = self.cause().map_or(FAILED, |cause| cause as u8);
        match self {
            Self::WrongInput(message) => {
                output::tell_lines(&message);
                ExitCode::from(WRONG_INPUT)
            }
            Self::Failed(error) if output::is_reader_gone(&error) => ExitCode::from(output::READER_GONE),
            Self::Failed(_) => {
                output::tell_lines(&format!("error: {}", self.message()));
                ExitCode::from(code)
            }
        }
    }
}

/// The texts of an error and its causes, without those that stand in another one already.
fn with_causes(error: &anyhow::Error) -> String {
    error.chain().map(ToString::to_string).fold(String::new(), |all, cause| match all.contains(&cause) {
        true => all,
        false if all.is_empty() => cause,
        false => format!("{all}: {cause}"),
    })
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::with_causes;

    #[test]
    fn a_cause_is_told_once() {
        let error =
            anyhow!("Address already in use").context("127.0.0.1:1: Address already in use").context("http");
        assert_eq!(with_causes(&error), "http: 127.0.0.1:1: Address already in use");
        assert_eq!(with_causes(&anyhow!("alone")), "alone");
    }
}
