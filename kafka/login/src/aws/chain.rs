//! The search for AWS credentials, in the order of AWS's SDKs. The first place that is set up decides: if it fails, no
//! later one is tried, because that would log in as somebody else.

use std::time::Duration;

use strait_client::{LoginError, Secret, SecretSource};

use super::profile::Profile;
use super::signature::Keys;
use super::sts::Sts;
use super::{AwsIam, AwsRole, metadata};
use crate::environment::Environment;
use crate::renewal::Lease;

/// Keys without an expiration are read again after most of this time, because their file may have been replaced.
const STATIC_LIFETIME: Duration = Duration::from_secs(300);
/// Most profiles in a chain of `source_profile`.
const LONGEST_CHAIN: usize = 5;
/// Settings of a profile that select credentials which Strait cannot get.
const UNSUPPORTED: [&str; 5] =
    ["credential_process", "sso_session", "sso_start_url", "login_session", "mfa_serial"];

pub(super) fn credentials(settings: &AwsIam, environment: &Environment) -> Result<Lease<Keys>, LoginError> {
    let chain = Chain { environment, sts: Sts::new(settings, environment) };
    let base = match (&settings.access_key, &settings.profile) {
        (Some(key), _) => lasting(key.read()?),
        (None, Some(profile)) => chain.of_named_profile(profile, 1)?,
        (None, None) => chain.search()?,
    };
    match &settings.role {
        Some(role) => chain.sts.assume_role(role, &base.value),
        None => Ok(base),
    }
}

fn lasting(value: Keys) -> Lease<Keys> {
    Lease { value, lifetime: STATIC_LIFETIME }
}

fn role(arn: &str, session_name: Option<&str>, external_id: Option<&str>) -> AwsRole {
    let role = AwsRole::new(arn.to_owned());
    let session_name = session_name.map_or(role.session_name, str::to_owned);
    let external_id = external_id.map(|id| SecretSource::Value(Secret::new(id.to_owned())));
    AwsRole { arn: role.arn, session_name, external_id }
}

struct Chain<'a> {
    environment: &'a Environment,
    sts: Sts,
}

impl Chain<'_> {
    fn search(&self) -> Result<Lease<Keys>, LoginError> {
        const WEB_IDENTITY: &str = "AWS_WEB_IDENTITY_TOKEN_FILE";
        let environment = self.environment;
        if let Some(keys) = self.of_variables()? {
            return Ok(keys);
        }
        if let Some(file) = environment.get(WEB_IDENTITY) {
            let arn = environment.needed_with("AWS_ROLE_ARN", WEB_IDENTITY)?;
            let role = role(arn, environment.get("AWS_ROLE_SESSION_NAME"), None);
            return self.sts.assume_role_with_web_identity(&role, file);
        }
        let name = environment.get("AWS_PROFILE");
        match Profile::read(name.unwrap_or("default"), environment)? {
            // A profile may set only a region.
            Some(profile) => {
                if let Some(keys) = self.of_profile(name.unwrap_or("default"), &profile, 1)? {
                    return Ok(keys);
                }
            }
            None => name.map_or(Ok(()), |name| Err(no_profile(name)))?,
        }
        if let Some(url) = metadata::container_url(environment)? {
            return metadata::of_container(&url, environment);
        }
        metadata::of_instance(environment).map_err(|error| {
            let reason =
                format!("found no AWS credentials in the environment, a profile or a container, and {error}");
            if error.is_temporary() { LoginError::temporary(reason) } else { LoginError::refused(reason) }
        })
    }

    fn of_variables(&self) -> Result<Option<Lease<Keys>>, LoginError> {
        const ID: &str = "AWS_ACCESS_KEY_ID";
        let Some(id) = self.environment.get(ID) else { return Ok(None) };
        let secret = self.environment.needed_with("AWS_SECRET_ACCESS_KEY", ID)?;
        Ok(Some(lasting(Keys::new(id, secret, self.environment.get("AWS_SESSION_TOKEN")))))
    }

    fn of_named_profile(&self, name: &str, depth: usize) -> Result<Lease<Keys>, LoginError> {
        let profile = Profile::read(name, self.environment)?.ok_or_else(|| no_profile(name))?;
        self.of_profile(name, &profile, depth)?
            .ok_or_else(|| invalid(name, "has neither an access key nor a role_arn"))
    }

    /// `None` if the profile says nothing about credentials.
    fn of_profile(
        &self,
        name: &str,
        profile: &Profile,
        depth: usize,
    ) -> Result<Option<Lease<Keys>>, LoginError> {
        let own_keys = profile.get("aws_access_key_id").zip(profile.get("aws_secret_access_key"));
        let own_keys =
            own_keys.map(|(id, secret)| lasting(Keys::new(id, secret, profile.get("aws_session_token"))));
        let arn = profile.get("role_arn");
        if own_keys.is_some() && (arn.is_none() || depth > 1) {
            return Ok(own_keys);
        }
        if let Some(setting) = UNSUPPORTED.iter().find(|setting| profile.get(setting).is_some()) {
            return Err(invalid(
                name,
                &format!("uses {setting}, which is not supported; use an access key or a role_arn"),
            ));
        }
        let Some(arn) = arn else { return Ok(None) };
        let role = role(arn, profile.get("role_session_name"), profile.get("external_id"));
        if let Some(file) = profile.get("web_identity_token_file") {
            return self.sts.assume_role_with_web_identity(&role, file).map(Some);
        }
        let source = match (profile.get("source_profile"), profile.get("credential_source")) {
            (Some(source), _) if source == name => own_keys,
            (Some(_), _) if depth >= LONGEST_CHAIN => {
                return Err(invalid(
                    name,
                    &format!("is in a chain of more than {LONGEST_CHAIN} source profiles"),
                ));
            }
            (Some(source), _) => Some(self.of_named_profile(source, depth + 1)?),
            (None, Some("Environment")) => self.of_variables()?,
            (None, Some("Ec2InstanceMetadata")) => Some(metadata::of_instance(self.environment)?),
            (None, Some("EcsContainer")) => {
                let url = metadata::container_url(self.environment)?;
                url.map(|url| metadata::of_container(&url, self.environment)).transpose()?
            }
            (None, _) => None,
        };
        let source = source.ok_or_else(|| {
            invalid(name, "has a role_arn, but no source_profile or credential_source with credentials")
        })?;
        self.sts.assume_role(&role, &source.value).map(Some)
    }
}

