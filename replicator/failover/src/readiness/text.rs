//! Numbers and lists as the checks write them.

use std::fmt::Display;

/// Names of a list; of the others there is only the number.
const NAMED: usize = 3;

/// The two largest units; below 10 seconds with one digit behind the point.
pub(super) fn seconds(seconds: f64) -> String {
    let seconds = seconds.max(0.0);
    let whole = seconds.round() as u64;
    let (minutes, hours, days) = (whole / 60, whole / 3_600, whole / 86_400);
    match () {
        () if seconds < 9.95 => format!("{seconds:.1} s"),
        () if days > 0 => format!("{days} d {} h", hours % 24),
        () if hours > 0 => format!("{hours} h {} min", minutes % 60),
        () if minutes > 0 => format!("{minutes} min {} s", whole % 60),
        () => format!("{whole} s"),
    }
}

/// From one time to another, milliseconds since 1970.
pub(crate) fn between(from_ms: i64, to_ms: i64) -> String {
    seconds(to_ms.saturating_sub(from_ms) as f64 / 1_000.0)
}

/// In powers of 1024.
pub(super) fn bytes(bytes: i64) -> String {
    const UNITS: [&str; 5] = ["B", "KiB", "MiB", "GiB", "TiB"];
    let (mut value, mut unit) = (bytes.max(0) as f64, 0);
    while value >= 1_024.0 && unit + 1 < UNITS.len() {
        value /= 1_024.0;
        unit += 1;
    }
    let digits = usize::from(unit > 0 && value < 10.0);
    format!("{value:.digits$} {}", UNITS.get(unit).copied().unwrap_or_default())
}

/// The first of a list, and how many more there are.
pub(crate) fn some_of<T: Display>(items: impl IntoIterator<Item = T>) -> String {
    let mut items = items.into_iter();
    let named: Vec<String> = items.by_ref().take(NAMED).map(|item| item.to_string()).collect();
    match items.count() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

/// `1 partition`, `3 partitions`.
pub fn counted(count: usize, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_short() {
        for (value, text) in [
            (0.0, "0.0 s"),
            (-1.0, "0.0 s"),
            (9.96, "10 s"),
            (200.4, "3 min 20 s"),
            (7_500.0, "2 h 5 min"),
            (90_000.0, "1 d 1 h"),
        ] {
            assert_eq!(seconds(value), text);
        }
        for (value, text) in
            [(0, "0 B"), (-5, "0 B"), (1_536, "1.5 KiB"), (50 << 30, "50 GiB"), (i64::MAX, "8388608 TiB")]
        {
            assert_eq!(bytes(value), text);
        }
    }

    #[test]
    fn long_lists_are_cut() {
        assert_eq!(some_of(["a", "b", "c"]), "a, b, c");
        assert_eq!(some_of(["a", "b", "c", "d", "e"]), "a, b, c and 2 more");
        assert_eq!((counted(1, "group"), counted(0, "group")), ("1 group".to_owned(), "0 groups".to_owned()));
    }
}
