//! Standard output and standard error of all commands. A reader that goes away, as `head` does, ends a command quietly,
//! as it ends any Unix tool.
//!
//! Texts contain names that a cluster's clients have chosen, so only [`write`] lets control characters pass.

use std::fmt::Write as _;
use std::io::{self, ErrorKind, Write};

use strait_failover::report::{is_unprintable, printable};

/// What a shell shows for a program that SIGPIPE ended.
pub(crate) const READER_GONE: u8 = 128 + 13;

/// Nobody reads standard output any more.
#[derive(Debug, thiserror::Error)]
#[error("standard output was closed")]
struct ReaderGone;

/// Writes a text to standard output. Its error ends the program without a word where the reader went away.
pub(crate) fn print(text: &str) -> io::Result<()> {
    write(|out| out.write_all(escaped(text).as_bytes()))
}

/// The same with an end of the line.
pub(crate) fn print_line(text: &str) -> io::Result<()> {
    write(|out| writeln!(out, "{}", escaped(text)))
}

/// Gives standard output to `writer`, and flushes it.
pub(crate) fn write(writer: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let mut out = io::BufWriter::new(io::stdout().lock());
    writer(&mut out).and_then(|()| out.flush()).map_err(|error| match error.kind() {
        ErrorKind::BrokenPipe => io::Error::new(ErrorKind::BrokenPipe, ReaderGone),
        _ => error,
    })
}

/// Whether a command failed only since nobody reads what it prints.
pub(crate) fn is_reader_gone(error: &anyhow::Error) -> bool {
    let of_output = |cause: &(dyn std::error::Error + 'static)| {
        cause.downcast_ref::<io::Error>()?.get_ref().map(|inner| inner.is::<ReaderGone>())
    };
    error.chain().any(|cause| of_output(cause) == Some(true))
}

/// Exactly one line for a person on standard error; whether somebody reads it changes nothing.
pub(crate) fn tell(line: &str) {
    let _ = writeln!(io::stderr().lock(), "{}", printable(line));
}

/// Several lines. The caller has made sure that no line break comes from a cluster or a daemon.
pub(crate) fn tell_lines(text: &str) {
    text.lines().for_each(tell);
}

/// Escapes what is unprintable, except for line breaks and tabs, in the form that strings have in JSON, YAML and TOML.
pub(crate) fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for letter in text.chars() {
        if is_unprintable(letter) && !matches!(letter, '\n' | '\t') {
            let _ = write!(escaped, "\\u{:04x}", u32::from(letter));
        } else {
            escaped.push(letter);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_reader_of_ours_that_went_away_is_no_failure() {
        let ours = io::Error::new(ErrorKind::BrokenPipe, ReaderGone);
        assert!(is_reader_gone(&anyhow::Error::from(ours).context("a table")));
        let of_a_connection = io::Error::from(ErrorKind::BrokenPipe);
        assert!(!is_reader_gone(&of_a_connection.into()));
    }
}
