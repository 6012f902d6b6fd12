//! Where a partition without a stored position begins.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::configuration::key::{Kind, Typed};

/// Where a partition without a stored position begins.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq)]
#[serde(try_from = "String", into = "String")]
pub enum Start {
    Earliest,
    Latest,
    /// First record at or after this time, milliseconds since 1970.
    Timestamp(i64),
}

impl Typed for Start {
    const KIND: Kind = Kind::Start;
}

impl Typed for BTreeMap<String, Start> {
    const KIND: Kind = Kind::Starts;
}

/// A text that is no start.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid initial offset `{value}`: expected earliest, latest, or a time as 2026-11-23T18:00:00Z")]
pub struct StartError {
    value: String,
}

impl TryFrom<String> for Start {
    type Error = StartError;

    fn try_from(value: String) -> Result<Self, StartError> {
        match value.as_str() {
            "earliest" => Ok(Self::Earliest),
            "latest" => Ok(Self::Latest),
            time => unix_ms_of(time).map(Self::Timestamp).ok_or(StartError { value }),
        }
    }
}

/// Reads a time of RFC 3339, in UTC or with an offset such as `+05:30`.
fn unix_ms_of(text: &str) -> Option<i64> {
    let offset = text.split_at_checked(text.len().saturating_sub("+05:30".len()));
    let offset = offset.and_then(|(local, offset)| Some((local, offset_ms(offset)?)));
    let (local, offset) = offset.unwrap_or((text, 0));
    let since = humantime::parse_rfc3339_weak(local).ok()?.duration_since(std::time::UNIX_EPOCH).ok()?;
    i64::try_from(since.as_millis()).ok()?.checked_sub(offset).filter(|millis| *millis >= 0)
}

fn offset_ms(text: &str) -> Option<i64> {
    let (sign, rest) =
        text.strip_prefix('+').map(|rest| (1, rest)).or_else(|| Some((-1, text.strip_prefix('-')?)))?;
    let (hours, minutes) = rest.split_once(':')?;
    let (hours, minutes) = (hours.parse::<u8>().ok()?, minutes.parse::<u8>().ok()?);
    (hours < 24 && minutes < 60).then(|| sign * (i64::from(hours) * 60 + i64::from(minutes)) * 60_000)
}

impl From<Start> for String {
    fn from(start: Start) -> Self {
        match start {
            Start::Earliest => "earliest".to_owned(),
            Start::Latest => "latest".to_owned(),
            Start::Timestamp(millis) => {
                let since = std::time::Duration::from_millis(u64::try_from(millis).unwrap_or(0));
                humantime::format_rfc3339_millis(std::time::UNIX_EPOCH + since).to_string()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_may_have_an_offset() {
        let noon = unix_ms_of("2026-01-31T12:00:00Z").expect("a time");
        for text in ["2026-01-31T17:30:00+05:30", "2026-01-31T04:00:00-08:00", "2026-01-31 12:00:00"] {
            assert_eq!(unix_ms_of(text), Some(noon), "{text}");
        }
        for text in ["2026-01-31T12:00:00+25:00", "1970-01-01T00:00:00+01:00", "+05:30", "ééé", ""] {
            assert_eq!(unix_ms_of(text), None, "{text}");
        }
    }
}