fn no_profile(name: &str) -> LoginError {
    invalid(name, "is in neither the config file nor the credentials file")
}

fn invalid(name: &str, what: &str) -> LoginError {
    LoginError::refused(format!("the AWS profile `{name}` {what}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mock::Server;

    const ROLE: &str = "arn:aws:iam::123456789012:role/replicator";
    const XML: &str = "<R><Credentials><AccessKeyId>ASIA1</AccessKeyId><SecretAccessKey>s1</SecretAccessKey>\
                       <SessionToken>t1</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></R>";
    const JSON: &str =
        r#"{"AccessKeyId":"ASIA1","SecretAccessKey":"s1","Token":"t1","Expiration":"2999-01-01T00:00:00Z"}"#;

    /// Both STS and the instance metadata service are `server`.
    fn found(settings: &AwsIam, server: &Server, variables: &[(&str, &str)]) -> Result<Keys, LoginError> {
        let url = server.url("");
        let endpoints =
            [("AWS_ENDPOINT_URL_STS", url.as_str()), ("AWS_EC2_METADATA_SERVICE_ENDPOINT", url.as_str())];
        credentials(settings, &Environment::of(&[&endpoints, variables].concat())).map(|lease| lease.value)
    }

    fn temporary() -> Result<Keys, LoginError> {
        Ok(Keys::new("ASIA1", "s1", Some("t1")))
    }

    fn file(text: &str) -> (tempfile::NamedTempFile, String) {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), text).expect("written");
        let path = file.path().to_str().expect("UTF-8").to_owned();
        (file, path)
    }

    #[test]
    fn a_role_is_assumed_with_the_credentials_that_were_found() {
        let denied = "<Error><Code>AccessDenied</Code><Message>not with canary</Message></Error>";
        let server = Server::answering(&[(200, XML), (403, denied), (400, "<Code>Throttling</Code>")]);
        let variables =
            [("AWS_ACCESS_KEY_ID", "AKID"), ("AWS_SECRET_ACCESS_KEY", "s"), ("AWS_SESSION_TOKEN", "canary")];
        assert_eq!(
            found(&AwsIam::default(), &server, &variables),
            Ok(Keys::new("AKID", "s", Some("canary")))
        );
        let settings = AwsIam { role: Some(role(ROLE, None, Some("x1"))), ..AwsIam::default() };
        assert_eq!(found(&settings, &server, &variables), temporary());
        let [seen] = server.seen();
        let fields = ["Action", "RoleArn", "RoleSessionName", "ExternalId"].map(|name| seen.field(name));
        assert_eq!(fields, ["AssumeRole", ROLE, "strait", "x1"]);
        assert!(seen.header("authorization").starts_with("AWS4-HMAC-SHA256 Credential=AKID/"), "{seen:?}");
        assert_eq!(
            (seen.header("host"), seen.header("x-amz-security-token")),
            (server.address.as_str(), "canary")
        );

        let error = found(&settings, &server, &variables).expect_err("no fallback");
        assert!(
            !error.is_temporary() && error.to_string().ends_with("AccessDenied: not with ***"),
            "{error}"
        );
        assert!(found(&settings, &server, &variables).expect_err("throttled").is_temporary());
    }

    #[test]
    fn a_web_identity_is_exchanged_without_a_signature() {
        let (server, (_file, path)) = (Server::answering(&[(200, XML)]), file("a.b.c\n"));
        let variables = [("AWS_WEB_IDENTITY_TOKEN_FILE", path.as_str()), ("AWS_ROLE_ARN", ROLE)];
        assert_eq!(found(&AwsIam::default(), &server, &variables), temporary());
        let [seen] = server.seen();
        assert_eq!(
            [seen.field("Action"), seen.field("WebIdentityToken")],
            ["AssumeRoleWithWebIdentity", "a.b.c"]
        );
        assert_eq!(seen.header("authorization"), "");
    }

    #[test]
    fn profiles_have_keys_or_roles() {
        let (_config, config) = file(&format!(
            "[default]\nregion = eu-west-1\n[profile  role]\nrole_arn = {ROLE}\nsource_profile = keys\n\
             [profile sso]\nsso_session = x\n[profile a]\nrole_arn = r\nsource_profile = b\n\
             [profile b]\nrole_arn = r\nsource_profile = a\n"
        ));
        let (_keys, keys) = file(
            "[keys] # ours\r\n; note\r\naws_access_key_id=AKID\r\naws_secret_access_key = s=1 # old\r\n",
        );
        let server = Server::answering(&[(200, XML)]);
        let of = |name: &str| {
            let variables = [
                ("AWS_CONFIG_FILE", config.as_str()),
                ("AWS_SHARED_CREDENTIALS_FILE", keys.as_str()),
                ("AWS_EC2_METADATA_DISABLED", "true"),
                ("AWS_PROFILE", name),
            ];
            found(&AwsIam::default(), &server, &variables)
        };
        assert_eq!(of("keys"), Ok(Keys::new("AKID", "s=1", None)));
        assert_eq!(of("role"), temporary());
        for (name, part) in [
            ("sso", "uses sso_session"),
            ("a", "in a chain"),
            ("none", "is in neither"),
            ("", "no AWS credentials"),
        ] {
            let error = of(name).expect_err(name).to_string();
            assert!(error.contains(part), "{error}");
        }
    }

    #[test]
    fn a_container_sends_its_authorization_token() {
        let (server, (_file, path)) = (Server::answering(&[(200, JSON)]), file("pod-token"));
        let url = server.url("/v1/credentials");
        let variables = [
            ("AWS_CONTAINER_CREDENTIALS_FULL_URI", url.as_str()),
            ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", path.as_str()),
        ];
        assert_eq!(found(&AwsIam::default(), &server, &variables), temporary());
        let [seen] = server.seen();
        assert_eq!((seen.line.as_str(), seen.header("authorization")), ("GET /v1/credentials", "pod-token"));
    }

    #[test]
    fn an_instance_opens_a_session_and_asks_for_its_role() {
        let server = Server::answering(&[(200, "session"), (200, "web\n"), (200, JSON)]);
        assert_eq!(found(&AwsIam::default(), &server, &[]), temporary());
        let [session, _, last] = server.seen();
        assert_eq!(session.line, "PUT /latest/api/token");
        assert_eq!(last.line, "GET /latest/meta-data/iam/security-credentials/web");
        assert_eq!(last.header("x-aws-ec2-metadata-token"), "session");
    }
}
