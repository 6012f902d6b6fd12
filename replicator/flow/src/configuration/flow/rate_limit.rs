//! Limits for hours of the day.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::configuration::key::{Kind, Typed};

const MINUTES_OF_HOUR: u16 = 60;
const MINUTES_OF_DAY: u16 = 24 * MINUTES_OF_HOUR;
const MILLIS_OF_MINUTE: i64 = 60_000;

/// Bytes a second for hours of the day, in UTC.
#[derive(Clone, Debug, Default, Deserialize, Serialize, PartialEq, Eq)]
#[serde(try_from = "BTreeMap<String, u64>", into = "BTreeMap<String, u64>")]
pub struct RateLimitHours(Vec<(Hours, u64)>);

/// From a minute of the day to another; behind midnight where the first is the later one.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Hours(Range<u16>);

impl Typed for RateLimitHours {
    const KIND: Kind = Kind::Limits;
}

/// A text that is no time of the day.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid time range `{0}`: expected `08:00-18:00`, from 00:00 to 24:00")]
pub struct HoursError(String);

impl RateLimitHours {
    /// The limit at a time, in bytes a second; `otherwise` where no hours are given for it. 0 is no limit.
    pub fn at(&self, unix_ms: i64, otherwise: u64) -> u64 {
        let minute = (unix_ms / MILLIS_OF_MINUTE).rem_euclid(i64::from(MINUTES_OF_DAY));
        let minute = u16::try_from(minute).unwrap_or_default();
        let limits = self.0.iter().filter(|(hours, _)| hours.contain(minute)).map(|(_, limit)| *limit);
        // No limit is the highest of all.
        limits.min_by_key(|limit| if *limit == 0 { u64::MAX } else { *limit }).unwrap_or(otherwise)
    }

    /// Whether there is no limit at any time.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Hours {
    fn contain(&self, minute: u16) -> bool {
        let Range { start, end } = self.0;
        if start < end { (start..end).contains(&minute) } else { minute >= start || minute < end }
    }
}

impl TryFrom<BTreeMap<String, u64>> for RateLimitHours {
    type Error = HoursError;

    fn try_from(table: BTreeMap<String, u64>) -> Result<Self, HoursError> {
        let limits = table.into_iter().map(|(hours, limit)| {
            let parsed = parse(&hours).ok_or(HoursError(hours))?;
            Ok((parsed, limit))
        });
        Ok(Self(limits.collect::<Result<_, _>>()?))
    }
}

impl From<RateLimitHours> for BTreeMap<String, u64> {
    fn from(limits: RateLimitHours) -> Self {
        limits
            .0
            .into_iter()
            .map(|(Hours(Range { start, end }), limit)| (format!("{}-{}", text(start), text(end)), limit))
            .collect()
    }
}

fn parse(hours: &str) -> Option<Hours> {
    let (start, end) = hours.split_once('-')?;
    let (start, end) = (minute(start)?, minute(end)?);
    (start != end && start < MINUTES_OF_DAY).then_some(Hours(start..end))
}

fn minute(time: &str) -> Option<u16> {
    let (hour, minute) = time.trim().split_once(':')?;
    let is_number =
        |text: &str| (1..=2).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
    if !is_number(hour) || minute.len() != 2 || !is_number(minute) {
        return None;
    }
    let (hour, minute): (u16, u16) = (hour.parse().ok()?, minute.parse().ok()?);
    let of_day = hour * MINUTES_OF_HOUR + minute;
    (minute < MINUTES_OF_HOUR && of_day <= MINUTES_OF_DAY).then_some(of_day)
}

fn text(minute: u16) -> String {
    format!("{:02}:{:02}", minute / MINUTES_OF_HOUR, minute % MINUTES_OF_HOUR)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(table: &[(&str, u64)]) -> Result<RateLimitHours, HoursError> {
        let table: BTreeMap<String, u64> =
            table.iter().map(|(hours, limit)| ((*hours).to_owned(), *limit)).collect();
        table.try_into()
    }

    #[test]
    fn the_lowest_limit_of_the_hour_counts() {
        let limits = limits(&[("08:00-18:00", 100), ("12:00-13:00", 50), ("22:00-6:00", 0)]).expect("limits");
        let at = |time: &str| {
            let minute = i64::from(minute(time).expect("a time"));
            limits.at((20_000 * i64::from(MINUTES_OF_DAY) + minute) * MILLIS_OF_MINUTE, 7)
        };
        let table = [
            ("07:59", 7),
            ("08:00", 100),
            ("12:30", 50),
            ("17:59", 100),
            ("18:00", 7),
            ("23:00", 0),
            ("05:59", 0),
            ("06:00", 7),
        ];
        for (time, limit) in table {
            assert_eq!(at(time), limit, "{time}");
        }
        let written: BTreeMap<String, u64> = limits.into();
        assert_eq!(
            written.keys().map(String::as_str).collect::<Vec<_>>(),
            ["08:00-18:00", "12:00-13:00", "22:00-06:00"]
        );
    }

    #[test]
    fn other_texts_are_refused() {
        for text in
            ["8-18", "08:00", "08:00-08:00", "24:00-01:00", "08:60-09:00", "08:00-25:00", "+8:00-09:00", ""]
        {
            assert_eq!(limits(&[(text, 1)]), Err(HoursError(text.to_owned())), "{text}");
        }
    }
}
