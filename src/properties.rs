//! Java properties files, with the line of each entry and without showing their secrets.

use std::collections::BTreeMap;

use encoding_rs::UTF_8;
use java_properties::{LineContent, PropertiesIter};
use strait_client::{EncodingError, decode_properties};

/// One pair of key and value; later ones win over earlier ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) key: String,
    pub(crate) value: String,
    /// Where its first line stands, from 1.
    pub(crate) line: usize,
}

/// Why a file can't be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PropertiesError {
    /// What follows the `\u` is not shown, because it may be part of a secret.
    #[error(
        "line {line}: `\\u` needs four hexadecimal digits that name a whole character; write a backslash as `\\\\`"
    )]
    Escape { line: usize },
    #[error(transparent)]
    Encoding(#[from] EncodingError),
}

/// All pairs in the order of the file.
pub(crate) fn parse(bytes: &[u8]) -> Result<Vec<Entry>, PropertiesError> {
    parse_text(&decode_properties(bytes)?)
}

/// The same for a file of settings, whose unknown keys are shown to the user. A secret that an editor wrapped onto a line of its own
/// would be such a key, so it is replaced by a description.
pub(crate) fn parse_settings(bytes: &[u8]) -> Result<Vec<Entry>, PropertiesError> {
    let text = decode_properties(bytes)?;
    let (lines, mut entries, mut follows_secret) = (natural_lines(&text), parse_text(&text)?, false);
    for Entry { key, value, line } in &mut entries {
        if follows_secret && is_bare_word(lines[*line - 1]) {
            *key = format!("(line {line}, which is not shown because it may continue the secret before it)");
            value.clear();
        } else {
            follows_secret = is_secret(key);
        }
    }
    Ok(entries)
}

/// Whether a key, or any text, suggests a secret value.
pub(crate) fn is_secret(key: &str) -> bool {
    ["password", "jaas", "secret", "passphrase", "ssl.keystore.key", "auth.user.info"]
        .iter()
        .any(|word| key.contains(word))
}

/// Whether a line has no separator, apart from the padding of Base64. `topics=` is a key with an empty value.
fn is_bare_word(text: &str) -> bool {
    let text = text.trim();
    let (key, rest) = text.split_at(text.find(['=', ':', ' ', '\t']).unwrap_or(text.len()));
    let is_base64 = !key.contains('.') && key.contains(|letter: char| !letter.is_ascii_lowercase());
    rest.is_empty() || is_base64 && matches!(rest, "=" | "==")
}

/// All pairs of a file that is already decoded.
pub(crate) fn parse_text(text: &str) -> Result<Vec<Entry>, PropertiesError> {
    // The library would drop a last line that ends with a backslash.
    let (lines, ended, mut entries) = (natural_lines(text), format!("{text}\n"), Vec::new());
    for parsed in PropertiesIter::new_with_encoding(ended.as_bytes(), UTF_8) {
        match parsed.map(|parsed| (parsed.line_number(), parsed.consume_content())) {
            Ok((line, LineContent::KVPair(key, value))) => entries.push(Entry { key, value, line }),
            Ok((_, LineContent::Comment(_))) => {}
            Err(error) => {
                // Unlike Java, the library also reads the escapes of a comment, such as `# C:\users`.
                let line = error.line_number().unwrap_or(1);
                if !lines[line - 1].trim_start().starts_with(['#', '!']) {
                    return Err(PropertiesError::Escape { line });
                }
            }
        }
    }
    Ok(entries)
}

/// Keys that are given more than once, each with its lines. The last one counts.
pub(crate) fn repeated(entries: &[Entry]) -> Vec<(&str, Vec<usize>)> {
    let mut lines: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for Entry { key, line, .. } in entries {
        lines.entry(key).or_default().push(*line);
    }
    lines.into_iter().filter(|(_, lines)| lines.len() > 1).collect()
}

/// Warns of keys that are given more than once.
pub(crate) fn tell_repeated(entries: &[Entry]) {
    for (key, lines) in repeated(entries) {
        tracing::warn!(key, ?lines, "this configuration key is set more than once: the last value applies");
    }
}

