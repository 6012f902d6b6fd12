//! Who may call which route.

use axum::http::Method;
use strait_http::Role;

/// The role that a route requires, by its path as it is in the router.
pub(crate) fn need(method: &Method, path: Option<&str>) -> Role {
    let path = path.unwrap_or_default();
    // The log can name hosts, principals and files that no other route shows.
    if path == "/v1/log" {
        return Role::Admin;
    }
    if method == Method::GET {
        return Role::Viewer;
    }
    let action = path.rsplit(['/', ':']).next().unwrap_or_default();
    match (method, path) {
        // It only reads.
        (&Method::POST, "/v1/flows/{flow}/offsets:translate" | "/v1/flows/{flow}/readiness:evaluate")
        | (&Method::PUT, "/connector-plugins/{plugin}/config/validate") => Role::Viewer,
        (
            &Method::POST,
            "/v1/flows/{flow}/groups:sync"
            | "/v1/flows/{flow}/groups/{group}/sync"
            | "/v1/flows/{flow}/verify"
            | "/v1/flows/{flow}/verifications/{verification}/pause"
            | "/v1/flows/{flow}/verifications/{verification}/resume"
            | "/v1/workers/{worker}/drain",
        ) => Role::Operator,
        (_, "/v1/config:reset") => Role::Admin,
        // How a flow or a topic runs.
        (&Method::POST, _)
            if ["pause", "resume", "restart", "limit", "reset", "skip", "accept"].contains(&action) =>
        {
            Role::Operator
        }
        // At which side clients work.
        (&Method::POST, _)
            if [
                "move", "promote", "failover", "reverse", "failback", "approve", "abort", "rehearse",
                "drills",
            ]
            .contains(&action) =>
        {
            Role::Operator
        }
        (&Method::PUT, "/v1/log-level") => Role::Operator,
        // The same in Kafka Connect's way.
        (
            &Method::PUT,
            "/connectors/{name}/pause" | "/connectors/{name}/resume" | "/connectors/{name}/stop",
        ) => Role::Operator,
        _ => Role::Admin,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_route_has_its_role() {
        for (request, role) in [
            ("GET /v1/flows", Role::Viewer),
            ("GET /v1/unknown", Role::Viewer),
            ("GET /metrics", Role::Viewer),
            ("POST /v1/flows/{flow}/offsets:translate", Role::Viewer),
            ("POST /v1/flows/{flow}/readiness:evaluate", Role::Viewer),
            ("PUT /connector-plugins/{plugin}/config/validate", Role::Viewer),
            ("POST /v1/flows/{flow}/groups:sync", Role::Operator),
            ("POST /v1/flows/{flow}/groups/{group}/sync", Role::Operator),
            ("POST /v1/workers/{worker}/drain", Role::Operator),
            ("POST /v1/flows/{flow}/verify", Role::Operator),
            ("POST /v1/flows/{flow}/verifications/{verification}/pause", Role::Operator),
            ("POST /v1/flows/{flow}/pause", Role::Operator),
            ("POST /v1/flows/{flow}/topics/{topic}/skip", Role::Operator),
            ("POST /v1/flows/{flow}/topics/{topic}/accept", Role::Operator),
            ("POST /v1/flows/{flow}/differences:accept", Role::Operator),
            ("POST /v1/flows/{flow}/failover", Role::Operator),
            ("POST /v1/flows/{flow}/operation/abort", Role::Operator),
            ("PUT /connectors/{name}/stop", Role::Operator),
            ("POST /connectors/{name}/restart", Role::Operator),
            ("POST /v1/flows/{flow}/limit", Role::Operator),
            ("PUT /v1/log-level", Role::Operator),
            ("GET /v1/log", Role::Admin),
            ("POST /v1/config:reset", Role::Admin),
            ("POST /v1/flows/{flow}/topics/{topic}/recopy", Role::Admin),
            ("POST /v1/flows/{flow}/topics/{topic}/restore", Role::Admin),
            ("POST /v1/flows", Role::Admin),
            ("PATCH /v1/flows/{flow}", Role::Admin),
            ("DELETE /v1/flows/{flow}", Role::Admin),
            ("POST /v1/unknown", Role::Admin),
        ] {
            let (method, path) = request.split_once(' ').expect("method and path");
            let method = Method::from_bytes(method.as_bytes()).expect("a method");
            assert_eq!(need(&method, Some(path)), role, "{request}");
        }
        assert_eq!(need(&Method::POST, None), Role::Admin);
    }
}
