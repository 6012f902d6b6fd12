//! Calls a daemon's REST API, as the command line does.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde::de::DeserializeOwned;
use serde_json::Value;
use ureq::http::{Method, Request};

use crate::world::{OPERATOR, World, token_of};

const TIMEOUT: Duration = Duration::from_secs(60);

/// The body of a successful response, or why there is none.
pub(super) type Answer = Result<Value, String>;

#[derive(Clone)]
pub(super) struct Rest {
    pub(super) daemon: usize,
    address: String,
    /// `None` if the daemons need no tokens.
    person: Option<&'static str>,
}

impl Rest {
    pub(super) fn of_running_daemons(world: &World) -> Vec<Self> {
        world
            .running_daemons()
            .into_iter()
            .map(|daemon| Self {
                daemon,
                address: world.addresses.http(daemon),
                person: world.has_tokens().then_some(OPERATOR),
            })
            .collect()
    }

    pub(super) fn acting_as(self, person: &'static str) -> Self {
        Self { person: Some(person), ..self }
    }

    pub(super) async fn call(&self, method: Method, path: &str, body: Value) -> Answer {
        let mut request = Request::builder().method(method).uri(format!("http://{}/v1/{path}", self.address));
        if let Some(person) = self.person {
            request = request.header("authorization", format!("Bearer {}", token_of(person)));
        }
        let send = move || -> Result<Answer> {
            let config = ureq::Agent::config_builder()
                .http_status_as_error(false)
                .timeout_recv_response(Some(TIMEOUT));
            let agent = config
                .proxy(None)
                .input_buffer_size(16 << 10)
                .output_buffer_size(16 << 10)
                .build()
                .new_agent();
            let mut response = match body {
                Value::Null => agent.run(request.body(())?)?,
                body => {
                    agent.run(request.header("content-type", "application/json").body(body.to_string())?)?
                }
            };
            let body: Value = response.body_mut().read_json()?;
            let status = response.status();
            Ok(if status.is_success() {
                Ok(body)
            } else {
                Err(format!("{}: {}", status.as_u16(), body["detail"].as_str().unwrap_or_default()))
            })
        };
        tokio::task::spawn_blocking(send)
            .await
            .expect("no panic")
            .unwrap_or_else(|error| Err(format!("{error:#}")))
    }

    pub(super) async fn post(&self, path: &str, body: Value) -> Answer {
        self.call(Method::POST, path, body).await
    }

    /// The part of the answer at a JSON pointer, or `None` if the daemon does not give one. An answer of another shape is an error.
    pub(super) async fn get<T: DeserializeOwned>(&self, path: &str, pointer: &str) -> Result<Option<T>> {
        let Ok(mut body) = self.call(Method::GET, path, Value::Null).await else { return Ok(None) };
        ensure!(body["next_page_token"].is_null(), "the answer to {path} has more than one page");
        let part = body
            .pointer_mut(pointer)
            .with_context(|| format!("the answer to {path} has no {pointer}"))?
            .take();
        serde_json::from_value(part).with_context(|| format!("failed to read the answer to {path}"))
    }
}
