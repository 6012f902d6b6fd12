//! The configs that check or replace the timestamps of producers. A standby must not apply them to the copies.

use super::{AGE_LIMITS, ConfigEntry};

const TIMESTAMP_TYPE: &str = "message.timestamp.type";
/// Their names.
pub const PRODUCER_CONFIGS: [&str; 3] = [AGE_LIMITS[0], AGE_LIMITS[1], TIMESTAMP_TYPE];

/// The value with which a topic takes copies as they are. `None` if the present `value` does so too.
pub fn value_for_copies(name: &str, value: &str) -> Option<String> {
    match name {
        TIMESTAMP_TYPE => (value != "CreateTime").then(|| "CreateTime".to_owned()),
        _ => value.parse::<i64>().ok().filter(|ms| *ms < i64::MAX).map(|_| i64::MAX.to_string()),
    }
}

/// The values of the `active` side that the `standby` lacks. Versions of Kafka differ in the configs that they have.
pub fn due_at_opening<'a>(
    active: &'a [ConfigEntry],
    standby: &'a [ConfigEntry],
) -> impl Iterator<Item = (String, String)> + 'a {
    let differing = active.iter().filter(|entry| {
        PRODUCER_CONFIGS.contains(&entry.name.as_str())
            && standby.iter().any(|other| other.name == entry.name && other.value != entry.value)
    });
    differing.filter_map(|entry| Some((entry.name.clone(), entry.value.clone()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_value_that_would_touch_a_copy_is_lifted() {
        let unlimited = i64::MAX.to_string();
        for (name, value, expected) in [
            (TIMESTAMP_TYPE, "LogAppendTime", Some("CreateTime")),
            (TIMESTAMP_TYPE, "CreateTime", None),
            (AGE_LIMITS[0], "60000", Some(unlimited.as_str())),
            (AGE_LIMITS[1], unlimited.as_str(), None),
        ] {
            assert_eq!(value_for_copies(name, value).as_deref(), expected, "{name}={value}");
        }
    }
}
