//! The names that keys had in version 0.1.0. They still work, and are replaced by the current ones when a table is read.

use serde_json::{Map, Value};

use super::Key;
use crate::configuration::Problem;

/// Each former name, and the path of its key.
const FORMER_NAMES: [(&str, &str); 11] = [
    ("data_dir", "cache_dir"),
    ("instance", "instance_id"),
    ("acl_interval_ms", "flows[].sync_topic_acls_interval_ms"),
    ("principal_interval_ms", "flows[].sync_quotas_and_users_interval_ms"),
    ("sync_groups", "flows[].sync_group_offsets"),
    ("group_interval_ms", "flows[].sync_group_offsets_interval_ms"),
    ("start", "flows[].initial_offset"),
    ("topic_starts", "flows[].topic_initial_offsets"),
    ("take_over", "flows[].import_mm2_offsets_from"),
    ("hand_over", "flows[].export_mm2_offsets_to"),
    ("shares", "flows[].shards"),
];

impl Key {
    pub fn former_name(&self) -> Option<&'static str> {
        FORMER_NAMES.iter().find(|(_, path)| *path == self.path).map(|(name, _)| *name)
    }

    /// The path with the former name.
    pub fn former_path(&self) -> Option<String> {
        let table = self.path.strip_suffix(self.name()).unwrap_or_default();
        self.former_name().map(|name| format!("{table}{name}"))
    }

    /// Whether a user can give the key by this name.
    pub fn is_named(&self, name: &str) -> bool {
        self.name() == name || self.former_name() == Some(name)
    }

    /// Gives the key its current name in a table. Returns the name that it had there, if that was another.
    pub fn rename_in(&self, table: &mut Map<String, Value>) -> Result<Option<&'static str>, Problem> {
        let (name, Some(former)) = (self.name(), self.former_name()) else { return Ok(None) };
        let Some(value) = table.remove(former) else { return Ok(None) };
        if table.contains_key(name) {
            return Err(Problem {
                key: name.to_owned(),
                value: "given twice".to_owned(),
                allowed: format!("only one of `{name}` and `{former}`, its former name"),
                nearest: None,
            });
        }
        table.insert(name.to_owned(), value);
        Ok(Some(former))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::configuration::{Configuration, Flow};

    #[test]
    fn each_former_name_becomes_that_of_its_key() {
        for (former, path) in FORMER_NAMES {
            let key = Configuration::KEYS.iter().chain(Flow::KEYS).find(|key| key.path == path).expect(path);
            let mut table = Map::from_iter([(former.to_owned(), json!(1))]);
            assert_eq!(key.rename_in(&mut table), Ok(Some(former)));
            assert_eq!(Value::from(table.clone()), json!({ key.name(): 1 }));
            table.insert(former.to_owned(), json!(2));
            assert!(key.rename_in(&mut table).is_err(), "{former}");
        }
    }
}
