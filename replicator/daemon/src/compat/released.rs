//! Defines a type with the fields or variants of a release, and its conversions to and from the type that the daemon uses.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use strait_replicator_flow::configuration::{
    self as internal, Addresses, Compression, RateLimitHours, Secret, Start, TopicPatterns,
};

/// A released form of a configuration type.
pub(super) trait Released: Sized {
    type Internal: Clone + PartialEq;

    /// Later keys have their defaults.
    fn to_internal(&self) -> Self::Internal;

    /// Drops later keys, and replaces a later variant of an enum with its first one.
    fn without_later_keys(internal: Self::Internal) -> Self;

    /// `None` if the released type cannot hold all of the value.
    fn whole(internal: Self::Internal) -> Option<Self> {
        Some(Self::without_later_keys(internal.clone())).filter(|released| released.to_internal() == internal)
    }
}

/// Types that all versions share.
macro_rules! unchanged {
    ($($type:ty),+) => { $(
        impl Released for $type {
            type Internal = Self;

            fn to_internal(&self) -> Self {
                Clone::clone(self)
            }

            fn without_later_keys(internal: Self) -> Self {
                internal
            }
        }
    )+ };
}

unchanged!(bool, i16, u16, u64, usize, &'static str, String, PathBuf, BTreeSet<String>);
unchanged!(Addresses, RateLimitHours, Secret, Start, TopicPatterns);

impl<T: Released> Released for Option<T> {
    type Internal = Option<T::Internal>;

    fn to_internal(&self) -> Self::Internal {
        self.as_ref().map(T::to_internal)
    }

    fn without_later_keys(internal: Self::Internal) -> Self {
        internal.map(T::without_later_keys)
    }
}

impl<T: Released> Released for Vec<T> {
    type Internal = Vec<T::Internal>;

    fn to_internal(&self) -> Self::Internal {
        self.iter().map(T::to_internal).collect()
    }

    fn without_later_keys(internal: Self::Internal) -> Self {
        internal.into_iter().map(T::without_later_keys).collect()
    }
}

impl<T: Released> Released for BTreeMap<String, T> {
    type Internal = BTreeMap<String, T::Internal>;

    fn to_internal(&self) -> Self::Internal {
        self.iter().map(|(name, value)| (name.clone(), value.to_internal())).collect()
    }

    fn without_later_keys(internal: Self::Internal) -> Self {
        internal.into_iter().map(|(name, value)| (name, T::without_later_keys(value))).collect()
    }
}

/// A struct that the daemon uses.
pub(super) trait Internal: Sized {
    /// The value with all defaults, into which the fields of a released one are copied.
    fn blank() -> Self;

    /// Rewrites values that the released types hold in another way, after their fields were copied.
    fn spelled_as_internal(self) -> Self {
        self
    }

    /// The inverse of `spelled_as_internal`.
    fn spelled_as_released(self) -> Self {
        self
    }
}

macro_rules! blanks {
    ($($name:ident($($required:expr),*);)+) => { $(
        impl Internal for internal::$name {
            fn blank() -> Self {
                Self::new($($required),*)
            }
        }
    )+ };
}

blanks! {
    AddedHeader("", "");
    Cluster(Addresses::default());
    Configuration();
    Http();
    HttpTls("", "");
    Limits();
    Metrics();
    Sasl(internal::Mechanism::Plain);
    SchemaRegistry("");
    Tls();
}

impl Internal for internal::RecordCondition {
    fn blank() -> Self {
        Self::default()
    }
}

impl Internal for internal::TopicSettings {
    fn blank() -> Self {
        Self::default()
    }
}

/// The released `Compression` has no variant for `none`, so a released flow holds this codec and level, which no file can give.
const RELEASED_NONE: (Compression, Option<u16>) = (Compression::Source, Some(0));

impl Internal for internal::Flow {
    fn blank() -> Self {
        Self::new("", "")
    }

    fn spelled_as_internal(mut self) -> Self {
        if (self.compression, self.compression_level) == RELEASED_NONE {
            (self.compression, self.compression_level) = (Compression::None, None);
        }
        self
    }

    fn spelled_as_released(mut self) -> Self {
        if self.compression == Compression::None {
            (self.compression, self.compression_level) = RELEASED_NONE;
        }
        self
    }
}

/// The module that uses this macro names its release in the constant `VERSION`.
macro_rules! released_struct {
    ($(#[doc = $about:literal])+ pub struct $name:ident { $($field:ident: $type:ty,)+ }) => {
        $(#[doc = $about])+
        ///
        #[doc = concat!("[`config::", stringify!($name), "`](crate::config::", stringify!($name), ") describes the fields.")]
        #[derive(Clone, Debug, PartialEq)]
        pub struct $name {
            $(pub $field: $type,)+
        }

        impl Released for $name {
            type Internal = internal::$name;

            fn to_internal(&self) -> internal::$name {
                let mut internal = internal::$name::blank();
                $(internal.$field = self.$field.to_internal();)+
                internal.spelled_as_internal()
            }

            fn without_later_keys(internal: internal::$name) -> Self {
                let internal = internal.spelled_as_released();
                Self { $($field: Released::without_later_keys(internal.$field),)+ }
            }
        }

        impl From<$name> for internal::$name {
            fn from(released: $name) -> Self {
                released.to_internal()
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Self::whole(serde::Deserialize::deserialize(deserializer)?).ok_or_else(|| {
                    serde::de::Error::custom(format!(
                        "a key or value was added after version {VERSION}; read it with strait_replicator::config::{}",
                        stringify!($name)
                    ))
                })
            }
        }
    };
}

macro_rules! released_enum {
    ($(#[doc = $about:literal])+ pub enum $name:ident { $($variant:ident = $word:literal),+ $(,)? }) => {
        $(#[doc = $about])+
        #[derive(Clone, Copy, Debug, serde::Deserialize, serde::Serialize, PartialEq, Eq)]
        pub enum $name {
            $(#[serde(rename = $word)] $variant,)+
        }

        impl $name {
            /// Its name in a file.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)+
                }
            }
        }

        impl Released for $name {
            type Internal = internal::$name;

            fn to_internal(&self) -> internal::$name {
                match self {
                    $(Self::$variant => internal::$name::$variant,)+
                }
            }

            fn without_later_keys(internal: internal::$name) -> Self {
                let variants = [$(Self::$variant),+];
                variants.into_iter().find(|released| released.to_internal() == internal).unwrap_or(variants[0])
            }
        }

        impl From<$name> for internal::$name {
            fn from(released: $name) -> Self {
                released.to_internal()
            }
        }
    };
}

pub(super) use {released_enum, released_struct};
