//! Names and reasons come from clusters and their clients. Nothing in them may control a terminal, begin a line, or reorder the text
//! around them.

/// Whether a character is a control character, or one of Unicode's line separators or direction marks.
pub fn is_unprintable(letter: char) -> bool {
    letter.is_control()
        || matches!(letter, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// The text as a part of one line. Line breaks and tabs become spaces, and other such characters are escaped.
pub fn printable(text: &str) -> String {
    let mut line = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '\n' | '\t' => line.push(' '),
            letter if is_unprintable(letter) => line.extend(letter.escape_default()),
            letter => line.push(letter),
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_a_part_of_one_line() {
        for (name, expected) in [
            ("billing\u{1b}[2J\nresult: passed", r"billing\u{1b}[2J result: passed"),
            ("a\rb\tc\0", r"a\rb c\u{0}"),
            ("\u{7f}\u{85}\u{9b}", r"\u{7f}\u{85}\u{9b}"),
            ("\u{2028}\u{202e}\u{2066}\u{200f}", r"\u{2028}\u{202e}\u{2066}\u{200f}"),
            ("gr\u{fc}n \u{6ce8} \"a\\b\"", "gr\u{fc}n \u{6ce8} \"a\\b\""),
        ] {
            assert_eq!(printable(name), expected);
            assert_eq!(printable(expected), expected);
        }
    }
}
