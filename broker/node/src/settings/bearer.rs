//! Tokens of OAUTHBEARER at a listener (`sasl.oauthbearer.*`). Keys are read from a file.

use std::path::PathBuf;

use strait_sasl::Mechanism;
use strait_sasl::jwt::JwtRules;

use super::definition::{FlagKey, TextKey};
use super::listener_keys::{
    SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE, SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER,
    SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS, SASL_OAUTHBEARER_EXPECTED_AUDIENCE,
    SASL_OAUTHBEARER_EXPECTED_ISSUER, SASL_OAUTHBEARER_JWKS_ENDPOINT_URL, SASL_OAUTHBEARER_SUB_CLAIM_NAME,
    SASL_SERVER_CALLBACK_HANDLER_CLASS,
};
use super::{SettingError, Settings};

/// Kafka's class that takes tokens without a signature.
const UNSECURED: &str = "OAuthBearerUnsecuredValidatorCallbackHandler";

/// How tokens are checked.
#[derive(Clone, Debug)]
pub(crate) struct BearerSettings {
    pub(crate) trust: TokenTrust,
    pub(crate) rules: JwtRules,
}

/// The keys that sign tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TokenTrust {
    /// Keys in a file.
    File(PathBuf),
    /// Tokens without a signature are accepted, since the settings demand it.
    Nobody,
}

