//! Credentials that the platform gives to a container (ECS, EKS Pod Identity) or to an EC2 instance.

use strait_client::LoginError;

use super::signature::{Keys, time_until};
use crate::environment::{Environment, read_file};
use crate::http::{Request, Response, host_of, is_loopback};
use crate::renewal::Lease;

const ECS_AGENT: &str = "169.254.170.2";
/// The agents of ECS and of EKS Pod Identity.
const CONTAINER_AGENTS: [&str; 3] = [ECS_AGENT, "169.254.170.23", "fd00:ec2::23"];
const INSTANCE_SERVICE: &str = "http://169.254.169.254";
const FULL_URI: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";

/// `None` outside of a container with a role.
pub(super) fn container_url(environment: &Environment) -> Result<Option<String>, LoginError> {
    if let Some(path) = environment.get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
        return Ok(Some(format!("http://{ECS_AGENT}/{}", path.trim_start_matches('/'))));
    }
    let Some(url) = environment.get(FULL_URI) else { return Ok(None) };
    let host = host_of(url);
    match url.starts_with("https://") || is_loopback(&host) || CONTAINER_AGENTS.contains(&host.as_str()) {
        true => Ok(Some(url.to_owned())),
        false => Err(LoginError::refused(format!(
            "{FULL_URI} must use HTTPS, or point to a loopback address or the ECS or EKS container agent"
        ))),
    }
}

pub(super) fn of_container(url: &str, environment: &Environment) -> Result<Lease<Keys>, LoginError> {
    let mut request = Request::metadata("the container credentials endpoint", "GET", url);
    if let Some(file) = environment.get("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") {
        request = request.header("authorization", read_file(file)?.expose());
    } else if let Some(token) = environment.get("AWS_CONTAINER_AUTHORIZATION_TOKEN") {
        request = request.header("authorization", token);
    }
    credentials(&request.send()?.success()?)
}

/// Uses version 2 of the instance metadata service.
pub(super) fn of_instance(environment: &Environment) -> Result<Lease<Keys>, LoginError> {
    const SERVICE: &str = "the instance metadata service";
    if environment.get("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Err(LoginError::refused("AWS_EC2_METADATA_DISABLED is true"));
    }
    let base = environment
        .get("AWS_EC2_METADATA_SERVICE_ENDPOINT")
        .unwrap_or(INSTANCE_SERVICE)
        .trim_end_matches('/');
    let url = format!("{base}/latest/api/token");
    let session =
        Request::metadata(SERVICE, "PUT", &url).header("x-aws-ec2-metadata-token-ttl-seconds", "60");
    let session = session.send()?.success()?.body;
    let get = |role: &str| {
        let url = format!("{base}/latest/meta-data/iam/security-credentials/{role}");
        let request = Request::metadata(SERVICE, "GET", &url);
        request.header("x-aws-ec2-metadata-token", session.expose().trim()).send()?.success()
    };
    let roles = get("")?;
    credentials(&get(roles.body.expose().lines().next().ok_or_else(|| roles.lacks("role"))?.trim())?)
}

fn credentials(response: &Response) -> Result<Lease<Keys>, LoginError> {
    let body = response.json();
    let needed = |name: &str| body[name].as_str().ok_or_else(|| response.lacks(name));
    let value = Keys::new(needed("AccessKeyId")?, needed("SecretAccessKey")?, body["Token"].as_str());
    Ok(Lease {
        value,
        lifetime: time_until(needed("Expiration")?).ok_or_else(|| response.lacks("Expiration"))?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_http_is_only_for_loopback_and_the_container_agents() {
        for (url, is_allowed) in [
            ("http://127.0.0.1:1/v1", true),
            ("http://[fd00:ec2::23]/v1/credentials", true),
            ("https://credentials.example/v1", true),
            ("http://credentials.example/v1", false),
        ] {
            assert_eq!(container_url(&Environment::of(&[(FULL_URI, url)])).is_ok(), is_allowed, "{url}");
        }
    }
}
