//! Temporary credentials of a role, from the Security Token Service.

use std::time::SystemTime;

use strait_client::{LoginError, Secret, SecretSource};
use ureq::http::Uri;

use super::signature::{Keys, Signer, time_until};
use super::{AwsIam, AwsRole};
use crate::environment::{Environment, read_file};
use crate::http::{Request, Response, form, quote};
use crate::renewal::Lease;

const SERVICE: &str = "AWS STS";
/// The region of the global endpoint.
const GLOBAL_REGION: &str = "us-east-1";
/// Errors with a status of 400 that a retry may resolve.
const TEMPORARY_CODES: [&str; 3] = ["Throttling", "RequestLimitExceeded", "IDPCommunicationError"];

pub(super) struct Sts {
    url: String,
    region: String,
}

impl Sts {
    pub(super) fn new(settings: &AwsIam, environment: &Environment) -> Self {
        let region =
            settings.sts_region.as_deref().or_else(|| environment.get("AWS_REGION")).map(str::to_owned);
        let region = region.or_else(|| settings.region("", environment));
        let url = settings.sts_endpoint.as_deref().or_else(|| environment.get("AWS_ENDPOINT_URL_STS"));
        let url = match (url.or_else(|| environment.get("AWS_ENDPOINT_URL")), &region) {
            (Some(url), _) => url.to_owned(),
            (None, Some(region)) if region.starts_with("cn-") => {
                format!("https://sts.{region}.amazonaws.com.cn/")
            }
            (None, Some(region)) => format!("https://sts.{region}.amazonaws.com/"),
            (None, None) => "https://sts.amazonaws.com/".to_owned(),
        };
        Self { url, region: region.unwrap_or_else(|| GLOBAL_REGION.to_owned()) }
    }

    pub(super) fn assume_role(&self, role: &AwsRole, keys: &Keys) -> Result<Lease<Keys>, LoginError> {
        let external_id = role.external_id.as_ref().map(SecretSource::read).transpose()?;
        let body = body("AssumeRole", role, external_id.as_ref().map(|id| ("ExternalId", id.expose())));
        let uri: Uri = self.url.parse().unwrap_or_default();
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        let headers =
            Signer::new(keys, &self.region, "sts", SystemTime::now()).sign_form(authority, uri.path(), &body);
        let request = Request::post_form(SERVICE, &self.url, body);
        let request = headers.into_iter().fold(request, |request, (name, value)| request.header(name, value));
        credentials(&request.send()?, role, keys.session_token.as_ref())
    }

    /// The file is read each time, because Kubernetes replaces the token in it.
    pub(super) fn assume_role_with_web_identity(
        &self,
        role: &AwsRole,
        file: &str,
    ) -> Result<Lease<Keys>, LoginError> {
        let token = read_file(file)?;
        let body = body("AssumeRoleWithWebIdentity", role, Some(("WebIdentityToken", token.expose())));
        credentials(&Request::post_form(SERVICE, &self.url, body).send()?, role, Some(&token))
    }
}

fn body(action: &str, role: &AwsRole, more: Option<(&str, &str)>) -> String {
    let mut fields = vec![
        ("Action", action),
        ("Version", "2011-06-15"),
        ("RoleArn", &role.arn),
        ("RoleSessionName", &role.session_name),
    ];
    fields.extend(more);
    form(&fields)
}

/// `sent` is the token in the request, which an error message may echo.
fn credentials(
    response: &Response,
    role: &AwsRole,
    sent: Option<&Secret>,
) -> Result<Lease<Keys>, LoginError> {
    let element = |name: &str| element(response.body.expose(), name);
    if !response.is_success() {
        let code = element("Code").unwrap_or_default();
        let details = format!("{code}: {}", element("Message").unwrap_or_default());
        let details = quote(details.trim_matches([':', ' ']), &[sent.map_or("", Secret::expose)]);
        let error = response.error(&details);
        let reason = format!("could not assume the role {}: {error}", role.arn);
        let is_temporary = error.is_temporary() || TEMPORARY_CODES.contains(&code);
        return Err(if is_temporary { LoginError::temporary(reason) } else { LoginError::refused(reason) });
    }
    let needed = |name: &str| element(name).ok_or_else(|| response.lacks(name));
    let value = Keys::new(needed("AccessKeyId")?, needed("SecretAccessKey")?, Some(needed("SessionToken")?));
    Ok(Lease {
        value,
        lifetime: time_until(needed("Expiration")?).ok_or_else(|| response.lacks("Expiration"))?,
    })
}

/// The text of the first element with this name. Credentials have no characters that XML escapes.
fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = xml.split_once(&format!("<{name}>"))?;
    Some(rest.split_once(&format!("</{name}>"))?.0.trim())
}
