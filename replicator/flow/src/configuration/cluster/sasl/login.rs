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
        let mut endpoint = TokenEndpoint::new(self.token_endpoint.clone().unwrap_or_default());
        let (text, file) =
            (self.endpoint_truststore_password.as_ref(), self.endpoint_truststore_password_file.as_ref());
        let password = Secret::source(text, file);
        endpoint.trust = self.endpoint_truststore_file.clone().map(|file| Store { file, password });
        endpoint.client_id.clone_from(&self.client_id);
        endpoint.client_secret =
            Secret::source(self.client_secret.as_ref(), self.client_secret_file.as_ref());
        endpoint.is_url_encoded = self.url_encode_credentials;
        endpoint.assertion = self
            .assertion_file
            .clone()
            .map(Assertion::File)
            .or_else(|| self.signing_key().map(Assertion::Signed));
        endpoint.is_jwt_bearer = self.grant_type == GrantType::JwtBearer;
        endpoint.scope.clone_from(&self.scope);
        endpoint.audience.clone_from(&self.audience);
        endpoint
    }

    fn signing_key(&self) -> Option<SigningKey> {
        let mut key = SigningKey::new(self.assertion_key_file.clone()?);
        key.password =
            Secret::source(self.assertion_key_password.as_ref(), self.assertion_key_password_file.as_ref());
        key.claims.clone_from(&self.assertion_claims);
        key.template_file.clone_from(&self.assertion_template_file);
        key.lifetime = Duration::from_millis(self.assertion_lifetime_ms);
        Some(key)
    }

    fn aws(&self, host: &str) -> AwsIam {
        let source = |secret: &Option<Secret>| secret.as_ref().map(Secret::source_of);
        let mut iam = AwsIam::default();
        iam.region = self.aws_region.clone().or_else(|| region_of_host(host).map(str::to_owned));
        iam.profile.clone_from(&self.aws_profile);
        let key = source(&self.aws_access_key_id).zip(source(&self.aws_secret_access_key));
        iam.access_key =
            key.map(|(id, secret)| AwsAccessKey::new(id, secret, source(&self.aws_session_token)));
        iam.role = self.aws_role_arn.clone().map(|arn| {
            let mut role = AwsRole::new(arn);
            role.session_name.clone_from(&self.aws_role_session_name);
            role.external_id = source(&self.aws_role_external_id);
            role
        });
        iam.sts_region.clone_from(&self.aws_sts_region);
        iam.sts_endpoint.clone_from(&self.aws_sts_endpoint);
        iam
    }

    fn kerberos(&self) -> Kerberos {
        let mut kerberos = Kerberos::new(self.kerberos_service_name.clone());
        kerberos.principal.clone_from(&self.kerberos_principal);
        kerberos.keytab.clone_from(&self.kerberos_keytab_file);
        kerberos.ticket_cache.clone_from(&self.kerberos_ticket_cache);
        kerberos
    }
}
