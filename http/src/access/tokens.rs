//! The file of tokens: a line for each, with name, role and secret.

use std::fmt;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};

use super::ANONYMOUS;
use super::rules::Role;

/// Characters of a name.
const LONGEST_NAME: usize = 200;
/// A shorter secret can be guessed. It is accepted with a warning, because earlier versions accepted it.
const SHORTEST_SAFE_SECRET: usize = 16;
const HASH: &str = "sha256:";
/// In place of a secret: the name is that of a client certificate.
const CERTIFICATE: &str = "certificate";
/// As a name, every certificate.
const ANY: &str = "*";

type Hash = [u8; 32];

/// Everybody who may call, without their secrets.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Tokens {
    by_hash: Vec<(Hash, Known)>,
    by_certificate: Vec<Known>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Known {
    pub(super) name: String,
    pub(super) role: Role,
}

/// A line that can't be used. It does not have the line's text, which may be a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum TokensError {
    #[error("line {line} must be NAME ROLE SECRET")]
    Fields { line: usize },
    #[error("line {line}: the second word is the role, and must be viewer, operator or admin")]
    Role { line: usize },
    #[error(
        "line {line}: a name must be 1 to 200 characters without control characters, and not `anonymous`"
    )]
    Name { line: usize },
    #[error("line {line}: a secret must be ASCII text, or `sha256:` followed by 64 hexadecimal digits")]
    Secret { line: usize },
    #[error("line {line} has the same secret or certificate as line {first}")]
    Twice { line: usize, first: usize },
    #[error("the file has no token; each line must be NAME ROLE SECRET")]
    Empty,
}

impl Tokens {
    /// Reads the text of a file. Empty lines and those that begin with `#` are left out.
    pub(super) fn parse(text: &str) -> Result<Self, TokensError> {
        let mut tokens = Self { by_hash: Vec::new(), by_certificate: Vec::new() };
        // The lines of both lists.
        let (mut hashes, mut certificates) = (Vec::new(), Vec::new());
        for (index, text) in text.lines().enumerate() {
            let (line, text) = (index + 1, text.trim());
            if text.is_empty() || text.starts_with('#') {
                continue;
            }
            let (name, role, secret) = fields(text).ok_or(TokensError::Fields { line })?;
            let role = Role::ALL.into_iter().find(|known| known.name().eq_ignore_ascii_case(role));
            let role = role.ok_or(TokensError::Role { line })?;
            if !is_name(name) {
                return Err(TokensError::Name { line });
            }
            let known = Known { name: name.to_owned(), role };
            if secret.eq_ignore_ascii_case(CERTIFICATE) {
                let first = tokens.by_certificate.iter().position(|other| other.name == known.name);
                is_first(first, &certificates, line)?;
                tokens.by_certificate.push(known);
                certificates.push(line);
                continue;
            }
            let hash = hash_of(secret).ok_or(TokensError::Secret { line })?;
            if secret.len() < SHORTEST_SAFE_SECRET {
                tracing::warn!(
                    line,
                    "a token's secret has fewer than {SHORTEST_SAFE_SECRET} characters and can be guessed; replace it, for example with the output of `openssl rand -hex 32`"
                );
            }
            is_first(tokens.by_hash.iter().position(|(other, _)| *other == hash), &hashes, line)?;
            tokens.by_hash.push((hash, known));
            hashes.push(line);
        }
        if tokens.by_hash.is_empty() && tokens.by_certificate.is_empty() {
            return Err(TokensError::Empty);
        }
        Ok(tokens)
    }

    /// One token, with the name and the role `admin`.
    pub(super) fn of_admin(secret: &str) -> Self {
        let known = Known { name: Role::Admin.name().to_owned(), role: Role::Admin };
        let hash = digest(&SHA256, secret.as_bytes()).as_ref().try_into().ok();
        Self { by_hash: Vec::from_iter(hash.map(|hash| (hash, known))), by_certificate: Vec::new() }
    }

    /// Whose token this is. Takes equally long whichever it is.
    pub(super) fn find(&self, secret: &[u8]) -> Option<&Known> {
        let hash = digest(&SHA256, secret);
        let mut found = None;
        for (other, known) in &self.by_hash {
            if verify_slices_are_equal(other, hash.as_ref()).is_ok() {
                found = Some(known);
            }
        }
        found
    }

    /// The line for a certificate's subject, such as `CN=alice,O=Example`: the same text, its common name, or `*`.
    pub(super) fn find_certificate(&self, subject: &str, common_name: Option<&str>) -> Option<&Known> {
        let find = |name: &str| self.by_certificate.iter().find(|known| known.name == name);
        find(subject).or_else(|| common_name.and_then(find)).or_else(|| find(ANY))
    }
}

impl fmt::Debug for Tokens {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let known = self.by_hash.iter().map(|(_, known)| known).chain(&self.by_certificate);
        formatter.debug_list().entries(known).finish()
    }
}

