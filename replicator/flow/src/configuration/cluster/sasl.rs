//! How Strait authenticates with a cluster.

// The client's login from these keys.
mod login;
// Which keys belong together.
mod rules;

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::secret::Secret;
use crate::configuration::key::{choice, keys};

const FILE: &str = "a file";

keys! {
    /// A mechanism and what it needs.
    pub struct Sasl in "clusters.ALIAS.sasl." {
        required "Mechanism and password" {
            /// SASL mechanism.
            mechanism: Mechanism, example: "\"SCRAM-SHA-512\"";
        }

        "Mechanism and password" {
            /// User name, or the id of a delegation token. Only PLAIN and SCRAM use it.
            username: Option<String> = None, allowed: "a name; none with OAUTHBEARER", example: "\"strait\"";
            /// Password of the user, or the HMAC of a delegation token in Base64. Only PLAIN and SCRAM use it.
            password: Option<Secret> = None,
                allowed: "the secret itself or `${env:NAME}`; none with OAUTHBEARER", example: "\"${env:EAST_PASSWORD}\"";
            /// File with the password of the user.
            password_file: Option<PathBuf> = None, allowed: FILE, example: "\"east.password\"";
            /// With SCRAM, `username` and `password` are those of a delegation token.
            delegation_token: bool = false, example: "true";
        }

        "OAUTHBEARER: where the token comes from" {
            /// File with a token that another program renews. Read at each authentication.
            token_file: Option<PathBuf> = None, allowed: "a file, with OAUTHBEARER", example: "\"east.token\"";
            /// URL of the OAuth token endpoint.
            token_endpoint: Option<String> = None, allowed: "an https:// or http:// URL",
                example: "\"https://login.example/oauth2/token\"";
            /// Program that prints a token, and its arguments. It runs without a shell, and may also print a token response
            /// in JSON. The arguments are shown by REST, so they must not contain a secret.
            token_command: Vec<String> = Vec::new(), allowed: "a program and its arguments",
                example: "[\"/usr/local/bin/kafka-token\", \"east\"]";
            /// Cloud whose identity for this process or machine issues the token.
            token_provider: Option<TokenProvider> = None, example: "\"google\"";
            /// SASL extensions that are sent with the token (KIP-342).
            extensions: BTreeMap<String, String> = BTreeMap::new(),
                allowed: "names of letters, each with a text, with OAUTHBEARER",
                example: "{ logicalCluster = \"lkc-1\" }";
        }

        "OAUTHBEARER: the token endpoint" {
            /// OAuth client id. With the provider `azure`, it overrides `AZURE_CLIENT_ID`.
            client_id: Option<String> = None, allowed: "text", example: "\"strait\"";
            /// OAuth client secret.
            client_secret: Option<Secret> = None, example: "\"${env:EAST_CLIENT_SECRET}\"";
            /// File with the client secret.
            client_secret_file: Option<PathBuf> = None, allowed: FILE, example: "\"east.secret\"";
            /// URL-encodes the client id and secret in the Basic header. RFC 6749 requires it, but as in Kafka's clients it
            /// is off by default.
            url_encode_credentials: bool = false, example: "true";
            /// Scopes to request, separated by spaces. With the provider `azure`, the default is `https://HOST/.default` for
            /// the first bootstrap host.
            scope: Option<String> = None, allowed: "text", example: "\"kafka\"";
            /// Audience to request, for servers that take this parameter.
            audience: Option<String> = None, allowed: "text", example: "\"kafka\"";
            /// Grant to request. With `client_credentials` an assertion authenticates the client; with `jwt-bearer` it is
            /// the grant.
            grant_type: GrantType = GrantType::ClientCredentials, example: "\"jwt-bearer\"";
            /// File with an assertion that another program renews. Read for each request.
            assertion_file: Option<PathBuf> = None, allowed: FILE, example: "\"/var/run/secrets/tokens/kafka\"";
            /// Private key with which Strait signs assertions. An RSA key signs with RS256, and a P-256 key with ES256.
            assertion_key_file: Option<PathBuf> = None, allowed: "a file in PEM", example: "\"client.key\"";
            /// Password of that key.
            assertion_key_password: Option<Secret> = None, example: "\"${env:ASSERTION_KEY_PASSWORD}\"";
            /// File with the password of that key.
            assertion_key_password_file: Option<PathBuf> = None, allowed: FILE, example: "\"client-key.password\"";
            /// Claims of the signed assertions. Strait adds `iat`, `nbf`, `exp` and `jti`.
            assertion_claims: BTreeMap<String, String> = BTreeMap::new(), allowed: "names, each with a text",
                example: "{ iss = \"strait\", sub = \"strait\", aud = \"https://login.example\" }";
            /// File with further headers and claims of the signed assertions, such as `kid`.
            assertion_template_file: Option<PathBuf> = None, allowed: "JSON with the objects `header` and `payload`",
                example: "\"assertion.json\"";
            /// Lifetime of a signed assertion.
            assertion_lifetime_ms: u64 = 300_000, range: 1_000..=86_400_000, example: "60000";
            /// Trusted certificates for the token endpoint. Without this key, those of the system are trusted.
            endpoint_truststore_file: Option<PathBuf> = None, allowed: "a file in JKS, PKCS#12 or PEM",
                example: "\"login-ca.pem\"";
            /// Password of that truststore.
            endpoint_truststore_password: Option<Secret> = None, example: "\"${env:LOGIN_TRUST_PASSWORD}\"";
            /// File with the password of that truststore.
            endpoint_truststore_password_file: Option<PathBuf> = None, allowed: FILE, example: "\"login-trust.password\"";
        }

        "Amazon MSK IAM" {
            /// Region of the cluster. By default it comes from the brokers' host names, or from `AWS_REGION`.
            aws_region: Option<String> = None, allowed: "a region", example: "\"eu-west-1\"";
            /// Profile in AWS's shared files. Without this key and an access key, Strait searches for credentials as AWS's
            /// SDKs do.
            aws_profile: Option<String> = None, allowed: "a name; not with aws_access_key_id", example: "\"replicator\"";
            /// Id of an access key.
            aws_access_key_id: Option<Secret> = None, example: "\"${env:EAST_ACCESS_KEY_ID}\"";
            /// Secret of that access key.
            aws_secret_access_key: Option<Secret> = None, example: "\"${env:EAST_SECRET_ACCESS_KEY}\"";
            /// Session token of that access key, if it is temporary.
            aws_session_token: Option<Secret> = None, example: "\"${env:EAST_SESSION_TOKEN}\"";
            /// Role to assume with the credentials. If that fails, the login fails.
            aws_role_arn: Option<String> = None, allowed: "an ARN", example: "\"arn:aws:iam::123456789012:role/strait\"";
            /// Session name for that role, which is part of the principal.
            aws_role_session_name: String = "strait".to_owned(), allowed: "text", example: "\"strait-east\"";
            /// External id that the role's trust policy requires.
            aws_role_external_id: Option<Secret> = None, example: "\"${env:EAST_EXTERNAL_ID}\"";
            /// Region of the STS endpoint. The default is `AWS_REGION`, or else the cluster's region.
            aws_sts_region: Option<String> = None, allowed: "a region", example: "\"eu-west-1\"";
            /// URL of STS, for a FIPS or VPC endpoint.
            aws_sts_endpoint: Option<String> = None, allowed: "an https:// or http:// URL",
                example: "\"https://sts-fips.us-east-1.amazonaws.com\"";
        }

        "Kerberos" {
            /// First part of the brokers' principals.
            kerberos_service_name: String = "kafka".to_owned(), allowed: "a name", example: "\"broker\"";
            /// Strait's principal. The default is the first one of the keytab, or the owner of the ticket cache.
            kerberos_principal: Option<String> = None, allowed: "a principal", example: "\"strait@EXAMPLE.COM\"";
            /// Keytab with which Strait gets and renews its tickets.
            kerberos_keytab_file: Option<PathBuf> = None, allowed: FILE, example: "\"strait.keytab\"";
            /// Ticket cache that another program renews. Without this key and a keytab, the default cache is used.
            kerberos_ticket_cache: Option<String> = None, allowed: "the name of a cache; not with kerberos_keytab_file",
                example: "\"FILE:/run/strait/krb5cc\"";
        }
    }
}