impl Settings {
    pub(super) fn bearer(&self, listener: &str) -> Result<BearerSettings, SettingError> {
        let given = |key: TextKey| self.text_of_mechanism(listener, Mechanism::OauthBearer, key);
        let text = |key| given(key).filter(|value: &&str| !value.is_empty()).map(str::to_owned);
        let audiences = given(SASL_OAUTHBEARER_EXPECTED_AUDIENCE).unwrap_or_default().split(',');
        let audiences = audiences.map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned);
        let skew =
            self.text_of_mechanism(listener, Mechanism::OauthBearer, SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS);
        let skew = skew.and_then(|seconds| seconds.parse().ok());
        let rules = JwtRules {
            audiences: audiences.collect(),
            issuer: text(SASL_OAUTHBEARER_EXPECTED_ISSUER),
            name_claim: text(SASL_OAUTHBEARER_SUB_CLAIM_NAME).unwrap_or_else(|| "sub".to_owned()),
            clock_skew_ms: skew.unwrap_or(30_i64).saturating_mul(1_000),
        };
        let trust = self.token_trust(listener)?;
        if trust != TokenTrust::Nobody && rules.audiences.is_empty() {
            self.check_unverified(
                listener,
                SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE,
                SASL_OAUTHBEARER_EXPECTED_AUDIENCE,
            )?;
        }
        if trust != TokenTrust::Nobody && rules.issuer.is_none() {
            self.check_unverified(
                listener,
                SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER,
                SASL_OAUTHBEARER_EXPECTED_ISSUER,
            )?;
        }
        Ok(BearerSettings { trust, rules })
    }

    /// Refuses a claim without an expected value unless `allow` is true, as Kafka 4.4 does. The same keys may also sign tokens
    /// for other services or tenants.
    fn check_unverified(
        &self,
        listener: &str,
        allow: FlagKey,
        expected: TextKey,
    ) -> Result<(), SettingError> {
        let given = self.text_of_mechanism(listener, Mechanism::OauthBearer, allow);
        if given.is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            return Ok(());
        }
        Err(SettingError {
            key: expected.name().to_owned(),
            value: String::new(),
            allowed: format!(
                "listener {listener}: OAUTHBEARER requires the value that tokens must have; to accept any value, set {}=true",
                allow.name()
            ),
        })
    }

    fn token_trust(&self, listener: &str) -> Result<TokenTrust, SettingError> {
        let given =
            |key: TextKey| self.text_of_mechanism(listener, Mechanism::OauthBearer, key).unwrap_or_default();
        if given(SASL_SERVER_CALLBACK_HANDLER_CLASS).ends_with(UNSECURED) {
            return Ok(TokenTrust::Nobody);
        }
        let url = given(SASL_OAUTHBEARER_JWKS_ENDPOINT_URL);
        let path = url.strip_prefix("file:").map(|path| path.trim_start_matches("//"));
        match path.filter(|path| path.starts_with('/')) {
            Some(path) => Ok(TokenTrust::File(PathBuf::from(path))),
            None => {
                let allowed = format!(
                    "listener {listener}: OAUTHBEARER requires a local JWKS file, given as file:///path"
                );
                Err(SettingError {
                    key: SASL_OAUTHBEARER_JWKS_ENDPOINT_URL.name().to_owned(),
                    value: url.to_owned(),
                    allowed,
                })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEYS: &str = SASL_OAUTHBEARER_JWKS_ENDPOINT_URL.name();
    const AUDIENCE: (&str, &str) = (SASL_OAUTHBEARER_EXPECTED_AUDIENCE.name(), "kafka");
    const ISSUER: (&str, &str) = (SASL_OAUTHBEARER_EXPECTED_ISSUER.name(), "me");

    fn bearer(pairs: &[(&str, &str)]) -> Result<BearerSettings, SettingError> {
        let mut settings = Settings::new(PathBuf::new(), "127.0.0.1:9092".to_owned());
        for (key, value) in pairs {
            assert_eq!(settings.set(key, value), Ok(true), "{key}");
        }
        settings.bearer("EAST")
    }

    #[test]
    fn keys_are_in_a_file() {
        for url in ["file:/etc/keys.json", "file:///etc/keys.json"] {
            let trust = bearer(&[(KEYS, url), AUDIENCE, ISSUER]).expect("valid").trust;
            assert_eq!(trust, TokenTrust::File(PathBuf::from("/etc/keys.json")));
        }
        for url in ["", "https://issuer/keys", "file:keys.json"] {
            assert!(bearer(&[(KEYS, url), AUDIENCE, ISSUER]).is_err(), "{url}");
        }
    }

    #[test]
    fn tokens_that_nobody_signed_have_to_be_wished_for() {
        let class = format!("org.apache.kafka.common.security.oauthbearer.internals.unsecured.{UNSECURED}");
        let handler = format!("listener.name.east.oauthbearer.{}", SASL_SERVER_CALLBACK_HANDLER_CLASS.name());
        assert_eq!(bearer(&[(&handler, &class)]).expect("valid").trust, TokenTrust::Nobody);
        assert!(bearer(&[]).is_err());
    }

    #[test]
    fn a_claim_needs_an_expected_value_unless_unverified_ones_are_allowed() {
        for (claim, other) in [("audience", ISSUER), ("issuer", AUDIENCE)] {
            let allow = format!("sasl.oauthbearer.allow.unverified.{claim}");
            let expected = format!("sasl.oauthbearer.expected.{claim}");
            let with = |key: &str, value| bearer(&[(KEYS, "file:/keys"), other, (key, value)]);
            assert_eq!(bearer(&[(KEYS, "file:/keys"), other]).expect_err(claim).key, expected);
            assert_eq!(with(&allow, "false").expect_err(claim).key, expected);
            assert_eq!(with(&expected, "").expect_err(claim).key, expected);
            with(&allow, "true").expect(claim);
            with(&expected, "me").expect(claim);
        }
    }

    #[test]
    fn rules_of_tokens() {
        let bearer = bearer(&[
            (KEYS, "file:/keys"),
            ("sasl.oauthbearer.expected.audience", "a, b"),
            ("listener.name.east.sasl.oauthbearer.expected.issuer", "me"),
            ("sasl.oauthbearer.clock.skew.seconds", "5"),
        ]);
        let JwtRules { audiences, issuer, name_claim, clock_skew_ms } = bearer.expect("valid").rules;
        assert_eq!((audiences, clock_skew_ms), (vec!["a".to_owned(), "b".to_owned()], 5_000));
        assert_eq!((issuer.as_deref(), name_claim.as_str()), (Some("me"), "sub"));
    }
}
