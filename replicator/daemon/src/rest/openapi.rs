//! The description of all routes as OpenAPI 3.1. Handlers describe what is theirs; what holds for all is added here.

use axum::http::header;
use axum::middleware::from_fn_with_state;
use axum::routing::get;
use bytes::Bytes;
use serde_json::{Value, json};
use utoipa::PartialSchema;
use utoipa_axum::router::OpenApiRouter;

use super::Sources;
use super::parameters::{Described, check};

/// Parts of paths, with what they name and an example.
const PATH_PARAMETERS: [(&str, &str, &str); 7] = [
    ("flow", "A flow's id, `SOURCE--TARGET`.", "east--west"),
    ("topic", "A topic of the source.", "orders"),
    ("group", "A consumer group of the source.", "billing"),
    ("worker", "A worker's `instance_id`.", "a"),
    ("operation", "An operation's id.", "1766563200000-1"),
    ("verification", "A verification's id.", "1766563200000"),
    ("alias", "A cluster's alias in the configuration.", "east"),
];

const TAGS: [(&str, &str); 7] = [
    ("flows", "Flows, and what happens to them."),
    ("topics", "Topics and partitions, and what was not copied of them."),
    ("groups", "Consumer groups, and their offsets at both sides."),
    ("settings", "What is kept in sync besides records and groups."),
    ("failover", "Moving clients from one side to the other, and back."),
    ("workers", "Daemons that share flows."),
    ("daemon", "The daemon itself, and the clusters that it uses."),
];

/// Errors that several routes answer with: status, name, what it means.
const PROBLEMS: [(&str, &str, &str); 10] = [
    ("400", "BadRequest", "A parameter or the body can't be used; `detail` names it and what is allowed."),
    ("401", "NotAuthenticated", "A token is needed."),
    ("403", "NotAllowed", "The caller's role is too low."),
    (
        "404",
        "NotFound",
        "There is no such thing; `type` ends in `flow-not-found`, `group-not-found` and so on.",
    ),
    ("408", "TooSlow", "The body did not arrive within 30 seconds."),
    ("409", "NotPossibleNow", "The flow's present state does not allow this; `detail` says why."),
    ("413", "TooLarge", "The body is too large, or asks about too much."),
    ("415", "NotJson", "The body is not `application/json`."),
    ("422", "WrongBody", "The body does not match its schema, or the route takes no body."),
    ("421", "ForeignHost", "`Host` is not a name of this server; `http.allowed_hosts` can list it."),
];

/// Adds `/openapi.json` to what it describes.
pub(super) fn with_document(router: OpenApiRouter<Sources>) -> axum::Router<Sources> {
    let (router, described) = router.split_for_parts();
    let document = document(described);
    let described = Described::new(&document);
    let document = Bytes::from(text(document));
    let answer = move || std::future::ready(([(header::CONTENT_TYPE, "application/json")], document.clone()));
    router.route_layer(from_fn_with_state(described, check)).route("/openapi.json", get(answer))
}

fn text(document: Value) -> String {
    format!("{document:#}\n")
}

/// The whole document.
fn document(described: utoipa::openapi::OpenApi) -> Value {
    // It is made of maps and texts alone, which are always JSON.
    let mut document = serde_json::to_value(described).unwrap_or_default();
    document["info"] = json!({
        "title": "Strait",
        "description": "Replication between Apache Kafka clusters. Times are milliseconds since 1970.",
        "version": env!("CARGO_PKG_VERSION"),
        "license": { "name": "Apache-2.0", "identifier": "Apache-2.0" },
    });
    document["tags"] =
        TAGS.iter().map(|(name, description)| json!({ "name": name, "description": description })).collect();
    super::schemas::add(&mut document);
    let components = &mut document["components"];
    components["schemas"]["Problem"] = problem();
    // utoipa does not collect schemas that only parameters use.
    components["schemas"]["Format"] = json!(super::failover::Format::schema());
    components["schemas"]["Format"]["description"] = "The format of a report.".into();
    quote_integer_keys(&mut components["schemas"]);
    components["responses"] = PROBLEMS.iter().map(|(_, name, about)| (*name, answer(about))).collect();
    components["securitySchemes"]["token"] = json!({
        "type": "http", "scheme": "bearer",
        "description": "A token of the daemon's tokens file. The roles `viewer`, `operator` and `admin` each include the one before.",
    });
    let optional: Vec<String> = without_required(&document["components"]["schemas"]);
    for (path, operations) in document["paths"].as_object_mut().into_iter().flatten() {
        for (method, operation) in operations.as_object_mut().into_iter().flatten() {
            complete(path, method, operation);
            // A missing body is `{}`.
            let Some(body) = operation.get_mut("requestBody") else { continue };
            let schema = body["content"]["application/json"]["schema"]["$ref"].as_str().unwrap_or_default();
            if optional.iter().any(|name| schema.ends_with(name)) {
                body["required"] = false.into();
            }
        }
    }
    document
}

