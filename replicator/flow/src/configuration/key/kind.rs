//! Types that a key can have, as files and people know them.

use std::collections::BTreeMap;
use std::path::PathBuf;

/// The type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Text,
    /// Must not appear in anything printed.
    Secret,
    Integer,
    Boolean,
    TextList,
    /// Regular expressions; each matches whole names.
    Patterns,
    /// A list of `host:port`, or one text with commas.
    Addresses,
    /// `earliest`, `latest` or a time.
    Start,
    /// Regular expressions with a start for each.
    Starts,
    /// Names with a secret for each.
    Secrets,
    /// Names with a text for each.
    Texts,
    /// Hours of the day with a number for each.
    Limits,
    /// Tables with settings of their own.
    Tables,
    /// One of these values.
    Enum(&'static [&'static str]),
}

impl Kind {
    /// The name of the type in messages and documentation.
    pub fn name(self) -> &'static str {
        match self {
            Self::Text | Self::Start => "string",
            Self::Secret => "secret string",
            Self::Integer => "integer",
            Self::Boolean => "boolean",
            Self::TextList | Self::Patterns | Self::Addresses => "list of strings",
            Self::Starts | Self::Texts => "table of strings",
            Self::Limits => "table of integers",
            Self::Tables => "list of tables",
            Self::Secrets => "table of secret strings",
            Self::Enum(_) => "enum",
        }
    }

    /// The allowed values of every key of this type.
    pub(super) fn allowed(self) -> String {
        match self {
            Self::Boolean => "true, false".to_owned(),
            Self::Enum(words) => words.join(", "),
            Self::Patterns => "regular expressions; each matches a whole name".to_owned(),
            Self::Secret => "the secret itself or `${env:NAME}`".to_owned(),
            Self::Start => "earliest, latest, or a time as 2026-11-23T18:00:00Z".to_owned(),
            Self::Starts => "regular expressions, each with earliest, latest or a time".to_owned(),
            kind => kind.name().to_owned(),
        }
    }
}

/// A type of Rust that a key can have.
pub(crate) trait Typed {
    const KIND: Kind;
}

macro_rules! kinds {
    ($($type:ty: $kind:ident;)+) => { $(impl Typed for $type { const KIND: Kind = Kind::$kind; })+ };
}

kinds! {
    String: Text;
    PathBuf: Text;
    i16: Integer;
    u16: Integer;
    u64: Integer;
    usize: Integer;
    bool: Boolean;
    Vec<String>: TextList;
    Vec<PathBuf>: TextList;
    BTreeMap<String, String>: Texts;
}

impl<T: Typed> Typed for Option<T> {
    const KIND: Kind = T::KIND;
}
