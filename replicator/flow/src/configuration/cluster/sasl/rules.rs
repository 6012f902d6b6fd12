//! Which keys of `sasl` belong together, and which of them each kind of login needs.

use serde_json::Value;
use strait_client::is_sasl_extension;
use strait_login::endpoint_problem;

use super::{GrantType, Mechanism, Method, Sasl};
use crate::configuration::cluster::check::{HIDDEN, Keys};

const ONE_TOKEN_SOURCE: &str = "only one of token_file, token_endpoint, token_command and token_provider";

impl Sasl {
    pub(in crate::configuration) fn validate(&self, keys: &mut Keys<'_>) {
        self.refuse_unused(keys);
        let method = self.method();
        keys.password(
            "password",
            self.password.as_ref(),
            self.password_file.as_ref(),
            method == Method::Password,
        );
        self.validate_extensions(keys);
        match method {
            Method::Password => {
                if self.username.as_deref().unwrap_or_default().is_empty() {
                    keys.problem("username", &"\"\"", "a name");
                }
                if self.password.is_none() && self.password_file.is_none() {
                    keys.problem("password", &"nothing", "password or password_file");
                }
            }
            Method::TokenFile if self.token_file.is_none() => {
                keys.problem(
                    "token_file",
                    &"nothing",
                    "a file, or else token_endpoint, token_command or token_provider",
                );
            }
            Method::TokenCommand if self.token_command.first().is_some_and(String::is_empty) => {
                keys.problem("token_command", &"[\"\"]", "a program and its arguments");
            }
            Method::TokenEndpoint => self.validate_endpoint(keys),
            Method::Aws => self.validate_aws(keys),
            Method::Kerberos if self.kerberos_service_name.is_empty() => {
                keys.problem("kerberos_service_name", &"\"\"", "a name");
            }
            _ => {}
        }
    }

