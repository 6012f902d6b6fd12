//! Numbers, sizes, durations and times as people read them.

use maud::{Html, html};
use strait_health::timestamp;

/// What is shown where nothing is known.
pub(crate) const UNKNOWN: &str = "unknown";

/// `1234567` as `1,234,567`.
pub(crate) fn grouped(number: i64) -> String {
    let digits = number.unsigned_abs().to_string();
    let mut text = String::from(if number < 0 { "-" } else { "" });
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

pub(crate) fn count(number: usize) -> String {
    grouped(i64::try_from(number).unwrap_or(i64::MAX))
}

pub(crate) fn total(number: u64) -> String {
    grouped(i64::try_from(number).unwrap_or(i64::MAX))
}

/// `1 broker`, `3 brokers`.
pub(crate) fn plural(number: usize, noun: &str) -> String {
    format!("{} {noun}{}", count(number), if number == 1 { "" } else { "s" })
}

pub(crate) fn records(number: Option<i64>) -> String {
    number.map_or_else(|| UNKNOWN.to_owned(), grouped)
}

/// Whole numbers from 10 on, one digit behind the point below.
pub(crate) fn per_second(rate: f64) -> String {
    format!("{}/s", number(rate))
}

fn number(value: f64) -> String {
    match value {
        value if value >= 9.95 => grouped(value.round() as i64),
        value if value < 0.05 => "0".to_owned(),
        value => format!("{value:.1}"),
    }
}

/// In powers of 1000, as networks are measured.
pub(crate) fn bytes_per_second(rate: f64) -> String {
    const UNITS: [&str; 5] = ["B", "kB", "MB", "GB", "TB"];
    let mut rate = rate.max(0.0);
    let mut unit = 0;
    while rate >= 999.5 && unit + 1 < UNITS.len() {
        rate /= 1000.0;
        unit += 1;
    }
    format!("{} {}/s", number(rate), UNITS.get(unit).copied().unwrap_or_default())
}

/// The two largest units.
pub(crate) fn duration(seconds: f64) -> String {
    let whole = seconds.max(0.0).round() as u64;
    let (minutes, hours, days) = (whole / 60, whole / 3_600, whole / 86_400);
    match () {
        () if days > 0 => format!("{days} d {} h", hours % 24),
        () if hours > 0 => format!("{hours} h {} min", minutes % 60),
        () if minutes > 0 => format!("{minutes} min {} s", whole % 60),
        () => format!("{whole} s"),
    }
}

pub(crate) fn lag(seconds: Option<f64>) -> String {
    seconds.map_or_else(|| UNKNOWN.to_owned(), duration)
}

/// Text that others chose, such as a name. Words stay whole unless they are too long for a phone; those may break after
/// punctuation. Characters that would reorder the text around them are shown as escapes.
pub(crate) fn name(text: &str) -> Html {
    const LONGEST_WORD: usize = 24;
    let (mut pieces, mut piece) = (Vec::new(), String::new());
    for word in text.split_inclusive(char::is_whitespace) {
        let (is_long, mut unbroken) = (word.trim_end().chars().count() > LONGEST_WORD, 0);
        for letter in word.chars() {
            match letter {
                '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => piece.extend(letter.escape_unicode()),
                _ => piece.push(letter),
            }
            unbroken = if letter == '-' { 0 } else { unbroken + 1 };
            if is_long && (unbroken == LONGEST_WORD || "._/,:=".contains(letter)) {
                pieces.push(std::mem::take(&mut piece));
                unbroken = 0;
            }
        }
    }
    html! { @for earlier in pieces { (earlier) wbr; } (piece) }
}

/// A message of the daemon, with what it has between backticks shown as code.
pub(crate) fn prose(text: &str) -> Html {
    let is_paired = text.matches('`').count().is_multiple_of(2);
    html! {
        @if is_paired {
            @for (index, part) in text.split('`').enumerate() { @if index % 2 == 1 { code { (name(part)) } } @else { (name(part)) } }
        } @else {
            (name(text))
        }
    }
}

/// The time of day in UTC, with its date unless it is today's.
pub(crate) fn clock(at_ms: i64, now_ms: i64) -> String {
    let text = timestamp(at_ms);
    let (day, rest) = text.split_once('T').unwrap_or((&text, ""));
    let time = rest.trim_end_matches('Z');
    if timestamp(now_ms).starts_with(day) { time.to_owned() } else { format!("{day} {time}") }
}

/// A time with how long ago it was.
pub(crate) fn time(at_ms: i64, now_ms: i64) -> Html {
    let ago = duration((now_ms - at_ms) as f64 / 1000.0);
    html! { time datetime=(timestamp(at_ms)) title={ (ago) " ago" } { (clock(at_ms, now_ms)) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_read_at_a_glance() {
        let table = [
            (0, "0"),
            (999, "999"),
            (1_000, "1,000"),
            (-1_234_567, "-1,234,567"),
            (i64::MIN, "-9,223,372,036,854,775,808"),
        ];
        for (number, text) in table {
            assert_eq!(grouped(number), text);
        }
        for (rate, text) in [
            (0.0, "0/s"),
            (0.04, "0/s"),
            (0.2, "0.2/s"),
            (9.96, "10/s"),
            (12_345.6, "12,346/s"),
            (f64::NAN, "NaN/s"),
        ] {
            assert_eq!(per_second(rate), text);
        }
        let table = [
            (0.0, "0 B/s"),
            (999.0, "999 B/s"),
            (999.7, "1.0 kB/s"),
            (12_500_000.0, "13 MB/s"),
            (-1.0, "0 B/s"),
            (1e18, "1,000,000 TB/s"),
        ];
        for (rate, text) in table {
            assert_eq!(bytes_per_second(rate), text);
        }
    }

    #[test]
    fn backticks_become_code_and_their_content_stays_text() {
        assert_eq!(prose("run `a <b>` now").into_string(), "run <code>a &lt;b&gt;</code> now");
        assert_eq!(prose("it`s").into_string(), "it`s");
    }

    #[test]
    fn only_long_names_can_break() {
        for (text, shown) in [
            ("1,234 at 127.0.0.1:9092", "1,234 at 127.0.0.1:9092"),
            ("payments.settlement_requests", "payments.<wbr>settlement_<wbr>requests"),
            ("abcdefghijklmnopqrstuvwxyz", "abcdefghijklmnopqrstuvwx<wbr>yz"),
            ("a\u{202e}<b>", "a\\u{202e}&lt;b&gt;"),
        ] {
            assert_eq!(name(text).into_string(), shown);
        }
    }

    #[test]
    fn durations_have_two_units() {
        let table = [
            (0.4, "0 s"),
            (59.0, "59 s"),
            (61.0, "1 min 1 s"),
            (3_600.0, "1 h 0 min"),
            (100_000.0, "1 d 3 h"),
            (-5.0, "0 s"),
        ];
        for (seconds, text) in table {
            assert_eq!(duration(seconds), text);
        }
    }

    #[test]
    fn times_have_a_date_unless_it_is_today() {
        let now = 1_798_115_465_000;
        assert_eq!(clock(now, now), "12:31:05");
        assert_eq!(clock(now - 86_400_000, now), "2026-12-23 12:31:05");
        assert_eq!(clock(-1, now), "1970-01-01 00:00:00");
        assert_eq!(clock(i64::MAX, now), "9999-12-31 23:59:59");
        assert_eq!(
            time(now - 61_000, now).into_string(),
            r#"<time datetime="2026-12-24T12:30:04Z" title="1 min 1 s ago">12:30:04</time>"#
        );
    }
}
