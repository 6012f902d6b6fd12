//! The macros that define keys: from one definition come the field that the daemon reads, its default and checks, what
//! `strait config` prints, and the documentation.

/// Makes a struct of the keys of one table of the configuration, which is at `in`. To add a key, copy one:
///
/// ```text
/// /// Interval at which positions are stored at the target.
/// position_interval_ms: u64 = 1_000, range: 100..=3_600_000, example: "500";
/// ```
///
/// The documentation is what users read, its first sentence also in the template. After the default come fields of `Key`.
/// Keys under `required` have no default. `field as "key"` is for a key with another name than its field. Fields under
/// `besides` are not keys: tables that have keys of their own, and what the daemon adds. `given in field;` adds a field
/// with the names of the keys that were read. `prepared by function;` names a function that sees the values before they are taken, and
/// `settled by function;` one that adjusts the table afterwards.
macro_rules! keys {
    (
        $(#[doc = $about:literal])+
        pub struct $table:ident in $at:literal {
            $(required $required_section:literal { $(
                $(#[doc = $required_doc:literal])+
                $required:ident: $required_type:ty $(, $required_option:ident: $required_value:expr)*;
            )+ })?
            $($section:literal { $(
                $(#[doc = $doc:literal])+
                $field:ident $(as $name:literal)?: $type:ty = $default:expr $(, $option:ident: $value:expr)*;
            )+ })*
            $(besides { $(
                $(#[doc = $other_doc:literal])+
                $other:ident: $other_type:ty,
            )+ })?
            $(given in $given:ident;)?
            $(prepared by $prepare:path;)?
            $(settled by $settle:path;)?
        }
    ) => {
        $(#[doc = $about])+
        #[derive(Clone, Debug, PartialEq)]
        pub struct $table {
            $($($(#[doc = $required_doc])+ pub $required: $required_type,)+)?
            $($($(#[doc = $doc])+ pub $field: $type,)+)*
            $($($(#[doc = $other_doc])+ pub $other: $other_type,)+)?
            $(#[doc = "The keys that were given."] pub $given: Vec<&'static str>,)?
        }

        impl $table {
            pub const KEYS: &[$crate::configuration::key::Key] = &[
                $($($crate::configuration::key::Key {
                    $($required_option: $required_value,)*
                    ..$crate::configuration::key::Key::new::<$required_type>(
                        concat!($at, stringify!($required)), $required_section, None, concat!($($required_doc),+),
                    )
                },)+)?
                $($($crate::configuration::key::Key {
                    $($option: $value,)*
                    ..$crate::configuration::key::Key::new::<$type>(
                        concat!($at, $crate::configuration::key::name!($field $($name)?)),
                        $section,
                        Some(|| { let default: $type = $default; $crate::configuration::key::json_of(&default) }),
                        concat!($($doc),+),
                    )
                },)+)*
            ];

            /// All other keys have their defaults.
            pub fn new($($($required: impl Into<$required_type>),+)?) -> Self {
                Self {
                    $($($required: $required.into(),)+)?
                    $($($field: $default,)+)*
                    $($($other: Default::default(),)+)?
                    $($given: Vec::new(),)?
                }
            }

            /// The values of all keys, secrets as stars.
            pub fn values(&self) -> Vec<(&'static $crate::configuration::key::Key, serde_json::Value)> {
                let values = [
                    $($($crate::configuration::key::json_of(&self.$required),)+)?
                    $($($crate::configuration::key::json_of(&self.$field),)+)*
                ];
                Self::KEYS.iter().zip(values).collect()
            }

            /// Keys that have another value in `other`.
            pub fn changed_keys(&self, other: &Self) -> Vec<&'static $crate::configuration::key::Key> {
                let is_changed = [
                    $($(self.$required != other.$required,)+)?
                    $($(self.$field != other.$field,)+)*
                ];
                let keys = Self::KEYS.iter().zip(is_changed);
                keys.filter_map(|(key, is_changed)| is_changed.then_some(key)).collect()
            }

            /// Takes the values of keys that are not required.
            pub(in crate::configuration) fn take_values(
                &mut self,
                values: &mut $crate::configuration::key::TableReader,
            ) -> Result<(), serde_json::Error> {
                $($prepare(self, values)?;)?
                $($(values.take($crate::configuration::key::name!($field $($name)?), &mut self.$field)?;)+)*
                $($settle(self);)?
                Ok(())
            }
        }

        $crate::configuration::key::without_required!($table $($($required)+)?);

        impl<'de> serde::Deserialize<'de> for $table {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let mut values = $crate::configuration::key::TableReader::read(deserializer, Self::KEYS)?;
                let mut table = Self::new($($(values.required::<$required_type, D::Error>(stringify!($required))?),+)?);
                $(table.$given = values.given(Self::KEYS);)?
                table.take_values(&mut values).map_err(serde::de::Error::custom)?;
                $($(values.take(stringify!($other), &mut table.$other).map_err(serde::de::Error::custom)?;)+)?
                values.end::<D::Error>()?;
                Ok(table)
            }
        }
    };
}

/// The name of a key: that of its field, unless another one is given.
macro_rules! name {
    ($field:ident) => {
        stringify!($field)
    };
    ($field:ident $name:literal) => {
        $name
    };
}

/// A table without required keys has a default.
macro_rules! without_required {
    ($table:ident) => {
        impl Default for $table {
            fn default() -> Self {
                Self::new()
            }
        }
    };
    ($table:ident $($required:ident)+) => {};
}

/// Makes an enum that a key can have as its type.
macro_rules! choice {
    (
        $(#[doc = $about:literal])+
        pub enum $type:ident { $($(#[doc = $doc:literal])* $value:ident = $name:literal,)+ }
    ) => {
        $(#[doc = $about])+
        #[derive(Clone, Copy, Debug, serde::Deserialize, serde::Serialize, PartialEq, Eq)]
        pub enum $type {
            $($(#[doc = $doc])* #[serde(rename = $name)] $value,)+
        }

        impl $type {
            /// Its name in a file.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$value => $name,)+
                }
            }
        }

        impl $crate::configuration::key::Typed for $type {
            const KIND: $crate::configuration::key::Kind = $crate::configuration::key::Kind::Enum(&[$($name),+]);
        }
    };
}

pub(in crate::configuration) use {choice, keys, name, without_required};
