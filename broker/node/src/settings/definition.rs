//! A key: its type, default and limits (`ConfigDef`).

use std::marker::PhantomData;

use super::SettingError;

/// The type of a value, with what is allowed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Kind {
    Boolean,
    /// 32 bits, from a lowest to a highest value.
    Int(i64, i64),
    /// 16 bits, from a lowest value on.
    Short(i64),
    /// 64 bits, from a lowest value on.
    Long(i64),
    /// From a lowest to a highest value.
    Double(f64, f64),
    /// Any text.
    Text,
    /// One of these.
    Choice(&'static [&'static str]),
    /// One of these in any letter case.
    Word(&'static [&'static str]),
    /// Some of these, separated by commas.
    List(&'static [&'static str]),
    /// Any texts, separated by commas.
    Texts,
    /// Any text that is never shown.
    Password,
    /// A class of Java's. None can be loaded: only those are allowed whose work this broker does itself.
    Class(&'static [&'static str]),
}

/// A key of the configuration.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Key {
    pub(crate) name: &'static str,
    pub(crate) kind: Kind,
    pub(crate) default: Option<&'static str>,
}

/// Keys of the authorizer, which Kafka's table does not have, and internal ones of Kafka: their values are
/// never described.
const HIDDEN_KEYS: &[&str] =
    &["allow.everyone.if.no.acl.found", "producer.id.expiration.check.interval.ms", "super.users"];

/// Keys that Kafka keeps for its own tests, and describes only where they were given.
const INTERNAL_KEYS: &[&str] = &[
    "controller.performance.always.log.threshold.ms",
    "controller.performance.sample.period.ms",
    "group.consumer.assignor.offload.enable",
    "group.consumer.regex.refresh.interval.ms",
    "group.share.assignor.offload.enable",
    "group.share.dlq.manager.class.name",
    "group.share.initialize.retry.interval.ms",
    "group.share.persister.class.name",
    "group.streams.acceptable.recovery.lag",
    "group.streams.assignor.offload.enable",
    "group.streams.max.warmup.replicas",
    "group.streams.min.task.offset.interval.ms",
    "group.streams.num.warmup.replicas",
    "group.streams.task.offset.interval.ms",
    "internal.metadata.delete.delay.millis",
    "internal.metadata.log.segment.bytes",
    "internal.metadata.max.batch.size.in.bytes",
    "log.initial.task.delay.ms",
    "remote.log.index.file.cache.ttl.ms",
    "remote.log.manager.task.retry.backoff.max.ms",
    "remote.log.manager.task.retry.backoff.ms",
    "remote.log.manager.task.retry.jitter",
    "server.max.startup.time.ms",
    "share.coordinator.cold.partition.snapshot.interval.ms",
    "share.coordinator.state.topic.prune.interval.ms",
    "unclean.leader.election.interval.ms",
    "unstable.api.versions.enable",
    "unstable.feature.versions.enable",
];

/// A key with the type that its values have in the program. Lookups take only such a key, so a name that is not defined does
/// not compile. [`keys`] makes them.
#[derive(Debug)]
pub(crate) struct TypedKey<T> {
    pub(crate) key: Key,
    value: PhantomData<T>,
}

impl<T> Clone for TypedKey<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for TypedKey<T> {}

pub(crate) type NumberKey = TypedKey<i64>;
pub(crate) type FlagKey = TypedKey<bool>;
pub(crate) type TextKey = TypedKey<&'static str>;

impl<T> TypedKey<T> {
    pub(crate) const fn name(&self) -> &'static str {
        self.key.name
    }
}

impl NumberKey {
    pub(super) const fn new(name: &'static str, kind: Kind, default: Option<&'static str>) -> Self {
        assert!(matches!(kind, Kind::Int(..) | Kind::Short(_) | Kind::Long(_)), "a number has limits");
        Self { key: key(name, kind, default), value: PhantomData }
    }
}

impl FlagKey {
    pub(super) const fn new(name: &'static str, kind: Kind, default: Option<&'static str>) -> Self {
        assert!(matches!(kind, Kind::Boolean), "a flag is true or false");
        Self { key: key(name, kind, default), value: PhantomData }
    }
}

impl TextKey {
    pub(super) const fn new(name: &'static str, kind: Kind, default: Option<&'static str>) -> Self {
        Self { key: key(name, kind, default), value: PhantomData }
    }
}

