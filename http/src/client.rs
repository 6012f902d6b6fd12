//! The settings that all of Strait's outgoing HTTP requests have in common.

use std::net::IpAddr;
use std::sync::Arc;

use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::CertificateDer;
use ureq::Agent;
use ureq::config::ConfigBuilder;
use ureq::http::Uri;
use ureq::tls::{Certificate, ClientCert, RootCerts, TlsConfig};
use ureq::typestate::AgentScope;

/// Begins the configuration of a client for `url`, which trusts only `authorities`. The caller adds its timeouts.
///
/// The client returns responses of any status, and follows no redirect, which could take credentials to another server. It reaches this
/// machine directly, whatever proxy the environment names.
pub fn client_config(
    url: &str,
    authorities: &[CertificateDer<'_>],
    identity: Option<ClientCert>,
) -> ConfigBuilder<AgentScope> {
    let roots = authorities.iter().map(|authority| Certificate::from_der(authority).to_owned());
    let tls = TlsConfig::builder()
        .root_certs(RootCerts::from(roots))
        .client_cert(identity)
        .unversioned_rustls_crypto_provider(Arc::new(default_provider()));
    let config = Agent::config_builder()
        .tls_config(tls.build())
        .user_agent(concat!("strait/", env!("CARGO_PKG_VERSION")))
        .http_status_as_error(false)
        .max_redirects(0);
    if is_this_machine(url) { config.proxy(None) } else { config }
}

/// The authorities that the system trusts. Reading them takes time, so there are none unless `url` uses TLS.
pub fn system_authorities(url: &str) -> Vec<CertificateDer<'static>> {
    if is_https(url) { rustls_native_certs::load_native_certs().certs } else { Vec::new() }
}

/// Whether requests to `url` use TLS.
pub fn is_https(url: &str) -> bool {
    url.get(..8).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https://"))
}

fn is_this_machine(url: &str) -> bool {
    let uri: Option<Uri> = url.parse().ok();
    let host = uri.as_ref().and_then(Uri::host).unwrap_or_default().to_ascii_lowercase();
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) => ip.is_loopback() || ip.is_unspecified(),
        Err(_) => host == "localhost" || host.ends_with(".localhost"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_machine_is_asked_without_a_proxy() {
        for (url, is_here) in [
            ("http://127.0.0.1:8080", true),
            ("http://127.1.2.3", true),
            ("http://LOCALHOST:80", true),
            ("http://[::1]:8080", true),
            ("http://0.0.0.0:8080", true),
            ("http://10.0.0.1:8080", false),
            ("http://localhost.example:8080", false),
            ("nonsense nonsense", false),
        ] {
            assert_eq!(is_this_machine(url), is_here, "{url}");
        }
    }

    #[test]
    fn the_scheme_has_no_case() {
        let urls = ["https://a", "HTTPS://a", "http://a", "https", "\u{fc}"];
        assert_eq!(urls.map(is_https), [true, true, false, false, false]);
    }
}
