//! Schemas of the OpenAPI document that can't be derived from a type.

use serde_json::{Map, Value, json};
use strait_replicator_flow::configuration::{Flow, Key, Kind};

/// Adds them to the document, and refers to them where the derived schema is only `object`.
pub(super) fn add(document: &mut Value) {
    let reference = |name: &str| json!({ "$ref": format!("#/components/schemas/{name}") });
    for (path, method, name) in [("/v1/flows", "post", "NewFlow"), ("/v1/flows/{flow}", "patch", "FlowPatch")]
    {
        document["paths"][path][method]["requestBody"]["content"]["application/json"]["schema"] =
            reference(name);
    }
    let schemas = &mut document["components"]["schemas"];
    schemas["NewFlow"] = new_flow();
    schemas["FlowPatch"] = flow_patch();
    schemas["AuditEntry"] = audit_entry();
    schemas["AuditLog"]["properties"]["entries"]["items"] = reference("AuditEntry");
    schemas["PrincipalStatus"] = principal_status(schemas);
}

fn new_flow() -> Value {
    let properties: Map<String, Value> =
        Flow::KEYS.iter().map(|key| (key.name().to_owned(), of_key(key))).collect();
    json!({
        "type": "object",
        "description": "The keys of `[[flows]]`.",
        "required": ["source", "target"],
        "properties": properties,
    })
}

fn flow_patch() -> Value {
    let nullable = |key: &Key| {
        let mut schema = of_key(key);
        schema["type"] = json!([schema["type"].take(), "null"]);
        if let Some(Value::Array(names)) = schema.get_mut("enum") {
            names.push(Value::Null);
        }
        (key.name().to_owned(), schema)
    };
    let properties: Map<String, Value> =
        Flow::KEYS.iter().filter(|key| !key.is_required()).map(nullable).collect();
    json!({
        "type": "object",
        "description": "The keys of `[[flows]]` to change. Null returns a key to the value of the configuration file.",
        "properties": properties,
    })
}

/// It has no `default`, because generated clients would send that and so override the file.
fn of_key(key: &Key) -> Value {
    let table_of = |values: &str| json!({ "type": "object", "additionalProperties": { "type": values } });
    let mut schema = match key.kind {
        Kind::Text | Kind::Secret | Kind::Start => json!({ "type": "string" }),
        Kind::Enum(names) => json!({ "type": "string", "enum": names }),
        Kind::Integer => json!({ "type": "integer", "format": "int64" }),
        Kind::Boolean => json!({ "type": "boolean" }),
        Kind::TextList | Kind::Patterns | Kind::Addresses => {
            json!({ "type": "array", "items": { "type": "string" } })
        }
        Kind::Starts | Kind::Secrets | Kind::Texts => table_of("string"),
        Kind::Limits => table_of("integer"),
        Kind::Tables => json!({ "type": "array", "items": { "type": "object" } }),
    };
    schema["description"] = format!("{} Allowed: {}.", key.documentation(), key.allowed()).into();
    schema
}

fn audit_entry() -> Value {
    let text = json!({ "type": "string" });
    let change = json!({
        "type": "object",
        "required": ["key", "from", "to"],
        "properties": { "flow": { "type": ["string", "null"] }, "key": text, "from": {}, "to": {} },
    });
    json!({
        "type": "object",
        "description": "One call that was not only reading.",
        "required": ["at_ms", "caller", "role", "address", "method", "path", "status"],
        "properties": {
            "at_ms": { "type": "integer", "format": "int64" },
            "caller": text, "role": text, "address": text, "method": text, "path": text, "instance": text,
            "reason": { "type": ["string", "null"] },
            "status": { "type": "integer", "format": "int32" },
            "dry_run": { "type": "boolean" },
            "changes": { "type": "array", "description": "The values that the call changed; long ones are shortened.", "items": change },
        },
    })
}

/// utoipa describes the flattened row as `allOf` a `oneOf`, which client generators reject. This is one object with the fields of
/// both kinds of rows.
fn principal_status(schemas: &Value) -> Value {
    let derived = &schemas["PrincipalStatus"];
    let common = derived["allOf"].as_array().into_iter().flatten().find(|part| part["type"] == "object");
    let Some(mut whole) = common.cloned() else { return derived.clone() };
    // Both have `user`; the first kind, in which it can be null, is applied last.
    for row in schemas["PrincipalRow"]["oneOf"].as_array().into_iter().flatten().rev() {
        for (name, property) in row["properties"].as_object().into_iter().flatten() {
            whole["properties"][name] = property.clone();
        }
    }
    whole["description"] = derived["description"].clone();
    whole
}