/// Three words; what follows them may only be a comment. A name with blanks is in quotes.
fn fields(text: &str) -> Option<(&str, &str, &str)> {
    let (name, rest) = match text.strip_prefix('"') {
        Some(quoted) => quoted.split_once('"')?,
        None => text.split_once(char::is_whitespace)?,
    };
    let mut words = rest.split_whitespace();
    let (role, secret) = (words.next()?, words.next()?);
    words.next().is_none_or(|more| more.starts_with('#')).then_some((name, role, secret))
}

fn is_name(name: &str) -> bool {
    (1..=LONGEST_NAME).contains(&name.chars().count())
        && !name.chars().any(char::is_control)
        && !name.eq_ignore_ascii_case(ANONYMOUS)
}

fn is_first(first: Option<usize>, lines: &[usize], line: usize) -> Result<(), TokensError> {
    match first.and_then(|first| lines.get(first)) {
        Some(first) => Err(TokensError::Twice { line, first: *first }),
        None => Ok(()),
    }
}

fn hash_of(secret: &str) -> Option<Hash> {
    let hexadecimal = secret.get(..HASH.len()).filter(|start| start.eq_ignore_ascii_case(HASH));
    if hexadecimal.is_none() {
        return secret.is_ascii().then(|| digest(&SHA256, secret.as_bytes()).as_ref().try_into().ok())?;
    }
    let (pairs, rest) = secret.as_bytes().get(HASH.len()..)?.as_chunks::<2>();
    let digit = |letter: u8| char::from(letter).to_digit(16);
    let byte = |[high, low]: &[u8; 2]| u8::try_from(digit(*high)? << 4 | digit(*low)?).ok();
    let bytes: Option<Vec<u8>> = pairs.iter().map(byte).collect();
    bytes.filter(|_| rest.is_empty())?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `printf %s s3cret | sha256sum`
    const HASHED: &str = "1ec1c26b50d5d3c58d9583181af8076655fe00756bf7285940ba3670f99fcba0";

    fn found(text: &str, secret: &str) -> Option<(String, Role)> {
        let tokens = Tokens::parse(text).expect(text);
        tokens.find(secret.as_bytes()).map(|known| (known.name.clone(), known.role))
    }

    #[test]
    fn a_line_is_written_in_many_ways() {
        let hashed = format!("alice admin sha256:{HASHED}");
        let shouted = format!("alice admin SHA256:{}", HASHED.to_uppercase());
        for text in [
            "alice admin s3cret",
            "# who may call\r\n\r\n  alice\tADMIN   s3cret  \r\n",
            "\"alice\" Admin s3cret # until March",
            "bob viewer other\nalice admin s3cret",
            &hashed,
            &shouted,
        ] {
            assert_eq!(found(text, "s3cret"), Some(("alice".to_owned(), Role::Admin)), "{text}");
            for wrong in ["", "s3cre", "s3cret ", "S3CRET", "alice", HASHED] {
                assert_eq!(found(text, wrong), None, "{text}");
            }
        }
    }

    #[test]
    fn errors_name_the_line_and_not_the_secret() {
        let long = format!("{} admin canary", "a".repeat(201));
        for (text, error) in [
            ("", TokensError::Empty),
            ("# nobody\n", TokensError::Empty),
            ("\nalice canary", TokensError::Fields { line: 2 }),
            ("canary", TokensError::Fields { line: 1 }),
            ("alice admin canary canary", TokensError::Fields { line: 1 }),
            ("\"alice admin canary", TokensError::Fields { line: 1 }),
            ("alice canary admin", TokensError::Role { line: 1 }),
            ("\"\" admin canary", TokensError::Name { line: 1 }),
            ("anonymous admin canary", TokensError::Name { line: 1 }),
            (&long, TokensError::Name { line: 1 }),
            ("alice admin canäry", TokensError::Secret { line: 1 }),
            ("alice admin sha256:canary", TokensError::Secret { line: 1 }),
            ("a admin canary\n\nb viewer canary", TokensError::Twice { line: 3, first: 1 }),
            ("a admin certificate\na viewer certificate", TokensError::Twice { line: 2, first: 1 }),
        ] {
            let found = Tokens::parse(text).expect_err(text);
            assert_eq!(found, error, "{text}");
            assert!(!found.to_string().contains("canary"), "{found}");
        }
    }

    #[test]
    fn a_certificate_is_found_by_subject_or_common_name() {
        let text =
            "\"CN=alice,O=Example Corp\" admin certificate\nalice operator certificate\n* viewer certificate";
        let tokens = Tokens::parse(text).expect("tokens");
        for (subject, common_name, role) in [
            ("CN=alice,O=Example Corp", Some("alice"), Role::Admin),
            ("CN=alice,O=Other", Some("alice"), Role::Operator),
            ("O=Other", None, Role::Viewer),
        ] {
            let known = tokens.find_certificate(subject, common_name);
            assert_eq!(known.map(|known| known.role), Some(role), "{subject}");
        }
        assert_eq!(tokens.find(b"certificate"), None);
        let tokens = Tokens::parse("bob viewer certificate").expect("tokens");
        assert_eq!(tokens.find_certificate("CN=alice", Some("alice")), None);
    }
}
