//! The client's login from the keys of `sasl`. Keys that validation finds missing are empty here.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use strait_client::{Login, SaslConfig, ScramHash, SecretSource, Store};
use strait_login::{
    Assertion, AwsAccessKey, AwsIam, AwsRole, BearerLogin, DelegationToken, Kerberos, SigningKey,
    TokenEndpoint, TokenIssuer, TokenSource, region_of_host,
};

use super::{GrantType, Mechanism, Method, Sasl};
use crate::configuration::cluster::secret::Secret;

impl Sasl {
    /// The login, if the client has it built in.
    pub(in crate::configuration::cluster) fn client(&self) -> Option<SaslConfig> {
        let (username, password) = self.user_and_password();
        match (self.method(), self.scram_hash()) {
            (Method::Password, Some(_)) if self.delegation_token => None,
            (Method::Password, Some(hash)) => Some(SaslConfig::Scram { hash, username, password }),
            (Method::Password, None) => Some(SaslConfig::Plain { username, password }),
            (Method::TokenFile, _) => Some(SaslConfig::OauthBearer {
                token_file: self.token_file.clone().unwrap_or_default(),
                extensions: self.extensions.clone(),
            }),
            _ => None,
        }
    }

    /// Any other login. `host` is that of the first bootstrap address.
    pub(in crate::configuration::cluster) fn login(&self, host: &str) -> Option<Arc<dyn Login>> {
        match self.method() {
            Method::Password => {
                let (hash, (id, hmac)) =
                    (self.scram_hash().filter(|_| self.delegation_token)?, self.user_and_password());
                Some(Arc::new(DelegationToken::new(hash, id, hmac)))
            }
            Method::Aws if self.mechanism == Mechanism::OauthBearer => Some(self.aws(host).bearer_login()),
            Method::Aws => Some(self.aws(host).login()),
            Method::Kerberos => Some(Arc::new(self.kerberos())),
            _ => Some(Arc::new(BearerLogin::new(self.token_source(host)?, self.extensions.clone()))),
        }
    }

    /// The source of this login's bearer token, if Strait fetches one. `host` gives Azure's default scope.
    pub fn token_source(&self, host: &str) -> Option<TokenSource> {
        let issuer = match self.method() {
            Method::TokenEndpoint => TokenIssuer::Endpoint(Box::new(self.endpoint())),
            Method::TokenCommand => TokenIssuer::Command(self.token_command.clone()),
            Method::Azure => TokenIssuer::Azure {
                scope: self.scope.clone().unwrap_or_else(|| format!("https://{host}/.default")),
                client_id: self.client_id.clone(),
            },
            Method::Google => TokenIssuer::Google,
            Method::Password | Method::TokenFile | Method::Aws | Method::Kerberos => return None,
        };
        Some(TokenSource::new(&issuer))
    }

    fn user_and_password(&self) -> (String, SecretSource) {
        let password = Secret::source(self.password.as_ref(), self.password_file.as_ref());
        (
            self.username.clone().unwrap_or_default(),
            password.unwrap_or_else(|| SecretSource::File(PathBuf::new())),
        )
    }

    fn scram_hash(&self) -> Option<ScramHash> {
        match self.mechanism {
            Mechanism::ScramSha256 => Some(ScramHash::Sha256),
            Mechanism::ScramSha512 => Some(ScramHash::Sha512),
            _ => None,
        }
    }

    fn endpoint(&self) -> TokenEndpoint {
        let (text, file) =
            (self.endpoint_truststore_password.as_ref(), self.endpoint_truststore_password_file.as_ref());
        let password = Secret::source(text, file);
        let assertion = self.assertion_file.clone().map(Assertion::File);
        TokenEndpoint {
            url: self.token_endpoint.clone().unwrap_or_default(),
            trust: self.endpoint_truststore_file.clone().map(|file| Store { file, password }),
            client_id: self.client_id.clone(),
            client_secret: Secret::source(self.client_secret.as_ref(), self.client_secret_file.as_ref()),
            is_url_encoded: self.url_encode_credentials,
            assertion: assertion.or_else(|| self.signing_key().map(Assertion::Signed)),
            is_jwt_bearer: self.grant_type == GrantType::JwtBearer,
            scope: self.scope.clone(),
            audience: self.audience.clone(),
        }
    }

    fn signing_key(&self) -> Option<SigningKey> {
        let (text, file) = (self.assertion_key_password.as_ref(), self.assertion_key_password_file.as_ref());
        Some(SigningKey {
            file: self.assertion_key_file.clone()?,
            password: Secret::source(text, file),
            claims: self.assertion_claims.clone(),
            template_file: self.assertion_template_file.clone(),
            lifetime: Duration::from_millis(self.assertion_lifetime_ms),
        })
    }

    fn aws(&self, host: &str) -> AwsIam {
        let source = |secret: &Option<Secret>| secret.as_ref().map(Secret::source_of);
        let key = source(&self.aws_access_key_id).zip(source(&self.aws_secret_access_key));
        let session_token = source(&self.aws_session_token);
        AwsIam {
            region: self.aws_region.clone().or_else(|| region_of_host(host).map(str::to_owned)),
            profile: self.aws_profile.clone(),
            access_key: key.map(|(id, secret)| AwsAccessKey { id, secret, session_token }),
            role: self.aws_role_arn.clone().map(|arn| AwsRole {
                arn,
                session_name: self.aws_role_session_name.clone(),
                external_id: source(&self.aws_role_external_id),
            }),
            sts_region: self.aws_sts_region.clone(),
            sts_endpoint: self.aws_sts_endpoint.clone(),
        }
    }

    fn kerberos(&self) -> Kerberos {
        Kerberos {
            service: self.kerberos_service_name.clone(),
            principal: self.kerberos_principal.clone(),
            keytab: self.kerberos_keytab_file.clone(),
            ticket_cache: self.kerberos_ticket_cache.clone(),
        }
    }
}
