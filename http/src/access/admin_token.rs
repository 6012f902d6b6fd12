//! The token of a machine's administrator, for a server that has no tokens file.
//!
//! The server keeps it in a file that only its own user can read, and writes the address on which it listens into a second
//! file beside it. A command that can read both sends the token to that address and to no other, because any user of the
//! machine can listen on another port, or forward one to another machine.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use axum::http::Uri;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;

use super::tokens::Tokens;
use crate::client::is_https;
use crate::reload::Source;

/// The file with the administrator's token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdminTokenFile(pub PathBuf);

impl AdminTokenFile {
    /// Creates a token unless there is one, and notes the address on which the server already listens.
    pub fn prepare(&self, listening: SocketAddr) -> io::Result<()> {
        match File::options().write(true).create_new(true).mode(0o600).open(&self.0) {
            Ok(mut file) => {
                let mut secret = [0; 32];
                aws_lc_rs::rand::fill(&mut secret).map_err(io::Error::other)?;
                file.write_all(format!("{}\n", BASE64_URL_SAFE_NO_PAD.encode(secret)).as_bytes())?;
            }
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
        }
        match fs::write(self.address_file(), format!("{listening}\n")) {
            // Whoever provides the token in a folder that the server cannot write to may provide the address too.
            Err(error)
                if matches!(error.kind(), ErrorKind::ReadOnlyFilesystem | ErrorKind::PermissionDenied) =>
            {
                Ok(())
            }
            written => written,
        }
    }

    /// Whether this user can read the token, and `url` leads to the server that it belongs to.
    pub fn is_for(&self, url: &str) -> bool {
        let listening =
            fs::read_to_string(self.address_file()).ok().and_then(|text| text.trim().parse().ok());
        listening.is_some_and(|listening| reaches(url, listening)) && File::open(&self.0).is_ok()
    }

    pub(super) fn tokens(&self) -> Source<Tokens> {
        let path = self.0.clone();
        Source::new(vec![path.clone()], move || {
            read(&path).map_err(|reason| format!("{}: {reason}", path.display()))
        })
    }

    fn address_file(&self) -> PathBuf {
        self.0.with_added_extension("address")
    }
}

fn read(path: &Path) -> Result<Tokens, String> {
    let text = fs::read_to_string(path).map_err(|error| error.to_string())?;
    let secret = text.trim();
    if secret.is_empty() || !secret.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err("expected a file with one token only".to_owned());
    }
    Ok(Tokens::of_admin(secret))
}

/// Only a loopback address counts. A name can resolve to an address at which somebody else listens, as `localhost` can to
/// `::1`, and a request to any other address may pass through a proxy.
fn reaches(url: &str, listening: SocketAddr) -> bool {
    let Ok(uri) = url.parse::<Uri>() else { return false };
    let Ok(ip) = uri.host().unwrap_or_default().trim_matches(['[', ']']).parse::<IpAddr>() else {
        return false;
    };
    let port = uri.port_u16().unwrap_or(if is_https(url) { 443 } else { 80 });
    let is_covered = listening.ip().is_unspecified() && listening.is_ipv4() == ip.is_ipv4();
    ip.is_loopback() && port == listening.port() && (ip == listening.ip() || is_covered)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn the_token_goes_only_to_the_socket_of_its_server() {
        for (url, listening, expected) in [
            ("http://127.0.0.1:8080", "127.0.0.1:8080", true),
            ("https://127.0.0.1:8080", "0.0.0.0:8080", true),
            ("http://[::1]:8080", "[::]:8080", true),
            ("https://127.0.0.1", "0.0.0.0:443", true),
            ("http://127.0.0.1:8081", "127.0.0.1:8080", false),
            ("http://127.0.0.1", "127.0.0.1:8080", false),
            ("http://127.0.0.2:8080", "127.0.0.1:8080", false),
            ("http://[::1]:8080", "0.0.0.0:8080", false),
            ("http://localhost:8080", "127.0.0.1:8080", false),
            ("http://192.0.2.1:8080", "0.0.0.0:8080", false),
            ("http://127.0.0.1:8080", "192.0.2.1:8080", false),
            ("http://127.0.0.1:8080@other.example:8080", "127.0.0.1:8080", false),
        ] {
            assert_eq!(reaches(url, listening.parse().expect("an address")), expected, "{url} {listening}");
        }
    }

    #[test]
    fn a_new_token_is_private_and_an_existing_one_stays() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = AdminTokenFile(folder.path().join("token"));
        let prepared = |port: u16| {
            file.prepare(([127, 0, 0, 1], port).into()).expect("prepared");
            fs::read_to_string(&file.0).expect("a token")
        };
        assert!(!file.is_for("http://127.0.0.1:1"));
        let first = prepared(1);
        assert_eq!(fs::metadata(&file.0).expect("a file").permissions().mode() & 0o777, 0o600);
        assert_eq!(prepared(2), first);
        assert_eq!(["http://127.0.0.1:1", "http://127.0.0.1:2"].map(|url| file.is_for(url)), [false, true]);
        fs::remove_file(&file.0).expect("removed");
        assert_ne!(prepared(2), first);
        for wrong in ["", "\n", "ada admin canary"] {
            fs::write(&file.0, wrong).expect("written");
            assert!(file.tokens().read().is_err_and(|reason| !reason.contains("canary")), "{wrong}");
        }
    }
}
