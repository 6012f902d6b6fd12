//! Checks each request against the OpenAPI description of its route. A query parameter, a value or a body that the
//! description does not have is refused, so that no handler can ignore it.

use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::{MatchedPath, Query, Request, State};
use axum::http::{Method, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::Response;
use serde_json::Value;
use strait_http::Problem;

use super::unexpected_body;

/// What a parameter may be.
#[derive(Clone, Debug, PartialEq)]
enum Allowed {
    Text,
    Boolean,
    Integer { least: i64, most: i64 },
    OneOf(Vec<String>),
}

/// By method, as OpenAPI writes it, and path.
type ByRoute = HashMap<(String, String), Inputs>;

/// What one route takes besides its path.
#[derive(Debug)]
struct Inputs {
    parameters: Vec<(String, Allowed)>,
    has_body: bool,
}

/// What each route describes.
#[derive(Clone, Debug, Default)]
pub(super) struct Described(Arc<ByRoute>);

impl Described {
    /// Reads the description of all routes.
    pub(super) fn new(document: &Value) -> Self {
        let mut described = ByRoute::new();
        for (path, operations) in document["paths"].as_object().into_iter().flatten() {
            for (method, operation) in operations.as_object().into_iter().flatten() {
                let parameters = operation["parameters"].as_array().into_iter().flatten();
                let asked =
                    parameters.filter(|parameter| parameter["in"] == "query").filter_map(|parameter| {
                        Some((
                            parameter["name"].as_str()?.to_owned(),
                            allowed(document, &parameter["schema"]),
                        ))
                    });
                let has_body = operation.get("requestBody").is_some();
                described
                    .insert((method.clone(), path.clone()), Inputs { parameters: asked.collect(), has_body });
            }
        }
        Self(Arc::new(described))
    }

    fn inputs(&self, method: &Method, path: &str) -> Option<&Inputs> {
        let method = if method == Method::HEAD { &Method::GET } else { method };
        self.0.get(&(method.as_str().to_lowercase(), path.to_owned()))
    }

    fn check(&self, method: &Method, path: &str, uri: &Uri) -> Result<(), String> {
        let Some(Inputs { parameters: described, .. }) = self.inputs(method, path) else { return Ok(()) };
        let asked = Query::<Vec<(String, String)>>::try_from_uri(uri).map_err(|error| error.to_string())?;
        for (index, (name, value)) in asked.iter().enumerate() {
            let Some((_, allowed)) = described.iter().find(|(known, _)| known == name) else {
                let known: Vec<&str> = described.iter().map(|(known, _)| known.as_str()).collect();
                let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
                return Err(format!("there is no parameter `{name}` here; allowed: {known}"));
            };
            if asked.iter().take(index).any(|(before, _)| before == name) {
                return Err(format!("{name} is given twice"));
            }
            if !allowed.has(value) {
                return Err(format!("{name} is `{value}`; allowed: {}", allowed.text()));
            }
        }
        Ok(())
    }
}

impl Allowed {
    fn has(&self, value: &str) -> bool {
        match self {
            Self::Text => true,
            Self::Boolean => ["true", "false"].contains(&value),
            Self::Integer { least, most } => {
                value.parse::<i64>().is_ok_and(|number| (*least..=*most).contains(&number))
            }
            Self::OneOf(names) => names.iter().any(|name| name == value),
        }
    }

    fn text(&self) -> String {
        match self {
            Self::Text => "text".to_owned(),
            Self::Boolean => "true, false".to_owned(),
            Self::Integer { least, most } => format!("a number from {least} to {most}"),
            Self::OneOf(names) => names.join(", "),
        }
    }
}

/// Of one that can be null, what it is else.
fn allowed(document: &Value, schema: &Value) -> Allowed {
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.strip_prefix("#/components/schemas/")) {
        return allowed(document, &document["components"]["schemas"][name]);
    }
    if let Some(schema) =
        schema["oneOf"].as_array().and_then(|any| any.iter().find(|one| one["type"] != "null"))
    {
        return allowed(document, schema);
    }
    if let Some(names) = schema["enum"].as_array() {
        return Allowed::OneOf(names.iter().filter_map(Value::as_str).map(str::to_owned).collect());
    }
    let is = |name: &str| {
        schema["type"] == name
            || schema["type"].as_array().is_some_and(|any| any.iter().any(|one| one == name))
    };
    match () {
        () if is("boolean") => Allowed::Boolean,
        () if is("integer") => {
            let bits = if schema["format"] == "int32" { i64::from(i32::MAX) } else { i64::MAX };
            let bound = |name: &str, or| schema[name].as_f64().map_or(or, |bound| bound as i64);
            Allowed::Integer { least: bound("minimum", -bits - 1), most: bound("maximum", bits) }
        }
        () => Allowed::Text,
    }
}

/// Refuses what the route does not describe.
pub(super) async fn check(
    State(described): State<Described>,
    path: MatchedPath,
    mut request: Request,
    next: Next,
) -> Result<Response, Problem> {
    described
        .check(request.method(), path.as_str(), request.uri())
        .map_err(|detail| Problem::new(StatusCode::BAD_REQUEST, "bad-parameter", "Bad parameter", detail))?;
    let inputs = described.inputs(request.method(), path.as_str());
    if !request.method().is_safe() && inputs.is_some_and(|inputs| !inputs.has_body) {
        request = unexpected_body::refuse(request).await.map_err(|detail| {
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid-body", "Invalid body", detail)
        })?;
    }
    Ok(next.run(request).await)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_is_not_described_is_refused() {
        let parameter = |name: &str, schema: Value| json!({ "name": name, "in": "query", "schema": schema });
        let state = json!({ "oneOf": [{ "type": "null" }, { "$ref": "#/components/schemas/State" }] });
        let document = json!({
            "paths": { "/list": { "get": { "parameters": [
                parameter("topic", json!({ "type": ["string", "null"] })),
                parameter("state", state),
                parameter("behind", json!({ "type": "boolean" })),
                parameter("limit", json!({ "type": ["integer", "null"], "minimum": 1, "maximum": 20 })),
            ] }, "post": {} } },
            "components": { "schemas": { "State": { "type": "string", "enum": ["running", "paused"] } } },
        });
        let described = Described::new(&document);
        let check = |method, query: &str| {
            let uri = format!("/list{query}").parse().expect("a URI");
            described.check(&method, "/list", &uri).err().unwrap_or_default()
        };
        for (query, expected) in [
            ("", ""),
            ("?", ""),
            ("?topic=a%20b&state=paused&behind=true&limit=20", ""),
            ("?colour=red", "there is no parameter `colour` here; allowed: topic, state, behind, limit"),
            ("?state=Running", "state is `Running`; allowed: running, paused"),
            ("?behind", "behind is ``; allowed: true, false"),
            ("?limit=0", "limit is `0`; allowed: a number from 1 to 20"),
            (
                "?limit=99999999999999999999",
                "limit is `99999999999999999999`; allowed: a number from 1 to 20",
            ),
            ("?topic=a&topic=b", "topic is given twice"),
        ] {
            assert_eq!(check(Method::GET, query), expected, "{query}");
            assert_eq!(check(Method::HEAD, query), expected, "{query}");
        }
        assert_eq!(check(Method::POST, "?topic=a"), "there is no parameter `topic` here; allowed: none");
    }
}