/// Defines keys, each once: documentation, constant, type, name, limits and default. The table has all of them in this
/// order.
macro_rules! keys {
    ($(#[$about:meta])* $table:ident {
        $($(#[$documentation:meta])* $constant:ident: $type:ident = $name:literal, $kind:expr, $default:expr;)*
    }) => {
        $($(#[$documentation])* pub(crate) const $constant: $type = $type::new($name, $kind, $default);)*

        $(#[$about])*
        pub(crate) const $table: &[Key] = &[$($constant.key),*];
    };
}

pub(super) use keys;

pub(super) const fn key(name: &'static str, kind: Kind, default: Option<&'static str>) -> Key {
    Key { name, kind, default }
}

pub(crate) fn find(keys: &'static [Key], name: &str) -> Option<&'static Key> {
    keys.iter().find(|key| key.name == name)
}

impl Key {
    /// Whether the key allows a value.
    pub(crate) fn check(&self, value: &str) -> Result<(), SettingError> {
        let trimmed = value.trim();
        let allowed = match self.kind {
            Kind::Boolean => {
                let is_boolean = ["true", "false"].iter().any(|word| trimmed.eq_ignore_ascii_case(word));
                (!is_boolean).then(|| "must be true or false".to_owned())
            }
            Kind::Int(low, high) => {
                let fits = trimmed.parse().is_ok_and(|number: i64| (low..=high).contains(&number));
                (!fits).then(|| format!("must be a number from {low} to {high}"))
            }
            Kind::Short(low) => {
                let fits = trimmed.parse().is_ok_and(|number: i16| i64::from(number) >= low);
                (!fits).then(|| format!("must be a number from {low} to {}", i16::MAX))
            }
            Kind::Long(low) => {
                let fits = trimmed.parse().is_ok_and(|number: i64| number >= low);
                (!fits).then(|| format!("must be a number of at least {low}"))
            }
            Kind::Double(low, high) => {
                let fits = trimmed.parse().is_ok_and(|number: f64| (low..=high).contains(&number));
                (!fits).then(|| format!("must be a number from {low} to {high}"))
            }
            Kind::Text | Kind::Texts | Kind::Password => None,
            Kind::Class(own) => {
                let is_own = trimmed.is_empty() || own.contains(&trimmed);
                (!is_own).then(|| match own {
                    [] => "this broker can't load Java classes".to_owned(),
                    own => format!(
                        "this broker can't load Java classes; it has built-in support only for {}",
                        own.join(", ")
                    ),
                })
            }
            Kind::Choice(words) => {
                (!words.contains(&trimmed)).then(|| format!("must be one of {}", words.join(", ")))
            }
            Kind::Word(words) => {
                let is_known = words.iter().any(|word| word.eq_ignore_ascii_case(trimmed));
                (!is_known).then(|| format!("must be one of {}", words.join(", ")))
            }
            Kind::List(words) => {
                let mut given = trimmed.split(',').map(str::trim).filter(|word| !word.is_empty());
                (!given.all(|word| words.contains(&word))).then(|| format!("must be in {}", words.join(", ")))
            }
        };
        let shown = if self.is_secret() { "[hidden]" } else { value };
        let error = |allowed| SettingError { key: self.name.to_owned(), value: shown.to_owned(), allowed };
        allowed.map_or(Ok(()), |allowed| Err(error(allowed)))
    }

    /// The type as DescribeConfigs numbers it (`ConfigType`).
    pub(crate) fn type_code(&self) -> i8 {
        match self.kind {
            Kind::Boolean => 1,
            Kind::Text | Kind::Choice(_) | Kind::Word(_) => 2,
            Kind::Int(..) => 3,
            Kind::Short(_) => 4,
            Kind::Long(_) => 5,
            Kind::Double(..) => 6,
            Kind::List(_) | Kind::Texts => 7,
            Kind::Class(_) => 8,
            Kind::Password => 9,
        }
    }

    /// Whether the key is described without type and value, and only where it was given.
    pub(crate) fn is_hidden(&self) -> bool {
        HIDDEN_KEYS.contains(&self.name)
    }

    /// Whether the key is described only where it was given.
    pub(crate) fn is_internal(&self) -> bool {
        self.is_hidden() || INTERNAL_KEYS.contains(&self.name)
    }

    pub(crate) fn is_secret(&self) -> bool {
        self.kind == Kind::Password
    }

    pub(crate) fn is_list(&self) -> bool {
        matches!(self.kind, Kind::List(_) | Kind::Texts)
    }
}
