//! Keys that each listener may have for itself, as `listener.name.<name>.<key>`, and some of them each mechanism too
//! (`ListenerName.configPrefix`, `BrokerSecurityConfigs`).

use super::definition::{FlagKey, Key, Kind, NumberKey, TextKey, keys};

const SIZE: Kind = Kind::Int(0, i32::MAX as i64);

const CLIENT_AUTH: Kind = Kind::Choice(&["none", "requested", "required"]);
const TLS_VERSIONS: Kind = Kind::List(&["TLSv1.2", "TLSv1.3"]);
const STORES: Kind = Kind::Choice(&["JKS", "PKCS12", "PEM"]);
/// Kafka's own classes that do what this broker does.
const PRINCIPALS: &str = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";
const VALIDATOR: &str = "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator";
const TOKENS: Kind =
    Kind::Class(&[VALIDATOR, "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator"]);
const CALLBACKS: Kind = Kind::Class(&[
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
    "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler",
    "org.apache.kafka.common.security.scram.internals.ScramServerCallbackHandler",
    // Kafka's default for GSSAPI. Naming it does not enable that mechanism.
    "org.apache.kafka.common.security.authenticator.SaslServerCallbackHandler",
]);

keys! {
    /// In the order of their names.
    LISTENER_KEYS {
        /// After how long clients have to authenticate again; 0 never.
        CONNECTIONS_MAX_REAUTH_MS: NumberKey = "connections.max.reauth.ms", Kind::Long(i64::MIN), Some("0");
        /// The most new connections in a second.
        MAX_CONNECTION_CREATION_RATE: NumberKey = "max.connection.creation.rate", SIZE, Some("2147483647");
        /// The most connections.
        MAX_CONNECTIONS: NumberKey = "max.connections", SIZE, Some("2147483647");
        /// What makes a principal of a client; only Kafka's own is there.
        PRINCIPAL_BUILDER_CLASS: TextKey = "principal.builder.class", Kind::Class(&[PRINCIPALS]), Some(PRINCIPALS);
        /// The SASL mechanisms that clients may use.
        SASL_ENABLED_MECHANISMS: TextKey = "sasl.enabled.mechanisms", Kind::Texts, Some("GSSAPI");
        /// Login modules, with the users of PLAIN.
        SASL_JAAS_CONFIG: TextKey = "sasl.jaas.config", Kind::Password, None;
        /// Unless this is true, a listener with a file of keys needs an expected audience.
        SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE: FlagKey = "sasl.oauthbearer.allow.unverified.audience", Kind::Boolean, Some("false");
        /// Unless this is true, a listener with a file of keys needs an expected issuer.
        SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER: FlagKey = "sasl.oauthbearer.allow.unverified.issuer", Kind::Boolean, Some("false");
        /// How far the clock of a token's issuer may differ.
        SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS: NumberKey = "sasl.oauthbearer.clock.skew.seconds", SIZE, Some("30");
        /// The audiences of which a token must name one.
        SASL_OAUTHBEARER_EXPECTED_AUDIENCE: TextKey = "sasl.oauthbearer.expected.audience", Kind::Texts, Some("");
        /// The issuer that a token must name.
        SASL_OAUTHBEARER_EXPECTED_ISSUER: TextKey = "sasl.oauthbearer.expected.issuer", Kind::Text, None;
        /// The file with the keys that tokens are verified with.
        SASL_OAUTHBEARER_JWKS_ENDPOINT_URL: TextKey = "sasl.oauthbearer.jwks.endpoint.url", Kind::Text, None;
        /// What validates tokens; only Kafka's own is there.
        SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS: TextKey = "sasl.oauthbearer.jwt.validator.class", TOKENS, Some(VALIDATOR);
        /// The claim with the name of the client.
        SASL_OAUTHBEARER_SUB_CLAIM_NAME: TextKey = "sasl.oauthbearer.sub.claim.name", Kind::Text, Some("sub");
        /// What checks credentials; only Kafka's own are there.
        SASL_SERVER_CALLBACK_HANDLER_CLASS: TextKey = "sasl.server.callback.handler.class", CALLBACKS, None;
        /// The longest message of a client before it is authenticated.
        SASL_SERVER_MAX_RECEIVE_SIZE: NumberKey = "sasl.server.max.receive.size", SIZE, Some("524288");
        /// The cipher suites that may be used; an empty list means all.
        SSL_CIPHER_SUITES: TextKey = "ssl.cipher.suites", Kind::Texts, Some("");
        /// Whether clients have to present a certificate.
        SSL_CLIENT_AUTH: TextKey = "ssl.client.auth", CLIENT_AUTH, Some("none");
        /// The versions of TLS.
        SSL_ENABLED_PROTOCOLS: TextKey = "ssl.enabled.protocols", TLS_VERSIONS, Some("TLSv1.2,TLSv1.3");
        /// A plug-in that makes TLS engines. None can be loaded.
        SSL_ENGINE_FACTORY_CLASS: TextKey = "ssl.engine.factory.class", Kind::Class(&[]), None;
        /// The password of the private key.
        SSL_KEY_PASSWORD: TextKey = "ssl.key.password", Kind::Password, None;
        /// The certificate chain as PEM.
        SSL_KEYSTORE_CERTIFICATE_CHAIN: TextKey = "ssl.keystore.certificate.chain", Kind::Password, None;
        /// The private key as PEM.
        SSL_KEYSTORE_KEY: TextKey = "ssl.keystore.key", Kind::Password, None;
        /// The file with certificate and private key.
        SSL_KEYSTORE_LOCATION: TextKey = "ssl.keystore.location", Kind::Text, None;
        /// The password of that file.
        SSL_KEYSTORE_PASSWORD: TextKey = "ssl.keystore.password", Kind::Password, None;
        /// The format of that file, which is recognized without it.
        SSL_KEYSTORE_TYPE: TextKey = "ssl.keystore.type", STORES, Some("JKS");
        /// Rules that make a name of the subject of a client's certificate.
        SSL_PRINCIPAL_MAPPING_RULES: TextKey = "ssl.principal.mapping.rules", Kind::Text, Some("DEFAULT");
        /// Trusted certificates as PEM.
        SSL_TRUSTSTORE_CERTIFICATES: TextKey = "ssl.truststore.certificates", Kind::Password, None;
        /// The file with trusted certificates.
        SSL_TRUSTSTORE_LOCATION: TextKey = "ssl.truststore.location", Kind::Text, None;
        /// The password of that file.
        SSL_TRUSTSTORE_PASSWORD: TextKey = "ssl.truststore.password", Kind::Password, None;
        /// The format of that file, which is recognized without it.
        SSL_TRUSTSTORE_TYPE: TextKey = "ssl.truststore.type", STORES, Some("JKS");
    }
}