choice! {
    /// How Strait authenticates.
    pub enum Mechanism {
        Plain = "PLAIN",
        ScramSha256 = "SCRAM-SHA-256",
        ScramSha512 = "SCRAM-SHA-512",
        OauthBearer = "OAUTHBEARER",
        AwsMskIam = "AWS_MSK_IAM",
        Gssapi = "GSSAPI",
    }
}

choice! {
    /// A cloud that issues tokens for OAUTHBEARER.
    pub enum TokenProvider {
        Aws = "aws",
        Azure = "azure",
        Google = "google",
    }
}

choice! {
    /// The grant of a token request.
    pub enum GrantType {
        ClientCredentials = "client_credentials",
        JwtBearer = "jwt-bearer",
    }
}

/// The kind of login that the keys describe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Method {
    Password,
    TokenFile,
    TokenEndpoint,
    TokenCommand,
    Aws,
    Azure,
    Google,
    Kerberos,
}

impl Sasl {
    fn method(&self) -> Method {
        match (self.mechanism, self.token_provider) {
            (Mechanism::Plain | Mechanism::ScramSha256 | Mechanism::ScramSha512, _) => Method::Password,
            (Mechanism::Gssapi, _) => Method::Kerberos,
            (Mechanism::AwsMskIam, _) | (Mechanism::OauthBearer, Some(TokenProvider::Aws)) => Method::Aws,
            (Mechanism::OauthBearer, Some(TokenProvider::Azure)) => Method::Azure,
            (Mechanism::OauthBearer, Some(TokenProvider::Google)) => Method::Google,
            (Mechanism::OauthBearer, None) if self.token_endpoint.is_some() => Method::TokenEndpoint,
            (Mechanism::OauthBearer, None) if !self.token_command.is_empty() => Method::TokenCommand,
            (Mechanism::OauthBearer, None) => Method::TokenFile,
        }
    }

