//! An ACL of topics (KIP-11, KIP-290), with the codes of Kafka's requests.

use std::fmt;

/// As a literal name it matches every topic.
pub const EVERY_TOPIC: &str = "*";
/// The principal that matches every user.
pub const EVERYBODY: &str = "User:*";
/// The host that matches every client.
pub const ANY_HOST: &str = "*";

/// Which topics a name matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PatternType {
    Literal,
    /// All that begin so.
    Prefixed,
}

impl PatternType {
    /// Kafka's `PatternType`; `None` for those that occur in filters only, and for unknown ones.
    pub fn from_code(code: i8) -> Option<Self> {
        match code {
            3 => Some(Self::Literal),
            4 => Some(Self::Prefixed),
            _ => None,
        }
    }

    pub fn code(self) -> i8 {
        match self {
            Self::Literal => 3,
            Self::Prefixed => 4,
        }
    }

    /// As Kafka's tools write it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Literal => "LITERAL",
            Self::Prefixed => "PREFIXED",
        }
    }
}

/// The permission type of an ACL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Permission {
    Deny,
    Allow,
}

impl Permission {
    /// Kafka's `AclPermissionType`; `None` for those that occur in filters only, and for unknown ones.
    pub fn from_code(code: i8) -> Option<Self> {
        match code {
            2 => Some(Self::Deny),
            3 => Some(Self::Allow),
            _ => None,
        }
    }

    pub fn code(self) -> i8 {
        match self {
            Self::Deny => 2,
            Self::Allow => 3,
        }
    }

    /// As Kafka's tools write it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Deny => "DENY",
            Self::Allow => "ALLOW",
        }
    }
}

/// Kafka's `AclOperation` by its code; one that a newer Kafka has is passed on as it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Operation(pub i8);

impl Operation {
    pub const ALL: Self = Self(2);
    pub const READ: Self = Self(3);
    pub const WRITE: Self = Self(4);
    const DELETE: Self = Self(6);
    const ALTER: Self = Self(7);
    const DESCRIBE: Self = Self(8);
    const DESCRIBE_CONFIGS: Self = Self(10);
    const ALTER_CONFIGS: Self = Self(11);

    /// Whether an ALLOW of this operation permits the other one, with the implications of Kafka's authorizer.
    pub fn grants(self, other: Self) -> bool {
        let is_implied = match other {
            Self::DESCRIBE => [Self::READ, Self::WRITE, Self::DELETE, Self::ALTER].contains(&self),
            Self::DESCRIBE_CONFIGS => self == Self::ALTER_CONFIGS,
            _ => false,
        };
        self == other || self == Self::ALL || is_implied
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self.0 {
            2 => "ALL",
            3 => "READ",
            4 => "WRITE",
            5 => "CREATE",
            6 => "DELETE",
            7 => "ALTER",
            8 => "DESCRIBE",
            9 => "CLUSTER_ACTION",
            10 => "DESCRIBE_CONFIGS",
            11 => "ALTER_CONFIGS",
            12 => "IDEMPOTENT_WRITE",
            code => return write!(formatter, "{code}"),
        })
    }
}

/// The resource pattern of an ACL.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPattern {
    pub kind: PatternType,
    pub name: String,
}

impl TopicPattern {
    pub fn literal(name: impl Into<String>) -> Self {
        Self { kind: PatternType::Literal, name: name.into() }
    }

    pub fn prefixed(name: impl Into<String>) -> Self {
        Self { kind: PatternType::Prefixed, name: name.into() }
    }

    /// The prefix of all names that the pattern matches; `None` if it matches one name only.
    pub fn prefix(&self) -> Option<&str> {
        match self.kind {
            PatternType::Literal => (self.name == EVERY_TOPIC).then_some(""),
            PatternType::Prefixed => Some(&self.name),
        }
    }

    pub fn matches(&self, name: &str) -> bool {
        self.prefix().map_or(self.name == name, |prefix| name.starts_with(prefix))
    }

    /// Whether the pattern matches every name that the other one matches.
    pub fn covers(&self, other: &Self) -> bool {
        match other.prefix() {
            None => self.matches(&other.name),
            Some(others) => self.prefix().is_some_and(|prefix| others.starts_with(prefix)),
        }
    }

    /// Whether some name matches both patterns.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.covers(other) || other.covers(self)
    }
}

/// One ACL of topics.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicAcl {
    pub topics: TopicPattern,
    /// Such as `User:billing`.
    pub principal: String,
    pub host: String,
    pub operation: Operation,
    pub permission: Permission,
}
