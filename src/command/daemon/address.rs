//! Which replicator a command asks.

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches};
use ureq::http::Uri;

use crate::Failure;
use crate::contexts::{self, Context};

/// Where `--address` and `--context` come from, which their values alone do not tell: the address has a default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Given {
    address: Origin,
    context: Origin,
    token_file: Origin,
    ca_file: Origin,
}

/// The more explicit one comes first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    #[default]
    Default,
    Environment,
    CommandLine,
}

impl FromArgMatches for Given {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let origin = |name| match matches.value_source(name) {
            Some(ValueSource::CommandLine) => Origin::CommandLine,
            Some(ValueSource::EnvVariable) => Origin::Environment,
            _ => Origin::Default,
        };
        let [address, context] = ["address", "context"].map(origin);
        let [token_file, ca_file] = ["token_file", "ca_file"].map(origin);
        Ok(Self { address, context, token_file, ca_file })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for Given {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}

impl Given {
    /// Whether the command line names a token, which a context never replaces.
    pub(super) fn has_typed_token(self) -> bool {
        self.token_file == Origin::CommandLine
    }

    /// The same for trusted certificates.
    pub(super) fn has_typed_authorities(self) -> bool {
        self.ca_file == Origin::CommandLine
    }

    /// The context that is meant; `None` where the address says it.
    pub(super) fn context(self, address: &str, named: Option<&str>) -> Result<Option<Context>, Failure> {
        match named {
            Some(name) if self.context == Origin::CommandLine && self.address == Origin::CommandLine => {
                let message =
                    format!("error: --address {address} and --context {name}: use only one of them");
                Err(Failure::WrongInput(message))
            }
            Some(name) if self.context > self.address => contexts::read()?.find(name).cloned().map(Some),
            _ if self.address > Origin::Default => Ok(None),
            _ => {
                let contexts = contexts::read()?;
                let current = contexts.current.as_deref();
                current.map(|name| contexts.find(name).cloned()).transpose()
            }
        }
    }
}

/// An address as it was given, with `http://` before it where that is missing.
pub(super) fn with_scheme(address: &str) -> String {
    let address = address.trim().trim_end_matches('/');
    if address.contains("://") { address.to_owned() } else { format!("http://{address}") }
}

/// An address to keep: whole, and without a password, which would be stored and shown.
pub(in crate::command) fn checked_address(address: &str) -> Result<String, Failure> {
    let whole = with_scheme(address);
    let uri: Option<Uri> = whole.parse().ok();
    let authority = uri.as_ref().and_then(Uri::authority);
    match authority {
        Some(authority) if !authority.as_str().contains('@') => Ok(whole),
        Some(_) => Err(Failure::WrongInput(
            "error: --address: expected an address without a password; pass the secret with --token-file"
                .to_owned(),
        )),
        None => Err(Failure::WrongInput(format!(
            "error: --address {address}: expected host:port, or http://host:port"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_completed() {
        for (given, expected) in [
            ("127.0.0.1:8080", "http://127.0.0.1:8080"),
            (" http://strait.example/ ", "http://strait.example"),
            ("[::1]:8080", "http://[::1]:8080"),
        ] {
            assert_eq!(with_scheme(given), expected);
        }
    }
}
