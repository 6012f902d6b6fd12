//! The likely cause of a failed connection, and its fix. Pure.

use strait_client::{ConnectionError, LoginError};
use strait_replicator_flow::configuration::{Cluster, Mechanism, Sasl};

/// Where the address of a connection comes from.
#[derive(Clone, Copy)]
pub(super) enum Origin {
    Bootstrap,
    /// The metadata, for the broker with this id.
    Advertised(i32),
}

/// Returns the cause and the fix.
pub(super) fn diagnose(
    alias: &str,
    cluster: &Cluster,
    origin: Origin,
    error: &ConnectionError,
) -> (&'static str, String) {
    let table = format!("clusters.{alias}");
    match (error, origin) {
        (ConnectionError::Connect { source, .. }, _)
            if source.get_ref().is_some_and(|inner| inner.is::<LoginError>()) =>
        {
            (
                "the login credentials cannot be obtained at the moment",
                format!(
                    "Make the service that the message names reachable from this machine, or correct [{table}.sasl]."
                ),
            )
        }
        (ConnectionError::Connect { .. } | ConnectionError::ConnectTimeout { .. }, _)
            if cluster.proxy.is_some() =>
        {
            (
                "the broker is unreachable through the proxy",
                format!(
                    "Correct {table}.proxy and its login, or let the proxy resolve and reach this address."
                ),
            )
        }
        (ConnectionError::Connect { .. } | ConnectionError::ConnectTimeout { .. }, Origin::Bootstrap) => (
            "the bootstrap address is unreachable",
            format!("Correct {table}.bootstrap, start the broker, or open its port to this machine."),
        ),
        (
            ConnectionError::Connect { address, .. } | ConnectionError::ConnectTimeout { address, .. },
            Origin::Advertised(id),
        ) => (
            "the broker's advertised address is unreachable",
            format!(
                "Set advertised.listeners of broker {id} to an address that this machine can reach, make {address} resolvable and reachable from here, or add it to {table}.address_map."
            ),
        ),
        (ConnectionError::Tls { source, .. }, _) => diagnose_tls(&table, &source.to_string()),
        (ConnectionError::Unauthorized { reason, .. }, _) if reason.contains("is not trusted: ") => (
            "the certificate of the service that issues the credentials is not accepted",
            format!(
                "For a token endpoint with its own authority, set {table}.sasl.endpoint_truststore_file."
            ),
        ),
        (ConnectionError::Unauthorized { .. }, _) if let Some(sasl) = &cluster.sasl => {
            ("the login was refused", fix_login(&table, sasl))
        }
        (ConnectionError::Unauthorized { .. }, _) => (
            "the broker refused the client",
            format!("Give [{table}.tls] a client certificate that the broker trusts, or add [{table}.sasl]."),
        ),
        (ConnectionError::Security { .. }, _) => (
            "a certificate, key or secret can't be used",
            format!("Correct the file or variable that [{table}] names."),
        ),
        (ConnectionError::Unsupported(_) | ConnectionError::VersionsRefused { .. }, _) => {
            ("the broker does not support a request that Strait needs", "Upgrade the broker.".to_owned())
        }
        _ => {
            let fix = match (cluster.tls.is_some(), cluster.sasl.is_some()) {
                (false, false) => {
                    format!("If the listener uses TLS or SASL, add [{table}.tls] or [{table}.sasl].")
                }
                (false, true) => format!("If the listener uses TLS, add [{table}.tls]."),
                (true, false) => format!(
                    "If the listener uses SASL, add [{table}.sasl]. If it requires a client certificate, add one to [{table}.tls]."
                ),
                (true, true) => format!(
                    "If the listener requires a client certificate, add one to [{table}.tls]. Otherwise read the broker's log."
                ),
            };
            (
                "the broker accepted the connection but did not answer, so its listener probably uses another security protocol",
                fix,
            )
        }
    }
}

fn fix_login(table: &str, sasl: &Sasl) -> String {
    match sasl.mechanism {
        _ if sasl.is_aws_iam() => format!(
            "Correct the AWS credentials or the region in [{table}.sasl] or the environment, and allow kafka-cluster:Connect in their IAM policy."
        ),
        Mechanism::Gssapi => format!(
            "Correct the keytab, the principal or the service name in [{table}.sasl]; the broker needs a principal for its advertised host name."
        ),
        Mechanism::OauthBearer => format!(
            "Correct the credentials or the scope in [{table}.sasl]; the token needs the issuer and the audience that the brokers expect."
        ),
        _ if sasl.delegation_token => {
            format!(
                "Correct the id or the HMAC of the delegation token in [{table}.sasl], or renew the token."
            )
        }
        _ => format!(
            "Correct the user name, the password or the mechanism in [{table}.sasl], or create the user on the cluster."
        ),
    }
}

/// `error` is the message of rustls.
fn diagnose_tls(table: &str, error: &str) -> (&'static str, String) {
    let has = |words: &[&str]| words.iter().any(|word| error.contains(word));
    if has(&["UnknownIssuer", "BadSignature", "CaUsedAsEndEntity"]) {
        let fix = format!(
            "Set {table}.tls.ca_file to the certificate of the authority that signed the broker's certificate."
        );
        ("the broker's certificate is signed by an unknown authority", fix)
    } else if has(&["not valid for name", "NotValidForName"]) {
        let fix =
            "Connect by a name that the certificate has, or add this name to its subject alternative names.";
        ("the broker's certificate is for another host name", fix.to_owned())
    } else if has(&["received fatal alert"]) {
        (
            "the broker refused the TLS handshake",
            format!("Give [{table}.tls] a valid client certificate that the broker trusts."),
        )
    } else if has(&["expired", "Expired", "not valid yet", "NotValidYet"]) {
        (
            "the broker's certificate has expired or is not valid yet",
            "Renew the certificate, or correct this machine's clock.".to_owned(),
        )
    } else {
        ("the TLS handshake failed", format!("If the listener does not use TLS, remove [{table}.tls]."))
    }
}