/// Keys in JSON are strings, also those of a map by partition, which utoipa describes as integers.
fn quote_integer_keys(schema: &mut Value) {
    if schema["propertyNames"]["type"] == "integer" {
        schema["propertyNames"] = json!({ "type": "string", "pattern": "^-?[0-9]+$" });
    }
    match schema {
        Value::Object(fields) => fields.values_mut().for_each(quote_integer_keys),
        Value::Array(items) => items.iter_mut().for_each(quote_integer_keys),
        _ => {}
    }
}

/// References to schemas that `{}` is one of.
fn without_required(schemas: &Value) -> Vec<String> {
    let schemas = schemas.as_object().into_iter().flatten();
    let schemas =
        schemas.filter(|(_, schema)| schema["type"] == "object" && schema.get("required").is_none());
    schemas.map(|(name, _)| format!("/{name}")).collect()
}

/// RFC 9457, with a `type` that stays.
fn problem() -> Value {
    json!({
        "type": "object",
        "description": "Problem details (RFC 9457).",
        "required": ["type", "title", "status", "detail"],
        "properties": {
            "type": { "type": "string", "description": "Names the kind of error, for programs.", "pattern": "^urn:strait:problem:" },
            "title": { "type": "string" },
            "status": { "type": "integer", "format": "int32" },
            "detail": { "type": "string", "description": "For people." },
        },
        "examples": [{
            "type": "urn:strait:problem:flow-not-found", "title": "No such flow", "status": 404,
            "detail": "there is no flow `east--west`",
        }],
    })
}

fn answer(description: &str) -> Value {
    let schema = json!({ "$ref": "#/components/schemas/Problem" });
    json!({ "description": description, "content": { "application/problem+json": { "schema": schema } } })
}