const PREFIX: &str = "listener.name.";

/// The part of a key behind the name of a listener and of a mechanism.
pub(super) fn plain_name(name: &str) -> Option<&str> {
    let (_, key) = name.strip_prefix(PREFIX)?.split_once('.')?;
    Some(without_mechanism(key))
}

/// The part of a key behind the name of a mechanism.
pub(super) fn without_mechanism(name: &str) -> &str {
    const MECHANISMS: [&str; 5] = ["gssapi.", "plain.", "scram-sha-256.", "scram-sha-512.", "oauthbearer."];
    MECHANISMS.iter().find_map(|mechanism| name.strip_prefix(mechanism)).unwrap_or(name)
}

/// The same key for one listener.
pub(super) fn of_listener(listener: &str, key: &str) -> String {
    format!("{PREFIX}{}.{key}", listener.to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_have_listeners_and_mechanisms_before_them() {
        for (name, plain) in [
            ("listener.name.east.max.connections", Some("max.connections")),
            ("listener.name.east.plain.sasl.jaas.config", Some("sasl.jaas.config")),
            ("listener.name.east.scram-sha-256.connections.max.reauth.ms", Some("connections.max.reauth.ms")),
            ("max.connections", None),
            ("listener.name.east", None),
        ] {
            assert_eq!(plain_name(name), plain, "{name}");
        }
        assert_eq!(of_listener("SASL_SSL", "max.connections"), "listener.name.sasl_ssl.max.connections");
    }

    #[test]
    fn in_order() {
        assert!(LISTENER_KEYS.is_sorted_by(|one, other| one.name < other.name));
    }
}
