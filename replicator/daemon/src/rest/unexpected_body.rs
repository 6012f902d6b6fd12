//! Refuses a body on a route that takes none. Ignoring it could carry out a change that the caller meant as a dry run.

use axum::body::to_bytes;
use axum::extract::Request;
use serde_json::{Map, Value};

/// Parameters that callers tend to put into the body.
const QUERY_PARAMETERS: [&str; 2] = ["dry_run", "reason"];

/// Returns the request without its body, or a message that says why the body can't be left out.
pub(super) async fn refuse(request: Request) -> Result<Request, String> {
    let (parts, body) = request.into_parts();
    // Access control has already read the body, within its limits of size and time.
    let body =
        to_bytes(body, usize::MAX).await.map_err(|error| format!("failed to read the body: {error}"))?;
    check(&body)?;
    Ok(Request::from_parts(parts, Default::default()))
}

fn check(body: &[u8]) -> Result<(), String> {
    if body.trim_ascii().is_empty() {
        return Ok(());
    }
    let fields = serde_json::from_slice::<Option<Map<String, Value>>>(body)
        .map_err(|_| "this route takes no body; send none, or `{}`".to_owned())?;
    match fields.unwrap_or_default().keys().next() {
        None => Ok(()),
        Some(name) if QUERY_PARAMETERS.contains(&name.as_str()) => Err(format!(
            "this route takes no body, so nothing was done; if the route supports `{name}`, send it as a query parameter"
        )),
        Some(name) => Err(format!("this route takes no body, but the body has the field `{name}`")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_body_that_says_nothing_is_accepted() {
        for body in ["", " \n", "{}", "{ }\n", "null"] {
            assert_eq!(check(body.as_bytes()), Ok(()), "{body}");
        }
        for (body, expected) in [
            (r#"{"dry_run": true}"#, "`dry_run`, send it as a query parameter"),
            (r#"{"partitions": null}"#, "the field `partitions`"),
            ("dry_run=true", "send none"),
            ("true", "send none"),
        ] {
            let message = check(body.as_bytes()).expect_err(body);
            assert!(message.contains(expected), "{body}: {message}");
        }
    }
}
