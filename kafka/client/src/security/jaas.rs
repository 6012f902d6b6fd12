//! Parses `sasl.jaas.config` as Kafka's `JaasConfig` does. An error never quotes the text, because it holds passwords.

use std::collections::BTreeMap;
use std::fmt;
use std::iter::Peekable;

const FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

/// One entry of `sasl.jaas.config`, such as `...PlainLoginModule required username="alice" password="secret";`.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginModule {
    /// The name of its Java class.
    pub class: String,
    pub options: BTreeMap<String, String>,
}

/// Leaves out the values of the options, which are mostly passwords.
impl fmt::Debug for LoginModule {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (class, names) = (&self.class, self.options.keys());
        formatter.debug_struct("LoginModule").field("class", class).field("options", &names).finish()
    }
}

/// Why a text is not a list of login modules.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JaasError {
    #[error("the JAAS configuration ends in the middle of a quoted value")]
    OpenQuote,
    #[error(
        "the JAAS configuration ends in the middle of a login module; expected CLASS required KEY=\"VALUE\" ...;"
    )]
    NoSemicolon,
    #[error("a login module must begin with its class and one of {}", FLAGS.join(", "))]
    NoModule,
    #[error("each option of a login module must have the form KEY=\"VALUE\"")]
    NoOption,
}

#[derive(PartialEq, Eq)]
enum Token {
    Word(String),
    Equals,
    Semicolon,
}

/// Parses the value of `sasl.jaas.config`. An empty text has no modules.
///
/// # Errors
/// The text does not have the form `CLASS FLAG KEY=VALUE ...;`, once or several times.
pub fn parse_jaas(text: &str) -> Result<Vec<LoginModule>, JaasError> {
    let tokens = tokens(text)?;
    let entries = tokens.split_inclusive(|token| *token == Token::Semicolon);
    entries.map(login_module).collect()
}

fn login_module(tokens: &[Token]) -> Result<LoginModule, JaasError> {
    match tokens {
        [Token::Word(class), Token::Word(flag), options @ .., Token::Semicolon]
            if FLAGS.iter().any(|known| flag.eq_ignore_ascii_case(known)) =>
        {
            let options = options.chunks(3).map(option).collect::<Result<_, _>>()?;
            Ok(LoginModule { class: class.clone(), options })
        }
        [.., Token::Semicolon] => Err(JaasError::NoModule),
        _ => Err(JaasError::NoSemicolon),
    }
}

fn option(tokens: &[Token]) -> Result<(String, String), JaasError> {
    match tokens {
        [Token::Word(key), Token::Equals, Token::Word(value)] => Ok((key.clone(), value.clone())),
        _ => Err(JaasError::NoOption),
    }
}

fn tokens(text: &str) -> Result<Vec<Token>, JaasError> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(letter) = rest.chars().next() {
        if let Some(after) = after_comment(rest) {
            rest = after.trim_start();
            continue;
        }
        let (token, length) = match letter {
            '=' => (Token::Equals, 1),
            ';' => (Token::Semicolon, 1),
            '"' | '\'' => quoted(rest, letter)?,
            _ => unquoted(rest),
        };
        tokens.push(token);
        rest = rest[length..].trim_start();
    }
    Ok(tokens)
}

/// The text after the comment that it begins with, if it begins with one.
fn after_comment(text: &str) -> Option<&str> {
    let (inside, end) = [("//", "\n"), ("/*", "*/")]
        .into_iter()
        .find_map(|(start, end)| Some((text.strip_prefix(start)?, end)))?;
    Some(inside.split_once(end).map_or("", |(_, after)| after))
}

/// Reads the quoted word at the start of `text`, and returns it with its length in `text`.
fn quoted(text: &str, quote: char) -> Result<(Token, usize), JaasError> {
    let mut word = String::new();
    let mut letters = text.char_indices().skip(1).peekable();
    while let Some((at, letter)) = letters.next() {
        match letter {
            '\\' => word.extend(escaped(&mut letters)),
            letter if letter == quote => return Ok((Token::Word(word), at + 1)),
            letter => word.push(letter),
        }
    }
    Err(JaasError::OpenQuote)
}

/// Reads what follows a backslash, as Java's `StreamTokenizer` does.
fn escaped(letters: &mut Peekable<impl Iterator<Item = (usize, char)>>) -> Option<char> {
    let (_, first) = letters.next()?;
    if let Some(mut code) = first.to_digit(8) {
        for _ in 0..if code <= 3 { 2 } else { 1 } {
            let Some((_, digit)) = letters.next_if(|(_, digit)| digit.is_digit(8)) else { break };
            code = code * 8 + digit.to_digit(8)?;
        }
        return char::from_u32(code);
    }
    Some(match first {
        'a' => '\x07',
        'b' => '\x08',
        'f' => '\x0c',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\x0b',
        other => other,
    })
}

/// Reads up to a blank, `=` or `;`. A reference to a config provider, `${...}`, stays in one piece whatever it contains.
fn unquoted(text: &str) -> (Token, usize) {
    let mut end = 0;
    while let Some(letter) = text[end..].chars().next() {
        if letter.is_whitespace() || matches!(letter, '=' | ';') {
            break;
        }
        let reference = text[end..].starts_with("${").then(|| text[end..].find('}')).flatten();
        end += reference.map_or(letter.len_utf8(), |close| close + 1);
    }
    (Token::Word(text[..end].to_owned()), end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(text: &str) -> Vec<String> {
        let options = parse_jaas(text).expect(text).into_iter().flat_map(|module| module.options);
        options.map(|(key, value)| format!("{key}: {value}")).collect()
    }

    #[test]
    fn options_are_read_with_and_without_quotes() {
        let text = r#"a.b.PlainLoginModule required username="ü" password='p=;"\'x\t' ;"#;
        assert_eq!(options(text), ["password: p=;\"'x\t", "username: ü"]);
        let text = "M REQUIRED password=${file:/run/my secret=x:key}\n a = b;";
        assert_eq!(options(text), ["a: b", "password: ${file:/run/my secret=x:key}"]);
    }

    #[test]
    fn comments_and_escapes_are_those_of_java() {
        let text = "M required /* a=1 */ b=2 //c=3 d=4\n e=\"a\\101\\477\\v//\"; // end";
        assert_eq!(options(text), ["b: 2", "e: aA'7\x0b//"]);
    }

    #[test]
    fn a_text_can_have_any_number_of_modules() {
        assert_eq!(parse_jaas(" "), Ok(Vec::new()));
        let modules = parse_jaas("M required; N optional password=canary;").expect("two modules");
        assert_eq!(modules.iter().map(|module| module.class.as_str()).collect::<Vec<_>>(), ["M", "N"]);
        assert!(!format!("{modules:?}").contains("canary"));
    }

    #[test]
    fn malformed_texts_are_refused() {
        for (text, error) in [
            ("M", JaasError::NoSemicolon),
            ("M required a=", JaasError::NoSemicolon),
            ("M required; N required", JaasError::NoSemicolon),
            ("M required a=\"x;", JaasError::OpenQuote),
            ("M required a=\"x\\", JaasError::OpenQuote),
            (";", JaasError::NoModule),
            ("M;", JaasError::NoModule),
            ("M always;", JaasError::NoModule),
            ("M required a;", JaasError::NoOption),
            ("M required a b;", JaasError::NoOption),
            ("M required a = ;", JaasError::NoOption),
        ] {
            assert_eq!(parse_jaas(text), Err(error), "{text}");
        }
    }
}