    /// The keys of which one must be set, if the login would otherwise take the identity of the process or its machine.
    pub(in crate::configuration) fn missing_identity(&self) -> Option<&'static str> {
        let (is_named, keys) = match self.method() {
            Method::Password | Method::TokenFile | Method::TokenEndpoint | Method::TokenCommand => {
                return None;
            }
            Method::Aws => (
                self.aws_access_key_id.is_some() || self.aws_profile.is_some() || self.aws_role_arn.is_some(),
                "aws_role_arn, aws_profile or aws_access_key_id",
            ),
            Method::Azure => (self.client_id.is_some(), "client_id"),
            Method::Google => (false, "token_file, token_endpoint or token_command"),
            Method::Kerberos => (
                self.kerberos_keytab_file.is_some() || self.kerberos_ticket_cache.is_some(),
                "kerberos_keytab_file or kerberos_ticket_cache",
            ),
        };
        (!is_named).then_some(keys)
    }

    /// Whether the keys show that both logins have one identity, whatever their other keys say.
    pub(in crate::configuration) fn has_identity_of(&self, other: &Self) -> bool {
        let aws_profile = |sasl: &Self| sasl.aws_profile.clone().unwrap_or_else(|| "default".to_owned());
        let aws = |sasl: &Self| match (&sasl.aws_role_arn, &sasl.aws_access_key_id) {
            (Some(role), _) => (Some(role.clone()), None, None),
            (None, Some(key)) => (None, Some(key.clone()), None),
            (None, None) => (None, None, Some(aws_profile(sasl))),
        };
        // A keytab can have several principals.
        let may_share_principal = self
            .kerberos_principal
            .as_ref()
            .zip(other.kerberos_principal.as_ref())
            .map_or(self.kerberos_keytab_file == other.kerberos_keytab_file, |(one, other)| one == other);
        self.method() == other.method()
            && match self.method() {
                Method::Password => self.username == other.username,
                Method::TokenFile => self.token_file == other.token_file,
                Method::TokenCommand => self.token_command == other.token_command,
                Method::TokenEndpoint if self.client_id.is_none() => self == other,
                Method::TokenEndpoint | Method::Azure | Method::Google => {
                    (&self.token_endpoint, &self.client_id) == (&other.token_endpoint, &other.client_id)
                }
                Method::Aws => aws(self) == aws(other),
                Method::Kerberos => {
                    may_share_principal && self.kerberos_ticket_cache == other.kerberos_ticket_cache
                }
            }
    }

    /// Reports each key that is set but would have no effect.
    fn refuse_unused(&self, keys: &mut Keys<'_>) {
        let changed = self.changed_keys(&Self::new(self.mechanism));
        for (key, value) in self.values() {
            let name = key.name();
            if let Some(expected) =
                self.unused(name).filter(|_| changed.iter().any(|other| other.path == key.path))
            {
                let shown = match value {
                    Value::String(url) if name.ends_with("endpoint") && endpoint_problem(&url).is_some() => {
                        HIDDEN.to_owned()
                    }
                    Value::String(text) => text,
                    other => other.to_string(),
                };
                keys.problem(name, &shown, expected);
            }
        }
    }

    /// What is expected instead, if this login does not use the key.
    fn unused(&self, name: &str) -> Option<&'static str> {
        let (method, is_bearer) = (self.method(), self.mechanism == Mechanism::OauthBearer);
        let is_endpoint = method == Method::TokenEndpoint;
        let (is_used, expected) = match name {
            // These have checks of their own.
            "mechanism" | "password" | "password_file" | "extensions" => return None,
            "username" => (
                method == Method::Password || self.username.as_deref() == Some(""),
                "only with PLAIN or SCRAM",
            ),
            "delegation_token" => {
                (matches!(self.mechanism, Mechanism::ScramSha256 | Mechanism::ScramSha512), "only with SCRAM")
            }
            _ if name.starts_with("token_") && !is_bearer => (false, "only with mechanism OAUTHBEARER"),
            "token_file" => (method == Method::TokenFile, ONE_TOKEN_SOURCE),
            "token_endpoint" => (is_endpoint, ONE_TOKEN_SOURCE),
            "token_command" => (method == Method::TokenCommand, ONE_TOKEN_SOURCE),
            "token_provider" => return None,
            "client_id" | "scope" => (
                is_endpoint || method == Method::Azure,
                "only with token_endpoint or the token_provider azure",
            ),
            _ if name.starts_with("aws_") && method != Method::Aws => {
                (false, "only with mechanism AWS_MSK_IAM or the token_provider aws")
            }
            "aws_profile" => {
                (self.aws_access_key_id.is_none(), "only one of aws_profile and aws_access_key_id")
            }
            "aws_secret_access_key" | "aws_session_token" => {
                (self.aws_access_key_id.is_some(), "only with aws_access_key_id")
            }
            "aws_role_session_name" | "aws_role_external_id" => {
                (self.aws_role_arn.is_some(), "only with aws_role_arn")
            }
            _ if name.starts_with("aws_") => return None,
            _ if name.starts_with("kerberos_") && method != Method::Kerberos => {
                (false, "only with mechanism GSSAPI")
            }
            "kerberos_ticket_cache" => (
                self.kerberos_keytab_file.is_none(),
                "only one of kerberos_keytab_file and kerberos_ticket_cache",
            ),
            _ if name.starts_with("kerberos_") => return None,
            _ if !is_endpoint => (false, "only with token_endpoint"),
            "assertion_claims" | "assertion_template_file" | "assertion_lifetime_ms" => {
                (self.assertion_key_file.is_some(), "only with assertion_key_file")
            }
            _ => return None,
        };
        (!is_used).then_some(expected)
    }

    fn validate_extensions(&self, keys: &mut Keys<'_>) {
        for (name, value) in &self.extensions {
            let expected = match self.mechanism {
                Mechanism::OauthBearer if self.is_aws_iam() => "none with the token_provider aws",
                Mechanism::OauthBearer if is_sasl_extension(name, value) => continue,
                Mechanism::OauthBearer => "a name of letters, but not `auth`, with a text of ASCII",
                _ => "only with mechanism OAUTHBEARER",
            };
            keys.problem(&format!("extensions.{name}"), value, expected);
        }
    }

    fn validate_endpoint(&self, keys: &mut Keys<'_>) {
        const ONE_PROOF: &str = "exactly one of client_secret, assertion_file and assertion_key_file";
        if let Some(expected) = self.token_endpoint.as_deref().and_then(endpoint_problem) {
            keys.problem("token_endpoint", &HIDDEN, expected);
        }
        keys.password("client_secret", self.client_secret.as_ref(), self.client_secret_file.as_ref(), true);
        let (text, file) = (self.assertion_key_password.as_ref(), self.assertion_key_password_file.as_ref());
        keys.password("assertion_key_password", text, file, self.assertion_key_file.is_some());
        let (text, file) =
            (self.endpoint_truststore_password.as_ref(), self.endpoint_truststore_password_file.as_ref());
        keys.password("endpoint_truststore_password", text, file, self.endpoint_truststore_file.is_some());
        let has_secret = self.client_secret.is_some() || self.client_secret_file.is_some();
        match (has_secret, &self.assertion_file, &self.assertion_key_file) {
            (false, None, None) => keys.problem("client_secret", &"nothing", ONE_PROOF),
            (true, Some(file), _) | (_, Some(file), Some(_)) => {
                keys.problem("assertion_file", &file.display(), ONE_PROOF)
            }
            (true, None, Some(file)) => keys.problem("assertion_key_file", &file.display(), ONE_PROOF),
            (true, None, None) if self.grant_type == GrantType::JwtBearer => {
                keys.problem("grant_type", &"jwt-bearer", "only with assertion_file or assertion_key_file");
            }
            (true, None, None) if self.client_id.as_deref().unwrap_or_default().is_empty() => {
                keys.problem("client_id", &"nothing", "the id that belongs to client_secret");
            }
            (false, None, Some(_))
                if self.assertion_claims.is_empty() && self.assertion_template_file.is_none() =>
            {
                keys.problem(
                    "assertion_claims",
                    &"nothing",
                    "iss, sub and aud, or else assertion_template_file",
                );
            }
            _ => {}
        }
    }

    fn validate_aws(&self, keys: &mut Keys<'_>) {
        for (name, secret) in self.secrets().into_iter().filter(|(name, _)| name.starts_with("aws_")) {
            keys.password(name, secret, None, true);
        }
        if self.aws_access_key_id.is_some() && self.aws_secret_access_key.is_none() {
            keys.problem("aws_secret_access_key", &"nothing", "the secret that belongs to aws_access_key_id");
        }
        let is_region = |region: &str| {
            !region.is_empty() && region.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
        };
        for (name, region) in [("aws_region", &self.aws_region), ("aws_sts_region", &self.aws_sts_region)] {
            if let Some(region) = region.as_deref().filter(|region| !is_region(region)) {
                keys.problem(name, &region, "a region, such as eu-west-1");
            }
        }
        if let Some(arn) = self.aws_role_arn.as_deref().filter(|arn| !arn.starts_with("arn:")) {
            keys.problem("aws_role_arn", &arn, "an ARN, such as arn:aws:iam::123456789012:role/strait");
        }
        if let Some(expected) = self.aws_sts_endpoint.as_deref().and_then(endpoint_problem) {
            keys.problem("aws_sts_endpoint", &HIDDEN, expected);
        }
    }
}