/// `\r\n`, `\n` and `\r` each end a line.
fn natural_lines(text: &str) -> Vec<&str> {
    text.split('\n').flat_map(|line| line.strip_suffix('\r').unwrap_or(line).split('\r')).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str) -> Vec<(String, String)> {
        let entries = parse(text.as_bytes()).expect("a properties file");
        entries.into_iter().map(|entry| (entry.key, entry.value)).collect()
    }

    fn assert_pair(text: &str, key: &str, value: &str) {
        assert_eq!(pairs(text), [(key.to_owned(), value.to_owned())], "{text:?}");
    }

    #[test]
    fn a_secret_on_its_own_line_does_not_become_a_key() {
        for (text, is_hidden) in [
            ("ssl.key.password=\nhunter", true),
            ("ssl.key.password=one\ntwo\nhunter.3", true),
            ("ssl.key.password=\nhunter2==", true),
            ("ssl.key.password=one\nhunter=", false),
            ("ssl.key.password=one\nhunter=2", false),
            ("ssl.key.password=one\nacks=all\nhunter", false),
        ] {
            let last = parse_settings(text.as_bytes()).expect("a file").pop().expect("an entry");
            assert_eq!(!last.key.contains("hunter"), is_hidden, "{text:?}: {last:?}");
        }
    }

    #[test]
    fn separators_are_equals_colon_and_blank() {
        for text in ["a=b", "a = b", "a:b", "a : b", "a b", "a\tb", "  a   =   b", "a\u{c}b"] {
            assert_pair(text, "a", "b");
        }
        assert_pair("a", "a", "");
        assert_pair("a==b", "a", "=b");
        assert_pair("a = = b", "a", "= b");
        assert_pair("a->b.enabled = true", "a->b.enabled", "true");
        assert_pair("a = b ", "a", "b ");
    }

    #[test]
    fn comments_and_blank_lines_are_left_out() {
        assert_pair("# one\n ! two\n\n \t\na=b # not a comment\n", "a", "b # not a comment");
    }

    #[test]
    fn a_backslash_at_the_end_continues_the_line() {
        assert_pair("a = b,\\\n   c,\\\r\n\td", "a", "b,c,d");
        assert_pair("a = b\\\\\n", "a", "b\\");
        assert_pair("a = b\\\n# no comment", "a", "b# no comment");
        assert_pair("a = b\\", "a", "b");
        assert_eq!(pairs("a=\\\n\nb=c").len(), 2);
    }

    #[test]
    fn escapes_are_replaced() {
        assert_pair(r"a\=b\:c\ d = \t\n\r\f\\\q", "a=b:c d", "\t\n\r\u{c}\\q");
        assert_pair(r"a = \u00e9", "a", "é");
        assert_pair("# C:\\users\ra = b", "a", "b");
        assert_pair(r"topics.exclude = .*[\-\.]internal", "topics.exclude", ".*[-.]internal");
    }

    #[test]
    fn bytes_are_latin_1_unless_they_are_marked() {
        for bytes in [&b"a = caf\xe9"[..], b"\xef\xbb\xbfa = caf\xc3\xa9", b"\xff\xfea\0=\0c\0a\0f\0\xe9\0"] {
            let entries = parse(bytes).expect("a properties file");
            assert_eq!((entries[0].key.as_str(), entries[0].value.as_str()), ("a", "café"));
        }
    }

    #[test]
    fn keys_that_are_given_twice_are_found() {
        let entries = parse(b"a = 1\nb = 1\na = 2\nc = 1\na : 3").expect("a properties file");
        assert_eq!(repeated(&entries), [("a", vec![1, 3, 5])]);
    }

    #[test]
    fn a_broken_escape_is_named_with_its_line() {
        let error = parse(b"a = b\nc = \\u12g4").expect_err("no escape");
        assert_eq!(error, PropertiesError::Escape { line: 2 });
        let error = parse(br"a = \uD83D\uDE00").expect_err("halves of a character");
        assert_eq!(error, PropertiesError::Escape { line: 1 });
        let error = parse(b"a = \\u12").expect_err("too short");
        assert_eq!(error, PropertiesError::Escape { line: 1 });
    }

    #[test]
    fn lines_are_counted() {
        let entries = parse(b"# x\na = b\\\n c\nd = e").expect("a properties file");
        assert_eq!(entries.iter().map(|entry| entry.line).collect::<Vec<_>>(), [2, 4]);
    }
}
