//! Failover operations by REST.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::strait::Strait;
use crate::wait::Attempt;

const LIMIT: Duration = Duration::from_secs(120);

impl Strait {
    /// Begins an operation, such as `promote`, and gives its id. A failover leaves the reverse to the test, unless its options ask for one.
    /// A failback waits until the reverse flow is ready.
    pub fn begin_operation(&self, flow: &str, verb: &str, options: &Value) -> Result<String> {
        let mut options = options.clone();
        if verb == "failover" && options["reverse"].is_null() {
            options["reverse"] = false.into();
        }
        let request = || self.change("POST", &format!("/v1/flows/{flow}/{verb}?reason=test"), &options);
        let begun = crate::wait::until("the reverse flow is ready", LIMIT, || match request() {
            Err(error) if verb == "failback" && error.to_string().contains("flow-not-ready") => {
                Ok(Attempt::NotYet(error.to_string()))
            }
            answer => Ok(Attempt::Done(answer)),
        })??;
        Ok(begun["id"].as_str().context("an operation without id")?.to_owned())
    }

    /// Waits for the end of an operation, and gives its report. One that is aborted is an error.
    pub fn wait_operation(&mut self, flow: &str, id: &str) -> Result<Value> {
        let has_ended = |operation: &Value| operation["id"] == id && !operation["ended_at_ms"].is_null();
        let operation = self.wait_answer(&format!("/v1/flows/{flow}/operation"), has_ended)?;
        ensure!(operation["state"] == "done", "{operation:#}");
        self.get(&format!("/v1/flows/{flow}/reports/{id}"))
    }

    /// Both at once.
    pub fn operate(&mut self, flow: &str, verb: &str, options: &Value) -> Result<Value> {
        let id = self.begin_operation(flow, verb, options)?;
        self.wait_operation(flow, &id)
    }

    /// GETs a path until its answer is as awaited.
    pub fn wait_answer(&mut self, path: &str, is_so: impl Fn(&Value) -> bool) -> Result<Value> {
        self.wait(path, LIMIT, |strait| {
            let answer = strait.get(path)?;
            Ok(if is_so(&answer) { Attempt::Done(answer) } else { Attempt::NotYet(answer.to_string()) })
        })
    }
}
