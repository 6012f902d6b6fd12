//! The values of a table while it is read: each goes to the field of its key, and none may be left.

use serde::de::{Deserialize, DeserializeOwned, Deserializer, Error};
use serde_json::{Map, Value};

use super::Key;

/// What a table has and no field has taken yet.
pub(in crate::configuration) struct TableReader(Map<String, Value>);

impl TableReader {
    /// A table with current names.
    pub(in crate::configuration) fn new(table: Map<String, Value>) -> Self {
        Self(table)
    }

    /// A table as a user has written it.
    pub(in crate::configuration) fn read<'de, D: Deserializer<'de>>(
        deserializer: D,
        keys: &[Key],
    ) -> Result<Self, D::Error> {
        let mut table = Map::deserialize(deserializer)?;
        for key in keys {
            key.rename_in(&mut table).map_err(|problem| {
                D::Error::custom(format!("`{}`: expected {}", problem.key, problem.allowed))
            })?;
        }
        Ok(Self(table))
    }

    /// The names of those keys that the table has.
    pub(in crate::configuration) fn given(&self, keys: &'static [Key]) -> Vec<&'static str> {
        keys.iter().map(Key::name).filter(|name| self.0.contains_key(*name)).collect()
    }

    /// Puts the value of a key, if there is one, in place of its default.
    pub(in crate::configuration) fn take<T: DeserializeOwned>(
        &mut self,
        name: &str,
        field: &mut T,
    ) -> Result<(), serde_json::Error> {
        if let Some(value) = self.0.remove(name) {
            let wrong = |error| serde_json::Error::custom(format!("`{name}`: {error}"));
            *field = serde_json::from_value(value).map_err(wrong)?;
        }
        Ok(())
    }

    /// Adds a value, unless the table has one for that key.
    pub(in crate::configuration) fn imply(&mut self, name: &str, value: Value) {
        self.0.entry(name).or_insert(value);
    }

    pub(in crate::configuration) fn required<T: DeserializeOwned, E: Error>(
        &mut self,
        name: &'static str,
    ) -> Result<T, E> {
        let value = self.0.remove(name).ok_or_else(|| E::missing_field(name))?;
        serde_json::from_value(value).map_err(|error| E::custom(format!("`{name}`: {error}")))
    }

    /// An error when a key is left that the table does not have.
    pub(in crate::configuration) fn end<E: Error>(self) -> Result<(), E> {
        match self.0.keys().next() {
            Some(name) => Err(E::custom(format!("unknown key `{name}`"))),
            None => Ok(()),
        }
    }
}
