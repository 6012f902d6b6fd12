//! What `strait` shows to a replicator's HTTP server, and which certificates it trusts.

use std::path::PathBuf;

use anyhow::anyhow;
use rustls::pki_types::CertificateDer;
use strait_client::{Secret, SecretSource, Store};
use strait_http::{AdminTokenFile, is_https, system_authorities};

use super::address::Given;
use crate::Failure;
use crate::contexts::Context;

/// A command in the daemon's container, or in one of its hooks, has the variable with which the daemon was started.
const ADMIN_TOKEN_VARIABLE: &str = "STRAIT_HTTP__ADMIN_TOKEN_FILE";
/// Where the systemd unit puts the administrator's token.
const ADMIN_TOKEN_FILE: &str = "/run/strait/token";

#[derive(clap::Args)]
pub(super) struct Credentials {
    /// File that contains the bearer token for the replicator's REST API. Default: the administrator's token, for the
    /// replicator on this machine.
    #[arg(long, global = true, env = "STRAIT_TOKEN_FILE", value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// PEM file with the CA certificates to trust for https. Default: the system's certificates.
    #[arg(long, global = true, env = "STRAIT_CA_FILE", value_name = "FILE")]
    ca_file: Option<PathBuf>,
}

impl Credentials {
    /// Those of a context, unless the command line names others.
    pub(super) fn in_context(&self, given: Given, context: &Context) -> Self {
        let chosen = |is_typed, of_options: &Option<PathBuf>, of_context: &Option<PathBuf>| match is_typed {
            true => of_options.clone(),
            false => of_context.clone().or_else(|| of_options.clone()),
        };
        Self {
            token_file: chosen(given.has_typed_token(), &self.token_file, &context.token_file),
            ca_file: chosen(given.has_typed_authorities(), &self.ca_file, &context.ca_file),
        }
    }

    /// The header with the token for `address`, if there is one.
    pub(super) fn authorization(&self, address: &str) -> Result<Option<Secret>, Failure> {
        let Some(file) = self.token_file.clone().or_else(|| admin_token_file(address)) else {
            return Ok(None);
        };
        let token = SecretSource::File(file.clone()).read().map_err(|error| Failure::Failed(error.into()))?;
        let token = token.expose().trim();
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            let message =
                format!("error: --token-file {}: expected a file with one token only", file.display());
            return Err(Failure::WrongInput(message));
        }
        Ok(Some(Secret::new(format!("Bearer {token}"))))
    }

    /// The authorities that may have signed the certificate of `address`.
    pub(super) fn authorities(&self, address: &str) -> Result<Vec<CertificateDer<'static>>, Failure> {
        if !is_https(address) {
            return Ok(Vec::new());
        }
        let found = match &self.ca_file {
            Some(file) => {
                let store = Store { file: file.clone(), password: None };
                store.trusted().map_err(|error| Failure::Failed(error.into()))?
            }
            None => system_authorities(address),
        };
        if found.is_empty() {
            return Err(Failure::Failed(anyhow!(
                "the system has no trusted certificates; name a CA file with --ca-file"
            )));
        }
        Ok(found)
    }
}

/// The token of this machine's daemon, if `address` is that daemon's and the user may read it.
fn admin_token_file(address: &str) -> Option<PathBuf> {
    let path = std::env::var_os(ADMIN_TOKEN_VARIABLE).unwrap_or_else(|| ADMIN_TOKEN_FILE.into());
    Some(AdminTokenFile(path.into())).filter(|file| file.is_for(address)).map(|file| file.0)
}
