//! What there is to know about a key of the configuration: type, default, allowed values, example and documentation. All
//! of it is defined once, with `keys!`.

// The macros that define keys.
mod define;
// The names that keys had in earlier releases.
mod former;
// Types that a key can have.
mod kind;
// The values of a table while it is read.
mod table;

use std::ops::RangeInclusive;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

pub(super) use define::{choice, keys, name, without_required};
pub use kind::Kind;
pub(super) use kind::Typed;
pub(super) use table::TableReader;

/// One key, as `keys!` defines it.
#[derive(Debug)]
pub struct Key {
    /// As `flows[].topics` or `clusters.ALIAS.bootstrap`.
    pub path: &'static str,
    /// Heading for keys of one task.
    pub section: &'static str,
    pub kind: Kind,
    /// `None` when the key must be given.
    pub default: Option<fn() -> Value>,
    /// What a number must be within.
    pub range: RangeInclusive<i64>,
    /// A number outside of `range` that has a meaning of its own.
    pub special: Option<i64>,
    /// The allowed values as text, where type and range are not enough.
    pub allowed: &'static str,
    /// A value as it is written in a TOML file.
    pub example: &'static str,
    /// A change takes effect while the flow runs; otherwise the flow is restarted.
    pub is_live: bool,
    pub(super) documentation: &'static str,
    pub(super) is_of_type: fn(&Value) -> bool,
}

impl Key {
    pub(super) const fn new<T: Typed + DeserializeOwned>(
        path: &'static str,
        section: &'static str,
        default: Option<fn() -> Value>,
        documentation: &'static str,
    ) -> Self {
        Self {
            path,
            section,
            kind: T::KIND,
            default,
            range: i64::MIN..=i64::MAX,
            special: None,
            allowed: "",
            example: "",
            is_live: false,
            documentation,
            is_of_type: is_a::<T>,
        }
    }

    /// The last part of the path.
    pub fn name(&self) -> &'static str {
        self.path.rsplit('.').next().unwrap_or(self.path)
    }

    /// Whether a file must have it.
    pub fn is_required(&self) -> bool {
        self.default.is_none()
    }

    /// What it does, in one line.
    pub fn documentation(&self) -> &'static str {
        self.documentation.trim_ascii_start()
    }

    /// The allowed values as text.
    pub fn allowed(&self) -> String {
        match self.kind {
            _ if !self.allowed.is_empty() => self.allowed.to_owned(),
            Kind::Integer if self.special == Some(0) => format!("0 (none), or {}", self.numbers()),
            Kind::Integer => self.numbers(),
            kind => kind.allowed(),
        }
    }

    fn numbers(&self) -> String {
        format!("{} to {}", self.range.start(), self.range.end())
    }

    /// Whether a value has the type of this key.
    pub fn is_of_type(&self, value: &Value) -> bool {
        !value.is_null() && (self.is_of_type)(value)
    }

    /// Whether a value of the right type is allowed, as far as this key alone decides.
    pub fn is_in_range(&self, value: &Value) -> bool {
        match value.as_i64() {
            Some(number) => self.special == Some(number) || self.range.contains(&number),
            // No range reaches beyond the signed numbers.
            None => !value.is_u64(),
        }
    }
}

fn is_a<T: DeserializeOwned>(value: &Value) -> bool {
    T::deserialize(value).is_ok()
}

/// A default as the documentation shows it.
pub(super) fn json_of<T: Serialize>(default: &T) -> Value {
    serde_json::to_value(default).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_number_beyond_the_signed_ones_is_out_of_range() {
        let key = Key { range: 100..=i64::MAX, ..Key::new::<u64>("flows.limit", "", None, "") };
        let values = [json!(99), json!(100), json!(i64::MAX), json!(1_u64 << 63), json!(u64::MAX)];
        assert_eq!(values.map(|value| key.is_in_range(&value)), [false, true, true, false, false]);
    }
}