    /// The name in Strait's principal, if the configuration shows it. A delegation token acts as its owner.
    pub fn user(&self) -> Option<&str> {
        self.username.as_deref().filter(|_| !self.delegation_token)
    }

    /// Whether the login is by Amazon MSK's IAM access control, to which Kafka's ACLs do not apply.
    pub fn is_aws_iam(&self) -> bool {
        self.method() == Method::Aws
    }

    pub(super) fn files(&self) -> [(&'static str, Option<&PathBuf>); 10] {
        [
            ("password_file", self.password_file.as_ref()),
            ("token_file", self.token_file.as_ref()),
            ("client_secret_file", self.client_secret_file.as_ref()),
            ("assertion_file", self.assertion_file.as_ref()),
            ("assertion_key_file", self.assertion_key_file.as_ref()),
            ("assertion_key_password_file", self.assertion_key_password_file.as_ref()),
            ("assertion_template_file", self.assertion_template_file.as_ref()),
            ("endpoint_truststore_file", self.endpoint_truststore_file.as_ref()),
            ("endpoint_truststore_password_file", self.endpoint_truststore_password_file.as_ref()),
            ("kerberos_keytab_file", self.kerberos_keytab_file.as_ref()),
        ]
    }

    pub(super) fn secrets(&self) -> [(&'static str, Option<&Secret>); 8] {
        [
            ("password", self.password.as_ref()),
            ("client_secret", self.client_secret.as_ref()),
            ("assertion_key_password", self.assertion_key_password.as_ref()),
            ("endpoint_truststore_password", self.endpoint_truststore_password.as_ref()),
            ("aws_access_key_id", self.aws_access_key_id.as_ref()),
            ("aws_secret_access_key", self.aws_secret_access_key.as_ref()),
            ("aws_session_token", self.aws_session_token.as_ref()),
            ("aws_role_external_id", self.aws_role_external_id.as_ref()),
        ]
    }
}
