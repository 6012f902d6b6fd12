//! Text files in UTF-8, or in UTF-16 with a byte-order mark, as Windows writes them. The mark is removed.

use encoding_rs::mem::decode_latin1;
use encoding_rs::{Encoding, UTF_8};

/// Why a file is not valid text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EncodingError {
    #[error("line {line} is not valid {encoding}: save the file as UTF-8")]
    Malformed { line: usize, encoding: &'static str },
    #[error(
        "line {line} has a zero byte, as in UTF-32 or in UTF-16 without a byte-order mark: save the file as UTF-8"
    )]
    ZeroByte { line: usize },
}

/// The text of a file.
pub fn decode_text(bytes: &[u8]) -> Result<String, EncodingError> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    let text = without_zeros(text.into_owned())?;
    match is_malformed.then(|| line_of(char::REPLACEMENT_CHARACTER, &text)).flatten() {
        Some(line) => Err(EncodingError::Malformed { line, encoding: encoding.name() }),
        None => Ok(text),
    }
}

/// The text of a Java properties file, which is in ISO 8859-1 unless it has a byte-order mark.
pub fn decode_properties(bytes: &[u8]) -> Result<String, EncodingError> {
    if has_mark(bytes) { decode_text(bytes) } else { without_zeros(decode_latin1(bytes).into_owned()) }
}

/// Whether a file begins with a byte-order mark.
pub(crate) fn has_mark(bytes: &[u8]) -> bool {
    Encoding::for_bom(bytes).is_some()
}

/// A file in a wider encoding can be valid in a narrower one, and would be misread.
fn without_zeros(text: String) -> Result<String, EncodingError> {
    line_of('\0', &text).map_or(Ok(text), |line| Err(EncodingError::ZeroByte { line }))
}

fn line_of(letter: char, text: &str) -> Option<usize> {
    text.lines().position(|line| line.contains(letter)).map(|index| index + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn units(text: &str, bytes_of: impl Fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes_of).collect()
    }

    #[test]
    fn a_text_is_the_same_in_each_encoding() {
        let text = "clusters = a, b\r\n# é 😀\n";
        let (little, big) = (units(text, u16::to_le_bytes), units(text, u16::to_be_bytes));
        let saved = [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            [b"\xff\xfe", little.as_slice()].concat(),
            [b"\xfe\xff", big.as_slice()].concat(),
        ];
        for (number, bytes) in saved.iter().enumerate() {
            assert_eq!(decode_text(bytes).as_deref(), Ok(text), "{number}");
            if number > 0 {
                assert_eq!(decode_properties(bytes).as_deref(), Ok(text), "{number}");
            }
        }
        for short in ["", "a"] {
            assert_eq!(decode_text(short.as_bytes()).as_deref(), Ok(short));
        }
        assert_eq!(decode_properties(b"caf\xe9").as_deref(), Ok("café"));
    }

    #[test]
    fn errors_have_the_line() {
        let table: [(&[u8], &str); 4] = [
            (b"a = b\nc = caf\xe9", "line 2 is not valid UTF-8"),
            (b"\xef\xbb\xbfa\xff", "line 1 is not valid UTF-8"),
            (b"\xff\xfea\0\n\0b", "line 2 is not valid UTF-16"),
            (b"\xff\xfea\0\x00\xd8a\0", "line 1 is not valid UTF-16"),
        ];
        for (bytes, part) in table {
            let error = decode_text(bytes).expect_err(part).to_string();
            assert!(error.starts_with(part), "{error}");
        }
    }

    #[test]
    fn an_encoding_is_not_guessed() {
        let utf_32 = "\u{feff}a = é".chars().flat_map(|letter| u32::from(letter).to_le_bytes()).collect();
        for bytes in [units("a = é", u16::to_le_bytes), units("a = é", u16::to_be_bytes), utf_32] {
            assert_eq!(decode_text(&bytes), Err(EncodingError::ZeroByte { line: 1 }));
            assert_eq!(decode_properties(&bytes), Err(EncodingError::ZeroByte { line: 1 }));
        }
    }
}
