//! Defines a struct with the fields of a release, and its conversions to and from the type that the daemon uses.

use std::collections::BTreeMap;

/// A released form of a configuration type.
pub(super) trait Released: Sized {
    type Current: Clone + PartialEq;

    /// Later keys have their defaults.
    fn to_current(&self) -> Self::Current;

    fn without_later_keys(current: Self::Current) -> Self;

    /// `None` if a later key does not have its default.
    fn whole(current: Self::Current) -> Option<Self> {
        Some(Self::without_later_keys(current.clone())).filter(|released| released.to_current() == current)
    }
}

impl<T: Released> Released for Option<T> {
    type Current = Option<T::Current>;

    fn to_current(&self) -> Self::Current {
        self.as_ref().map(T::to_current)
    }

    fn without_later_keys(current: Self::Current) -> Self {
        current.map(T::without_later_keys)
    }
}

impl<T: Released> Released for Vec<T> {
    type Current = Vec<T::Current>;

    fn to_current(&self) -> Self::Current {
        self.iter().map(T::to_current).collect()
    }

    fn without_later_keys(current: Self::Current) -> Self {
        current.into_iter().map(T::without_later_keys).collect()
    }
}

impl<T: Released> Released for BTreeMap<String, T> {
    type Current = BTreeMap<String, T::Current>;

    fn to_current(&self) -> Self::Current {
        self.iter().map(|(name, value)| (name.clone(), value.to_current())).collect()
    }

    fn without_later_keys(current: Self::Current) -> Self {
        current.into_iter().map(|(name, value)| (name, T::without_later_keys(value))).collect()
    }
}

/// The current type with its defaults, into which the fields of a released one are moved.
pub(super) trait Blank {
    fn blank() -> Self;
}

/// Fields under `nested` have released types themselves.
macro_rules! released {
    (
        $(#[doc = $about:literal])+
        $name:ident { $($field:ident: $type:ty,)+ } $(nested { $($nested:ident: $nested_type:ty,)+ })?
    ) => {
        $(#[doc = $about])+
        #[derive(Clone, Debug, PartialEq)]
        pub struct $name {
            $(pub $field: $type,)+
            $($(pub $nested: $nested_type,)+)?
        }

        impl From<$name> for current::$name {
            fn from(released: $name) -> Self {
                let mut current = <Self as released::Blank>::blank();
                ($(current.$field,)+) = ($(released.$field,)+);
                $($(current.$nested = released.$nested.to_current();)+)?
                current
            }
        }

        impl Released for $name {
            type Current = current::$name;

            fn to_current(&self) -> current::$name {
                self.clone().into()
            }

            fn without_later_keys(current: current::$name) -> Self {
                Self {
                    $($field: current.$field,)+
                    $($($nested: Released::without_later_keys(current.$nested),)+)?
                }
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Self::whole(current::$name::deserialize(deserializer)?).ok_or_else(|| {
                    serde::de::Error::custom(concat!(
                        "a key or value was added after version 0.2.0; read it with current::configuration::",
                        stringify!($name)
                    ))
                })
            }
        }
    };
}

pub(super) use released;
