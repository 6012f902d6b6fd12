//! Text files in UTF-8, or in UTF-16 as Windows writes them. Byte-order marks are removed.

/// Why a file is not valid text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EncodingError {
    #[error("line {line} has the byte 0x{byte:02X}, which is not UTF-8: save the file as UTF-8")]
    NotUtf8 { line: usize, byte: u8 },
    #[error("the file starts as UTF-16, but line {line} is not valid UTF-16: save the file as UTF-8")]
    NotUtf16 { line: usize },
    #[error("the file is encoded in UTF-32: save the file as UTF-8")]
    Utf32,
}

/// The encoding of a file by its first bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mark {
    Utf8,
    Utf16(Order),
    Utf32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Order {
    Little,
    Big,
}

/// The text of a file.
pub fn decode_text(bytes: &[u8]) -> Result<String, EncodingError> {
    match mark(bytes) {
        Some((mark, length)) => decode_marked(mark, &bytes[length..]),
        None => utf_8(bytes),
    }
}

/// The text of a Java properties file, which is in ISO 8859-1 without a byte-order mark.
pub fn decode_properties(bytes: &[u8]) -> Result<String, EncodingError> {
    match mark(bytes) {
        Some((mark, length)) => decode_marked(mark, &bytes[length..]),
        None => Ok(bytes.iter().map(|byte| char::from(*byte)).collect()),
    }
}

/// Whether a file begins with a byte-order mark.
pub(crate) fn has_mark(bytes: &[u8]) -> bool {
    mark(bytes).is_some_and(|(_, length)| length > 0)
}

/// The encoding, and the length of its byte-order mark. UTF-16 without one is detected by a zero byte in the first
/// letter.
fn mark(bytes: &[u8]) -> Option<(Mark, usize)> {
    match bytes {
        [0xef, 0xbb, 0xbf, ..] => Some((Mark::Utf8, 3)),
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => Some((Mark::Utf32, 4)),
        [0xff, 0xfe, ..] => Some((Mark::Utf16(Order::Little), 2)),
        [0xfe, 0xff, ..] => Some((Mark::Utf16(Order::Big), 2)),
        [0, 0, 0, 1..=255, ..] | [1..=255, 0, 0, 0, ..] => Some((Mark::Utf32, 0)),
        [1..=255, 0, ..] => Some((Mark::Utf16(Order::Little), 0)),
        [0, 1..=255, ..] => Some((Mark::Utf16(Order::Big), 0)),
        _ => None,
    }
}

fn decode_marked(mark: Mark, bytes: &[u8]) -> Result<String, EncodingError> {
    match mark {
        Mark::Utf8 => utf_8(bytes),
        Mark::Utf16(order) => utf_16(order, bytes),
        Mark::Utf32 => Err(EncodingError::Utf32),
    }
}

fn utf_8(bytes: &[u8]) -> Result<String, EncodingError> {
    match std::str::from_utf8(bytes) {
        Ok(text) => Ok(text.to_owned()),
        Err(error) => {
            let (before, rest) = bytes.split_at(error.valid_up_to());
            let line = 1 + before.iter().filter(|byte| **byte == b'\n').count();
            Err(EncodingError::NotUtf8 { line, byte: rest.first().copied().unwrap_or_default() })
        }
    }
}

fn utf_16(order: Order, bytes: &[u8]) -> Result<String, EncodingError> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let unit = |pair: &[u8; 2]| match order {
        Order::Little => u16::from_le_bytes(*pair),
        Order::Big => u16::from_be_bytes(*pair),
    };
    let mut text = String::with_capacity(bytes.len());
    for letter in char::decode_utf16(pairs.iter().map(unit)) {
        match letter {
            Ok(letter) => text.push(letter),
            Err(_) => return Err(EncodingError::NotUtf16 { line: last_line(&text) }),
        }
    }
    if rest.is_empty() { Ok(text) } else { Err(EncodingError::NotUtf16 { line: last_line(&text) }) }
}

fn last_line(text: &str) -> usize {
    1 + text.matches('\n').count()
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
            little,
            big,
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
        let utf_32 = |text: &str| text.chars().flat_map(|letter| u32::from(letter).to_le_bytes()).collect();
        let table: [(Vec<u8>, &str); 5] = [
            (b"a = b\nc = caf\xe9".to_vec(), "line 2 has the byte 0xE9, which is not UTF-8"),
            (b"\xef\xbb\xbfa\xff".to_vec(), "line 1 has the byte 0xFF"),
            (b"\xff\xfea\0\n\0b".to_vec(), "the file starts as UTF-16, but line 2 is not valid"),
            (b"\xff\xfea\0\x00\xd8a\0".to_vec(), "the file starts as UTF-16, but line 1 is not valid"),
            (utf_32("a = b"), "the file is encoded in UTF-32"),
        ];
        for (bytes, part) in table {
            let error = decode_text(&bytes).expect_err(part).to_string();
            assert!(error.starts_with(part), "{error}");
        }
    }
}
