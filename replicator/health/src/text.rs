//! Numbers and sentences for people.

pub(crate) fn counted(count: impl ToString, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// It is rounded up, so that it never understates a loss.
pub(crate) fn duration(seconds: f64) -> String {
    let (unit, name) = [(86_400.0, "days"), (3_600.0, "h"), (60.0, "min")]
        .into_iter()
        .find(|(unit, _)| seconds >= 2.0 * unit)
        .unwrap_or((1.0, "s"));
    format!("{} {name}", (seconds / unit).ceil())
}

/// Makes a sentence of a phrase that begins with an ordinary word.
pub(crate) fn sentence(phrase: &str) -> String {
    let mut letters = phrase.trim_end_matches('.').chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).chain(['.']).collect()
}
