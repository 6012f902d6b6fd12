//! What an answer with an error means: a text for people and an exit code for scripts.

use serde_json::Value;

use crate::{Cause, Failure};

/// The failure for a status and its problem details.
pub(super) fn failure(status: u16, message: String, problem: &Value) -> Failure {
    let cause = match status {
        400 | 422 => Cause::Refused,
        404 => Cause::NotFound,
        409 | 412 => Cause::Conflict,
        // A proxy before the replicator answers 502 too, but not with the replicator's problem details.
        502 if problem["type"] == "urn:strait:problem:cluster-failed" => Cause::ClusterFailed,
        502 | 504 => Cause::Unreachable,
        503 => Cause::NotReady,
        _ => return Failure::Failed(anyhow::Error::msg(message)),
    };
    let details = problem["problems"].as_array().into_iter().flatten().map(wrong_value);
    Failure::with_details(cause, message, details.collect())
}

/// A wrong value of a configuration, as `strait check --offline` shows it.
fn wrong_value(wrong: &Value) -> String {
    let text = |name: &str| match &wrong[name] {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    let line = match wrong {
        Value::String(line) => line.clone(),
        _ => format!("{} = {}: expected {}", text("key"), text("value"), text("allowed")),
    };
    match wrong["nearest"].as_str() {
        Some(nearest) => format!("{line}; did you mean `{nearest}`?"),
        None => line,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_status_has_its_cause() {
        for (status, cause) in [
            (400, Some(Cause::Refused)),
            (422, Some(Cause::Refused)),
            (404, Some(Cause::NotFound)),
            (409, Some(Cause::Conflict)),
            (412, Some(Cause::Conflict)),
            (502, Some(Cause::Unreachable)),
            (503, Some(Cause::NotReady)),
            (500, None),
        ] {
            let found = failure(status, "x".to_owned(), &Value::Null).cause();
            assert_eq!(found, cause, "{status}");
        }
        let of_cluster = json!({ "type": "urn:strait:problem:cluster-failed" });
        assert_eq!(failure(502, "x".to_owned(), &of_cluster).cause(), Some(Cause::ClusterFailed));
    }

    #[test]
    fn wrong_values_are_listed() {
        let problem = json!({ "problems": [
            { "key": "flows[0].topcs", "value": "unknown key", "allowed": "topics", "nearest": "topics" },
        ]});
        let expected = "strait.toml\n  flows[0].topcs = unknown key: expected topics; did you mean `topics`?";
        assert_eq!(failure(422, "strait.toml".to_owned(), &problem).message(), expected);
    }
}
