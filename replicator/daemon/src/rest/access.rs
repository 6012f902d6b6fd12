//! Who may call which route.

use axum::http::Method;
use strait_http::{Need, Role};

/// What a route asks of its caller, by its path as it is in the router.
pub(crate) fn need(method: &Method, path: Option<&str>) -> Need {
    let path = path.unwrap_or_default();
    // The log can name hosts, principals and files that no other route shows.
    if path == "/v1/log" {
        return Need { role: Role::Admin, is_open_without_tokens: false };
    }
    if method == Method::GET {
        return Need { role: Role::Viewer, is_open_without_tokens: true };
    }
    let action = path.rsplit(['/', ':']).next().unwrap_or_default();
    match (method, path) {
        // It only reads.
        (&Method::POST, "/v1/flows/{flow}/offsets:translate" | "/v1/flows/{flow}/readiness:evaluate")
        | (&Method::PUT, "/connector-plugins/{plugin}/config/validate") => {
            Need { role: Role::Viewer, is_open_without_tokens: true }
        }
        (
            &Method::POST,
            "/v1/flows/{flow}/groups:sync"
            | "/v1/flows/{flow}/groups/{group}/sync"
            | "/v1/flows/{flow}/verify"
            | "/v1/flows/{flow}/verifications/{verification}/pause"
            | "/v1/flows/{flow}/verifications/{verification}/resume"
            | "/v1/workers/{worker}/drain",
        ) => Need { role: Role::Operator, is_open_without_tokens: true },
        (_, "/v1/config:reset") => Need { role: Role::Admin, is_open_without_tokens: false },
        // How a flow or a topic runs.
        (&Method::POST, _) if ["pause", "resume", "restart", "limit", "reset", "skip"].contains(&action) => {
            Need { role: Role::Operator, is_open_without_tokens: false }
        }
        // At which side clients work.
        (&Method::POST, _)
            if [
                "move", "promote", "failover", "reverse", "failback", "approve", "abort", "rehearse",
                "drills",
            ]
            .contains(&action) =>
        {
            Need { role: Role::Operator, is_open_without_tokens: false }
        }
        (&Method::PUT, "/v1/log-level") => Need { role: Role::Operator, is_open_without_tokens: false },
        // The same in Kafka Connect's way.
        (
            &Method::PUT,
            "/connectors/{name}/pause" | "/connectors/{name}/resume" | "/connectors/{name}/stop",
        ) => Need { role: Role::Operator, is_open_without_tokens: false },
        _ => Need { role: Role::Admin, is_open_without_tokens: false },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_route_has_its_role() {
        for (request, role, is_open_without_tokens) in [
            ("GET /v1/flows", Role::Viewer, true),
            ("GET /v1/unknown", Role::Viewer, true),
            ("GET /metrics", Role::Viewer, true),
            ("POST /v1/flows/{flow}/offsets:translate", Role::Viewer, true),
            ("POST /v1/flows/{flow}/readiness:evaluate", Role::Viewer, true),
            ("PUT /connector-plugins/{plugin}/config/validate", Role::Viewer, true),
            ("POST /v1/flows/{flow}/groups:sync", Role::Operator, true),
            ("POST /v1/flows/{flow}/groups/{group}/sync", Role::Operator, true),
            ("POST /v1/workers/{worker}/drain", Role::Operator, true),
            ("POST /v1/flows/{flow}/verify", Role::Operator, true),
            ("POST /v1/flows/{flow}/verifications/{verification}/pause", Role::Operator, true),
            ("POST /v1/flows/{flow}/pause", Role::Operator, false),
            ("POST /v1/flows/{flow}/topics/{topic}/skip", Role::Operator, false),
            ("POST /v1/flows/{flow}/failover", Role::Operator, false),
            ("POST /v1/flows/{flow}/operation/abort", Role::Operator, false),
            ("PUT /connectors/{name}/stop", Role::Operator, false),
            ("POST /connectors/{name}/restart", Role::Operator, false),
            ("POST /v1/flows/{flow}/limit", Role::Operator, false),
            ("PUT /v1/log-level", Role::Operator, false),
            ("GET /v1/log", Role::Admin, false),
            ("POST /v1/config:reset", Role::Admin, false),
            ("POST /v1/flows/{flow}/topics/{topic}/recopy", Role::Admin, false),
            ("POST /v1/flows", Role::Admin, false),
            ("PATCH /v1/flows/{flow}", Role::Admin, false),
            ("DELETE /v1/flows/{flow}", Role::Admin, false),
            ("POST /v1/unknown", Role::Admin, false),
        ] {
            let (method, path) = request.split_once(' ').expect("method and path");
            let method = Method::from_bytes(method.as_bytes()).expect("a method");
            let need = need(&method, Some(path));
            assert_eq!((need.role, need.is_open_without_tokens), (role, is_open_without_tokens), "{request}");
        }
        assert_eq!(need(&Method::POST, None).role, Role::Admin);
    }
}
