//! Parses the JSON documents that flows and operations store. One that cannot be parsed is an error, and never counts as absent.

use serde::de::DeserializeOwned;

/// A stored document does not have the form of its type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "failed to parse the record `{name}` of {owner} in the state topic, which is damaged or was written by a later version of Strait: {reason}"
)]
pub struct DamagedDocument {
    pub owner: String,
    pub name: String,
    pub reason: String,
}

pub fn parse_document<T: DeserializeOwned>(
    owner: &str,
    name: &str,
    text: &str,
) -> Result<T, DamagedDocument> {
    serde_json::from_str(text).map_err(|error| DamagedDocument {
        owner: owner.to_owned(),
        name: name.to_owned(),
        reason: error.to_string(),
    })
}