/// Adds the parameters in the path, the role and the errors that follow from both.
fn complete(path: &str, method: &str, operation: &mut Value) {
    let named: Vec<&str> = path.split(['{', '}']).skip(1).step_by(2).collect();
    let parameters = named.iter().filter_map(|name| {
        let (name, description, example) = PATH_PARAMETERS.iter().find(|(known, ..)| known == name)?;
        let schema = json!({ "type": "string" });
        Some(json!({
            "name": name, "in": "path", "required": true, "description": description, "schema": schema, "example": example,
        }))
    });
    let asked = operation["parameters"].take();
    let asked = asked.as_array().into_iter().flatten().cloned();
    let mut parameters: Vec<Value> = parameters.chain(asked).collect();
    // utoipa drops the description of a parameter that has `schema_with`.
    for parameter in parameters.iter_mut().filter(|parameter| parameter.get("description").is_none()) {
        parameter["description"] = parameter["schema"]["description"].clone();
    }
    // Access control writes the reason of any call to the audit log, so handlers need not know of it.
    if method != "get" && !parameters.iter().any(|parameter| parameter["name"] == "reason") {
        parameters.push(json!({
            "name": "reason", "in": "query", "required": false, "schema": { "type": "string" },
            "description": "Why it is done, for the audit log.",
        }));
    }
    operation["parameters"] = parameters.into();
    if operation.get("security").is_none() && method == "get" {
        operation["security"] = json!([{ "token": ["viewer"] }]);
    }
    let mut errors = vec!["400", "401", "403", "421"];
    errors.extend((!named.is_empty()).then_some("404"));
    if operation.get("requestBody").is_some() {
        // A missing one is `{}`.
        operation["requestBody"]["required"] = false.into();
        errors.push("415");
    }
    if method != "get" {
        errors.extend(["408", "413", "422"]);
        errors.extend(named.contains(&"flow").then_some("409"));
    }
    let Some(answers) = operation["responses"].as_object_mut() else { return };
    // What a handler says of a status is more exact.
    for (status, name, _) in PROBLEMS.iter().filter(|(status, ..)| errors.contains(status)) {
        answers.entry(*status).or_insert_with(|| json!({ "$ref": format!("#/components/responses/{name}") }));
    }
    let is_error = |status: &str| status.starts_with(['4', '5']);
    for (_, error) in
        answers.iter_mut().filter(|(status, error)| is_error(status) && error.get("$ref").is_none())
    {
        *error = answer(error["description"].as_str().unwrap_or_default());
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::path::Path;
    use std::{env, fs};

    use axum::http::Method;

    use super::super::access::need;
    use super::*;

    fn operations(document: &Value) -> impl Iterator<Item = (String, &Value)> {
        let paths = document["paths"].as_object().expect("paths");
        paths.iter().flat_map(|(path, operations)| {
            let operations = operations.as_object().expect("operations");
            operations.iter().map(move |(method, operation)| (format!("{method} {path}"), operation))
        })
    }

    /// With `STRAIT_WRITE_DOCS=1` the file is written.
    #[test]
    fn the_documents_file_is_what_is_served() {
        let document = text(document(super::super::routes().into_openapi()));
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/openapi.json");
        if env::var_os("STRAIT_WRITE_DOCS").is_some() {
            fs::write(&path, &document).expect("written");
        }
        let written = fs::read_to_string(&path).unwrap_or_default();
        assert!(
            written == document,
            "docs/openapi.json is old: STRAIT_WRITE_DOCS=1 tests/run only openapi writes it"
        );
    }

    #[test]
    fn references_resolve_and_keys_are_strings() {
        let document = document(super::super::routes().into_openapi());
        let text = document.to_string();
        let between =
            |begin, end| text.split(begin).skip(1).filter_map(move |rest: &str| rest.split(end).next());
        for reference in between("\"$ref\":\"#", '"') {
            assert!(document.pointer(reference).is_some(), "{reference}");
        }
        assert!(between("\"propertyNames\":", '}').all(|keys| keys.contains("string")));
    }

    #[test]
    fn no_two_schemas_have_one_name() {
        let mut known: BTreeMap<String, Value> = BTreeMap::new();
        for resource in super::super::resources() {
            let described = serde_json::to_value(resource.into_openapi()).expect("JSON");
            for (name, schema) in described["components"]["schemas"].as_object().into_iter().flatten() {
                let before = known.insert(name.clone(), schema.clone());
                assert!(before.is_none_or(|before| before == *schema), "{name} is there twice");
            }
        }
    }

    #[test]
    fn everything_is_described() {
        let document = document(super::super::routes().into_openapi());
        let tags: BTreeSet<&str> = TAGS.iter().map(|(name, _)| *name).collect();
        let mut ids = BTreeSet::new();
        for (name, operation) in operations(&document) {
            assert!(
                ids.insert(operation["operationId"].as_str().expect("an id")),
                "{name}: its id is another's"
            );
            assert!(operation["summary"].is_string(), "{name} has no summary");
            let (method, path) = name.split_once(' ').expect("method and path");
            let method = Method::from_bytes(method.to_uppercase().as_bytes()).expect("a method");
            let role = need(&method, Some(path)).name();
            assert_eq!(operation["security"], json!([{ "token": [role] }]), "{name}");
            let tag = operation["tags"][0].as_str().unwrap_or_default();
            assert!(tags.contains(tag), "{name} has the tag `{tag}`");
            let named = name.matches('{').count();
            let parameters = operation["parameters"].as_array().expect("parameters");
            assert_eq!(parameters.iter().filter(|one| one["in"] == "path").count(), named, "{name}");
            let described =
                parameters.iter().chain(operation["responses"].as_object().expect("answers").values());
            for part in described.filter(|part| part.get("$ref").is_none()) {
                assert!(part["description"].as_str().is_some_and(|text| !text.is_empty()), "{name}: {part}");
            }
        }
        for (name, schema) in document["components"]["schemas"].as_object().expect("schemas") {
            assert!(schema["description"].is_string(), "{name} is not described");
        }
    }
}
