//! Tokens of Microsoft Entra ID, for the identity that the variables of Azure's SDKs describe.

use strait_client::{LoginError, Secret, SecretSource};

use super::{Assertion, TokenEndpoint, token};
use crate::environment::Environment;
use crate::http::{Request, encode, form};
use crate::renewal::Lease;

const AUTHORITY: &str = "https://login.microsoftonline.com";
const METADATA_SERVICE: &str = "http://169.254.169.254";
const SECRET: &str = "AZURE_CLIENT_SECRET";
const FEDERATED_TOKEN: &str = "AZURE_FEDERATED_TOKEN_FILE";

/// Uses the first that is set up of a client secret, workload identity and managed identity.
pub(super) fn token(
    environment: &Environment,
    scope: &str,
    client_id: Option<&str>,
) -> Result<Lease<Secret>, LoginError> {
    let client_id = client_id.or_else(|| environment.get("AZURE_CLIENT_ID"));
    let found = [SECRET, FEDERATED_TOKEN].into_iter().find_map(|name| Some((name, environment.get(name)?)));
    let Some((variable, value)) = found else { return managed_identity(environment, scope, client_id) };
    let authority = environment.get("AZURE_AUTHORITY_HOST").unwrap_or(AUTHORITY).trim_end_matches('/');
    let tenant = encode(environment.needed_with("AZURE_TENANT_ID", variable)?);
    let client_id = client_id.map_or_else(|| environment.needed_with("AZURE_CLIENT_ID", variable), Ok)?;
    let endpoint = TokenEndpoint {
        client_id: Some(client_id.to_owned()),
        client_secret: (variable == SECRET).then(|| SecretSource::Value(Secret::new(value.to_owned()))),
        is_url_encoded: true,
        assertion: (variable == FEDERATED_TOKEN).then(|| Assertion::File(value.into())),
        scope: Some(scope.to_owned()),
        ..TokenEndpoint::new(format!("{authority}/{tenant}/oauth2/v2.0/token"))
    };
    endpoint.request()
}

fn managed_identity(
    environment: &Environment,
    scope: &str,
    client_id: Option<&str>,
) -> Result<Lease<Secret>, LoginError> {
    let (url, version, (header, value)) =
        match (environment.get("IDENTITY_ENDPOINT"), environment.get("IDENTITY_HEADER")) {
            // App Service and Container Apps.
            (Some(url), Some(secret)) => (url.to_owned(), "2019-08-01", ("x-identity-header", secret)),
            _ => {
                let service =
                    environment.get("AZURE_POD_IDENTITY_AUTHORITY_HOST").unwrap_or(METADATA_SERVICE);
                let url = format!("{}/metadata/identity/oauth2/token", service.trim_end_matches('/'));
                (url, "2018-02-01", ("metadata", "true"))
            }
        };
    let mut query =
        vec![("api-version", version), ("resource", scope.strip_suffix("/.default").unwrap_or(scope))];
    query.extend(client_id.map(|id| ("client_id", id)));
    let url = format!("{url}?{}", form(&query));
    let response =
        Request::metadata("Azure's managed identity service", "GET", &url).header(header, value).send()?;
    token::of_response(&response, &[environment.get("IDENTITY_HEADER").unwrap_or_default()])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mock::Server;

    const SCOPE: &str = "https://demo.servicebus.windows.net/.default";
    const TOKEN: &str = r#"{"access_token":"t1","expires_in":"3599"}"#;

    #[test]
    fn workload_identity_sends_the_federated_token_as_a_client_assertion() {
        let (server, file) =
            (Server::answering(&[(200, TOKEN)]), tempfile::NamedTempFile::new().expect("a file"));
        std::fs::write(file.path(), "a.b.c").expect("written");
        let environment = Environment::of(&[
            ("AZURE_AUTHORITY_HOST", &server.url("/")),
            ("AZURE_POD_IDENTITY_AUTHORITY_HOST", &server.url("")),
            ("AZURE_TENANT_ID", "tenant"),
            ("AZURE_CLIENT_ID", "app"),
            (FEDERATED_TOKEN, file.path().to_str().expect("UTF-8")),
        ]);
        assert_eq!(token(&environment, SCOPE, None).expect("a token").value.expose(), "t1");
        let [seen] = server.seen();
        assert_eq!(seen.line, "POST /tenant/oauth2/v2.0/token");
        assert_eq!(
            ["client_id", "client_assertion", "scope"].map(|name| seen.field(name)),
            ["app", "a.b.c", SCOPE]
        );
    }

    #[test]
    fn managed_identity_asks_for_the_resource_of_the_scope() {
        let server = Server::answering(&[(200, TOKEN)]);
        let environment = Environment::of(&[("AZURE_POD_IDENTITY_AUTHORITY_HOST", &server.url(""))]);
        assert_eq!(token(&environment, SCOPE, Some("app")).expect("a token").lifetime.as_secs(), 3_599);
        let [seen] = server.seen();
        let query = "api-version=2018-02-01&resource=https%3A%2F%2Fdemo.servicebus.windows.net&client_id=app";
        assert_eq!(seen.line, format!("GET /metadata/identity/oauth2/token?{query}"));
        assert_eq!(seen.header("metadata"), "true");
    }
}
