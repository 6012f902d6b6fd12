//! Tokens for Google Cloud's Managed Service for Apache Kafka, from a service account's key or the metadata server.

use std::path::Path;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Map, Value, json};
use strait_client::{LoginError, Secret};

use super::assertion::Signer;
use super::endpoint::JWT_BEARER_GRANT;
use super::token::{self, encode_part, unix_seconds};
use crate::environment::{Environment, read_file};
use crate::http::{Request, form};
use crate::renewal::Lease;

const SCOPE: &str = "https://www.googleapis.com/auth/cloud-platform";
const TOKEN_ENDPOINT: &str = "https://oauth2.googleapis.com/token";
const METADATA_HOST: &str = "metadata.google.internal";
const ASSERTION_LIFETIME: Duration = Duration::from_secs(300);

/// The service expects the access token in place of the signature of a JWT that names the account.
pub(super) fn token(environment: &Environment) -> Result<Lease<Secret>, LoginError> {
    let (account, access) = match environment.get("GOOGLE_APPLICATION_CREDENTIALS") {
        Some(file) => of_key(Path::new(file))?,
        None => of_metadata_server(environment.get("GCE_METADATA_HOST").unwrap_or(METADATA_HOST))?,
    };
    let subject = environment.get("GOOGLE_MANAGED_KAFKA_AUTH_PRINCIPAL").unwrap_or(&account);
    let (now, lifetime) = (unix_seconds(), access.lifetime);
    let expiry = now.saturating_add(lifetime.as_secs());
    let parts = [
        encode_part(&json!({ "typ": "JWT", "alg": "GOOG_OAUTH2_TOKEN" })),
        encode_part(&json!({ "exp": expiry, "iat": now, "scope": "kafka", "sub": subject })),
        URL_SAFE_NO_PAD.encode(access.value.expose()),
    ];
    Ok(Lease { value: Secret::new(parts.join(".")), lifetime })
}

/// The account and its access token.
fn of_key(file: &Path) -> Result<(String, Lease<Secret>), LoginError> {
    let key: Value = serde_json::from_str(read_file(file)?.expose()).unwrap_or_default();
    let fields = ["type", "client_email", "private_key"].map(|name| key[name].as_str());
    let [Some("service_account"), Some(account), Some(pem)] = fields else {
        return Err(LoginError::refused(format!(
            "{} (GOOGLE_APPLICATION_CREDENTIALS) is not the key of a service account; other credentials need a token command",
            file.display()
        )));
    };
    let url = key["token_uri"].as_str().unwrap_or(TOKEN_ENDPOINT);
    let header = Map::from_iter(key.get("private_key_id").map(|id| ("kid".to_owned(), id.clone())));
    let claims = [("iss", account), ("scope", SCOPE), ("aud", url)];
    let claims = claims.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect();
    let signer = Signer::new(file, &Secret::new(pem.to_owned()), None)?;
    let assertion = signer.assertion(header, claims, ASSERTION_LIFETIME)?;
    let body = form(&[("grant_type", JWT_BEARER_GRANT), ("assertion", assertion.expose())]);
    let response = Request::post_form("the token endpoint", url, body).send()?;
    Ok((account.to_owned(), token::of_response(&response, &[assertion.expose()])?))
}

fn of_metadata_server(host: &str) -> Result<(String, Lease<Secret>), LoginError> {
    let get = |name: &str| {
        let url = format!("http://{host}/computeMetadata/v1/instance/service-accounts/default/{name}");
        Request::metadata("Google's metadata server", "GET", &url).header("metadata-flavor", "Google").send()
    };
    let account = get("email")?.success()?.body.expose().trim().to_owned();
    Ok((account, token::of_response(&get("token")?, &[])?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mock::Server;
    use crate::oauth::assertion::tests::{rsa, verified};

    const ACCOUNT: &str = "strait@demo.iam.gserviceaccount.com";
    const TOKEN: &str = r#"{"access_token":"ya29.t1","expires_in":3599}"#;

    fn assert_wrapped(lease: &Lease<Secret>) {
        let parts: Vec<Vec<u8>> = lease
            .value
            .expose()
            .split('.')
            .map(|part| URL_SAFE_NO_PAD.decode(part).expect("Base64"))
            .collect();
        let json = |part: &[u8]| serde_json::from_slice::<Value>(part).expect("JSON");
        assert_eq!(json(&parts[0]), json!({ "typ": "JWT", "alg": "GOOG_OAUTH2_TOKEN" }));
        let claims = json(&parts[1]);
        let issued = claims["iat"].as_u64().expect("a time");
        assert_eq!(claims, json!({ "exp": issued + 3_599, "iat": issued, "scope": "kafka", "sub": ACCOUNT }));
        assert_eq!(parts[2], b"ya29.t1");
    }

    #[test]
    fn a_service_account_key_is_exchanged_by_jwt_bearer() {
        let (server, file) =
            (Server::answering(&[(200, TOKEN)]), tempfile::NamedTempFile::new().expect("a file"));
        let ((pem, public), url) = (rsa(), server.url("/token"));
        let key = json!({
            "type": "service_account", "client_email": ACCOUNT, "private_key": pem, "private_key_id": "k1", "token_uri": url,
        });
        std::fs::write(file.path(), key.to_string()).expect("written");
        let environment = Environment::of(&[
            ("GOOGLE_APPLICATION_CREDENTIALS", file.path().to_str().expect("UTF-8")),
            ("GCE_METADATA_HOST", &server.address),
        ]);
        assert_wrapped(&token(&environment).expect("a token"));
        let [seen] = server.seen();
        let [header, claims] = verified(&seen.field("assertion"), &public);
        assert_eq!(
            [&header["kid"], &claims["iss"], &claims["scope"], &claims["aud"]],
            ["k1", ACCOUNT, SCOPE, &url]
        );

        std::fs::write(file.path(), r#"{"type":"authorized_user"}"#).expect("written");
        let error = token(&environment).err().expect("refused").to_string();
        assert!(error.contains("is not the key of a service account"), "{error}");
    }

    #[test]
    fn the_metadata_server_names_the_account_and_issues_its_token() {
        let server = Server::answering(&[(200, ACCOUNT), (200, TOKEN)]);
        assert_wrapped(&token(&Environment::of(&[("GCE_METADATA_HOST", &server.address)])).expect("a token"));
        let [_, seen] = server.seen();
        assert_eq!(seen.line, "GET /computeMetadata/v1/instance/service-accounts/default/token");
        assert_eq!(seen.header("metadata-flavor"), "Google");
    }
}
