//! The fields of a daemon's answers that commands act on.
//!
//! They take an enum as text, because commands mostly print it. A test compares them with `docs/openapi.json`.

// Settings, and changes to them.
pub(crate) mod configuration;
// Operations, drills, readiness and the gateway.
pub(crate) mod failover;
// Flows, their topics and groups, and the daemon that runs them.
pub(crate) mod flows;
#[cfg(test)]
mod tests;
// Comparisons of a flow's two sides.
pub(crate) mod verification;

use std::ops::Deref;

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::Failure;

pub(crate) fn parse<T: DeserializeOwned>(answer: &Value) -> Result<T, Failure> {
    T::deserialize(answer).map_err(|error| {
        Failure::Failed(anyhow::anyhow!(
            "failed to read the replicator's answer; use the same version of `strait`: {error}"
        ))
    })
}

/// An answer together with its JSON, which is printed instead so that no field is left out.
#[derive(Debug)]
pub(crate) struct WithJson<T> {
    fields: T,
    pub(crate) json: Value,
}

impl<T> Deref for WithJson<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.fields
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for WithJson<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Value::deserialize(deserializer)?;
        Ok(Self { fields: T::deserialize(&json).map_err(Error::custom)?, json })
    }
}
