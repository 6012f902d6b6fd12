//! Calls a daemon by REST or by the command line, and prints how long the effect took and how long another topic stalled.

use std::process::Command;
use std::time::Instant;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::{binary, wait};

use crate::control::SOON;
use crate::control::gaps::Gaps;

/// The same as a command, and as `METHOD PATH [BODY]` with a path below `/v1/`. `%` stands for the name of the interface.
pub(crate) type Call<'a> = (&'a str, &'a str);

pub(crate) struct Operator<'a> {
    pub(crate) strait: &'a Strait,
    /// `rest` or `cli`.
    pub(crate) interface: &'static str,
    /// Of a topic that no task touches, at the source and at the target.
    pub(crate) gaps: &'a [Gaps; 2],
}

impl Operator<'_> {
    /// A name that differs between the interfaces.
    pub(crate) fn named(&self, text: &str) -> String {
        text.replace('%', self.interface)
    }

    /// Makes a change and waits until the daemon shows its effect at a path.
    pub(crate) fn change(&self, call: Call, path: &str, is_done: impl Fn(&Value) -> bool) {
        let begun = Instant::now();
        self.call(call).expect(call.0);
        self.wait(path, is_done);
        self.report(call, begun);
    }

    /// Asks until the answer is as expected.
    pub(crate) fn read(&self, call: Call, is_right: impl Fn(&Value) -> bool) {
        let begun = Instant::now();
        until(call.0, || self.call(call), is_right);
        self.report(call, begun);
    }

    pub(crate) fn wait(&self, path: &str, is_done: impl Fn(&Value) -> bool) -> Value {
        until(path, || self.strait.get(&self.named(&format!("/v1/{path}"))), is_done)
    }

    fn call(&self, (command, request): Call) -> Result<Value> {
        if self.interface == "cli" {
            let mut strait = Command::new(binary::path());
            strait.args(self.named(command).split(' ')).args([
                "-o",
                "json",
                "--address",
                &self.strait.address(),
            ]);
            let output = strait.output()?;
            ensure!(output.status.success(), "{output:?}");
            return Ok(serde_json::from_slice(&output.stdout)?);
        }
        let request = self.named(request);
        let parts: Vec<&str> = request.splitn(3, ' ').collect();
        let body = parts.get(2).map_or(Ok(json!({})), |body| serde_json::from_str(body))?;
        self.strait.change(parts[0], &format!("/v1/{}", parts[1]), &body)
    }

    fn report(&self, (command, _): Call, begun: Instant) {
        let [source, target] = self.gaps.each_ref().map(|gaps| gaps.take_longest().as_millis());
        let (interface, took) = (self.interface, begun.elapsed().as_millis());
        println!("{interface:4} {took:5} ms, gap {target:4} ms (source {source:4}): {}", self.named(command));
    }
}

fn until(what: &str, ask: impl Fn() -> Result<Value>, is_right: impl Fn(&Value) -> bool) -> Value {
    let judge = |answer: Value| {
        if is_right(&answer) { Attempt::Done(answer) } else { Attempt::NotYet(answer.to_string()) }
    };
    wait::until(what, SOON, || ask().map(judge)).expect("the answer")
}

/// Whether an object somewhere in an answer has these fields.
pub(crate) fn has(fields: Value) -> impl Fn(&Value) -> bool {
    fn is_in(answer: &Value, fields: &Value) -> bool {
        match answer {
            Value::Array(items) => items.iter().any(|item| is_in(item, fields)),
            Value::Object(object) => {
                fields.as_object().into_iter().flatten().all(|(key, value)| answer[key] == *value)
                    || object.values().any(|item| is_in(item, fields))
            }
            _ => false,
        }
    }
    move |answer| is_in(answer, &fields)
}
